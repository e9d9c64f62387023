//! The authorisation terms in a form.

use muniment_core::UnixMillis;
use muniment_sharing::grant::Changes;
use serde::Deserialize;

use super::prepare::short_words;
use crate::failure::{Code, Failure};

const PURPOSE_BYTES_MAX: usize = 64;
const BASIS_BYTES_MAX: usize = 256;

/// A term that is absent stays as it was, or gets its default.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Terms {
    /// An empty list means all.
    items: Option<Vec<String>>,
    /// An empty list means any.
    purposes: Option<Vec<String>>,
    basis: Option<String>,
    from_ms: Option<u64>,
    /// 0 means no end.
    until_ms: Option<u64>,
    quota_rows: Option<u64>,
    onward_allowed: Option<bool>,
}

impl Terms {
    pub(super) fn into_changes(self) -> Result<Changes, Failure> {
        let purpose = |typed: &String| short_words(typed, PURPOSE_BYTES_MAX, Code::LongPurpose);
        let purposes = self.purposes.map(|purposes| purposes.iter().map(purpose).collect()).transpose()?;
        let basis =
            self.basis.map(|basis| short_words(&basis, BASIS_BYTES_MAX, Code::LongBasis)).transpose()?;

        Ok(Changes {
            items: self.items,
            purposes,
            basis,
            from: self.from_ms.map(UnixMillis),
            until: self.until_ms.map(|ms| (ms != 0).then_some(UnixMillis(ms))),
            quota_rows: self.quota_rows,
            onward_allowed: self.onward_allowed,
            ..Changes::default()
        })
    }
}
