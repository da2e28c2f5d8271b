//! `fmp platform pack`: makes the platform's archive, or lists what is missing and what a person must decide.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use fmp::platform::{self, Database, Decisions, Entrance, NameOfImage, Question, RandomSecret};
use fmp_core::NodeName;

use super::{
    Exit,
    output::{self, counted, wrapped},
};

/// `fmp platform`.
#[derive(Debug, Subcommand)]
pub(crate) enum PlatformCommand {
    /// Make the archive from a folder of images and manifests. Exit code: 0 written, 3 incomplete or undecided, 1 error
    Pack(Box<PackArgs>),
}

/// `fmp platform pack`.
#[derive(Debug, Args)]
pub(crate) struct PackArgs {
    /// The folder with manifests, and with images that docker, podman or skopeo has saved
    #[arg(value_name = "FOLDER")]
    folder: PathBuf,
    /// The new folder for the archive
    #[arg(long, value_name = "DIR", default_value = "platform")]
    out: PathBuf,
    /// The version of the platform, such as 23.12
    #[arg(long, value_name = "NUMBER")]
    platform_version: Option<String>,
    /// The title of the archive [default: Foresight Mobile Platform]
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// The namespace of objects that name none
    #[arg(long, value_name = "NAME")]
    namespace: Option<NodeName>,
    /// The Service that answers requests for the platform's domain, or `none`
    #[arg(long, value_name = "SERVICE:PORT")]
    entrance: Option<Entrance>,
    /// A replicated database, such as `db:kind=postgresql,service=db,voters=3`. `,port=N` and `,copies=N` may follow
    #[arg(long, value_name = "WORKLOAD:SETTINGS")]
    database: Vec<Database>,
    /// A workload that is no replicated database
    #[arg(long, value_name = "WORKLOAD")]
    no_database: Vec<String>,
    /// A Secret that FMP fills with random values. It gets these keys and those that the manifests name
    #[arg(long, value_name = "NAME[:KEY,KEY]")]
    secret: Vec<RandomSecret>,
    /// A Secret that you create, or a program in the cluster
    #[arg(long, value_name = "NAME")]
    own_secret: Vec<String>,
    /// The name of a saved image. IMAGE is its path in FOLDER, or its ID
    #[arg(long, value_name = "IMAGE=REFERENCE")]
    image: Vec<NameOfImage>,
    /// An image that nodes pull from its registry
    #[arg(long, value_name = "REFERENCE")]
    pull: Vec<String>,
    /// A file or subfolder of FOLDER that is not read
    #[arg(long, value_name = "PATH")]
    skip: Vec<PathBuf>,
}

/// `fmp platform`.
pub(crate) fn run(PlatformCommand::Pack(args): PlatformCommand) -> miette::Result<Exit> {
    let args = *args;
    let mut decisions = Decisions::default();
    (decisions.version, decisions.title, decisions.namespace) = (args.platform_version, args.title, args.namespace);
    (decisions.entrance, decisions.databases, decisions.not_databases) =
        (args.entrance, args.database, args.no_database);
    (decisions.secrets, decisions.own_secrets) = (args.secret, args.own_secret);
    (decisions.image_names, decisions.pulled, decisions.skipped) = (args.image, args.pull, args.skip);
    let report = platform::pack(&args.folder, &args.out, &decisions)?;
    let (objects, images) = (counted(report.objects, "object"), counted(report.images.len(), "image"));
    output::print(&wrapped("", &format!("{} has {objects} and {images}", args.folder.display())));
    report.notes.iter().for_each(|note| output::print(&wrapped("note: ", note)));
    print_questions("Incomplete", &report.incomplete);
    print_questions("To decide", &report.undecided);
    if !report.is_complete() {
        output::print("\nnothing was written; add one flag of each list, or correct the folder\n");
        return Ok(Exit::Blocked);
    }
    let next = "name it as `archive` under [platform] in cluster.toml, then run `fmp bundle build`";
    output::print(&wrapped("", &format!("wrote {}: {next}", args.out.display())));
    Ok(Exit::Success)
}

fn print_questions(heading: &str, questions: &[Question]) {
    if !questions.is_empty() {
        output::print(&format!("\n{heading}:\n"));
    }
    for Question { what, answers, .. } in questions {
        output::print(&wrapped("- ", what));
        // A flag stays on one line, so that it can be copied.
        answers.iter().for_each(|answer| output::print(&format!("    {}\n", answer.replace(char::is_control, "?"))));
    }
}
