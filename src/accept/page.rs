//! Writes the report as one page of Markdown.

use std::fmt::Write as _;

use fmp_core::{observed::Cgroup, spec::Environment};

use super::{Check, Machine, Outcome, Report};

/// The largest number of details that the page has for one check. The JSON has all of them.
const MAX_DETAILS: usize = 10;

/// The programs of the bundle whose versions the page names. Hosts don't report them.
const PROGRAMS: [&str; 6] = ["containerd", "runc", "coredns", "flanneld", "traefik", "local-path-provisioner"];

impl Report {
    /// The report as a page for people.
    pub fn markdown(&self) -> String {
        let machines = match self.environment {
            Environment::Ssh => format!("{} machines", self.machines),
            Environment::Local => "machines on one computer".to_owned(),
            Environment::Sim => "simulated machines".to_owned(),
        };
        let platform = self.platform.as_deref().map(|version| format!(" Platform {}.", escaped(version)));
        let mut out = format!(
            "# Acceptance of the cluster {}\n\n**{}**\n\nFMP {} examined {machines} at {}, with the profile {}.{}\n\n",
            escaped(&self.cluster),
            self.verdict(),
            self.fmp,
            self.time,
            escaped(&self.profile),
            platform.unwrap_or_default()
        );
        out.push_str("| check | outcome | seen |\n|---|---|---|\n");
        for Check { name, outcome, summary, .. } in &self.checks {
            _ = writeln!(out, "| {name} | {} | {} |", outcome.as_str(), escaped(summary));
        }
        self.write_details(&mut out, "Problems", Outcome::Failed);
        self.write_details(&mut out, "Warnings", Outcome::Passed);
        self.write_hosts(&mut out);
        out
    }

    fn write_details(&self, out: &mut String, heading: &str, outcome: Outcome) {
        let checks = self.checks.iter().filter(|check| check.outcome == outcome && !check.details.is_empty());
        for (at, Check { name, details, .. }) in checks.enumerate() {
            if at == 0 {
                _ = writeln!(out, "\n## {heading}\n");
            }
            details.iter().take(MAX_DETAILS).for_each(|line| _ = writeln!(out, "- {name}: {}", escaped(line)));
            if details.len() > MAX_DETAILS {
                _ = writeln!(out, "- {name}: {} more are in the JSON", details.len() - MAX_DETAILS);
            }
        }
    }

    /// Hosts that are alike share a row, so that the page stays short for a large cluster.
    fn write_hosts(&self, out: &mut String) {
        let mut rows: Vec<(String, Vec<&str>)> = Vec::new();
        for host in &self.hosts {
            let cells = cells(host);
            match rows.iter_mut().find(|(own, _)| *own == cells) {
                Some((_, names)) => names.push(host.name.as_str()),
                None => rows.push((cells, vec![host.name.as_str()])),
            }
        }
        out.push_str("\n## Systems and versions\n\n");
        out.push_str(
            "| nodes | role | system | kernel | systemd | cgroups | processors | memory | root | kubelet | etcd |\n",
        );
        _ = writeln!(out, "{}|", "|---".repeat(11));
        rows.iter().for_each(|(cells, names)| _ = writeln!(out, "| {} | {cells} |", names.join(", ")));
        let programs = PROGRAMS.iter().filter_map(|name| Some(format!("{name} {}", escaped(self.bundle.get(*name)?))));
        _ = writeln!(out, "\nThe bundle has {}.", programs.collect::<Vec<_>>().join(", "));
    }
}

fn cells(host: &Machine) -> String {
    let gigabytes = |bytes: u64| format!("{} GB", (bytes + 500_000_000) / 1_000_000_000);
    let cells = [
        host.role.to_string(),
        host.system.clone(),
        host.kernel.clone(),
        host.systemd.to_string(),
        if host.cgroup == Cgroup::V1 { "v1" } else { "v2" }.to_owned(),
        host.cpus.to_string(),
        gigabytes(host.memory_bytes),
        gigabytes(host.root_bytes),
        host.kubelet.clone().unwrap_or_default(),
        host.etcd.clone().unwrap_or_default(),
    ];
    cells.map(|cell| escaped(&cell)).join(" | ")
}

/// `text` on one line, and without any meaning for Markdown. The backticks of FMP's own messages are left out.
fn escaped(text: &str) -> String {
    let escape = |letter: char| match letter {
        '`' => String::new(),
        '\\' | '*' | '_' | '[' | ']' | '<' | '>' | '|' | '&' | '~' | '$' | '#' => format!("\\{letter}"),
        _ if letter.is_control() => " ".to_owned(),
        _ => letter.to_string(),
    };
    text.chars().map(escape).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_text_of_a_host_stays_text_in_its_cell() {
        assert_eq!(super::escaped("a|b\n<i>[c](d) `e` *f*"), r"a\|b \<i\>\[c\](d) e \*f\*");
    }
}
