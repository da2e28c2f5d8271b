//! Tests `fmp plan --against`, `fmp apply` with a reviewed plan, and `fmp validate`.

use std::{env, fs, os::unix::fs::symlink};

use fmp::core::{
    Secret,
    manifest::{ManifestFile, parse_folder, sops::DecryptedFile},
};

use crate::repository::{Repository, SIMULATED, all_output, assert_has, config_map};

/// A repository with a cluster that is not installed. `more` is added to its `cluster.toml`.
fn committed(more: &str) -> Repository {
    let tree = Repository::new();
    tree.write("cluster.toml", &format!("{SIMULATED}[components.manifests]\nshop = 'shop'\n{more}"));
    tree.write("shop/a.yaml", &config_map("a", "1"));
    tree.commit();
    tree
}

fn installed(more: &str) -> Repository {
    let tree = committed(more);
    tree.fmp("apply --yes", 0);
    tree
}

#[test]
fn a_plan_against_a_revision_needs_no_cluster_and_says_what_it_assumes() {
    let tree = committed("");
    assert_has(&tree.fmp("plan --against HEAD", 0), &["in sync", "No host was asked"]);
    tree.add("[kubelet]\nmaxPods = 50", "[network]");
    let text = tree.save("plan --against HEAD", "plan.txt");
    assert_has(&text, &["format 2", "\nassumed: ", "\n    drain\n"]);
    assert!(!tree.path("cluster.sim.json").exists() && tree.git(&["status", "--short"]) == "M cluster.toml");
    tree.fmp("plan --against HEAD --check ../plan.txt", 0);
    tree.edit("50", "60");
    assert_has(&tree.fmp("plan --against HEAD --check ../plan.txt", 2), &["\n+spec sha256:"]);
    assert_has(&tree.fmp("plan --against=--all", 1), &["git does not have the revision --all"]);
}

#[test]
fn thorough_every_form_of_a_plan_can_be_applied_and_refuses_more() {
    let tree = installed("");
    let forms = ["plan", "plan --format-version 2", "plan --format markdown", "plan --against HEAD"];
    for (at, form) in forms.into_iter().enumerate() {
        tree.write("shop/a.yaml", &config_map("a", &format!("form {at}")));
        tree.save(form, "reviewed");
        tree.fmp("fault work-2 disable kubelet", 0);
        assert_has(&tree.fmp("apply ../reviewed --yes", 3), &["needs more than what was reviewed", "work-2"]);
        tree.git(&["stash"]);
        tree.fmp("apply --yes", 0);
        tree.write("shop/a.yaml", &config_map("a", "another value"));
        tree.fmp("apply ../reviewed --yes", 3);
        tree.git(&["restore", "."]);
        tree.git(&["stash", "pop"]);
        tree.fmp("apply ../reviewed --yes", 0);
        tree.fmp("apply ../reviewed --yes", 0);
        tree.commit();
    }
    let text = tree.save("plan --against HEAD^", "reviewed");
    fs::write(tree.beside("reviewed"), text.replace("end of the review", "")).unwrap();
    assert_has(&tree.fmp("apply ../reviewed --yes", 1), &["does not end with a review"]);
}

#[test]
fn thorough_a_run_ends_before_a_later_plan_that_was_not_reviewed() {
    let tree = installed("");
    tree.edit("1.29.15", "1.31.14");
    tree.add("consent = ['outage main-1']", "[cluster]");
    let text = tree.save("plan --against HEAD", "whole");
    fs::write(tree.beside("part"), text.replace("    drain\n", "")).unwrap();
    assert_has(&tree.fmp("apply ../part --yes", 3), &["hop 1 of", "the next plan needs more", ": drain"]);
    tree.save("plan --format markdown", "rest.md");
    tree.fmp("apply ../rest.md --yes", 0);
}

