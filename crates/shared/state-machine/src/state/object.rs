//! The types of the state's objects, and the append-only table of their key prefixes.

use muniment_core::reader::Reader;
use muniment_core::{BureauNumber, LeafIndex, NodeId, UnixMillis};

use super::changes::Changes;
use super::counted::{
    CorrectedExchange, CorrectedField, CountedLink, CountedReport, CountedSide, CountingStart, ExchangeRows,
    FirstReport, QuotaRows, SmallAccesses, UncountedReport,
};
use super::entities::{
    AdmissionKey, Adopted, Application, Approval, Authorisation, Bureau, CatalogueEntry, Certificate,
    Dispute, Licence, Matter, Node, Objection, Proposal,
};
use super::floors::Floors;
use super::history::{Consents, HistoryStart, LicenceHistory, RowsUsed, StreamClock, Withdrawal};
use super::last_change::{CaseSides, ChangesStart, LastChange};
use super::layout::{ALLOCATION_BYTES, Layout, LayoutError};
use super::licence_terms::LicenceTerms;
use super::names::PartyList;
use super::stream::Stream;
use super::streams::StreamName;

/// A type of object in the state.
pub trait Entity: Layout + Clone {
    /// Identifies one object of the type.
    type Key: Layout;
    /// First byte of the key.
    const PREFIX: u8;

    /// Wraps the value in the enum of all types.
    fn into_object(self) -> Object;

    /// The object, if it is of this type.
    fn of(object: &Object) -> Option<&Self>;

    /// The mutable object, if it is of this type.
    fn of_mut(object: &mut Object) -> Option<&mut Self>;
}

/// A type whose objects are bounded or need a majority. They are always in memory, so reading one cannot
/// fail.
pub trait Resident: Entity {}

/// Implements [`Resident`] for the types that the table marks.
macro_rules! kept {
    (resident $type:ty) => {
        impl Resident for $type {}
    };
    (stored $type:ty) => {};
    (resident) => {
        false
    };
    (stored) => {
        true
    };
}

