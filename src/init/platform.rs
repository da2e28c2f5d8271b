//! The first `cluster.toml` for the platform, which follows the stages of its vendor.

use fmp_core::spec::Environment;

const STAGES: &str = include_str!("templates/stages.toml");

/// The folder of the archive, as `fmp platform pack` calls it by default.
pub(super) const ARCHIVE: &str = "platform";

const COMPONENTS: &str = "[components.volumes]\nkind = \"local-path\"\n\n[components.ingress]\nkind = \"traefik\"\n\n\
                          [entrance.apps]\nkind = \"keepalived\"\naddress = \"{subnet}.20\"\n";

const LOGIN: &str =
    "\n# FMP logs in as `ssh` does, as root unless a node has such a table.\n#[nodes.work-4.ssh]\n#user = \"admin\"\n";

const STORAGE: &str =
    "[storage]\nkind = \"disk\"\n[nodes.work-1.storage]\ndisk = \"/dev/disk/by-id/wwn-0x5000c500a1b2c3d4\"\n";

/// Whether the folder of `cluster.toml` has an archive. A file that names a missing archive could not be used at all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Archive {
    Exists,
    Missing,
}

/// Sorts the tables of the usual first file `plain` into the stages, and adds those of the platform.
pub(super) fn text(plain: &str, environment: Environment, archive: Archive, installation: &str) -> String {
    let start = |table: &str| plain.find(table).unwrap_or(plain.len());
    let (cluster, network, nodes, examples) =
        ["[cluster]", "[network]", "[nodes.", "\n# Only needed"].map(start).into();
    let example_if = |is_example, text: &str| if is_example { as_example(text) } else { text.to_owned() };
    let (is_missing, is_ssh) = (archive == Archive::Missing, environment == Environment::Ssh);
    let platform =
        format!("[platform]\narchive = \"{ARCHIVE}\"\ninstallation = \"{installation}\"\ndomain = \"fmp.example.org\"");
    let parts = [
        ("{cluster}", format!("{}\n", plain[cluster..network].trim_end())),
        ("{nodes}", format!("{}{}", &plain[nodes..examples], if is_ssh { LOGIN } else { "" })),
        (
            "{storage}",
            if is_ssh { as_example(STORAGE) } else { "# The machines of this cluster need none.\n".to_owned() },
        ),
        ("{network}", format!("{}\n", plain[network..nodes].trim_end())),
        // A cluster for trials stays small until it gets the platform.
        ("{components}", example_if(is_missing && !is_ssh, COMPONENTS)),
        ("{platform}", example_if(is_missing, &platform).trim_end().to_owned()),
        ("{subnet}", if is_ssh { "192.0.2" } else { "198.18.0" }.to_owned()),
    ];
    parts.iter().fold(STAGES.to_owned(), |text, (place, part)| text.replace(place, part))
}

fn as_example(text: &str) -> String {
    let line =
        |line: &str| if line.is_empty() || line.starts_with('#') { format!("{line}\n") } else { format!("#{line}\n") };
    text.lines().map(line).collect()
}