#[test]
fn a_review_that_does_not_fit_into_a_comment_allows_exactly_its_plan() {
    let tree = committed("");
    let comment = tree.save("plan --against HEAD^ --format markdown --max-size 2000", "plan.md");
    assert!(comment.len() <= 2000 && comment.contains("<!-- fmp code "), "{comment}");
    tree.write("shop/b.yaml", &config_map("b", "1"));
    tree.fmp("apply ../plan.md --yes", 3);
    fs::remove_file(tree.path("shop/b.yaml")).unwrap();
    tree.fmp("apply ../plan.md --yes", 0);
}

#[test]
fn a_review_that_a_comment_only_quotes_allows_nothing() {
    let tree = committed("");
    let quoted = format!("\n```text\n{}```\n", tree.save("plan --against HEAD^", "plan.txt"));
    let in_sync = tree.save("plan --against HEAD --format markdown", "plan.md");
    fs::write(tree.beside("plan.md"), in_sync.replacen('\n', &quoted, 1)).unwrap();
    assert_has(&tree.fmp("apply ../plan.md --yes", 3), &["needs more than what was reviewed"]);
}

#[test]
fn a_revision_may_have_rotated_its_keys() {
    let tree = committed(
        "[keys.kubernetes]\nuse = 3\n[keys.service-accounts]\nuse = 2\n[keys.encryption]\nuse = 2\naccept = [1, 2]\n",
    );
    assert_has(&tree.fmp("plan --against HEAD", 0), &["in sync"]);
    tree.edit("accept = [1, 2]\n", "");
    tree.add("consent = ['outage main-1']", "[cluster]");
    assert_has(&tree.fmp("plan --against HEAD", 2), &["delete keys"]);
}

#[test]
fn encrypted_secrets_are_planned_and_validated_without_a_key() {
    let tree = committed("");
    tree.write("shop/db.yaml", include_str!("../../fixtures/sops/encrypted.yaml"));
    tree.commit();
    tree.write("shop/db.yaml", include_str!("../../fixtures/sops/edited.yaml"));
    assert_has(&tree.fmp("plan --against HEAD", 2), &["apply Secret/default/db ", "password"]);
    assert_has(&tree.fmp("validate", 0), &["are valid"]);
}

#[test]
fn a_secret_with_an_encrypted_name_needs_sops_and_the_callers_key() {
    let tree = committed("");
    let text = include_str!("../../fixtures/sops/encrypted.yaml");
    let ciphertext = text.lines().find_map(|line| line.strip_prefix("    user: ")).unwrap();
    tree.write("shop/db.yaml", &text.replace("name: db", &format!("name: {ciphertext}")));
    let validate = |key: &str| {
        let mut fmp = tree.command("validate");
        all_output(&fmp.env("PATH", tree.beside("bin")).env("SOPS_AGE_KEY", key).output().unwrap())
    };
    let said = validate("right");
    assert!(said.contains("stringData") && !said.contains("bundle"), "{said}");
    let plain = include_str!("../../fixtures/sops/plain.yaml").replace('\'', "'\\''");
    tree.stand_in("sops", &format!("[ \"$SOPS_AGE_KEY\" = right ] || exit 128\nprintf '%s' '{plain}'"));
    assert_has(&validate("wrong"), &["stringData"]);
    assert_has(&validate("right"), &["are valid"]);
}

/// Otherwise the review of a Secret would never allow its real plan.
#[test]
fn a_secret_has_the_same_manifest_with_and_without_its_key() {
    let text = include_str!("../../fixtures/sops/encrypted.yaml").to_owned();
    let file = ManifestFile { name: "db.yaml".to_owned(), text };
    let without_key = DecryptedFile::without_values(&file).unwrap();
    let with_key = DecryptedFile { file, content: Secret::new(include_str!("../../fixtures/sops/plain.yaml")) };
    let [one, other] = [without_key, with_key].map(|file| parse_folder(&[], &[file]).unwrap().objects);
    assert_eq!(one, other);
}

