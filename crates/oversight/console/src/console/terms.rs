//! The authorisation terms in a form.

use muniment_core::{UnixMillis, cells};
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
    /// An empty list means any. Each text may itself be a list, as in a sheet's cell.
    purposes: Option<Vec<String>>,
    basis: Option<String>,
    /// 0 means now.
    from_ms: Option<u64>,
    /// 0 means no end.
    until_ms: Option<u64>,
    quota_rows: Option<u64>,
    onward_allowed: Option<bool>,
}

impl Terms {
    pub(super) fn into_changes(self, now: UnixMillis) -> Result<Changes, Failure> {
        let purposes = self.purposes.as_deref().map(purposes).transpose()?;
        let basis =
            self.basis.map(|basis| short_words(&basis, BASIS_BYTES_MAX, Code::LongBasis)).transpose()?;

        Ok(Changes {
            items: self.items,
            purposes,
            basis,
            from: self.from_ms.map(|ms| if ms == 0 { now } else { UnixMillis(ms) }),
            until: self.until_ms.map(|ms| (ms != 0).then_some(UnixMillis(ms))),
            quota_rows: self.quota_rows,
            onward_allowed: self.onward_allowed,
            ..Changes::default()
        })
    }
}

fn purposes(typed: &[String]) -> Result<Vec<String>, Failure> {
    let listed = Vec::from_iter(typed.iter().flat_map(|line| cells::list(line)));

    // A stray comma must not allow every purpose.
    if listed.is_empty() && !typed.is_empty() {
        return Err(Failure::refused(Code::NoPurpose, "the list of purposes has only separators"));
    }
    listed.into_iter().map(|purpose| short_words(purpose, PURPOSE_BYTES_MAX, Code::LongPurpose)).collect()
}
