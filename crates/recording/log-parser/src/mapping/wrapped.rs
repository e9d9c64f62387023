//! Lines that a log shipper has wrapped in an object, as in `{"date": 1, "log": "the line"}`.

use serde::Deserialize;

use super::{Format, Mapping};
use crate::fields::object;
use crate::spelling::Spelling;

#[derive(Deserialize)]
struct Wrapper {
    log: String,
}

impl Mapping {
    /// Returns the `log` string of a wrapper. `None` if the line may itself be a row: a caller may then have
    /// chosen its `log` field, and could forge a row with it.
    #[must_use]
    pub fn unwrapped(&self, line: &[u8]) -> Option<String> {
        if !line.trim_ascii_start().starts_with(b"{") || self.have_log() || self.reads_container_log() {
            return None;
        }

        let Wrapper { log } = serde_json::from_slice(line).ok()?;
        let may_be_row = match &self.format {
            Format::Text(row) => row.is_match(line.trim_ascii_end()),
            // One mapped field proves nothing, because a wrapper's time may have the same name as a row's.
            _ => {
                let fields = object(line, &self.fields, Spelling::Current).ok()?;
                self.fields.iter().filter(|field| fields.get(field).is_some()).count() > 1
            }
        };

        Some(log.trim_end().to_owned()).filter(|log| !may_be_row && !log.contains('\n'))
    }
}
