//! The inputs of the planner. Each is read from the text of its file with [`str::parse`].
//!
//! | type | file | written by |
//! |---|---|---|
//! | [`Spec`] | `cluster.toml` | you, or `fmp init` |
//! | [`Lock`] | `bundle.lock` | `fmp bundle build` |
//! | [`Observation`] | any name | `fmp observe` |
//!
//! ```
//! use std::fs::read_to_string;
//!
//! use fmp_plan::model::{Fact, Lock, Observation, Spec};
//!
//! # std::env::set_current_dir("../tests/released/stored/details")?;
//! let spec: Spec = read_to_string("cluster.toml")?.parse()?;
//! let lock: Lock = read_to_string("bundle.lock")?.parse()?;
//! let observation: Observation = read_to_string("observed.json")?.parse()?;
//!
//! assert_eq!(lock.kubernetes(), Some(spec.kubernetes));
//! for (name, node) in spec.mains() {
//!     match &observation.hosts[name] {
//!         Fact::Known(host) => println!("{name} at {} runs {}", node.address, host.facts.os_id),
//!         Fact::Absent => println!("{name} has no machine yet"),
//!         Fact::Unknown(why) => println!("{name} did not answer: {why}"),
//!     }
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Mistakes
//! [`Problems`] has all mistakes in a `cluster.toml`. It is also a diagnostic of the crate miette, which shows them in their lines.
//!
//! ```
//! use fmp_plan::model::Spec;
//!
//! let problems = "[clutser]".parse::<Spec>().unwrap_err();
//! for problem in problems.iter() {
//!     println!("{problem}, at the bytes {:?}", problem.places().next());
//! }
//! assert!(problems.iter().any(|problem| problem.to_string().contains("clutser")));
//! ```
//!
//! # Manifests
//! This crate reads no files. If `cluster.toml` names folders of manifests, pass their content to [`parse_with`]:
//!
//! ```
//! use fmp_plan::{Planner, model::*};
//!
//! # std::env::set_current_dir("../tests/released/stored/details")?;
//! # let read = std::fs::read_to_string;
//! # let text = read("cluster.toml")? + "[components.manifests]\nshop = 'shop'\n";
//! # let (lock, observation) = (read("bundle.lock")?.parse()?, read("observed.json")?.parse()?);
//! // `text` has `shop = "shop"` under [components.manifests].
//! let yaml = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n";
//! let folder = parse_folder(&[ManifestFile { name: "shop/shop.yaml".into(), text: yaml.into() }], &[])?;
//! // A file that was emptied by mistake must not delete its objects.
//! let unread = folder.empty_files.iter().fold(Unread::default(), |all, file| all.with(file, Unused::Empty));
//!
//! let beside = Beside { manifests: Manifests::default().with_folder("shop", folder), ..Beside::default() };
//! let spec = parse_with("cluster.toml", &text, &Profiles::shipped(), &beside)?;
//! let planned = Planner::new(&spec, &lock)?.with_unread(unread).plan(&observation)?;
//! assert_eq!(planned.plan.changes[0].id, "cluster/object/Namespace//shop");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Charts, kustomizations and encrypted files need helm, kubectl and sops. `fmp::Cluster` runs these programs, and also reads the
//! archive of a platform.

#[doc(inline)]
pub use fmp_core::{
    Digest, Finding, KubeVersion, NodeName, Severity,
    bundle::{Lock, LockError},
    manifest::{BadManifests, Folder, ManifestFile, Manifests, Unread, Unused, parse_folder},
    observed::{Details, Fact, Observation, Observed},
    profile::Profiles,
    resource::{Capability, Resource, ResourceId, Scope},
    role::LowerError,
    spec::{Beside, Node, Problem, Problems, Role, Spec, parse_with},
};
