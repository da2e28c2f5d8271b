//! Backs up the cluster of `cluster.toml` into the folder `backups`.

#![expect(clippy::print_stdout, reason = "an example")]

#[tokio::main]
async fn main() -> fmp::Result<()> {
    let cluster = fmp::Cluster::open_machines("cluster.toml")?;
    let saved = fmp::backup(&cluster, "backups").await?;
    println!("{}: {} keys, made by {}", saved.path.display(), saved.keys, saved.node);
    Ok(())
}