/// Declares the append-only table of key prefixes. No object of a `stored` type is ever removed.
macro_rules! entities {
    ($($(#[$doc:meta])* $prefix:literal $kept:ident $variant:ident($type:ty): $key:ty),+ $(,)?) => {
        /// An object of the state.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Object {
            $($(#[$doc])* $variant($type)),+
        }

        /// Whether the objects with a key prefix move to the object store.
        pub(super) const fn is_stored(prefix: u8) -> bool {
            match prefix {
                $($prefix => kept!($kept),)+
                _ => false,
            }
        }

        $(kept!($kept $type);)+

        impl Object {
            fn heap_bytes(&self) -> usize {
                match self { $(Self::$variant(value) => value.heap_bytes()),+ }
            }

            pub(crate) fn put(&self, out: &mut Vec<u8>) {
                match self { $(Self::$variant(value) => value.put(out)),+ }
            }

            /// Decodes a key and a value; `Ok(None)` if the prefix is not in this table.
            pub(crate) fn read(key: &[u8], value: &[u8]) -> Result<Option<Self>, LayoutError> {
                let (mut key, mut value) = (Reader::new(key), Reader::new(value));
                let object = match key.u8()? {
                    $($prefix => {
                        <$key>::take(&mut key)?;
                        Self::$variant(<$type>::take(&mut value)?)
                    })+
                    _ => return Ok(None),
                };
                key.end()?;
                value.end()?;
                Ok(Some(object))
            }
        }

        $(impl Entity for $type {
            type Key = $key;
            const PREFIX: u8 = $prefix;

            fn into_object(self) -> Object {
                Object::$variant(self)
            }

            fn of(object: &Object) -> Option<&Self> {
                match object { Object::$variant(value) => Some(value), _ => None }
            }

            fn of_mut(object: &mut Object) -> Option<&mut Self> {
                match object { Object::$variant(value) => Some(value), _ => None }
            }
        })+
    };
}

const APPROVAL_LIFETIME_MS: u64 = 30 * 24 * 60 * 60 * 1000;
pub(crate) const PREFIX_HEAD: u8 = 0x01;
pub(crate) const PREFIX_MEMBERS: u8 = 0x02;
pub(crate) const PREFIX_REQUEST: u8 = 0x40;
pub(crate) const PREFIX_SHARED_SIDE: u8 = 0x41;
pub(crate) const PREFIX_BUREAU_SIDE: u8 = 0x42;

entities! {
    /// By number.
    0x03 resident Bureau(Bureau): BureauNumber,
    /// By scheme-qualified code.
    0x04 resident BureauCode(BureauCode): String,
    /// By public key.
    0x05 stored AdmissionKey(AdmissionKey): [u8; 32],
    /// By bureau and SHA-256 fingerprint.
    0x06 stored Certificate(Certificate): (BureauNumber, [u8; 32]),
    /// By node ID.
    0x07 resident Node(Node): NodeId,
    /// By code of the data set.
    0x08 stored CatalogueEntry(CatalogueEntry): String,
    /// By leaf.
    0x09 stored Application(Application): LeafIndex,
    /// By leaf of the grant.
    0x0a stored Authorisation(Authorisation): LeafIndex,
    /// By issuer and licence, scheme-qualified.
    0x0b stored Licence(Licence): (String, String),
    /// By submitter and a digest of the stream ID.
    0x0c resident Stream(Stream): StreamName,
    /// The one policy.
    0x0d resident Policy(Policy): (),
    /// By year.
    0x0e resident Calendar(Calendar): u32,
    /// By name.
    0x0f resident Vocabulary(Vocabulary): String,
    /// By leaf.
    0x10 stored Objection(Objection): LeafIndex,
    /// By leaf.
    0x11 stored Dispute(Dispute): LeafIndex,
    /// By leaf.
    0x12 stored Case(Case): LeafIndex,
    /// By leaf.
    0x13 stored Hold(Hold): LeafIndex,
    /// All proposals of the last 30 days.
    0x14 resident Proposals(Proposals): (),
    /// All membership changes; absent before the first invitation or removal.
    0x15 resident Changes(Changes): (),
    /// The start of version 2's history; a single object.
    0x16 resident HistoryStart(HistoryStart): (),
    /// By code of the data set.
    0x17 stored Withdrawal(Withdrawal): String,
    /// By issuer and licence.
    0x18 stored LicenceHistory(LicenceHistory): (String, String),
    /// By leaf of the grant.
    0x19 stored RowsUsed(RowsUsed): LeafIndex,
    /// By leaf of the grant and recipient.
    0x1a stored Consents(Consents): (LeafIndex, String),
    /// By the key of its stream.
    0x1b resident StreamClock(StreamClock): StreamName,
    /// By the bureau that owns its names.
    0x1c resident PartyList(PartyList): BureauNumber,
    /// By submitter and the digest of its content.
    0x1d stored FirstReport(FirstReport): (BureauNumber, [u8; 16]),
    /// By submitter and leaf.
    0x1e stored CountedReport(CountedReport): (BureauNumber, LeafIndex),
    /// By submitter and leaf.
    0x1f stored CountedLink(CountedLink): (BureauNumber, LeafIndex),
    /// By submitter and side.
    0x20 stored ExchangeRows(ExchangeRows): (BureauNumber, CountedSide),
    /// By leaf of the grant.
    0x21 stored QuotaRows(QuotaRows): LeafIndex,
    /// A single object.
    0x22 resident CountingStart(CountingStart): (),
    /// By issuer and licence.
    0x23 stored LicenceTerms(LicenceTerms): (String, String),
    /// By submitter and leaf.
    0x24 stored UncountedReport(UncountedReport): (BureauNumber, LeafIndex),
    /// By bureau and the digest of the subject.
    0x25 stored LastChange(LastChange): (BureauNumber, [u8; 16]),
    /// A single object.
    0x26 resident ChangesStart(ChangesStart): (),
    /// By leaf of the case.
    0x27 stored CaseSides(CaseSides): LeafIndex,
    /// By leaf of the grant.
    0x28 stored SmallAccesses(SmallAccesses): LeafIndex,
    /// By submitter and leaf of the report.
    0x29 stored CorrectedExchange(CorrectedExchange): (BureauNumber, LeafIndex),
    /// By submitter and leaf of the correction.
    0x2a stored CorrectedField(CorrectedField): (BureauNumber, LeafIndex),
    /// A single object; absent before the first adoption.
    0x2b resident Floors(Floors): (),
}

/// Declares a type of object over a shared layout.
macro_rules! wrapper {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct $name(pub $inner);

        impl Layout for $name {
            fn put(&self, out: &mut Vec<u8>) {
                self.0.put(out);
            }

            fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
                Layout::take(reader).map(Self)
            }
        }
    };
}

wrapper!(
    /// The bureau of a scheme-qualified code.
    BureauCode(BureauNumber)
);
wrapper!(
    /// The policy in force.
    Policy(Adopted)
);
wrapper!(
    /// The calendar of a year.
    Calendar(Adopted)
);
wrapper!(
    /// A vocabulary.
    Vocabulary(Adopted)
);
wrapper!(
    /// Decisions about the ledger itself, adopted or not, that member bureaus submitted in the last 30 days.
    Proposals(Vec<Proposal>)
);
wrapper!(
    /// A supervisor's case.
    Case(Matter)
);
wrapper!(
    /// A legal hold.
    Hold(Matter)
);

impl Proposals {
    /// An empty list.
    #[must_use]
    pub const fn none() -> Self {
        Self(Vec::new())
    }

    /// Removes the approvals that have expired at `now`, and the proposals left without any.
    #[must_use]
    pub fn recent(mut self, now: UnixMillis) -> Self {
        let counts =
            |approval: &Approval| now.0 < approval.accepted_at.0.saturating_add(APPROVAL_LIFETIME_MS);
        self.0.iter_mut().for_each(|proposal| proposal.approvals.retain(counts));
        self.0.retain(|proposal| !proposal.approvals.is_empty());
        self
    }
}

/// An estimate of the memory that an object, or its absence, takes in a table.
pub(super) fn memory_bytes(key: &[u8], object: Option<&Object>) -> u64 {
    const SLOT_BYTES: usize = 64;
    let own = object.map_or(0, |object| ALLOCATION_BYTES + size_of::<Object>() + object.heap_bytes());
    (SLOT_BYTES + ALLOCATION_BYTES + key.len() + own) as u64
}

/// The part of [`memory_bytes`] that an object shares with the one that replaces it.
pub(super) fn shared_bytes(object: &Object) -> u64 {
    let versions = Authorisation::of(object).map_or(&[][..], |grant| &grant.versions);
    versions.iter().map(Layout::heap_bytes).sum::<usize>() as u64
}

/// Encodes an object's key, after its type's prefix.
#[must_use]
pub(crate) fn encode_key<E: Entity>(key: &E::Key) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(48);
    bytes.push(E::PREFIX);
    key.put(&mut bytes);
    bytes
}

