//! The decisions about licences whose use is flagged. A use does not cite them.

mod checks;
mod wanted;

use std::collections::BTreeMap;
use std::sync::OnceLock;

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUsed, Record};
use muniment_core::{Flag, LeafIndex, RulesVersion, UnixMillis, Verdict};
use muniment_reader::Parties;
use muniment_state_machine::rules::{LicenceDecision, cleared_flags};

use self::checks::{Check, Checked};
pub(crate) use self::wanted::WantedLicences;
use crate::context::Context;
use crate::editions::{Edition, Editions};
use muniment_reader::licence_records::decided_licence;
use muniment_state_machine::rules::LICENCE_DECISIONS;

/// The body of a use that has L01 or L02.
#[must_use]
pub fn flagged_use(found: &LedgerRecord) -> Option<&LicenceUsed> {
    let is_flagged = found.stub.verdict.has(Flag::L01) || found.stub.verdict.has(Flag::L02);
    match found.record.as_ref()?.body.as_ref()? {
        Body::LicenceUsed(used) if is_flagged => Some(used),
        _ => None,
    }
}

/// What identifies a licence, under whichever of its names the issuer is stated.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LicenceKey {
    /// The issuer's first name.
    pub(crate) issuer: String,
    pub(crate) number: String,
}

impl LicenceKey {
    pub(crate) fn new(parties: &Parties, (issuer, number): (&String, &String)) -> Self {
        Self { issuer: parties.names_of(issuer).first().unwrap_or(issuer).clone(), number: number.clone() }
    }

    pub(crate) fn of_use(parties: &Parties, used: &LicenceUsed) -> Self {
        Self::new(parties, (&used.issuer, &used.licence))
    }
}

/// What the caller knows about the licences whose use is flagged.
#[derive(Debug, Default)]
pub(crate) struct Licences {
    /// Those whose decisions it may read.
    readable: BTreeMap<LicenceKey, Licence>,
    /// A member's word on the uses of the others, and of those that are partly confidential.
    checked: BTreeMap<Check, Checked>,
}

impl Licences {
    /// The licence that a flagged use names, if its decisions are readable.
    pub(crate) fn used_by(&self, found: &LedgerRecord, parties: &Parties) -> Option<&Licence> {
        self.readable.get(&LicenceKey::of_use(parties, flagged_use(found)?))
    }

    /// The flags that a version of a report would get today, if a member was asked and could tell.
    pub(crate) fn checked_flags(
        &self,
        report: LeafIndex,
        version: &Record,
        parties: &Parties,
    ) -> Option<Verdict> {
        self.checked.get(&Check::of(version, parties)?)?.flags_for(report)
    }

    /// When the ledger accepted the earliest of their decisions.
    pub(crate) fn first_accepted(&self) -> Option<UnixMillis> {
        let first = self.readable.values().filter_map(|licence| licence.decisions.first());
        first.map(|decision| decision.stub.accepted_at).min()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Licence {
    /// In the order of their leaves.
    decisions: Vec<LedgerRecord>,
    /// Whether it also has confidential decisions. They are left out, since findings are passed on.
    pub(crate) is_partly_confidential: bool,
    editions: OnceLock<Editions<Vec<LicenceDecision>>>,
}

impl Licence {
    /// The licence as its issuer has stated it over time. Its corrections must have been read.
    pub(crate) fn editions(&self, context: &Context) -> &Editions<Vec<LicenceDecision>> {
        self.editions.get_or_init(|| {
            let issuer = self.decisions.first().and_then(decided_licence).map_or("", |(issuer, _)| issuer);
            Editions::of(&Vec::from_iter(&self.decisions), issuer, context, |decisions, _| {
                let (last, ..) = decisions.last()?;
                Some(decisions.iter().cloned().chain(self.rest_of_batch(*last)).collect())
            })
        })
    }

    /// The decisions that directly follow one, at the same instant. The licence was never in a state between them, so
    /// a renewal must not clear a use without the revocation that came with it.
    fn rest_of_batch(&self, leaf: LeafIndex) -> impl Iterator<Item = LicenceDecision> {
        let from = self.decisions.partition_point(|decision| decision.leaf < leaf);

        self.decisions[from..].windows(2).map_while(|pair| {
            let [previous, next] = pair else { return None };
            let is_in_batch =
                next.leaf.0 == previous.leaf.0 + 1 && next.stub.accepted_at == previous.stub.accepted_at;
            let counts = is_in_batch && next.stub.rules >= RulesVersion::LICENCE_TERMS;

            Some((next.leaf, next.stub, next.record.as_ref().filter(|_| counts)?.clone()))
        })
    }

    /// The flags of a use that it would not get under an edition, with its `corrected` values.
    pub(crate) fn cleared_by(
        &self,
        edition: &Edition<Vec<LicenceDecision>>,
        found: &LedgerRecord,
        corrected: &Record,
    ) -> Verdict {
        let Some(stated) = &found.record else { return Verdict::NONE };

        // The decisions before the use must explain its flags.
        let earlier = self.decisions.iter().take_while(|decision| decision.leaf < found.leaf);
        let earlier: Vec<_> = earlier
            .filter_map(|decision| Some((decision.leaf, decision.stub, decision.record.clone()?)))
            .collect();

        cleared_flags(&earlier, &edition.terms, &found.stub, [stated, corrected])
    }
}
