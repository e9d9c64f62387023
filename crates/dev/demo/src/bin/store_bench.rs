//! The step of `cargo xtask bench store` for which `muniment` has no command. It is in no release.
//!
//! `store_bench CONTEXTS CONTEXT list LEAVES` reads and verifies the first leaves.

use std::path::Path;

use anyhow::{bail, ensure};
use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};
use muniment_core::LeafIndex;

/// The same as the follower's.
const PAGE_SIZE: u16 = 1_000;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [contexts, context, "list", leaves] = Vec::from_iter(arguments.iter().map(String::as_str))[..] else {
        bail!("this program is a part of `cargo xtask bench store`");
    };

    let client = Client::from_context(Path::new(contexts), Some(context))?;
    list(&client, leaves.parse()?).await
}

async fn list(client: &Client, leaves: u64) -> anyhow::Result<()> {
    let options = ListOptions {
        until: Some(LeafIndex(leaves)),
        page_size: Some(PAGE_SIZE.into()),
        ..ListOptions::default()
    };

    let mut records = Box::pin(client.list(options));
    let mut proven = 0;
    while let Some(found) = records.try_next().await? {
        proven += u64::from(found.included_in.is_some());
    }

    ensure!(proven == leaves, "only {proven} of {leaves} leaves are proven");
    Ok(())
}
