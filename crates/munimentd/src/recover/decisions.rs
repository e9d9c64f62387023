//! The decisions of a history that have not ended: catalogue entries, authorisations, licences and legal
//! holds, each with its latest version.

use std::collections::BTreeSet;

use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Record};
use muniment_core::{BureauNumber, Hash, Kind, LeafIndex, Stub, Suite, UnixMillis, record};
use muniment_replica::Archive;
use muniment_state_machine::Reading;
use muniment_state_machine::state::entities::{Authorisation, CatalogueEntry, Licence, Suspension};
use muniment_state_machine::state::licence_terms::LicenceTerms;
use muniment_state_machine::state::object::Hold;
use prost::Message as _;

use super::missing_records::MissingRecords;
use super::proofs::ProvenLeaf;
use super::sources::Named;

const CREATING_KINDS: [Kind; 4] =
    [Kind::CataloguePublished, Kind::AuthorisationGranted, Kind::LicenceIssued, Kind::LegalHoldSet];
/// The reason if the state was rebuilt without an earlier record that a decision needs.
const NOT_IN_STATE: &str = "its later changes are unknown, because an earlier leaf is damaged";
const ABOUT_OLD_LEAVES: &str =
    "this legal hold names leaves of the old ledger: keep its archive, and name the successor's leaves";

/// A decision with its latest terms.
pub(super) struct Decision {
    pub(super) leaf: LeafIndex,
    /// The bureau that controls it: the owner of its name, or else its submitter.
    pub(super) owner: BureauNumber,
    pub(super) submitter: BureauNumber,
    /// `None` if it is lost.
    pub(super) record: Option<Record>,
    /// Why it must not be submitted as it stands: that might allow or disclose more than the old ledger does.
    pub(super) reasons: Vec<String>,
}

/// Reads a leaf's record; `None` if it is lost.
pub(super) fn read(archive: &Archive, leaf: LeafIndex) -> Option<Record> {
    Record::decode(&archive.record(leaf)?[..]).ok()
}

/// Passes on the decisions that have not ended, in leaf order. The archive may lack `proven`, those of other
/// sources.
pub(super) fn each(
    archive: &Archive,
    proven: &[Named<ProvenLeaf>],
    now: UnixMillis,
    mut take: impl FnMut(Decision) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let is_creating = |stub: &Stub| CREATING_KINDS.iter().any(|kind| kind.number() == stub.kind);
    let view = archive.view();
    let mut missing = MissingRecords::about(archive, proven);
    let leaves = (0..view.size.0).map(LeafIndex);

    let mut licence_changes = BTreeSet::new();
    for leaf in leaves.clone() {
        if archive.stub(leaf).is_none_or(|stub| stub.kind == Kind::LicenceChanged.number()) {
            match read(archive, leaf).and_then(|record| record.body) {
                Some(Body::LicenceChanged(change)) => {
                    let key =
                        view.state.read(|state| state.key_of_licence(&change.issuer, &change.licence))?;
                    licence_changes.insert((name(&key), leaf));
                }
                _ => missing.add_licence_change(leaf),
            }
        }
    }

    let mut finish = |mut decision: Decision| {
        if let Some(record) = &decision.record {
            let owner = name_of(record).and_then(|name| view.state.names().owner(name));
            decision.owner = owner.unwrap_or(decision.owner);
            decision.reasons.extend(record::is_confidential(record).then(|| "it is confidential".to_owned()));
            decision.reasons.extend(missing.reasons(decision.leaf, record));
        }
        take(decision)
    };

    let elsewhere = missing.lacking.iter().filter(|(_, lacking)| is_creating(&lacking.stub));
    let mut elsewhere = elsewhere
        .map(|(source, ProvenLeaf { index, stub, record })| {
            let reasons = vec![format!("only {source} has it, so its later changes are unknown")];
            Decision {
                leaf: *index,
                owner: stub.submitter,
                submitter: stub.submitter,
                record: record.clone(),
                reasons,
            }
        })
        .peekable();

    for (leaf, stub) in leaves.filter_map(|leaf| Some((leaf, archive.stub(leaf).filter(is_creating)?))) {
        while let Some(earlier) = elsewhere.next_if(|decision| decision.leaf < leaf) {
            finish(earlier)?;
        }

        let mut record = read(archive, leaf);
        let mut reasons = Vec::new();
        let is_listed = match &mut record {
            Some(record) => view.state.read(|state| {
                LatestTerms { archive, state, licence_changes: &licence_changes, now }.update(
                    leaf,
                    record,
                    &mut reasons,
                )
            })?,
            None => {
                reasons.push("its record is damaged".to_owned());
                !missing.lacking.iter().any(|(_, lacking)| lacking.index == leaf)
            }
        };

        if is_listed {
            finish(Decision { leaf, owner: stub.submitter, submitter: stub.submitter, record, reasons })?;
        }
    }

    elsewhere.try_for_each(finish)
}

