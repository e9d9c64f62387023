//! The last uses of grants, kept so that neither later amendments nor later party lists outdate them.

use std::collections::BTreeMap;

use muniment_client::LedgerRecord;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_reader::Parties;
use muniment_reader::statement::{CONSUMER, PROVIDER, Statement};
use muniment_state_machine::state::period::Period;

use crate::grants::{Cited, Grants};
use crate::sum::{Sign, Sum};
use crate::view::{View, Voice};
use crate::{packed, summed};

/// A party of a use, as it stood when the use was reported.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Named {
    name: String,
    was_submitters: bool,
    was_open: bool,
}

packed!(Named { name, was_submitters, was_open });

/// All that decides for which grant and side a served use counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct User {
    pub grant: LeafIndex,
    pub submitter: u32,
    parties: [Named; 2],
    /// `None` if either party may have reported it.
    side: Option<usize>,
}

packed!(User { grant, submitter, parties, side } if Self::has_possible_side);

impl User {
    /// The user and the claimed time of a served use that cites an earlier leaf.
    pub(super) fn of(found: &LedgerRecord, view: &View) -> Option<(Self, Period)> {
        let record = view.current(found)?;
        let statement = Statement::of(record).filter(Statement::is_served)?;
        let (parties, side) = view.parties.as_ref()?;

        let user = Self {
            grant: statement.cited.filter(|cited| *cited < found.leaf)?,
            submitter: view.submitter,
            parties: parties.each_ref().map(|party| Named {
                name: party.name.clone(),
                was_submitters: party.is_answered_by(view.submitter),
                was_open: party.was_open,
            }),
            side: (!statement.is_of_licence()).then_some(*side),
        };
        Some((user, Period::claimed(record.occurred_at.as_ref())))
    }

    fn has_possible_side(&self) -> bool {
        self.side.is_none_or(|side| side < self.parties.len())
    }

    /// Its side of the grant, if the party of that side has reported the use.
    pub(super) fn side(&self, grants: &Grants, today: &Parties) -> Option<usize> {
        let Cited::Open(history) = grants.at(Some(self.grant)) else { return None };
        let grant = history.latest();
        let submitter = Some(BureauNumber(self.submitter));

        let voices = self.parties.each_ref().map(|party| {
            Voice::new(party.was_submitters || today.owner(&party.name) == submitter, party.was_open)
        });
        let side = self.side.unwrap_or_else(|| Voice::stronger_side(voices));
        let has_recorded_it = [Some(grant.submitter), grant.applicant].contains(&submitter);
        let is_party = voices[side] == Voice::Own || voices[side] == Voice::Unattributed && has_recorded_it;

        let names = |side: usize, name: &String| today.names_of(name).contains(&self.parties[side].name);
        let is_processor = grant.versions.iter().any(|version| names(CONSUMER, &version.processor));
        let is_recipient = names(CONSUMER, &grant.grantee) || is_processor;
        let has_grantor = side == CONSUMER || names(PROVIDER, &grant.grantor);

        (is_party && is_recipient && has_grantor).then_some(side)
    }
}

/// The latest of one user's uses.
#[derive(Clone, Copy, Debug, Default)]
pub struct Latest {
    pub(super) start: UnixMillis,
    pub leaf: LeafIndex,
    /// When the last of them all ended.
    pub(super) end: UnixMillis,
}

packed!(Latest { start, leaf, end });

impl Sum for Latest {
    fn merge(&mut self, other: Self, _: Sign) {
        (self.start, self.leaf) = (self.start, self.leaf).max((other.start, other.leaf));
        self.end = self.end.max(other.end);
    }

    fn is_zero(&self) -> bool {
        false
    }
}

/// The uses that begin on one day. One that was dated ahead of the clock also has its leaf in its key, so that it
/// hides no other from a review before its time.
#[derive(Debug, Default)]
pub struct Uses(pub BTreeMap<(User, Option<LeafIndex>), Latest>);

summed!(Uses { 0 });

impl Uses {
    /// Notes a record, if it reports a use.
    pub fn add(&mut self, found: &LedgerRecord, view: &View, now: UnixMillis) {
        let Some((user, claimed)) = User::of(found, view) else { return };

        let ahead = (claimed.from > now).then_some(found.leaf);
        let used = Latest { start: claimed.from, leaf: found.leaf, end: claimed.until };
        self.0.entry((user, ahead)).or_default().merge(used, Sign::Plus);
    }
}
