//! Finds the texts that a plan writes: those of files and of the manifests of objects.

use crate::{Action, Plan};

/// Returns the text that the plan writes into a file, or the manifest of an object that it applies. `resource` is the id of a
/// change or of a step, such as `main-1/file/etc/crictl.yaml`.
pub fn written_text<'a>(plan: &'a Plan, resource: &str) -> Option<&'a str> {
    let file = node_and_path(resource);
    let content = plan.steps.iter().find_map(|step| match (&step.action, file) {
        (Action::WriteFiles { files, .. }, Some((node, path))) if step.subject.node()?.as_str() == node => {
            files.iter().find(|file| *file.path == *path).map(|file| file.content)
        }
        (Action::ApplyObject { manifest, .. }, None)
            if matches!(step.id.as_str().strip_prefix(resource), Some("" | "/apply")) =>
        {
            Some(*manifest)
        }
        _ => None,
    })?;
    plan.texts.get(&content).map(|text| &**text)
}

/// Splits the id of a file into its node and its path: `main-1/file/etc/crictl.yaml` is `/etc/crictl.yaml` on `main-1`.
pub fn node_and_path(file: &str) -> Option<(&str, &str)> {
    let (node, resource) = file.split_once('/')?;
    resource.strip_prefix("file").filter(|path| path.starts_with('/')).map(|path| (node, path))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Lab;

    #[test]
    fn the_text_of_each_written_file_and_object_is_found() {
        let plan = Lab::bare(1, 1).plan();
        let mut found = 0;
        for change in
            plan.changes.iter().filter(|change| change.id.contains("/file/") || change.id.contains("/object/"))
        {
            found += 1;
            assert!(written_text(&plan, &change.id).is_some(), "{}", change.id);
        }
        assert!(found > 10, "{found}");
        let of_node = written_text(&plan, "work-1/file/etc/fmp/node.env").unwrap();
        assert!(of_node.contains("work-1"), "{of_node}");
        assert_eq!(written_text(&plan, "work-1/file/etc/nothing"), None);
        assert_eq!(written_text(&plan, "work-1/unit/kubelet.service"), None);
    }
}
