//! Finds a licence's records in a node's index.

use std::collections::{BTreeMap, BTreeSet};

use futures::TryStreamExt as _;
use muniment_client::{Client, LedgerRecord, ListOptions};
use muniment_core::question::VALUES_MAX;
use muniment_core::terms::cited;
use muniment_core::v1::Question;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex};
use muniment_findings::{Corrections, Parties, Proof, Source as _, is_not_permitted};
use muniment_proto::v1::RecordFilter;

use super::{KINDS, issuer_and_licence};
use crate::commands::stale;
use crate::exit::Exit;

pub(super) type Found = BTreeMap<LeafIndex, LedgerRecord>;

/// The records of a licence that the caller may read. `None` if only a scan can find them all.
pub(super) async fn indexed(
    client: &Client,
    spellings: &[String],
    corrections: &Corrections,
) -> anyhow::Result<Option<Found>> {
    match Box::pin(search(client, spellings, corrections)).await {
        // A list may still work: it does not need the first endpoint.
        Err(error) if Exit::of(&error) != Exit::Tampered => Ok(None),
        found => found,
    }
}

async fn search(
    client: &Client,
    spellings: &[String],
    corrections: &Corrections,
) -> anyhow::Result<Option<Found>> {
    let question = Question {
        licences: spellings.to_vec(),
        kinds: KINDS.map(|kind| kind.number().into()).into(),
        ..Question::default()
    };

    let mut found = match ask(client, question.clone()).await {
        Err(error) if is_not_permitted(&error) => {
            return Box::pin(as_party(client, &question, corrections)).await;
        }
        found => found?,
    };
    found.extend(confidential(client, spellings, corrections).await?);
    Ok(Some(found))
}

/// The index does not know which licence a confidential record is about, so this lists those of all licences.
async fn confidential(
    client: &Client,
    spellings: &[String],
    corrections: &Corrections,
) -> anyhow::Result<Found> {
    let kinds = KINDS.map(|kind| kind.number().into()).into();
    let filter = Some(RecordFilter { kinds, confidential_only: true, ..RecordFilter::default() });
    let options = ListOptions { filter, page_size: Some(1_000), ..stale::list_options() };

    let mut found = Found::new();
    let mut records = Box::pin(client.list(options));
    while let Some(record) = records.try_next().await? {
        if issuer_and_licence(&corrections.in_effect(&record))
            .is_some_and(|(_, licence)| spellings.contains(licence))
        {
            found.insert(record.leaf, record);
        }
    }
    Ok(found)
}

/// An ordinary bureau must name itself in a question. So this asks once for each way in which it can have the right
/// to read a licence record. `None` if it has a right that no question can express.
async fn as_party(
    client: &Client,
    question: &Question,
    corrections: &Corrections,
) -> anyhow::Result<Option<Found>> {
    let Some(bureau) = client.bureau() else { return Ok(None) };
    let parties = Parties::read(client, stale::freshness()).await?;

    let mut names: Vec<String> = parties.list(bureau).into_keys().collect();
    let has_prefix = names.iter().any(|name| name.ends_with('*'));
    if has_prefix || !parties.has_lists() {
        return Ok(None);
    }
    names.extend(parties.of(bureau).into_iter().flat_map(|own| own.own_names.clone()));
    names.retain(|name| parties.owner(name) == Some(bureau));

    let mut found = ask(client, Question { submitters: vec![bureau.0], ..question.clone() }).await?;
    found.extend(confidential(client, &question.licences, corrections).await?);

    // Whoever recorded the issue for a name without an owner may read the uses, but may not ask by that name.
    let is_own_issue = |record: &&LedgerRecord| {
        record.stub.kind == Kind::LicenceIssued.number() && record.stub.submitter == bureau
    };
    let mut issued = found.values().filter(is_own_issue).filter_map(issuer_and_licence);
    if issued.any(|(issuer, _)| parties.owner(issuer).is_none()) {
        return Ok(None);
    }

    for names in names.chunks(VALUES_MAX) {
        found.extend(ask(client, Question { providers: names.to_vec(), ..question.clone() }).await?);
        found.extend(ask(client, Question { consumers: names.to_vec(), ..question.clone() }).await?);
    }

    for grants in own_grants(client, &names).await?.chunks(VALUES_MAX) {
        let kinds = vec![Kind::LicenceUsed.number().into()];
        found.extend(
            ask(client, Question { authorisations: grants.to_vec(), kinds, ..question.clone() }).await?,
        );
    }
    Ok(Some(found))
}

/// The leaves of the authorisations that the owner of these names is a party of. It may read every use that cites one.
async fn own_grants(client: &Client, names: &[String]) -> anyhow::Result<Vec<u64>> {
    let mut own = BTreeSet::new();
    let mut possible = BTreeSet::new();
    let mut sort = |found: &LedgerRecord| {
        match found.record.as_ref().and_then(|record| record.body.as_ref()) {
            Some(Body::AuthorisationGranted(terms)) => {
                let is_named = names.contains(&terms.grantor) || names.contains(&terms.grantee);
                let grants = if is_named { &mut own } else { &mut possible };
                grants.insert(found.leaf);
            }
            // An amendment can name a new processor.
            Some(_) => possible.extend(found.record.as_ref().and_then(cited)),
            // A bureau that applied in another's name is a party even if the grant is withheld from it.
            None if found.stub.confidential && found.stub.kind == Kind::AuthorisationGranted.number() => {
                possible.insert(found.leaf);
            }
            None => {}
        }
        Ok(())
    };

    let kinds =
        [Kind::AuthorisationGranted, Kind::AuthorisationAmended].map(|kind| kind.number().into()).into();
    stale::ledger(client, Proof::List).scan(Question { kinds, ..Question::default() }, &mut sort).await?;

    // Only a party gets an authorisation's state.
    for grant in &possible - &own {
        match client.authorisation(grant, stale::freshness()).await.map_err(anyhow::Error::from) {
            Ok(_) => {
                own.insert(grant);
            }
            Err(error) if is_not_permitted(&error) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(own.into_iter().map(|grant| grant.0).collect())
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
