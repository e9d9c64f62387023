//! The steps of `cargo xtask bench store` for which `muniment` has no command. It is in no release.
//!
//! `store_bench CONTEXTS CONTEXT list LEAVES` reads and verifies the first leaves.
//! `store_bench CONTEXTS CONTEXT stretch STORE TARGET FIRST_DAY END_DAY FACTOR` generates a store from one day.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};
use muniment_core::LeafIndex;
use muniment_findings::{Ledger, Need, Proof, Source as _, WithStore};
use muniment_io::console;
use muniment_proto::header::Freshness;

/// The same as the follower's.
const PAGE_SIZE: u16 = 1_000;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [contexts, context, step @ ..] = &Vec::from_iter(arguments.iter().map(String::as_str))[..] else {
        bail!("this program is a part of `cargo xtask bench store`");
    };
    let client = Client::from_context(Path::new(contexts), Some(context))?;

    match step {
        ["list", leaves] => list(&client, leaves.parse()?).await,
        ["stretch", own, target, first_day, end_day, factor] => {
            let own = Path::new(own);
            let ledger = Ledger { client: &client, proof: Proof::Quorum, freshness: Freshness::default() };
            let notify = Arc::new(|reason: &str| drop(console::note(reason)));
            let source = WithStore::open(ledger, Some(own), Need::Recent, notify).await?;

            let store = source.store().context("the store cannot be read")?;
            store.stretch(own, Path::new(target), first_day.parse()?..end_day.parse()?, factor.parse()?)
        }
        _ => bail!("{step:?} is no step"),
    }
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
