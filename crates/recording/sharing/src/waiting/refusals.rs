//! A bureau's applications that were refused. An approval is announced as a new grant.

use muniment_core::LeafIndex;
use muniment_reader::{DAY_MS, RECENT_DAYS};

use super::Agenda;
use crate::application::{Application, ApplicationFilter, State};
use crate::{Event, Result, Sharing};

/// An application that was refused within the last [`RECENT_DAYS`]. It needs no reply.
#[derive(Clone, Debug)]
pub struct RefusedApplication {
    /// The application's number.
    pub application: LeafIndex,
    /// The data sets that it asked for.
    pub data_sets: Vec<String>,
    /// The refusal, with its reason.
    pub event: Event,
}

impl Sharing<'_> {
    pub(super) async fn refusal_news(&self, agenda: &mut dyn Agenda) -> Result<()> {
        let own =
            ApplicationFilter { applicant_bureau: Some(self.bureau()?), ..ApplicationFilter::default() };
        let since_ms = self.now.0.saturating_sub(RECENT_DAYS * DAY_MS);

        let add_news = |application: Application| {
            let is_own_decision =
                self.acts_as(application.dossier.provider_bureau, &application.dossier.provider);
            if application.state != State::Refused || is_own_decision {
                return Ok(());
            }

            let refusal =
                application.history.last().filter(|event| event.accepted_at_ms >= since_ms).cloned();
            let Some(event) = refusal else { return Ok(()) };
            agenda.add_refusal(RefusedApplication {
                application: application.leaf(),
                data_sets: application.terms.data_sets,
                event,
            })
        };
        Box::pin(self.each_application::<crate::Error>(own, add_news)).await
    }
}
