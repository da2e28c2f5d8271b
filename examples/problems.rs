//! Reports the problems of the cluster of `cluster.toml`.

#![expect(clippy::print_stdout, reason = "an example")]

#[tokio::main]
async fn main() -> fmp::Result<()> {
    let cluster = fmp::Cluster::open("cluster.toml")?;
    for problem in fmp::doctor(&cluster).await?.problems {
        println!("{}: {}\n  cause: {}", problem.subject, problem.what, problem.cause);
    }
    Ok(())
}
