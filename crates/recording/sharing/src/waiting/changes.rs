//! What other bureaus have done to the grants that a bureau holds, and what else threatens them.

use muniment_core::{LeafIndex, UnixMillis};
use muniment_reader::RECENT_DAYS;
use muniment_reader::grant::{PresentGrant, Risk};

use super::Agenda;
use crate::grant::{Grant, GrantFilter};
use crate::{Event, Result, Sharing};

const RECENT_MS: u64 = RECENT_DAYS * 24 * 60 * 60 * 1_000;

/// A new grant, or a change to one. It needs no reply.
#[derive(Clone, Debug)]
pub struct GrantChange {
    /// The grant's number.
    pub grant: LeafIndex,
    /// The data sets that it covers now.
    pub data_sets: Vec<String>,
    /// The change.
    pub event: Event,
}

/// A grant that is unusable or will be soon, although no record about it says so. It needs no reply.
#[derive(Clone, Copy, Debug)]
pub struct GrantAtRisk<'a> {
    /// The grant.
    pub grant: &'a Grant,
    /// Its present state.
    pub present: &'a PresentGrant,
    /// One of that state's risks.
    pub risk: Risk,
}

impl GrantChange {
    /// When it takes effect.
    #[must_use]
    pub fn effective_at(&self) -> UnixMillis {
        UnixMillis(self.event.effective_ms.unwrap_or(self.event.accepted_at_ms))
    }

    /// Whether it has yet to take effect.
    #[must_use]
    pub fn is_scheduled(&self, now: UnixMillis) -> bool {
        self.event.effective_ms.is_some_and(|effective_ms| effective_ms > now.0)
    }

    /// Whether it was recorded, or takes effect, within [`RECENT_DAYS`] of now.
    #[must_use]
    pub fn is_near(&self, now: UnixMillis) -> bool {
        [self.event.accepted_at_ms, self.effective_at().0].iter().any(|ms| ms.abs_diff(now.0) <= RECENT_MS)
    }
}

impl Sharing<'_> {
    pub(super) async fn grant_news(&self, agenda: &mut dyn Agenda) -> Result<()> {
        let own = Some(self.bureau()?);
        let held = GrantFilter { holder_bureau: own, ..GrantFilter::default() };

        let add_news = |grant: &Grant, present: &PresentGrant| {
            for &risk in &present.risks {
                agenda.add_risk(GrantAtRisk { grant, present, risk })?;
            }
            if self.acts_as(grant.dossier.provider_bureau, &grant.authorisation.grantor) {
                return Ok(());
            }

            self.changes_of(grant, present).try_for_each(|change| agenda.add_change(change))
        };
        Box::pin(self.each_present_grant::<crate::Error>(held, add_news)).await
    }

    /// A grant's recent changes, and those that will take effect.
    fn changes_of(&self, grant: &Grant, present: &PresentGrant) -> impl Iterator<Item = GrantChange> {
        let changes = grant.history.iter().map(|event| GrantChange {
            grant: grant.leaf(),
            data_sets: grant.terms().data_sets.clone(),
            event: event.clone(),
        });

        changes.filter(|change| {
            if change.is_scheduled(grant.now) {
                return present.changes_at(change.effective_at());
            }

            let revoked_from = grant.authorisation.revoked_from;
            let was_overtaken = revoked_from.is_some_and(|end| change.event.effective_ms > Some(end.0));
            change.is_near(self.now) && !was_overtaken
        })
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::v1::AuthorisationRevoked;
    use muniment_core::v1::record::Body;

    use super::*;

    #[test]
    fn a_scheduled_change_is_near_when_it_is_recorded_and_again_when_it_takes_effect() {
        let day = |number: u64| UnixMillis(number * 86_400_000);
        let event = Event {
            leaf: 2,
            action: "revoked",
            by: "hefei".to_owned(),
            bureau: muniment_core::BureauNumber(1),
            accepted_at_ms: day(0).0,
            effective_ms: Some(day(100).0),
            reason: String::new(),
            body: Body::AuthorisationRevoked(AuthorisationRevoked::default()),
        };
        let change = GrantChange { grant: LeafIndex(1), data_sets: Vec::new(), event };

        let near = (0..200).filter(|number| change.is_near(day(*number)));
        assert_eq!(Vec::from_iter(near), Vec::from_iter((0..=7).chain(93..=107)));
        assert!(change.is_scheduled(day(99)) && !change.is_scheduled(day(100)));
    }
}
