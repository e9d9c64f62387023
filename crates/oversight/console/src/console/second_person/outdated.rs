//! Which records make a waiting write outdated.
//!
//! A write waits for days, so the ledger's own condition is too coarse: there, any grant between the same two parties is
//! a change. It also leaves out the entries and the application, on which the first person relied.

use muniment_client::{Dossier, LedgerRecord};
use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationGranted, CataloguePublished, Item, Leaf, Record};
use muniment_core::{Kind, LeafIndex};
use muniment_proto::v1::ListDossiersRequest;
use muniment_sharing::Sharing;
use muniment_sharing::grant::GrantFilter;

use super::{granted_terms, only_record};
use crate::console::Console;
use crate::console::other_change::last_change;
use crate::console::pending::PendingWrites;
use crate::console::write::Write;
use crate::failure::Failure;

/// The first record since a write's review that makes it outdated.
pub(super) async fn first_change(console: &Console, write: &Write) -> Result<Option<LeafIndex>, Failure> {
    let waiting = only_record(write)?;
    let sharing = console.api.sharing().await?;
    let is_same_party = |one: &String, other: &String| sharing.parties.names_of(one).contains(other);

    let mut changes = Vec::new();
    for dossier in Box::pin(dossiers_behind(&sharing, write, &waiting)).await? {
        let mut replaced = None;

        for LedgerRecord { leaf, record, .. } in std::iter::once(&dossier.first).chain(&dossier.later) {
            let Some(change) = record else { continue };
            if !write.has_seen(*leaf) && outdates(change, replaced, &waiting, is_same_party) {
                changes.push(*leaf);
            }
            replaced = entry_in(change);
        }
    }
    Ok(changes.into_iter().min())
}

/// The routes of the waiting writes that a new record would make outdated, besides the one with the ID `own`.
///
/// This is only for a warning. A failure is therefore logged, and does not hold up a suspension.
pub(in crate::console) async fn routes_outdated_by(
    console: &Console,
    change: &Record,
    own: Option<&str>,
) -> Vec<String> {
    Box::pin(find_routes(console, change, own)).await.unwrap_or_else(|Failure(problem)| {
        tracing::warn!(detail = problem.message, "cannot compare a review with the writes that wait");
        Vec::new()
    })
}

async fn find_routes(console: &Console, change: &Record, own: Option<&str>) -> Result<Vec<String>, Failure> {
    let Some(settings) = console.settings()? else { return Ok(Vec::new()) };
    let mut others = PendingWrites::of(&settings).current()?;
    others.retain(|pending| pending.ending().is_none() && Some(pending.id.as_str()) != own);
    if others.is_empty() {
        return Ok(Vec::new());
    }

    let sharing = console.api.sharing().await?;
    let is_same_party = |one: &String, other: &String| sharing.parties.names_of(one).contains(other);
    let updated = Vec::from_iter(entry_in(change).map(|entry| entry.data_set.clone()));
    let replaced = sharing.entries_of(&updated).await?.pop().map(|entry| entry.current);

    let mut routes = Vec::new();
    for pending in others {
        if outdates(change, replaced.as_ref(), &only_record(&pending.write)?, is_same_party) {
            routes.push(pending.write.route);
        }
    }
    Ok(routes)
}

/// The dossiers in which a record can make a write outdated.
async fn dossiers_behind(
    sharing: &Sharing<'_>,
    write: &Write,
    waiting: &Record,
) -> Result<Vec<Dossier>, Failure> {
    let mut dossiers = Vec::new();

    let data_sets = match granted_terms(waiting) {
        Some(terms) => terms.data_sets.clone(),
        None => Vec::from_iter(entry_in(waiting).map(|entry| entry.data_set.clone())),
    };
    for entry in sharing.entries_of(&data_sets).await? {
        // This dossier has only the entry's last changes.
        if last_change(&entry.dossier).is_some_and(|leaf| !write.has_seen(leaf)) {
            dossiers
                .extend(whole_dossier(sharing, Kind::CataloguePublished, entry.dossier.first.leaf.0).await?);
        }
    }

    if let Some(application) = answered_application(waiting) {
        dossiers.extend(whole_dossier(sharing, Kind::SharingApplied, application.index).await?);
    }
    if let Some(grant) = changed_grant(waiting) {
        dossiers.extend(whole_dossier(sharing, Kind::AuthorisationGranted, grant.index).await?);
    }

    if let Some(Body::AuthorisationGranted(terms)) = &waiting.body {
        for data_set in data_sets {
            let grantee = Some(terms.grantee.clone());
            let filter = GrantFilter { grantee, data_set: Some(data_set), ..GrantFilter::default() };
            dossiers.extend(Box::pin(sharing.grants(filter)).await?.into_iter().map(|grant| grant.dossier));
        }
    }
    Ok(dossiers)
}

