//! Issuers' corrections of the fields on which L01 and L02 depend.
//!
//! The rules ignore them, but they can clear a finding. A relying bureau cannot read them, so a member applies them.

use std::collections::BTreeMap;

use muniment_core::correction::replaces_value;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, Verdict, spelling, v1};

use crate::may_read::{FOLLOWED_MAX, Leaves};
use crate::rules::{LICENCE_DECISIONS, LicenceDecision, explain, flags_today};
use crate::state::Reading;
use crate::state::entities::Licence;

/// How many corrected values are kept for one bureau. Those of its oldest decisions give way.
const VALUES_MAX: usize = 65_536;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Field {
    Start,
    End,
    ConsentRequired,
}

impl Field {
    const ALL: [Self; 3] = [Self::Start, Self::End, Self::ConsentRequired];

    fn named(kind: Kind, path: &str) -> Option<Self> {
        let within_body = path.strip_prefix(kind.row().name).and_then(|rest| rest.strip_prefix('.'));

        match (kind, within_body.unwrap_or(path)) {
            (Kind::LicenceIssued | Kind::LicenceChanged, "valid.from_ms")
            | (Kind::LicenceSuspended, "period.from_ms")
            | (Kind::LicenceRevoked, "effective_ms") => Some(Self::Start),
            (Kind::LicenceIssued | Kind::LicenceChanged, "valid.to_ms")
            | (Kind::LicenceSuspended, "period.to_ms") => Some(Self::End),
            (Kind::LicenceIssued | Kind::LicenceChanged, "consent_required") => Some(Self::ConsentRequired),
            _ => None,
        }
    }

    fn parse(self, text: &str) -> Option<u64> {
        let text = spelling::text(text);
        match self {
            Self::Start | Self::End => spelling::time(&text).map(|time| time.0),
            Self::ConsentRequired => text.parse::<bool>().ok().map(u64::from),
        }
    }

    fn set(self, body: &mut Body, value: u64) {
        let set_bound = |period: &mut Option<v1::Period>| {
            let period = period.get_or_insert_default();
            let bound = if self == Self::Start { &mut period.from_ms } else { &mut period.to_ms };
            *bound = value;
        };

        match (body, self) {
            (Body::LicenceIssued(issue), Self::ConsentRequired) => issue.consent_required = value != 0,
            (Body::LicenceChanged(change), Self::ConsentRequired) => change.consent_required = value != 0,
            (Body::LicenceIssued(issue), _) => set_bound(&mut issue.valid),
            (Body::LicenceChanged(change), _) => set_bound(&mut change.valid),
            (Body::LicenceSuspended(suspension), _) => set_bound(&mut suspension.period),
            (Body::LicenceRevoked(revocation), _) => revocation.effective_ms = value,
            _ => {}
        }
    }
}

/// By decision and field.
type Values = BTreeMap<(LeafIndex, Field), u64>;

/// Each bureau's latest corrected values.
#[derive(Debug, Default)]
pub struct LicenceCorrections(BTreeMap<BureauNumber, Values>);

impl LicenceCorrections {
    /// Adds a leaf if it openly corrects its own bureau's decision, or such a correction. Leaves must ascend.
    ///
    /// # Errors
    /// The first error of `leaves`.
    pub fn add<L: Leaves>(&mut self, leaves: &L, mut leaf: LeafIndex) -> Result<(), L::Error> {
        let submitter = leaves.stub(leaf)?.submitter;
        let mut chain: Vec<v1::Corrected> = Vec::new();

        for _ in 0..=FOLLOWED_MAX {
            let stub = leaves.stub(leaf)?;
            let is_own_and_open = stub.submitter == submitter && !stub.confidential;
            let Some(kind) = Kind::from_number(stub.kind).filter(|_| is_own_and_open) else { break };

            if LICENCE_DECISIONS.contains(&kind) {
                self.insert(submitter, leaf, kind, &chain);
            }
            if kind != Kind::Corrected {
                break;
            }

            let body = leaves.record(leaf, &stub)?.and_then(|record| record.body);
            let Some(Body::Corrected(correction)) = body else { break };
            let Some(target) = correction.target.filter(|target| target.index < leaf.0) else { break };
            leaf = LeafIndex(target.index);
            chain.push(correction);
        }
        Ok(())
    }

    /// `chain` leads from the newest correction to the one that names the decision.
    fn insert(&mut self, bureau: BureauNumber, decision: LeafIndex, kind: Kind, chain: &[v1::Corrected]) {
        let naming = chain.iter().find(|link| !replaces_value(&link.field));
        let Some(field) = naming.and_then(|link| Field::named(kind, &link.field)) else { return };
        let Some(value) = field.parse(&chain[0].value) else { return };

        let values = self.0.entry(bureau).or_default();
        values.insert((decision, field), value);
        if values.len() > VALUES_MAX {
            values.pop_first();
        }
    }

    /// The flags that a use gets by its licence's decisions as recorded, but not as corrected.
    #[must_use]
    pub fn cleared(&self, state: &Reading<'_>, decisions: &[LicenceDecision], used: &v1::Record) -> Verdict {
        let Some(values) = self.of_issuer(state, decisions, used) else { return Verdict::NONE };

        let mut corrected = decisions.to_vec();
        for (leaf, _, record) in &mut corrected {
            let Some(body) = &mut record.body else { continue };

            for field in Field::ALL {
                if let Some(value) = values.get(&(*leaf, field)) {
                    field.set(body, *value);
                }
            }
        }

        Verdict(flags_today(decisions, used).0 & !flags_today(&corrected, used).0)
    }

    /// The values of the bureau that controls the licence today. `None` if a decision is missing, such as a
    /// confidential revocation.
    fn of_issuer(
        &self,
        state: &Reading<'_>,
        decisions: &[LicenceDecision],
        used: &v1::Record,
    ) -> Option<&Values> {
        let Some(Body::LicenceUsed(used)) = &used.body else { return None };
        let licence = state.get::<Licence>(&state.key_of_licence(&used.issuer, &used.licence))?;
        let issuer = state.names().owner(&licence.issuer).unwrap_or(licence.submitter);

        self.0.get(&issuer).filter(|_| explain(decisions, licence))
    }
}
