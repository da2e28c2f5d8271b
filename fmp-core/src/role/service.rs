//! The systemd units of FMP's services, and the text of their unit files.
//!
//! Every unit restarts whenever its program ends, and has no limit on its start time. Before its program starts, the
//! unit records which files the program reads. Only directives that systemd 239 (Rocky Linux 8.6) knows are used.

use std::{fmt::Write as _, sync::Arc};

use super::{
    paths::{self, key},
    recipe::Recipe,
    this_node::ThisNode,
};
use crate::resource::{Check, Effect, Input, Resource, Unit};

/// The description of a service, from which its unit and unit file are made.
pub(super) struct Service<'a> {
    /// The unit's full name, such as `etcd.service`.
    pub(super) name: &'static str,
    /// The value of `Description=`.
    pub(super) about: &'static str,
    /// The value of `Documentation=`.
    pub(super) documentation: &'static str,
    /// Units that have to start before this unit, if they start at the same time. The network always starts before.
    pub(super) after: &'static str,
    /// Directories that must be mounted before the unit starts.
    pub(super) mounts: &'a str,
    /// Additional lines for the section `[Unit]`.
    pub(super) conditions: Vec<String>,
    /// How systemd recognises that the unit runs.
    pub(super) kind: ServiceKind,
    /// The time that systemd waits before it restarts the unit. It is usually [`RESTART_DELAY`].
    pub(super) restart_delay: &'static str,
    /// Additional lines for the section `[Service]`.
    pub(super) options: Vec<String>,
    /// The program's path and its arguments.
    pub(super) command: Vec<String>,
    /// The files that the program reads when it starts. The unit file is not in this list.
    pub(super) inputs: Vec<Input>,
    /// The condition that must hold before steps start that need this unit.
    pub(super) ready: Ready,
}

/// The usual time in seconds that systemd waits before it restarts a unit. Because of this time, a unit that always
/// fails at once writes only a few lines a second into the journal.
pub(super) const RESTART_DELAY: &str = "2";

/// How systemd recognises that a unit runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ServiceKind {
    /// The program tells systemd that it is ready.
    Notify,
    /// The unit runs as soon as its program was started.
    Simple,
    /// The program does its work and ends. The unit stays active after that.
    Oneshot,
}

/// The condition that must hold before steps start that need a unit. Each variant is described at [`Check`].
#[derive(Clone, Copy)]
#[expect(clippy::enum_variant_names, reason = "the names of `Check`, whose node and unit are filled in")]
pub(super) enum Ready {
    UnitActive,
    Listening(u16),
    EtcdHealthy,
    ApiReady,
    NodeReady,
}

impl Ready {
    fn check_for(self, node: &ThisNode<'_>, unit: &Arc<str>) -> Check {
        let (node, unit) = (node.name.clone(), unit.clone());
        match self {
            Self::UnitActive => Check::UnitActive { node, unit },
            Self::Listening(port) => Check::Listening { node, unit, port },
            Self::EtcdHealthy => Check::EtcdHealthy { node },
            Self::ApiReady => Check::ApiReady { node },
            Self::NodeReady => Check::NodeReady { node },
        }
    }
}

/// An argument for `ExecStart=` whose text the user has written. Special characters of systemd lose their meaning
/// ([quoting](https://www.freedesktop.org/software/systemd/man/latest/systemd.service.html#Command%20lines)).
pub(super) fn quoted(argument: &str) -> String {
    let mut quoted = String::from('"');
    for character in argument.chars() {
        match character {
            '"' | '\\' => quoted.push('\\'),
            '%' | '$' => quoted.push(character),
            _ => {}
        }
        quoted.push(character);
    }
    quoted + "\""
}

/// An input whose change requires a restart of the unit.
pub(super) fn restart(path: impl Into<Arc<str>>) -> Input {
    Input { path: path.into(), effect: Effect::Restart }
}

