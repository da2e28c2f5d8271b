//! `go`: builds programs from a Go module, for sites that can only reach a Go module proxy.
//!
//! FMP creates a small module that requires the wanted module. So all dependencies have the versions that the project has chosen,
//! and Go's checksum database verifies each of them. With `-trimpath` and without C code, the result depends only on the sources,
//! the flags and the Go toolchain. Another toolchain gives different bytes, so a lock with such programs is only valid for one
//! site.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use fmp_core::bundle::ArtifactName;
use serde::Deserialize;

use super::{BuildContext, Files, SourceError};
use crate::{
    manifest::{Cgo, GoMain, GoModule},
    tool::{self, Watch},
};

/// The time limit for a build. Building Kubernetes takes a quarter of an hour on two processors with an empty build cache. A
/// small machine may need eight times as long.
const BUILD_LIMIT: Duration = Duration::from_hours(2);

/// The time limit for downloading modules. The largest module has 40 MB.
const DOWNLOAD_LIMIT: Duration = Duration::from_mins(20);

/// The pauses between attempts to download modules.
const PAUSES: [Duration; 3] = [Duration::from_secs(2), Duration::from_secs(10), Duration::from_secs(30)];

/// The time limit for the question which version a toolchain has.
const VERSION_LIMIT: Duration = Duration::from_secs(30);

/// The flags of the source `quick`: no inlining, optimisation or debug information. The standard library stays optimised, because
/// programs spend most of their time there.
const QUICK_FLAGS: [&str; 2] = ["-gcflags=all=-N -l -dwarf=false", "-gcflags=std=-dwarf=false"];

/// The output of `go mod download -json` about one module.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Downloaded {
    dir: PathBuf,
    /// The path of the module's `go.mod`. For a module without this file, Go creates one.
    go_mod: PathBuf,
}

/// Returns the versions of the toolchains that build the programs of `module`.
pub(super) fn inputs(context: BuildContext<'_>, module: &GoModule) -> Result<String, SourceError> {
    let go = tool::run(command(context).arg("version"), VERSION_LIMIT)?;
    match module.cgo {
        Cgo::Off => Ok(go),
        Cgo::Static => Ok(go + &compiler(context)?),
    }
}

/// Returns the version of the C compiler.
pub(super) fn compiler(context: BuildContext<'_>) -> Result<String, SourceError> {
    Ok(tool::run(Command::new(&context.tools.cc).arg("--version"), VERSION_LIMIT)?)
}

/// Downloads a module and returns the folder with its sources.
pub(super) fn download(context: BuildContext<'_>, module: &str, version: &str) -> Result<PathBuf, SourceError> {
    Ok(downloaded(context, module, version)?.dir)
}

fn downloaded(context: BuildContext<'_>, module: &str, version: &str) -> Result<Downloaded, SourceError> {
    let mut go = command(context);
    go.args(["mod", "download", "-json"]).arg(format!("{module}@{version}"));
    let text = tool::fetch(&mut go, DOWNLOAD_LIMIT, &PAUSES)?;
    serde_json::from_str(&text).map_err(SourceError::Module)
}

pub(super) fn make(
    context: BuildContext<'_>,
    release: &ArtifactName,
    module: &GoModule,
    scratch: &Path,
) -> Result<Files, SourceError> {
    let path = scratch.join("go.mod");
    fs::write(&path, go_mod(context, release, module)?).map_err(SourceError::file(&path))?;
    if let Some(main) = module.quick.as_ref().and_then(|quick| quick.main.as_ref()) {
        let path = scratch.join("main.go");
        fs::write(&path, main_go(main)).map_err(SourceError::file(&path))?;
    }
    let bin = scratch.join("bin");
    fs::create_dir(&bin).map_err(SourceError::file(&bin))?;
    let (cgo, link) = match module.cgo {
        Cgo::Off => ("0", ""),
        Cgo::Static => ("1", " -extldflags '-static'"),
    };
    let command = || {
        let mut go = command(context);
        go.current_dir(scratch).env("CGO_ENABLED", cgo).env("CC", &context.tools.cc);
        go
    };
    let tags = format!("-tags={}", module.tags.join(","));
    // Listing all packages downloads their modules, and `fetch` repeats failed downloads. The build itself then needs no network.
    let mut list = command();
    list.args(["list", &tags, "-deps"]).args(module.packages.values());
    let total = tool::fetch(&mut list, DOWNLOAD_LIMIT, &PAUSES)?.lines().count();
    let mut go = command();
    go.args(["build", "-v", &tags, "-trimpath", "-ldflags"]).arg(format!("{}{link}", module.ldflags));
    go.args(module.quick.iter().flat_map(|_| QUICK_FLAGS));
    // `bin` gets a trailing slash. So Go treats `bin` as a folder, even if only one package is built.
    go.arg("-o").arg(bin.join("")).args(module.packages.values());
    // `-v` prints the path of each package that is not in Go's cache.
    let report = |count| (context.compiling)(format!("{release}: compiling package {count} of at most {total}"));
    tool::run_watched(&mut go, BUILD_LIMIT, Watch::new(|line| !line.contains([' ', '\t']), &report))?;
    Ok(module.packages.iter().map(|(name, package)| (name.clone(), bin.join(program_name(package)))).collect())
}

