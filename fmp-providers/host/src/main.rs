//! `fmp-host`: does work on a host that a shell can't do well. FMP starts the program for one task, and then it exits.
//!
//! The program is static and needs nothing on the host. Like the other programs of the bundle it is only on hosts that FMP
//! manages. [`HELP`] describes the command line. Content and secrets come over standard input, never as arguments. The answer is
//! one line of JSON on standard output, and a problem is also described on standard error. The types of the answers and the exit
//! status are in [`fmp_core::host_program`], which also says how the command line may change.

mod answer;
mod api;
mod apply;
mod arguments;
mod backup;
mod disk;
mod draft;
mod dry_run;
mod encrypt;
mod kubeconfig;
mod place;
mod policies;
mod read;
mod relay;
mod renew;
mod unpack;

use std::process::ExitCode;

use fmp_core::host_program::{Exit, Problem, VERSION};
use serde::Serialize;

use self::{answer::Answer, arguments::Arguments};

/// The description of the command line.
const HELP: &str = "\
Does on a host of FMP what a shell can't do well. The answer is one line of JSON.

fmp-host apply --kubeconfig FILE [--server URL] [--manager NAME] [--take FIELD…] [--seconds N]
    Applies the JSON object on standard input by a server-side apply, as the manager NAME (fmp). Fields that other managers own
    are changed only if `--take` names them or a field around them. No request takes longer than N seconds (10).

fmp-host dry-run --kubeconfig FILE [--server URL] [--seconds N]
    Asks the API whether it would accept each object in the JSON list on standard input. Nothing is stored. The answer is a list of
    verdicts, without the API's messages. Objects whose turn has not come after N seconds (60) are not tried.

fmp-host disk [--begun SIGNATURE ID]
    Says whether a disk may be formatted. Standard input has what was found on it: lines with a word, a tab and a value. The disk
    has to be free and empty, or hold only what an earlier run has begun to write, which is this signature with this id.

fmp-host unpack --to FILE --digest sha256:HEX [--blake3 HEX] [--from FILE] [--mode OCTAL] [--unsynced]
    Writes what standard input or a file contains, unpacked if it is gzip or zstd. The file appears at once and complete, and
    only if the unpacked content has this digest. With `--blake3` the content is checked by that digest instead, which is much faster
    on processors without instructions for SHA-256. With `--unsynced` the command does not wait until the file is on the disk.

fmp-host serve --address ADDRESS:PORT --folder FOLDER [--seconds N]
    Gives files to `fmp-host fetch` on other hosts. Standard input has a certificate and its key, and then lines `HEX PATH` for the
    files. The answer comes as soon as it listens. It goes on in the background, until its SSH connection ends or no host has asked
    for N seconds (600). Files that are added to its folder, which is in FOLDER, are given too.

fmp-host fetch --from ADDRESS:PORT… --to FILE --digest sha256:HEX [--blake3 HEX] [--bytes N] [--mode OCTAL] [--unsynced]
    Takes a file from the first of these hosts that has it undamaged. Standard input has the same certificate and key. The file
    appears as with `unpack`. With `--bytes` hosts whose file has another length are left out.

fmp-host renew --config FILE --kubeconfig FILE [--server URL] [--lifetime N] [--root FOLDER] [--seconds N]
    Renews the certificates in the file that expire in the next months, and restarts the units that read them only once. A host
    with the authority's key signs them itself, one host after the other, and approves the requests of hosts without this key.
    New certificates are valid for N seconds, if `--lifetime` names a number. A request may wait N seconds for approval (7200).

fmp-host backup --settings FILE [--store]
    Makes a backup of the cluster on a main, encrypted by age, stores it in a bucket, and deletes the oldest ones. The file is JSON
    and names everything that is needed. A second file, which it names too, then says how the last backup ended. With `--store` the
    command makes none, and only stores the newest one.

fmp-host encrypt --kubeconfig FILE [--server URL] [--seconds N]
    Lets the API write every Secret again, so that it encrypts all of them with the key that it uses now. No request takes longer
    than N seconds (30).

fmp-host read --kubeconfig FILE [--server URL] [--seconds N]
    Reads from the API. Standard input is a JSON map of requests: {\"objects\": [PATH…]}, {\"first\": PATH} or
    {\"text\": [URL, PATH]}. The answer has the content of Secrets hidden. No request takes longer than N seconds (3).

fmp-host policies [--suspend | --remove | --seconds N]
    Says whether kube-network-policies enforces NetworkPolicies on this host. `--seconds` waits up to N seconds until it does.
    `--suspend` lets its rules accept all packets until the program writes them again. `--remove` deletes its rules.

fmp-host version
    Prints the version of this command line.

Exit status: 0 done; 1 failed; 2 this version does not have the command or argument, and nothing was done; 3 failed for now, may
succeed later; 4 refused: fields have other managers, the disk may not be formatted, or an address can't be reached.
";

fn main() -> ExitCode {
    let exit = run(std::env::args_os().skip(1)).unwrap_or_else(|problem| {
        answer::explain(&problem.message);
        let exit = problem.error.exit();
        // A failure to print is ignored, because the exit status also reports the problem.
        _ = answer::print(&problem);
        exit
    });
    ExitCode::from(exit as u8)
}

fn run(words: impl Iterator<Item = std::ffi::OsString>) -> Result<Exit, Problem> {
    let (command, arguments) = Arguments::read(words)?;
    match command.as_deref() {
        Some("apply") => apply::run(arguments),
        Some("dry-run") => dry_run::run(arguments),
        Some("disk") => disk::run(arguments),
        Some("unpack") => unpack::run(arguments),
        Some("serve") => relay::serve::run(arguments),
        Some("fetch") => relay::fetch::run(arguments),
        Some("renew") => renew::run(arguments),
        Some("backup") => backup::run(arguments),
        Some("encrypt") => encrypt::run(arguments),
        Some("policies") => policies::run(arguments),
        Some("read") => read::run(arguments),
        Some("version") => {
            arguments.end()?;
            answer::print(&Version { version: VERSION, program: env!("CARGO_PKG_VERSION") })
        }
        Some("help") | None => answer::print_text(HELP),
        Some(other) => Err(Problem::usage(format!("there is no command `{other}`; `fmp-host help` lists all"))),
    }
}

/// The answer of `fmp-host version`.
#[derive(Serialize)]
struct Version {
    version: u32,
    program: &'static str,
}