#[cfg(test)]
mod tests {
    use muniment_core::{LogIndex, RaftTerm, RequestId, RulesVersion, TreeSize};

    use super::*;
    use crate::state::entities::{
        ApplicationState, AuthorisationVersion, CatalogueVersion, Head, Suspension,
    };
    use crate::state::exchanges::{BureauSide, SharedSide, SmallAccess};
    use crate::state::history::Conditions;
    use crate::state::licence_terms::LicenceTerm;
    use crate::state::period::Period;
    use crate::state::requests::{Request, RequestKey};
    use crate::state::stream::{Gap, StreamContent};

    /// Checks that a value round-trips, truncation is refused, and a changed byte is refused or alters it.
    fn check<T: Layout + PartialEq + std::fmt::Debug>(value: &T) {
        let encode = |value: &T| {
            let mut bytes = Vec::new();
            value.put(&mut bytes);
            bytes
        };
        let decode = |bytes: &[u8]| {
            let mut reader = Reader::new(bytes);
            let value = T::take(&mut reader)?;
            reader.end()?;
            Ok::<T, LayoutError>(value)
        };
        let bytes = encode(value);
        assert_eq!(decode(&bytes).as_ref(), Ok(value));
        for at in 0..bytes.len() {
            assert!(decode(&bytes[..at]).is_err(), "{value:?} cut at {at}");
            for flip in 1..=u8::MAX {
                let mut other = bytes.clone();
                other[at] ^= flip;
                if let Ok(decoded) = decode(&other) {
                    assert_ne!(decoded, *value, "byte {at} of {value:?}");
                    assert_eq!(encode(&decoded), other, "byte {at} of {value:?}");
                }
            }
        }
    }

    fn text(text: &str) -> String {
        text.to_owned()
    }

    fn suspension() -> Suspension {
        Suspension { leaf: LeafIndex(4), period: Period { from: UnixMillis(5), until: UnixMillis(6) } }
    }

    #[test]
    fn bureau_and_governance_objects_round_trip() {
        check(&Head {
            size: TreeSize(1),
            accepted_at: UnixMillis(2),
            log_index: LogIndex(3),
            raft_term: RaftTerm(4),
            rules: RulesVersion(5),
            derived_size: TreeSize(6),
            derived_leaf: LeafIndex(7),
        });
        check(&Bureau {
            code: text("org:a"),
            name: text("\u{6570}\u{636e}"),
            region: text("gbt2260:340100"),
            level: 2,
            roles: vec![1, 3],
            suspended: true,
        });
        check(&BureauCode(BureauNumber(7)));
        check(&AdmissionKey { bureau: BureauNumber(1), certificate: Some([9; 32]), retired: false });
        check(&AdmissionKey { bureau: BureauNumber(1), certificate: None, retired: true });
        let valid = Period::ALWAYS;
        check(&Certificate { leaf: LeafIndex(2), valid, revoked_from: Some(UnixMillis(8)) });
        let approval = Approval { bureau: BureauNumber(1), leaf: LeafIndex(2), accepted_at: UnixMillis(3) };
        check(&Proposals(vec![Proposal {
            digest: [4; 32],
            approvals: vec![approval],
            adopted: Some(LeafIndex(5)),
        }]));
        check(&Node { bureau: BureauNumber(1), rules_max: RulesVersion(2), removed: true });
        check(&Policy(Adopted { version: 1, leaf: LeafIndex(2) }));
        check(&Calendar(Adopted { version: 3, leaf: LeafIndex(4) }));
        check(&Vocabulary(Adopted { version: 5, leaf: LeafIndex(6) }));
        let party = crate::state::names::Party { code: text("org:a*"), title: text("A") };
        check(&PartyList { leaf: LeafIndex(7), parties: vec![party] });
    }

