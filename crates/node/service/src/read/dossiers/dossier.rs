//! What a node remembers of one dossier.

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, Stub, UnixMillis, v1};
use muniment_state_machine::Reading;
use muniment_state_machine::state::entities::{Authorisation, CatalogueEntry};
use muniment_state_machine::state::names::Names;

use super::text::EntryText;

/// What the allocator adds to each text, on average.
const ALLOCATION_BYTES: usize = 16;
/// Room for so many later records is counted from the start, so that an answer or a revocation always fits.
const LATER_INCLUDED: usize = 4;

/// One side of a dossier.
#[derive(Default)]
pub(super) struct Party {
    pub(super) name: Box<str>,
    /// The bureau that acts for the name as long as it has no owner.
    recorder: Option<BureauNumber>,
}

impl Party {
    pub(super) fn new(name: &str, recorder: Option<BureauNumber>) -> Self {
        Self { name: name.into(), recorder }
    }

    /// The bureau that acts for it today.
    pub(super) fn bureau(&self, names: &Names) -> Option<BureauNumber> {
        names.owner(&self.name).or(self.recorder)
    }

    pub(super) fn is(&self, name: &str, names: &Names) -> bool {
        *self.name == *name
            || names.bureau(name).is_some_and(|bureau| names.bureau(&self.name) == Some(bureau))
    }
}

/// A record that changes or answers a dossier.
pub(super) struct Later {
    pub(super) leaf: LeafIndex,
    pub(super) submitter: BureauNumber,
    pub(super) closes: bool,
}

pub(super) struct Dossier {
    pub(super) leaf: LeafIndex,
    pub(super) kind: Kind,
    pub(super) submitter: BureauNumber,
    /// Present if the first record is confidential.
    pub(super) supervisor: Option<BureauNumber>,
    pub(super) provider: Party,
    pub(super) consumer: Party,
    pub(super) processors: Vec<Party>,
    /// The grant that a recall is about.
    pub(super) recalled: Option<v1::Leaf>,
    pub(super) text: EntryText,
    pub(super) later: Vec<Later>,
    pub(super) changed_at: UnixMillis,
    /// Whether it outgrew its share. It then only keeps its position, and is never served.
    pub(super) is_forgotten: bool,
}

impl Dossier {
    /// The dossier that a record starts, if it does. It uses only those parts of the state that never change.
    pub(super) fn start(
        leaf: LeafIndex,
        stub: &Stub,
        record: &v1::Record,
        state: &Reading<'_>,
    ) -> Option<Self> {
        let body = record.body.as_ref()?;
        let own = |name: &str| Party::new(name, Some(stub.submitter));
        let of_grant = |leaf: LeafIndex| {
            let grant = state.get::<Authorisation>(&leaf)?;
            Some((
                Party::new(&grant.grantor, Some(grant.submitter)),
                Party::new(&grant.grantee, grant.applicant),
            ))
        };

        let mut text = EntryText::default();
        let mut recalled = None;

        let (provider, consumer) = match body {
            Body::CataloguePublished(entry) => {
                text = EntryText::of(entry);
                (own(&entry.provider), Party::default())
            }
            Body::SharingApplied(application) => {
                let entry = state.get::<CatalogueEntry>(application.data_sets.first()?)?;
                (Party::new(&entry.provider, Some(entry.submitter)), own(&application.applicant))
            }
            Body::AuthorisationGranted(_) => of_grant(leaf)?,
            Body::ObjectionRaised(objection) => (Party::new(&objection.provider, None), own("")),
            Body::DataRecalled(recall) => {
                recalled = recall.authorisation;
                of_grant(LeafIndex(recalled?.index))?
            }
            _ => return None,
        };

        Some(Self {
            leaf,
            kind: Kind::of(body),
            submitter: stub.submitter,
            supervisor: stub.confidential.then_some(BureauNumber(record.supervisor)),
            provider,
            consumer,
            processors: Vec::new(),
            recalled,
            text,
            later: Vec::new(),
            changed_at: stub.accepted_at,
            is_forgotten: false,
        })
    }

    /// The memory that it takes.
    pub(super) fn bytes(&self) -> usize {
        let names = self.recipients().chain([&self.provider]).map(|party| party.name.len());
        let texts = names.chain(self.text.lengths()).filter(|length| *length > 0);

        size_of::<Self>()
            + texts.map(|length| length + ALLOCATION_BYTES).sum::<usize>()
            + self.processors.capacity() * size_of::<Party>()
            + self.later.capacity().max(LATER_INCLUDED) * size_of::<Later>()
    }

    pub(super) fn forget(&mut self) {
        self.is_forgotten = true;
        self.text = EntryText::default();
        self.later = Vec::new();
    }

    /// The applicant, grantee or objector, and all processors that a grant has had.
    pub(super) fn recipients(&self) -> impl Iterator<Item = &Party> {
        std::iter::once(&self.consumer).chain(&self.processors)
    }

    /// Whether a bureau gave this grant or applied for it. Any other party is named on the grantor's word alone.
    pub(super) fn is_agreed_by(&self, bureau: BureauNumber, names: &Names) -> bool {
        [self.provider.bureau(names), self.consumer.recorder].contains(&Some(bureau))
    }

    /// Its later records before `end`.
    ///
    /// The rules check who answers an application or an objection, but any bureau can state that data was
    /// destroyed. Only the grantee's bureau answers a recall, or the grantor's if the grantee has none.
    pub(super) fn later(&self, names: &Names, end: LeafIndex) -> impl Iterator<Item = &Later> {
        let answering =
            self.recalled.and_then(|_| self.consumer.bureau(names).or(self.provider.bureau(names)));
        let counts = move |later: &&Later| answering.is_none_or(|bureau| bureau == later.submitter);

        self.later.iter().take_while(move |later| later.leaf < end).filter(counts)
    }

    pub(super) fn is_closed(&self, names: &Names, end: LeafIndex) -> bool {
        self.later(names, end).any(|later| later.closes)
    }
}
