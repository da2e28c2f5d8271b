//! The hidden lines with which the examples in the reference begin.

/// The beginning of an example that runs in a new folder. The folder is empty, or a copy of one in `tests/released/stored/`. Those
/// have simulated clusters, so no example contacts a host. The example ends with `# Ok(()) }`.
macro_rules! in_folder {
    () => {
        in_folder!(@with "")
    };
    ($stored:literal) => {
        in_folder!(@with concat!(
            "# let mut copy = std::process::Command::new(\"cp\");\n",
            "# assert!(copy.args([\"-r\", \"tests/released/stored/", $stored, "/.\"]).arg(folder.path()).status()?.success());\n",
        ))
    };
    (@with $fill:expr) => {
        concat!(
            "# #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {\n",
            "# let folder = tempfile::tempdir()?;\n",
            $fill,
            "# std::env::set_current_dir(&folder)?;",
        )
    };
}