/// Returns the command `go`, with fixed values for all settings that could change the result of a build. Go uses the proxy and
/// the checksum database in the user's settings.
fn command(context: BuildContext<'_>) -> Command {
    let mut go = Command::new(&context.tools.go);
    go.env("GOFLAGS", "-mod=mod -buildvcs=false").env("GOWORK", "off").env("GO111MODULE", "on");
    go.env("GOOS", "linux").env("GOARCH", "amd64").env("GOAMD64", "v1").env("GOEXPERIMENT", "");
    // The compiler then collects its garbage less often, until it needs much memory. Its result stays the same.
    if env::var_os("GOGC").is_none() {
        go.env("GOGC", "800").env("GOMEMLIMIT", "1500MiB");
    }
    go
}

/// Returns the source of a program that has only the listed plug-ins.
fn main_go(GoMain { run, plugins }: &GoMain) -> String {
    let imports: String = plugins.iter().map(|plugin| format!("import _ {plugin:?}\n")).collect();
    format!("package main\n\n{imports}import program {run:?}\n\nfunc main() {{ program.Run() }}\n")
}

/// Returns the `go.mod` of the small module that requires the wanted one. Go raises the language version in this file if a
/// dependency needs a newer one.
fn go_mod(context: BuildContext<'_>, release: &ArtifactName, module: &GoModule) -> Result<String, SourceError> {
    let GoModule { module: path, version, staging, .. } = module;
    let theirs = downloaded(context, path, version)?.go_mod;
    let theirs = fs::read_to_string(&theirs).map_err(SourceError::file(&theirs))?;
    let staging = staging.iter().flat_map(|staging| staged_modules(&theirs).map(move |name| (name, staging)));
    let staged = staging.map(|(name, staging)| format!("replace {name} => {name} {staging}"));
    let head = format!("module {}\n\ngo 1.21\n\nrequire {path} {version}\n", GoModule::wrapper(release));
    Ok(kept_directives(&theirs).chain(staged).fold(head, |text, line| text + "\n" + &line + "\n"))
}

/// Returns the `replace` and `exclude` directives in the `go.mod` of the wanted module. Go respects these directives only in the
/// main module, so FMP copies them there. Replacements by local folders are left out, because these folders are not published.
fn kept_directives(go_mod: &str) -> impl Iterator<Item = String> {
    directives(go_mod).filter_map(|(directive, what)| match directive {
        "exclude" => Some(format!("exclude {what}")),
        "replace" => {
            let (_, target) = what.split_once(" => ")?;
            (!target.starts_with(['.', '/'])).then(|| format!("replace {what}"))
        }
        _ => None,
    })
}

/// Returns the names of the modules that a `go.mod` replaces by folders under `staging/`. These folders are missing in the
/// published module.
fn staged_modules(go_mod: &str) -> impl Iterator<Item = &str> {
    directives(go_mod).filter_map(|(directive, what)| {
        let (name, target) = what.split_once(" => ").filter(|_| directive == "replace")?;
        target.starts_with("./staging/").then(|| name.split(' ').next().unwrap_or(name))
    })
}

/// Returns each directive of a `go.mod` with its arguments. A block gives one directive for each of its lines
/// (<https://go.dev/ref/mod#go-mod-file-lexical>).
fn directives(go_mod: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut block = None;
    go_mod.lines().filter_map(move |line| {
        let line = line.split("//").next().unwrap_or_default().trim();
        if line == ")" {
            block = None;
            return None;
        }
        match (block, line.split_once(' ')) {
            (Some(directive), _) => (!line.is_empty()).then_some((directive, line)),
            (None, Some((directive, "("))) => {
                block = Some(directive);
                None
            }
            (None, directive) => directive,
        }
    })
}

/// Returns the name that Go gives to the program of a package: the last element of the package's path, or the element before a
/// major version such as `v2` (<https://pkg.go.dev/cmd/go#hdr-Compile_packages_and_dependencies>).
fn program_name(package: &str) -> &str {
    let mut elements = package.rsplit('/');
    let last = elements.next().unwrap_or(package);
    let major = last.strip_prefix('v').is_some_and(|n| !n.is_empty() && n.bytes().all(|c| c.is_ascii_digit()));
    if major { elements.next().unwrap_or(last) } else { last }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_is_named_after_its_package() {
        assert_eq!(program_name("k8s.io/kubernetes/cmd/kubelet"), "kubelet");
        assert_eq!(program_name("go.etcd.io/etcd/server/v3"), "server");
        assert_eq!(program_name("example.com/vpn"), "vpn");
    }

    const GO_MOD: &str = "module k8s.io/kubernetes // the whole\n\nreplace (\n\tk8s.io/api => ./staging/src/k8s.io/api\n\
        \t// of old\n\n\tx.y/z => u.v/w v1.0.0 // a fork\n\tx.y/near => ../near\n)\n\nrequire x.y/z v0.9.0\n\
        replace k8s.io/cri-api v0.1.0 => ./staging/src/k8s.io/cri-api\nexclude x.y/bad v2.0.0+incompatible\n";

    #[test]
    fn staged_modules_are_those_in_the_staging_folder() {
        assert_eq!(staged_modules(GO_MOD).collect::<Vec<_>>(), ["k8s.io/api", "k8s.io/cri-api"]);
    }

    #[test]
    fn replace_and_exclude_directives_of_the_module_are_kept() {
        let carried: Vec<String> = kept_directives(GO_MOD).collect();
        assert_eq!(carried, ["replace x.y/z => u.v/w v1.0.0", "exclude x.y/bad v2.0.0+incompatible"]);
    }
}
