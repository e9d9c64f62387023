//! Finds a licence's records in a node's index.

use std::collections::BTreeMap;

use futures::TryStreamExt as _;
use muniment_client::{Client, LedgerRecord, ListOptions};
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::Question;
use muniment_core::{Kind, LeafIndex};
use muniment_findings::{Parties, Proof, Source as _, is_not_permitted};
use muniment_io::console;
use muniment_proto::v1::RecordFilter;

use super::{KINDS, issuer_and_licence};
use crate::commands::stale;
use crate::exit::Exit;

pub(super) type Found = BTreeMap<LeafIndex, LedgerRecord>;

/// The records of a licence that the caller may read. `None` if only a scan can find them all.
pub(super) async fn indexed(client: &Client, spellings: &[String]) -> anyhow::Result<Option<Found>> {
    let question = Question {
        licences: spellings.to_vec(),
        kinds: KINDS.map(|kind| kind.number().into()).into(),
        ..Question::default()
    };

    let found = match ask(client, question.clone()).await {
        Err(error) if is_not_permitted(&error) => as_issuer(client, &question).await,
        found => found.map(Some),
    };

    match found {
        Ok(Some(mut found)) => {
            found.extend(confidential(client, spellings).await?);
            Ok(Some(found))
        }
        Ok(None) => Ok(None),
        Err(error) if Exit::of(&error) == Exit::Tampered => Err(error),
        // A list may still work: it needs neither the first endpoint nor a member of 0.2.0 or later.
        Err(_) => Ok(None),
    }
}

/// The index does not know which licence a confidential record is about, so this lists those of all licences.
async fn confidential(client: &Client, spellings: &[String]) -> anyhow::Result<Found> {
    let kinds = KINDS.map(|kind| kind.number().into()).into();
    let filter = Some(RecordFilter { kinds, confidential_only: true, ..RecordFilter::default() });
    let options = ListOptions { filter, page_size: Some(1_000), ..stale::list_options() };

    let mut found = Found::new();
    let mut records = Box::pin(client.list(options));
    while let Some(record) = records.try_next().await? {
        if issuer_and_licence(&record).is_some_and(|(_, licence)| spellings.contains(licence)) {
            found.insert(record.leaf, record);
        }
    }
    Ok(found)
}

/// An ordinary bureau must name itself in a question. Only the issuer is named in all of a licence's records.
async fn as_issuer(client: &Client, question: &Question) -> anyhow::Result<Option<Found>> {
    let Some(bureau) = client.bureau() else { return Ok(None) };
    let parties = Parties::read(client, stale::freshness()).await?;

    // Its own records reveal an issuer that the party list covers only by a prefix.
    let mut found = ask(client, Question { submitters: vec![bureau.0], ..question.clone() }).await?;
    let mut names: Vec<String> = issuers(&found).cloned().collect();
    names.extend(parties.of(bureau).into_iter().flat_map(|own| own.own_names.clone()));
    names.extend(parties.list(bureau).into_keys().filter(|name| !name.ends_with('*')));
    names.retain(|name| parties.owner(name) == Some(bureau));
    names.sort_unstable();
    names.dedup();

    for names in names.chunks(VALUES_MAX) {
        found.extend(ask(client, Question { providers: names.to_vec(), ..question.clone() }).await?);
        // Another issuer may use the same number.
        found.extend(ask(client, Question { consumers: names.to_vec(), ..question.clone() }).await?);
    }

    // Anybody can report a use that names this bureau as the issuer, so only an issue counts.
    let has_issue = found.values().any(|record| record.stub.kind == Kind::LicenceIssued.number());
    if !has_issue || !issuers(&found).all(|issuer| names.contains(issuer)) {
        return Ok(None);
    }

    console::note(
        "your bureau issued this licence; if another issuer has the same number, add --all-issuers",
    )?;
    Ok(Some(found))
}

fn issuers(found: &Found) -> impl Iterator<Item = &String> {
    found.values().filter_map(issuer_and_licence).map(|(issuer, _)| issuer)
}

async fn ask(client: &Client, question: Question) -> anyhow::Result<Found> {
    let mut found = Found::new();
    let mut add = |record: &LedgerRecord| {
        found.insert(record.leaf, record.clone());
        Ok(())
    };

    stale::ledger(client, Proof::List).scan(question, &mut add).await?;
    Ok(found)
}