#[test]
fn a_machine_on_a_hypervisor_is_reviewed_without_the_hypervisor() {
    let tree = committed(&format!(
        "[environment.vm]\nimage = 'file:debian-12.qcow2'\nsha256 = '{}'\nbridge = 'br0'\ngateway = '198.18.0.1/24'\n\
         authorized-keys = 'file:admins.pub'\n",
        "0".repeat(64)
    ));
    tree.write("admins.pub", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ\n");
    tree.edit("kind = 'sim'", "kind = 'libvirt'\nsimulated = true");
    tree.commit();
    tree.fmp("apply --yes", 0);
    tree.add("[nodes.work-0]\nrole = 'work'\naddress = '198.18.0.20'", "[nodes.work-1]");
    assert_has(&tree.save("plan --against HEAD", "plan.txt"), &["work-0 joins the cluster", "provision-machine"]);
    tree.fmp("apply ../plan.txt --yes", 0);
    tree.commit();
    tree.edit("[nodes.work-0]", "[retired.work-0]");
    tree.save("plan --against HEAD", "plan.txt");
    tree.fmp("apply ../plan.txt --yes", 0);
}

#[test]
fn no_path_and_no_link_leads_out_of_the_repository() {
    let tree = committed("");
    fs::create_dir(tree.beside("private")).unwrap();
    fs::write(tree.beside("private/token.yaml"), config_map("token", "canary")).unwrap();
    let refuses = || {
        let said = tree.fmp("plan --against HEAD --format markdown", 1);
        assert!(said.contains("does not lead to a file of the") && !said.contains("canary"), "{said}");
        tree.git(&["restore", "."]);
        tree.git(&["clean", "--force", "-d"]);
    };
    for (link, target) in [
        ("shop/b.yaml", "../../private/token.yaml"),
        ("shop/files", "../../private"),
        ("shop/config", "../.git/config"),
        ("shop/later", "../../private/later"),
        ("bundle.lock", "../private/token.yaml"),
    ] {
        symlink(target, tree.path(link)).unwrap();
        refuses();
    }
    for (from, to) in
        [("shop = 'shop'", "shop = '../private'"), ("settings", "profile = '../private/token.yaml'\nsettings")]
    {
        tree.edit(from, to);
        refuses();
    }
    tree.write("common/b.yaml", &config_map("b", "1"));
    symlink("../common/b.yaml", tree.path("shop/b.yaml")).unwrap();
    tree.fmp("plan --against HEAD", 2);
}

#[test]
fn a_kustomization_takes_its_bases_only_from_the_repository() {
    let tree = committed("");
    fs::create_dir(tree.beside("private")).unwrap();
    tree.stand_in("kubectl", &format!("printf '%s' '{}---\n{}'", config_map("a", "1"), config_map("rendered", "1")));
    tree.write("shop/kustomization.yaml", "resources: [../base]\n");
    tree.write("shop/unused/kustomization.yaml", "resources: [../../../private]\n");
    fs::create_dir(tree.path("base")).unwrap();
    fs::create_dir(tree.path("shop/unused/deep")).unwrap();
    symlink("../shop/unused/deep", tree.path("base/deep")).unwrap();
    let path = format!("{}:{}", tree.beside("bin").display(), env::var("PATH").unwrap());
    for (base, exit, word) in [
        ("resources: [a.yaml]", 2, "ConfigMap/default/rendered"),
        ("resources: [../../private]", 1, "private"),
        ("resources: [deep/../../../private]", 1, "private"),
        ("bases: [../shop/unused]", 1, "private"),
        ("components: [../../private]", 1, "private"),
        ("generators: [../../private]", 1, "private"),
        ("resources: ['https://example.org/a.yaml']", 1, "URL"),
    ] {
        tree.write("base/kustomization.yaml", base);
        let output = tree.command("plan --against HEAD").env("PATH", &path).output().unwrap();
        assert_eq!(output.status.code(), Some(exit), "{base}: {}", all_output(&output));
        assert_has(&all_output(&output), &[word]);
    }
}

#[test]
fn credentials_are_neither_needed_nor_shown() {
    let tree = committed("");
    let storage = "[backup.storage]\nendpoint = 'https://s3.example.org'\nbucket = 'backups'\ncredentials = 'env:KEYS'";
    tree.add(
        &format!(
            "[backup]\nrecipients = ['age1kp99f0nshhlg96pv2f5e0w9l8zryqv9gp0dlhuqqqgf5nmmku48q32t0ya']\n{storage}"
        ),
        "[network]",
    );
    let keys = "aws_access_key_id = canary\naws_secret_access_key = canary";
    let with_keys = tree.command("plan --against HEAD").env("KEYS", keys).output().unwrap();
    assert_eq!(String::from_utf8(with_keys.stdout).unwrap(), tree.save("plan --against HEAD", "plan.txt"));
}

#[test]
fn files_that_git_does_not_have_count_as_unchanged() {
    let tree = Repository::new();
    tree.write(".gitignore", "vendor\nbundle.lock\n");
    tree.write("cluster.toml", &format!("{SIMULATED}[components.manifests]\nshop = 'vendor/shop/'\n"));
    tree.write("vendor/shop/a.yaml", &config_map("a", "1"));
    tree.write("bundle.lock", include_str!("../../fixtures/bundle.lock"));
    tree.commit();
    assert_has(&tree.fmp("plan --against HEAD", 0), &["in sync"]);
}

#[test]
fn other_users_cannot_read_the_copy_of_a_revision() {
    let tree = committed("");
    tree.write(".git/info/attributes", "cluster.toml filter=mode\n");
    tree.git(&["config", "filter.mode.smudge", "ls -ld \"$(dirname \"$GIT_INDEX_FILE\")\" >../mode; cat"]);
    tree.fmp("plan --against HEAD", 0);
    assert_has(&fs::read_to_string(tree.beside("mode")).unwrap(), &["drwx------"]);
}

#[test]
fn a_sparse_checkout_has_all_files_of_the_revision() {
    let tree = committed("old = 'old'\n");
    tree.write("old/b.yaml", &config_map("b", "1"));
    tree.commit();
    tree.git(&["sparse-checkout", "init", "--cone"]);
    tree.git(&["sparse-checkout", "set", "shop"]);
    assert!(!tree.path("old").exists());
    tree.edit("old = 'old'\n", "");
    assert_has(&tree.save("plan --against HEAD", "plan.txt"), &["ConfigMap/default/b"]);
}

#[test]
fn validate_reports_mistakes_in_all_files_without_a_host() {
    let tree = committed("");
    tree.edit("'sim'", "'ssh'");
    tree.edit("settings", "profile = 'general'\nsettings");
    assert_has(&tree.fmp("validate", 1), &["there is no bundle lock"]);
    tree.write("bundle.lock", include_str!("../../fixtures/bundle.lock"));
    assert_has(&tree.fmp("validate", 0), &["are valid"]);
    tree.write("shop/b.yaml", "kind: ConfigMap\n");
    assert_has(&tree.fmp("validate", 1), &["shop/b.yaml"]);
    tree.git(&["clean", "--force", "shop"]);
    tree.edit("1.29.15", "1.30.14");
    assert_has(&tree.fmp("validate", 1), &["1.30.14"]);
}

#[test]
fn a_new_repository_gets_format_2_and_others_keep_format_1() {
    let tree = Repository::new();
    tree.fmp("init --environment sim", 0);
    assert_has(&tree.fmp("plan", 2), &["plan for fmp-sim, format 2\n"]);
    assert_has(&tree.fmp("plan --format-version 1", 2), &["plan for fmp-sim, format 1\n"]);
    tree.edit("plan-format = 2\n", "");
    assert_has(&tree.fmp("plan", 2), &["plan for fmp-sim, format 1\n"]);
}
