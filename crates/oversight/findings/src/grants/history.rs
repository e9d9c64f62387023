//! One grant, with the decisions that changed it.

use std::borrow::Cow;
use std::sync::OnceLock;

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_reader::{Parties, Source};
use muniment_state_machine::rules::Grant;
use muniment_state_machine::state::entities::Authorisation;

use crate::context::Context;
use crate::editions::{Decision, Editions};

/// A grant that the caller may read. Most are never compared with a use, so the rules' larger form of it is made only
/// when that is needed.
#[derive(Debug)]
pub(crate) struct History {
    pub(crate) granted: LedgerRecord,
    first: Authorisation,
    changes: Vec<LedgerRecord>,
    /// Its state after all changes, if there are any.
    changed: OnceLock<Authorisation>,
    /// The same for the rules, with its consents.
    replayed: OnceLock<Grant>,
    editions: OnceLock<Editions<Grant>>,
}

impl History {
    /// `None` unless the record is a readable grant.
    pub(super) fn new(granted: &LedgerRecord, applicant: Option<BureauNumber>) -> Option<Self> {
        Some(Self {
            first: as_granted(granted, applicant)?.authorisation().clone(),
            granted: granted.clone(),
            changes: Vec::new(),
            changed: OnceLock::new(),
            replayed: OnceLock::new(),
            editions: OnceLock::new(),
        })
    }

    /// All changes must be added before its terms are asked for.
    pub(super) fn add(&mut self, change: &LedgerRecord) {
        self.changes.push(change.clone());
    }

    /// Its state after all changes.
    pub(crate) fn latest(&self) -> &Authorisation {
        if self.changes.is_empty() {
            return &self.first;
        }
        self.changed.get_or_init(|| self.replay(LeafIndex(u64::MAX)).authorisation().clone())
    }

    /// The grant as the rules saw it at a later leaf. For an earlier leaf, it has its first terms.
    pub(crate) fn before(&self, leaf: LeafIndex) -> Cow<'_, Grant> {
        if self.changes.last().is_none_or(|last| last.leaf < leaf) {
            return Cow::Borrowed(self.replayed.get_or_init(|| self.replay(leaf)));
        }
        Cow::Owned(self.replay(leaf))
    }

    fn replay(&self, end: LeafIndex) -> Grant {
        let mut grant = as_granted(&self.granted, self.first.applicant).expect("it is a readable grant");

        for change in self.changes.iter().take_while(|change| change.leaf < end) {
            apply(&mut grant, change);
        }
        grant
    }

    /// The grant as its grantor has stated it over time. All its changes and corrections must have been read.
    pub(crate) fn editions(&self, context: &Context) -> &Editions<Grant> {
        self.editions.get_or_init(|| self.uncached_editions(context))
    }

    pub(super) fn uncached_editions(&self, context: &Context) -> Editions<Grant> {
        let terms_of = |decisions: &[Decision], previous: Option<&Grant>| {
            if let Some(previous) = previous {
                return Some(changed(previous.clone(), decisions.last()?));
            }

            let ((leaf, stub, record), changes) = decisions.split_first()?;
            let first = Grant::new(*leaf, stub, record, self.first.applicant)?;
            Some(changes.iter().fold(first, changed))
        };

        let decisions: Vec<_> = std::iter::once(&self.granted).chain(&self.changes).collect();
        Editions::of(&decisions, &self.first.grantor, context, terms_of)
    }

    /// The largest quota on which a use may rely, if its rows are counted at a leaf and its time of acceptance.
    /// `None` if there is no limit.
    pub(crate) fn quota_rows(
        &self,
        used: &Record,
        leaf: LeafIndex,
        accepted_at: UnixMillis,
        context: &Context,
    ) -> Option<u64> {
        let mut largest = self.before(leaf).quota_rows(used, accepted_at)?;

        for edition in self.editions(context).since(leaf, used) {
            if edition.is_corrected && edition.leaf < leaf {
                largest = largest.max(edition.terms.quota_rows(used, accepted_at)?);
            }
        }
        Some(largest)
    }

    pub(crate) fn has_quota(&self) -> bool {
        self.latest().versions.iter().any(|version| version.quota_rows > 0)
    }

    /// The data sets of all its terms. The ledger has checked that its grantor provides them.
    pub(super) fn data_sets(&self) -> impl Iterator<Item = &String> {
        self.latest().versions.iter().flat_map(|version| &version.data_sets)
    }

    /// The grant or amendment that first named one of those data sets.
    pub(crate) fn first_with(&self, data_set: &str) -> Option<LeafIndex> {
        let mut versions = self.latest().versions.iter();
        let first = versions.find(|version| version.data_sets.iter().any(|named| named == data_set))?;
        Some(first.leaf)
    }

    /// The bureau that answers for its grantor.
    pub(crate) fn grantor(&self, parties: &Parties) -> BureauNumber {
        let Authorisation { grantor, submitter, .. } = &self.first;
        parties.owner(grantor).unwrap_or(*submitter)
    }

    /// Whether a bureau may read the grant, its changes and the records that cite it. A processor that only
    /// an amendment names may not read the grant.
    pub(crate) fn is_party(&self, bureau: u32, parties: &Parties) -> bool {
        self.parties(parties).contains(&Some(BureauNumber(bureau)))
    }

    /// Whether a caller may lack some of its changes.
    pub(crate) fn is_foreign_to(&self, source: &dyn Source, parties: &Parties) -> bool {
        let Authorisation { grantor, grantee, versions, .. } = &self.first;
        let is_named =
            || [grantor, grantee, &versions[0].processor].iter().any(|name| source.owns(name, parties));

        let is_siblings = source.acts_for().is_some() && !is_named();
        is_siblings || source.caller().is_some_and(|caller| !self.is_party(caller.0, parties))
    }

    pub(super) fn parties(&self, parties: &Parties) -> [Option<BureauNumber>; 3] {
        let Authorisation { grantee, versions, applicant, .. } = &self.first;
        let grantee = parties.owner(grantee).or(*applicant);
        let processor = parties.owner(&versions[0].processor);

        [Some(self.grantor(parties)), grantee, processor]
    }
}

fn as_granted(granted: &LedgerRecord, applicant: Option<BureauNumber>) -> Option<Grant> {
    Grant::new(granted.leaf, &granted.stub, granted.record.as_ref()?, applicant)
}

fn apply(grant: &mut Grant, change: &LedgerRecord) {
    if let Some(record) = &change.record {
        grant.apply(change.leaf, &change.stub, record);
    }
}

/// A grant after a decision. A renewal of expired terms applies from their end, as far as its validity says so.
fn changed(mut grant: Grant, (leaf, stub, record): &Decision) -> Grant {
    let mut record = record.clone();

    if let Some(Body::AuthorisationAmended(amended)) = &mut record.body
        && let Some(previous) = grant.authorisation().versions.last()
    {
        let expired_at = previous.valid.until.max(previous.effective);
        amended.effective_ms = amended.effective_ms.min(expired_at.0);
    }

    grant.apply(*leaf, stub, &record);
    grant
}
