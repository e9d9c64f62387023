//! Reads what an import first needs from the ledger: the rules version and the authorisations to cite.

mod listed;

use std::collections::BTreeMap;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::{Client, Error, ListOptions, QueryError, QueryOptions};
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, LeafIndex, Reason, RulesVersion};
use muniment_log_parser::{Foreign, Import};
use muniment_proto::header::Freshness;
use muniment_proto::v1::RecordFilter;

pub use self::listed::GrantList;
use self::listed::Listed;
use crate::cache::PAGE_SIZE;
use crate::{ImportError, Parties};

/// The kinds of record that grant or change an authorisation.
pub const GRANT_KINDS: [Kind; 5] = [
    Kind::AuthorisationGranted,
    Kind::AuthorisationAmended,
    Kind::AuthorisationSuspended,
    Kind::AuthorisationResumed,
    Kind::AuthorisationRevoked,
];

/// The most concurrent requests for the state of authorisations.
pub(crate) const CONCURRENT_REQUESTS: usize = 8;

/// Sets the rules version and the floor of an import.
///
/// # Errors
/// If no member responds with it.
pub async fn read_rules(client: &Client, import: &mut Import) -> Result<(), Error> {
    let rules = client.parties(Freshness::Linearizable).await?.rules;
    import.rules = RulesVersion(u8::try_from(rules).unwrap_or(u8::MAX));

    if import.rules >= RulesVersion::RETENTION {
        import.floor = client.floor(Freshness::Linearizable).await?;
    }
    Ok(())
}

/// Sets the authorisations that `granted_to` chooses from. Call [`read_rules`] first.
///
/// # Errors
/// A failed call, or [`ImportError::Unusable`] if there are none: every row would be flagged permanently.
pub async fn read_grants(client: &Client, parties: &Parties, import: &mut Import) -> Result<(), ImportError> {
    let filter = Some(RecordFilter { kinds: kind_numbers(), ..RecordFilter::default() });
    let records = client.list(ListOptions { filter, page_size: Some(PAGE_SIZE), ..ListOptions::default() });
    let mut records = Box::pin(records);

    let mut list = GrantList::default();
    while let Some(found) = records.try_next().await? {
        list.add(found, &parties.owners, import.submitter);
    }

    admit(client, parties, &mut list, import).await?;
    if import.grants.is_empty() && import.unlisted_grantors.is_empty() && import.ownerless_grants.is_empty() {
        let what = "the mapping cites authorisations by `granted_to`, but this bureau holds none, and can read \
             none whose grantor has an owner";
        return Err(ImportError::Unusable(format!("{what}: import them first")));
    }
    Ok(())
}

/// As [`read_grants`], but from the index of the first endpoint, so that the time does not grow with the
/// ledger. It reads only the records that `list` lacks. There may be none. The ledger must not be empty.
pub async fn query_grants(
    client: &Client,
    parties: &Parties,
    list: &mut GrantList,
    import: &mut Import,
) -> Result<(), QueryError> {
    Box::pin(extend(client, parties, list, import)).await?;
    if list.is_outdated {
        *list = GrantList::default();
        Box::pin(extend(client, parties, list, import)).await?;
        // This second pass ran after the amendments, so it saw all the changes that they made readable.
        list.is_outdated = false;
    }
    Ok(admit(client, parties, list, import).await?)
}

async fn extend(
    client: &Client,
    parties: &Parties,
    list: &mut GrantList,
    import: &Import,
) -> Result<(), QueryError> {
    // Times of acceptance never decrease.
    let accepted = list.last.map(|(_, at)| Period { from_ms: at.0, to_ms: 0 });
    let question = Question { kinds: kind_numbers(), accepted, ..Question::default() };
    let mut answer =
        client.query(QueryOptions { question, unproven: true, ..QueryOptions::default() }).await?;
    while let Some(page) = answer.next_page().await? {
        page.records.into_iter().for_each(|found| list.add(found, &parties.owners, import.submitter));
    }
    Ok(())
}

fn kind_numbers<T: From<u8>>() -> Vec<T> {
    GRANT_KINDS.map(|kind| kind.number().into()).into()
}

/// Adds the authorisations that the bureau's rows may cite.
async fn admit(
    client: &Client,
    parties: &Parties,
    list: &mut GrantList,
    import: &mut Import,
) -> Result<(), Error> {
    let bureau = import.submitter;
    let owners = &parties.owners;
    let lacks_changes = list.lacks_changes;

    // A sibling's grant is as foreign to a department as another bureau's: a citation opens a record to its grantor.
    let is_own_name = |name: &str| parties.is_own(bureau, client.acts_for(), name);
    let is_own = |listed: &Listed| match client.acts_for() {
        Some(_) => is_own_name(&listed.grantor),
        None => listed.owner == bureau,
    };

    // Whether a grant's state is known to be readable without asking a member. The second and third
    // conditions save an auditor one request for each grant in the ledger.
    let is_known = |listed: &Listed| {
        is_own(listed) || is_own_name(&listed.grantee) || !lacks_changes && listed.submitter != bureau
    };

    let unknown = list.grants.iter().filter(|(_, listed)| listed.is_readable.is_none() && !is_known(listed));
    let unknown: Vec<LeafIndex> = unknown.map(|(leaf, _)| *leaf).collect();
    let asked = stream::iter(unknown)
        .map(|leaf| async move { Ok::<_, Error>((leaf, can_read_state(client, leaf).await?)) });
    for (leaf, is_readable) in asked.buffered(CONCURRENT_REQUESTS).try_collect::<Vec<_>>().await? {
        list.grants.entry(leaf).and_modify(|listed| listed.is_readable = Some(is_readable));
    }

    import.ownerless_grants.clone_from(&list.ownerless);
    import.unlisted_grantors = list.unlisted.iter().flat_map(|bureau| owners.entries_of(*bureau)).collect();

    for listed @ Listed { submitter, owner, grantor, grantee, .. } in list.grants.values() {
        let grant = match listed.grant.clone() {
            grant if is_own(listed) => grant,
            grant => grant.foreign(Foreign {
                grantor: owners.names_of(grantor).to_vec(),
                has_changed_hands: *submitter == bureau && *owner != bureau,
                is_readable: is_known(listed) || listed.is_readable == Some(true),
            }),
        };

        let names_of = |name: &String| {
            if import.rules >= RulesVersion::PARTIES {
                owners.names_of(name).to_vec()
            } else {
                vec![name.clone()]
            }
        };

        let mut by_name = BTreeMap::new();
        for names in grant.processors().map(names_of) {
            by_name.extend(names.iter().map(|name| (name.clone(), grant.for_processor(&names))));
        }
        by_name.extend(names_of(grantee).into_iter().map(|name| (name, grant.clone())));

        for (name, grant) in by_name {
            import.grants.entry(name).or_default().push(grant);
        }
    }
    Ok(())
}

/// A bureau that may read an authorisation's state may also read all records that changed it.
async fn can_read_state(client: &Client, leaf: LeafIndex) -> Result<bool, Error> {
    match client.authorisation(leaf, Freshness::Linearizable).await {
        Ok(_) => Ok(true),
        Err(error) if error.reason() == Some(Reason::NotPermitted) => Ok(false),
        Err(error) => Err(error),
    }
}