/// An input whose change requires a reload of the unit.
pub(super) fn reload(path: impl Into<Arc<str>>) -> Input {
    Input { path: path.into(), effect: Effect::Reload }
}

/// An input that the program reads again by itself when the file changes.
pub(super) fn reread(path: impl Into<Arc<str>>) -> Input {
    Input { path: path.into(), effect: Effect::None }
}

impl Service<'_> {
    /// Adds the unit and its unit file to a recipe. Returns the unit's key.
    pub(super) fn add(self, recipe: &mut Recipe<'_>) -> String {
        self.add_with_start_commands(recipe, &[])
    }

    /// Adds the unit as [`add`](Self::add) does, for a program that reads generated files. At each start, `commands`
    /// generate these files from the unit's inputs.
    pub(super) fn add_with_start_commands(self, recipe: &mut Recipe<'_>, commands: &[String]) -> String {
        let path = paths::unit_file(self.name);
        recipe.add_file_for_root(&path, self.text(commands));
        let inputs: Arc<[Input]> = self.inputs.into_iter().chain([restart(path)]).collect();
        recipe.note_restarts(self.name, &inputs);
        let (name, ready, shared): (Arc<str>, _, _) = (self.name.into(), self.ready, inputs.clone());
        let key = key::unit(self.name);
        recipe.add_per_node(&key, move |node| {
            let ready = ready.check_for(node, &name);
            Resource::Unit(Unit { name: name.clone(), inputs: shared.clone(), ready })
        });
        for input in &*inputs {
            recipe.needs_path(&key, &input.path);
        }
        recipe.needs(&key, &key::file(paths::STAMP));
        key
    }

    fn text(&self, start_commands: &[String]) -> String {
        let mut text = String::new();
        let mut line = |line: &str| {
            text.push_str(line);
            text.push('\n');
        };
        line("[Unit]");
        line(&format!("Description={}", self.about));
        line(&format!("Documentation={}", self.documentation));
        line("Wants=network-online.target");
        line(format!("After=network-online.target {}", self.after).trim_end());
        if !self.mounts.is_empty() {
            line(&format!("RequiresMountsFor={}", self.mounts));
        }
        // Without this line systemd gives up after some failures, and an administrator would have to start the unit by
        // hand.
        line("StartLimitIntervalSec=0");
        self.conditions.iter().for_each(|more| line(more));
        line("\n[Service]");
        line(match self.kind {
            ServiceKind::Notify => "Type=notify",
            ServiceKind::Simple => "Type=simple",
            ServiceKind::Oneshot => "Type=oneshot\nRemainAfterExit=yes",
        });
        self.options.iter().for_each(|more| line(more));
        line(&self.stamp_line());
        // These commands run after the inputs were recorded. If an input changes in between, it differs from the
        // record, and FMP notices the change.
        start_commands.iter().for_each(|command| line(&format!("ExecStartPre={command}")));
        line(&format!("ExecStart={}", self.command.join(" \\\n    ")));
        // systemd 239 refuses a oneshot unit with `Restart=`.
        if self.kind != ServiceKind::Oneshot {
            line(&format!("Restart=always\nRestartSec={}", self.restart_delay));
        }
        line("TimeoutStartSec=infinity");
        line("\n[Install]\nWantedBy=multi-user.target");
        text
    }

    /// The line that records which files the unit reads. The unit starts even if the command fails. A missing record
    /// only causes a restart later, but an etcd member that does not start is a missing voter now.
    fn stamp_line(&self) -> String {
        format!("ExecStartPre=-{}", stamp_command(self.name, &self.inputs))
    }
}

/// The command that records which files `unit` reads.
pub(super) fn stamp_command<'i>(unit: &str, inputs: impl IntoIterator<Item = &'i Input>) -> String {
    let mut command = format!("/bin/sh {} {unit}", paths::STAMP);
    for input in inputs {
        _ = write!(command, " \\\n    {}", input.path);
    }
    command
}
