//! Finds a licence's records in a node's index.

use std::collections::{BTreeMap, BTreeSet};

use futures::TryStreamExt as _;
use muniment_client::{Class, LedgerRecord, ListOptions};
use muniment_core::question::VALUES_MAX;
use muniment_core::terms::cited;
use muniment_core::v1::Question;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex};
use muniment_proto::v1::RecordFilter;

use crate::reads::of_kinds;
use crate::{Corrections, Ledger, Parties, Result, Source as _};

/// The kinds of the records about a licence.
pub const KINDS: [Kind; 5] = [
    Kind::LicenceIssued,
    Kind::LicenceChanged,
    Kind::LicenceSuspended,
    Kind::LicenceRevoked,
    Kind::LicenceUsed,
];

/// Records by their leaves.
pub type Found = BTreeMap<LeafIndex, LedgerRecord>;

/// The issuer and the licence that a decision is about.
#[must_use]
pub fn decided_licence(found: &LedgerRecord) -> Option<(&String, &String)> {
    match found.record.as_ref()?.body.as_ref()? {
        Body::LicenceIssued(issued) => Some((&issued.issuer, &issued.licence)),
        Body::LicenceChanged(changed) => Some((&changed.issuer, &changed.licence)),
        Body::LicenceSuspended(suspended) => Some((&suspended.issuer, &suspended.licence)),
        Body::LicenceRevoked(revoked) => Some((&revoked.issuer, &revoked.licence)),
        _ => None,
    }
}

/// The same for a decision or a use.
#[must_use]
pub fn issuer_and_licence(found: &LedgerRecord) -> Option<(&String, &String)> {
    match found.record.as_ref()?.body.as_ref()? {
        Body::LicenceUsed(used) => Some((&used.issuer, &used.licence)),
        _ => decided_licence(found),
    }
}

/// The records of a licence that the caller may read. `None` if only a scan can find them all.
pub async fn indexed(
    ledger: Ledger<'_>,
    spellings: &[String],
    corrections: &Corrections,
) -> Result<Option<Found>> {
    match Box::pin(search(ledger, spellings, corrections)).await {
        // A list may still work: it does not need the first endpoint.
        Err(error) if error.class() != Class::Tampered => Ok(None),
        found => found,
    }
}

async fn search(
    ledger: Ledger<'_>,
    spellings: &[String],
    corrections: &Corrections,
) -> Result<Option<Found>> {
    let question = Question { licences: spellings.to_vec(), ..of_kinds(&KINDS) };

    let mut found = match ask(ledger, question.clone()).await {
        Err(error) if error.is_not_permitted() => {
            return Box::pin(as_party(ledger, &question, corrections)).await;
        }
        found => found?,
    };
    found.extend(confidential(ledger, spellings, corrections).await?);
    Ok(Some(found))
}

/// The index does not know which licence a confidential record is about, so this lists those of all licences.
async fn confidential(ledger: Ledger<'_>, spellings: &[String], corrections: &Corrections) -> Result<Found> {
    let kinds = KINDS.map(|kind| kind.number().into()).into();
    let filter = Some(RecordFilter { kinds, confidential_only: true, ..RecordFilter::default() });
    let options = ListOptions { filter, page_size: Some(1_000), ..ListOptions::default() };

    let mut found = Found::new();
    let mut records = Box::pin(ledger.list_unexpired(options).await?);
    while let Some(record) = records.try_next().await? {
        if issuer_and_licence(&corrections.in_effect(&record))
            .is_some_and(|(_, licence)| spellings.contains(licence))
        {
            found.insert(record.leaf, record);
        }
    }
    Ok(found)
}

/// An ordinary bureau or a department must name itself in a question. So this asks once for each way in which it can have the right
/// to read a licence record. `None` if it has a right that no question can express.
async fn as_party(
    ledger: Ledger<'_>,
    question: &Question,
    corrections: &Corrections,
) -> Result<Option<Found>> {
    let Some(bureau) = ledger.client.bureau() else { return Ok(None) };
    let parties = Parties::read(ledger.client, ledger.freshness).await?;

    let names = parties.own_names(bureau, ledger.acts_for());
    let Some(names) = names.filter(|_| parties.has_lists()) else { return Ok(None) };

    let mut found = ask(ledger, Question { submitters: vec![bureau.0], ..question.clone() }).await?;
    found.extend(confidential(ledger, &question.licences, corrections).await?);

    // Whoever recorded the issue for a name without an owner may read the uses, but may not ask by that name.
    let is_own_issue = |record: &&LedgerRecord| {
        record.stub.kind == Kind::LicenceIssued.number() && record.stub.submitter == bureau
    };
    let mut issued = found.values().filter(is_own_issue).filter_map(issuer_and_licence);
    if issued.any(|(issuer, _)| parties.owner(issuer).is_none()) {
        return Ok(None);
    }

    for names in names.chunks(VALUES_MAX) {
        found.extend(ask(ledger, Question { providers: names.to_vec(), ..question.clone() }).await?);
        found.extend(ask(ledger, Question { consumers: names.to_vec(), ..question.clone() }).await?);
    }

    for grants in own_grants(ledger, &names).await?.chunks(VALUES_MAX) {
        let kinds = vec![Kind::LicenceUsed.number().into()];
        found.extend(
            ask(ledger, Question { authorisations: grants.to_vec(), kinds, ..question.clone() }).await?,
        );
    }
    Ok(Some(found))
}

/// The leaves of the authorisations that the owner of these names is a party of. It may read every use that cites one.
async fn own_grants(ledger: Ledger<'_>, names: &[String]) -> Result<Vec<u64>> {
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

    ledger.scan(of_kinds(&[Kind::AuthorisationGranted, Kind::AuthorisationAmended]), &mut sort).await?;

    // Only a party gets an authorisation's state.
    for grant in &possible - &own {
        match ledger.client.authorisation(grant, ledger.freshness).await.map_err(crate::Error::from) {
            Ok(_) => {
                own.insert(grant);
            }
            Err(error) if error.is_not_permitted() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(own.into_iter().map(|grant| grant.0).collect())
}

async fn ask(ledger: Ledger<'_>, question: Question) -> Result<Found> {
    let mut found = Found::new();
    let mut add = |record: &LedgerRecord| {
        found.insert(record.leaf, record.clone());
        Ok(())
    };

    ledger.scan(question, &mut add).await?;
    Ok(found)
}
