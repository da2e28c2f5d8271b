//! Installs a simulated cluster from its files, asks about it, and destroys it.

use std::{error::Error, fs};

use fmp::{Cluster, Files, apply::Options, observe::QuestionSet, planner::Standing};

#[tokio::test]
async fn a_saved_plan_installs_a_cluster() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let mut files = Files::from(folder.path().join("cluster.toml"));
    files.store = Some(folder.path().join("store"));
    fs::write(&files.file, include_str!("../stored/route/cluster.toml"))?;
    let cluster = Cluster::open(files.clone())?.without_prompts();

    let observation = cluster.observe(QuestionSet::Plan).await?;
    let saved = folder.path().join("plan.json");
    fmp::plans::save(&cluster.plan(&observation)?, &saved)?;
    match fmp::apply::prepare(&cluster, Some(fmp::plans::read(&saved)?)).await? {
        Ok(prepared) => assert!(prepared.carry_out(Options::default()).await?.is_in_sync()),
        Err(refusal) => panic!("{refusal}"),
    }

    assert!(fmp::status(&cluster).await?.healthy);
    assert_eq!(fmp::history(&cluster).await?.entries.len(), 1);
    assert_eq!(fmp::doctor(&cluster).await?.plan.standing(), Standing::InSync);
    assert!(fmp::picture::mermaid(cluster.spec()).contains("main-3"));
    fmp::destroy(files, &cluster.spec().name, |_| {}).await?;
    Ok(())
}