/// The name in which a decision was made.
fn name_of(record: &Record) -> Option<&str> {
    match record.body.as_ref()? {
        Body::CataloguePublished(entry) => Some(&entry.provider),
        Body::AuthorisationGranted(terms) => Some(&terms.grantor),
        Body::LicenceIssued(issued) => Some(&issued.issuer),
        _ => None,
    }
}

/// Identifies a licence in less memory than its issuer and number take.
fn name((issuer, licence): &(String, String)) -> Hash {
    Suite::Blake3.hash(&[&issuer.len().to_be_bytes(), issuer.as_bytes(), licence.as_bytes()])
}

/// Finds the latest terms of decisions. Each method updates a decision's record, adds the reasons for a
/// review, and returns false if the decision has ended.
struct LatestTerms<'a> {
    archive: &'a Archive,
    state: &'a Reading<'a>,
    /// The changes of each licence, by its [`name`].
    licence_changes: &'a BTreeSet<(Hash, LeafIndex)>,
    now: UnixMillis,
}

impl LatestTerms<'_> {
    fn update(&self, leaf: LeafIndex, record: &mut Record, reasons: &mut Vec<String>) -> bool {
        let is_open = match &mut record.body {
            Some(Body::CataloguePublished(entry)) => {
                let state = self.state.get::<CatalogueEntry>(&entry.data_set);
                state.map(|state| self.catalogue_entry(state, record, reasons))
            }
            Some(Body::AuthorisationGranted(terms)) => {
                self.state.get::<Authorisation>(&leaf).map(|state| self.authorisation(state, terms, reasons))
            }
            Some(Body::LicenceIssued(issued)) => self.licence(leaf, issued, reasons),
            Some(Body::LegalHoldSet(hold)) => {
                let is_about_leaves = !hold.leaves.is_empty() || hold.authorisation.is_some();
                reasons.extend(is_about_leaves.then(|| ABOUT_OLD_LEAVES.to_owned()));
                self.state.get::<Hold>(&leaf).map(|Hold(matter)| matter.ended.is_none())
            }
            _ => None,
        };

        reasons.extend(is_open.is_none().then(|| NOT_IN_STATE.to_owned()));
        is_open.unwrap_or(true)
    }

    fn latest(&self, leaf: LeafIndex, reasons: &mut Vec<String>) -> Option<Record> {
        let record = read(self.archive, leaf);
        reasons
            .extend(record.is_none().then(|| format!("leaf {leaf}, which has its latest terms, is damaged")));
        record
    }

    fn catalogue_entry(
        &self,
        state: &CatalogueEntry,
        record: &mut Record,
        reasons: &mut Vec<String>,
    ) -> bool {
        if let Some(latest) = state.versions.last().and_then(|version| self.latest(version.leaf, reasons)) {
            *record = latest;
        }
        if let Some(Body::CatalogueUpdated(v1::CatalogueUpdated { entry: Some(entry) })) = &record.body {
            record.body =
                Some(Body::CataloguePublished(v1::CataloguePublished { version: 1, ..entry.clone() }));
        }

        state.withdrawn.is_none()
    }

    fn authorisation(
        &self,
        state: &Authorisation,
        terms: &mut v1::AuthorisationGranted,
        reasons: &mut Vec<String>,
    ) -> bool {
        let Some(latest) = state.versions.last() else { return false };
        if let Some(Body::AuthorisationAmended(v1::AuthorisationAmended { terms: Some(amended), .. })) =
            self.latest(latest.leaf, reasons).and_then(|record| record.body)
        {
            *terms = amended;
        }
        terms.application = None;

        let is_pending = latest.effective > self.now;
        let is_listed = |data_set| {
            self.state.get::<CatalogueEntry>(data_set).is_some_and(|entry| entry.withdrawn.is_none())
        };
        let special = [
            (is_pending, "an amendment has yet to take effect"),
            (latest.quota_rows > 0, "the successor would count its quota from zero"),
            (!latest.data_sets.iter().all(is_listed), "one of its data sets is not in the catalogue"),
        ];
        reasons
            .extend(special.into_iter().filter(|(applies, _)| *applies).map(|(_, reason)| reason.to_owned()));

        self.is_unrevoked(state.revoked_from, &state.suspensions, reasons)
            && (is_pending || latest.valid.until > self.now)
    }

    /// `None` if the state lacks the licence.
    fn licence(
        &self,
        leaf: LeafIndex,
        issued: &mut v1::LicenceIssued,
        reasons: &mut Vec<String>,
    ) -> Option<bool> {
        let key = self.state.key_of_licence(&issued.issuer, &issued.licence);
        let newest = self.state.get::<Licence>(&key)?;

        // The owner of the issuer's name may have replaced it.
        let is_own = self.archive.stub(leaf).is_some_and(|stub| stub.submitter == newest.submitter);
        let Some(term) = Term::of_issue(leaf, newest, self.state.get(&key)).filter(|_| is_own) else {
            return Some(false);
        };

        let name = name(&key);
        let last_change = self.licence_changes.range((name, leaf)..(name, term.next_issue)).next_back();
        if let Some(Body::LicenceChanged(change)) =
            last_change.and_then(|(_, leaf)| self.latest(*leaf, reasons)?.body)
        {
            issued.valid = change.valid;
            issued.consent_required = change.consent_required;
            issued.digest = change.digest;
        }

        // It must end in the successor too, even if the next term is not submitted there.
        let Licence { valid, revoked_from, suspensions, .. } = term.licence;
        let until = valid.until.min(term.superseded_from);
        if until < valid.until {
            issued.valid = Some(v1::Period { from_ms: valid.from.0, to_ms: until.0 });
        }

        Some(self.is_unrevoked(*revoked_from, suspensions, reasons) && until > self.now.max(valid.from))
    }

    fn is_unrevoked(
        &self,
        from: Option<UnixMillis>,
        suspensions: &[Suspension],
        reasons: &mut Vec<String>,
    ) -> bool {
        reasons.extend(from.map(|_| "its revocation has yet to take effect".to_owned()));
        let lasting = suspensions
            .iter()
            .filter(|suspension| suspension.period.until > self.now.max(suspension.period.from));
        reasons.extend(lasting.map(|suspension| format!("leaf {} suspends it", suspension.leaf)));
        from.is_none_or(|from| from > self.now)
    }
}

/// The term of a licence that an issue began, or to which it added a holder.
struct Term<'a> {
    licence: &'a Licence,
    /// The changes from this leaf on belong to later terms.
    next_issue: LeafIndex,
    superseded_from: UnixMillis,
}

impl<'a> Term<'a> {
    /// `None` if the issue precedes the first term, which has replaced it, or is that of a past term.
    fn of_issue(leaf: LeafIndex, newest: &'a Licence, terms: Option<&'a LicenceTerms>) -> Option<Self> {
        let mut term =
            Self { licence: newest, next_issue: LeafIndex(u64::MAX), superseded_from: UnixMillis(u64::MAX) };
        let Some(terms) = terms else { return Some(term) };
        if terms.past.iter().any(|issue| issue.leaf == leaf) {
            return None;
        }

        let mut began_at = terms.issue;
        let mut earlier = terms.earlier.iter().rev();
        while let Some(next_issue) = began_at.filter(|issue| *issue > leaf) {
            let previous = earlier.next()?;
            term = Self { licence: &previous.licence, next_issue, superseded_from: previous.superseded_from };
            began_at = previous.issue;
        }
        Some(term)
    }
}
