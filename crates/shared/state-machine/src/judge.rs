//! The interface of the rules: a candidate and the state go in, and a judgement comes out.

use std::fmt;

use muniment_core::leaf::CheckedLeaf;
use muniment_core::members::MemberList;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, RulesVersion, Stub, UnixMillis, Verdict, v1};

use crate::applied::Rejection;
use crate::state::LedgerState;
use crate::state::entities::Bureau;
use crate::state::exchanges::{Remembered, SHARED_QUEUE, SideName, SideReport, SmallAccess};
use crate::state::names::Names;
use crate::state::object::{Entity, Object, encode_key};
use crate::state::period::Period;

/// A record as the rules see it: validated, attributed and not a duplicate.
#[derive(Clone, Debug)]
pub struct Candidate<'a> {
    /// The record.
    pub record: &'a v1::Record,
    /// Its canonical bytes.
    pub bytes: &'a [u8],
    /// Its body.
    pub body: &'a Body,
    /// Its kind.
    pub kind: Kind,
    /// The bureau in whose name it was signed.
    pub submitter: BureauNumber,
    /// The leaf that it becomes unless it is refused.
    pub leaf: LeafIndex,
    /// The entry's time.
    pub accepted_at: UnixMillis,
    /// When it happened, as claimed.
    pub occurred: Period,
    /// The side of an exchange that it reports.
    pub side: Option<SideReport>,
    /// Whether it is counted without being stored. Only rules version 6 sets this.
    pub is_small: bool,
}

/// The earlier record that a correction is about.
#[derive(Clone, Debug, PartialEq)]
pub struct Original {
    /// Its stub.
    pub stub: Stub,
    /// The record, unless it has been deleted.
    pub record: Option<v1::Record>,
}

impl Original {
    /// `None` if the ledger wrote the leaf.
    #[must_use]
    pub fn of(leaf: CheckedLeaf) -> Option<Self> {
        Some(Self { stub: leaf.stub, record: Some(leaf.record?) })
    }

    /// A report whose body is gone.
    #[must_use]
    pub const fn deleted(stub: Stub) -> Self {
        Self { stub, record: None }
    }
}

/// What an accepted record changes in the state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects {
    pub(crate) objects: Vec<(Vec<u8>, Object)>,
    /// The name and the content under which the window remembers the record.
    pub(crate) side: Option<(SideName, [u8; 16])>,
    /// What else it remembers of a small access.
    pub(crate) small: Option<SmallAccess>,
    pub(crate) members: Option<MemberList>,
    pub(crate) rules: Option<RulesVersion>,
}

impl Effects {
    /// Nothing changes.
    #[must_use]
    pub fn none() -> Self {
        Self::default()
    }

    pub(crate) fn put<E: Entity>(&mut self, key: &E::Key, entity: E) {
        self.objects.push((encode_key::<E>(key), entity.into_object()));
    }

    /// The last object that was put under a key.
    pub(crate) fn get<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        if self.objects.is_empty() {
            return None;
        }

        let key = encode_key::<E>(key);
        self.objects.iter().rfind(|(put, _)| *put == key).and_then(|(_, object)| E::of(object))
    }

    /// Sets one object and nothing else.
    pub(crate) fn of<E: Entity>(key: &E::Key, entity: E) -> Self {
        let mut effects = Self::none();
        effects.put(key, entity);
        effects
    }
}

impl LedgerState {
    /// Applies the effects of the record that becomes the next leaf.
    pub(crate) fn apply_effects(&mut self, submitter: BureauNumber, effects: Effects) {
        let Effects { objects, side, small, members, rules } = effects;
        for (key, object) in objects {
            let is_bureau = Bureau::of(&object).is_some();
            Names::update(&mut self.names, &key, &object);
            let is_new = self.objects.put_encoded(&key, object);
            self.bureaus += usize::from(is_bureau && is_new);
        }

        if let Some((name, content)) = side {
            let queue =
                if self.head.rules >= RulesVersion::SMALL_ACCESSES { submitter } else { SHARED_QUEUE };
            self.exchanges
                .insert(queue, Remembered { name, content, leaf: self.head.size.next_leaf(), small });
        }
        if members.is_some() {
            self.next_members = members;
        }
        if rules.is_some() {
            self.next_rules = rules;
        }
    }
}

/// The rules' result for a record that is appended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Accepted {
    /// The flags raised.
    pub verdict: Verdict,
    /// The changes to the state.
    pub effects: Effects,
}

/// Appended, perhaps with flags, or refused.
pub type Judgement = Result<Accepted, Rejection>;

/// A frozen set of rules. A build includes every earlier version, so that replay gives the old verdicts.
///
/// Pure: the same state and candidate give the same judgement on every node. A panic flags the record X01.
pub trait Rules: fmt::Debug + Send + Sync {
    /// The version: stub byte 2.
    fn version(&self) -> RulesVersion;

    /// The objects that judging a record needs, and that the state has not stored yet. They are stored only if the
    /// record is appended.
    fn rebuild(&self, _: &LedgerState, _: &Candidate<'_>, _: Option<&Original>) -> Effects {
        Effects::none()
    }

    /// Judges one record, in a state that has the objects of [`Self::rebuild`].
    ///
    /// # Errors
    /// A [`Rejection`] for an impossible decision; facts are never refused for being wrong.
    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement;
}
