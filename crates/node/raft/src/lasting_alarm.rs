//! Alarms that are listed only while their cause lasts.

use crate::alarm::{Alarm, AlarmCode};
use crate::lifecycle::Lifecycle;

/// The alarm of a condition that is polled, such as a lost majority. It is raised once when the condition begins, and
/// withdrawn when it ends.
pub(crate) struct LastingAlarm {
    code: AlarmCode,
    listed: Option<Alarm>,
}

impl LastingAlarm {
    pub(crate) const fn new(code: AlarmCode) -> Self {
        Self { code, listed: None }
    }

    /// `cause` is the alarm's text while the condition holds, and otherwise `None`.
    pub(crate) fn update(&mut self, lifecycle: &Lifecycle, cause: Option<String>) {
        match (cause, &self.listed) {
            (Some(text), None) => {
                lifecycle.alarm(self.code, text.clone());
                self.listed = Some(Alarm { code: self.code, text });
            }
            (None, Some(listed)) => {
                tracing::info!("the cause of {} has ended", self.code);
                lifecycle.withdraw_alarm(listed);
                self.listed = None;
            }
            (Some(_), Some(_)) | (None, None) => {}
        }
    }
}