async fn whole_dossier(sharing: &Sharing<'_>, kind: Kind, leaf: u64) -> Result<Vec<Dossier>, Failure> {
    let request = ListDossiersRequest {
        kind: kind.number().into(),
        leaf_index: Some(leaf),
        stale_ok: sharing.freshness.into(),
        ..ListDossiersRequest::default()
    };
    Ok(Box::pin(sharing.client.dossiers(request)).await?.dossiers)
}

/// Whether a later record makes a waiting one outdated. If `change` updates an entry, `replaced` is the version before.
fn outdates(
    change: &Record,
    replaced: Option<&CataloguePublished>,
    waiting: &Record,
    is_same_party: impl Fn(&String, &String) -> bool,
) -> bool {
    let is_about_same =
        |cited: fn(&Record) -> Option<Leaf>| cited(waiting).is_some() && cited(waiting) == cited(change);
    if is_about_same(answered_application) || is_about_same(changed_grant) {
        return true;
    }

    let Some(terms) = granted_terms(waiting) else {
        // An update has the whole entry, so it would undo any other.
        return changed_data_set(change).is_some() && changed_data_set(change) == changed_data_set(waiting);
    };

    if let Some(data_set) = changed_data_set(change) {
        let shares_the_same = replaced
            .zip(entry_in(change))
            .is_some_and(|(before, after)| basis(before, terms) == basis(after, terms));
        return terms.data_sets.contains(data_set) && !shares_the_same;
    }

    match (&waiting.body, &change.body) {
        (Some(Body::AuthorisationGranted(_)), Some(Body::AuthorisationGranted(other))) => {
            is_same_party(&terms.grantee, &other.grantee)
                && other.data_sets.iter().any(|data_set| terms.data_sets.contains(data_set))
        }
        _ => false,
    }
}

/// An entry without what does not matter to a grant: its title, the names of items, and the items that it leaves out.
fn basis(entry: &CataloguePublished, terms: &AuthorisationGranted) -> CataloguePublished {
    let granted =
        entry.items.iter().filter(|item| terms.items.is_empty() || terms.items.contains(&item.code));
    let items = granted.map(|item| Item { name: String::new(), ..item.clone() }).collect();

    CataloguePublished { title: String::new(), version: 0, items, ..entry.clone() }
}

fn entry_in(record: &Record) -> Option<&CataloguePublished> {
    match record.body.as_ref()? {
        Body::CataloguePublished(entry) => Some(entry),
        Body::CatalogueUpdated(update) => update.entry.as_ref(),
        _ => None,
    }
}

fn changed_data_set(record: &Record) -> Option<&String> {
    match record.body.as_ref()? {
        Body::CatalogueUpdated(update) => update.entry.as_ref().map(|entry| &entry.data_set),
        Body::CatalogueWithdrawn(withdrawal) => Some(&withdrawal.data_set),
        _ => None,
    }
}

fn answered_application(record: &Record) -> Option<Leaf> {
    match record.body.as_ref()? {
        Body::AuthorisationGranted(grant) => grant.application,
        Body::AuthorisationDenied(denial) => denial.application,
        Body::ApplicationWithdrawn(withdrawal) => withdrawal.application,
        _ => None,
    }
}