    #[test]
    fn decision_objects_round_trip() {
        let version = CatalogueVersion {
            leaf: LeafIndex(1),
            accepted_at: UnixMillis(2),
            share_class: 3,
            personal_data: true,
        };
        check(&CatalogueEntry {
            submitter: BureauNumber(1),
            provider: text("org:a"),
            versions: vec![version],
            items: vec![text("a"), text("b")],
            withdrawn: Some(LeafIndex(9)),
        });
        check(&Application {
            submitter: BureauNumber(1),
            applicant: text("org:b"),
            data_sets: vec![text("dataset:a")],
            state: ApplicationState::Denied,
        });
        let version = AuthorisationVersion {
            leaf: LeafIndex(1),
            accepted_at: UnixMillis(4),
            effective: UnixMillis(2),
            valid: Period::ALWAYS,
            processor: String::new(),
            data_sets: vec![text("dataset:a")],
            items: Vec::new(),
            purposes: vec![text("care")],
            quota_rows: 3,
            onward_allowed: true,
        };
        check(&Authorisation {
            submitter: BureauNumber(1),
            grantor: text("org:a"),
            grantee: text("org:b"),
            applicant: Some(BureauNumber(2)),
            versions: vec![version.into()],
            suspensions: vec![suspension()],
            revoked_from: None,
        });
        let licence = Licence {
            submitter: BureauNumber(1),
            issuer: text("org:a"),
            valid: Period::ALWAYS,
            consent_required: true,
            suspensions: vec![suspension()],
            revoked_from: Some(UnixMillis(1)),
        };
        check(&licence);
        let history = vec![Conditions { from: UnixMillis(1), valid: Period::ALWAYS, consent_required: true }];
        let term =
            LicenceTerm { issue: None, licence, history: history.clone(), superseded_from: UnixMillis(2) };
        check(&LicenceTerms {
            earlier: vec![term],
            issue: Some(LeafIndex(3)),
            history,
            holders: vec![[4; 32]],
            is_confirmed_by_owner: true,
            known_since: UnixMillis(5),
            past: vec![crate::state::licence_terms::PastIssue {
                leaf: LeafIndex(6),
                valid: Period::ALWAYS,
                consent_required: true,
                holder: [7; 32],
            }],
        });
        check(&Objection {
            submitter: BureauNumber(1),
            provider: text("org:a"),
            data_set: text("dataset:a"),
            answered: Some(LeafIndex(2)),
        });
        check(&Dispute { submitter: BureauNumber(1), objection: LeafIndex(2), tier: 3, decided: false });
        check(&Case(Matter { submitter: BureauNumber(1), ended: None }));
        check(&Hold(Matter { submitter: BureauNumber(1), ended: Some(LeafIndex(2)) }));
    }

    #[test]
    fn window_objects_round_trip() {
        let content = StreamContent { sequence: 1, leaf: LeafIndex(2), digest: [3; 16] };
        let gaps = vec![Gap { from: 0, until: 1 }];
        check(&Stream { next: 2, floor: 1, gaps, contents: [content].into(), used_at: UnixMillis(3) });
        check(&RequestKey { submitter: BureauNumber(1), request_id: RequestId([2; 16]), content: 1 });
        check(&Request { first_leaf: LeafIndex(1), count: 2, digest: [3; 16], absent: vec![1] });
        check(&SharedSide { number: 1, content: [2; 16] });
        let small = Some(SmallAccess { grant: LeafIndex(4), rows: 5, is_served: true });
        check(&BureauSide { submitter: BureauNumber(1), leaf: LeafIndex(2), content: [3; 16], small });
        check(&SmallAccesses { has_delivery: true, first: vec![(BureauNumber(1), LeafIndex(2))] });
        check(&CorrectedExchange { exchange: text("a") });
        check(&CorrectedField { field: text("a") });
        let side = CountedSide { grant: LeafIndex(1), is_consumer: true, exchange: [2; 16] };
        let report = CountedReport { side, is_delivery: false, rows: 4, is_moved: true, is_served: true };
        check(&report);
        check(&UncountedReport { report, provider: "org:a".to_owned(), began: UnixMillis(5) });
        check(&CountedLink { report: LeafIndex(2), is_correction: true });
        check(&ExchangeRows { accessed: 1 << 64, delivered: 2 });
    }
}