fn changed_grant(record: &Record) -> Option<Leaf> {
    match record.body.as_ref()? {
        Body::AuthorisationAmended(change) => change.authorisation,
        Body::AuthorisationSuspended(change) => change.authorisation,
        Body::AuthorisationResumed(change) => change.authorisation,
        Body::AuthorisationRevoked(change) => change.authorisation,
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::v1::{
        AuthorisationAmended, AuthorisationDenied, AuthorisationSuspended, CatalogueUpdated,
        CatalogueWithdrawn, ShareClass,
    };

    use super::*;

    const BIRTHS: &str = "dataset:births";

    fn item(code: &str, name: &str) -> Item {
        Item { code: code.to_owned(), name: name.to_owned(), sensitivity: 0 }
    }

    fn entry() -> CataloguePublished {
        CataloguePublished {
            data_set: BIRTHS.to_owned(),
            items: vec![item("date", "Date")],
            ..Default::default()
        }
    }

    fn update(edit: impl FnOnce(&mut CataloguePublished)) -> Body {
        let mut entry = CataloguePublished { version: 2, ..entry() };
        edit(&mut entry);
        Body::CatalogueUpdated(CatalogueUpdated { entry: Some(entry) })
    }

    fn terms(grantee: &str, data_set: &str) -> AuthorisationGranted {
        AuthorisationGranted {
            grantee: grantee.to_owned(),
            data_sets: vec![data_set.to_owned()],
            ..Default::default()
        }
    }

    #[test]
    fn only_a_change_to_what_the_first_person_relied_on_makes_a_write_outdated() {
        let [application, grant] = [3, 4].map(|index| Some(Leaf { index }));
        let all_items = terms("org:clinic", BIRTHS);
        let one_item = AuthorisationGranted { items: vec!["date".to_owned()], ..all_items.clone() };
        let amendment = AuthorisationAmended {
            authorisation: grant,
            terms: Some(one_item.clone()),
            ..Default::default()
        };

        let waiting = [
            ("grant", Body::AuthorisationGranted(all_items)),
            ("approval", Body::AuthorisationGranted(AuthorisationGranted { application, ..one_item })),
            ("amendment", Body::AuthorisationAmended(amendment)),
            ("update", update(|_| {})),
        ];
        let all = "grant approval amendment update";

        let granted = |grantee, data_set| Body::AuthorisationGranted(terms(grantee, data_set));
        let refused = |application| {
            Body::AuthorisationDenied(AuthorisationDenied { application, ..Default::default() })
        };
        let suspended = |authorisation| {
            Body::AuthorisationSuspended(AuthorisationSuspended { authorisation, ..Default::default() })
        };
        let withdrawn = |data_set: &str| {
            Body::CatalogueWithdrawn(CatalogueWithdrawn {
                data_set: data_set.to_owned(),
                ..Default::default()
            })
        };

        for (change, expected) in [
            (update(|entry| entry.title = "Births".to_owned()), "update"),
            (update(|entry| entry.items = vec![item("date", "Day")]), "update"),
            (update(|entry| entry.items.push(item("place", ""))), "grant update"),
            (update(|entry| entry.items.clear()), all),
            (update(|entry| entry.personal_data = true), all),
            (update(|entry| entry.condition = "With consent".to_owned()), all),
            (update(|entry| entry.share_class = ShareClass::NotShared.into()), all),
            (withdrawn(BIRTHS), all),
            (withdrawn("dataset:deaths"), ""),
            (granted("org:clinic", BIRTHS), "grant approval"),
            (granted("org:clinic", "dataset:deaths"), ""),
            (granted("org:school", BIRTHS), ""),
            (refused(application), "approval"),
            (refused(grant), ""),
            (suspended(grant), "amendment"),
            (suspended(application), ""),
        ] {
            let record = |body: &Body| Record { body: Some(body.clone()), ..Record::default() };
            let outdated = waiting
                .iter()
                .filter(|(_, body)| outdates(&record(&change), Some(&entry()), &record(body), String::eq));

            assert_eq!(Vec::from_iter(outdated.map(|(name, _)| *name)).join(" "), expected, "{change:?}");
        }
    }
}
