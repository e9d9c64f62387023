//! The terms that a row states, compared with those of a grant.

use muniment_core::UnixMillis;
use muniment_core::cells::one_line;
use muniment_core::v1::{self, AuthorisationGranted};
use muniment_reader::DAY_MS;
use muniment_state_machine::state::period::Period;

use crate::grant::Changes;

const MINUTE_MS: u64 = 60 * 1_000;

/// Values as a record has them. Whatever is absent stays as it is.
#[derive(Debug, Default)]
pub(super) struct Terms {
    pub(super) data_sets: Option<Vec<String>>,
    pub(super) items: Option<Vec<String>>,
    pub(super) purposes: Option<Vec<String>>,
    pub(super) processor: Option<String>,
    pub(super) basis: Option<String>,
    pub(super) from_ms: Option<u64>,
    pub(super) to_ms: Option<u64>,
    pub(super) quota_rows: Option<u64>,
    pub(super) onward_allowed: Option<bool>,
}

impl Terms {
    pub(super) fn are_met_by(&self, terms: &AuthorisationGranted, now: UnixMillis) -> bool {
        fn agrees<T: PartialEq>(stated: Option<&T>, recorded: &T) -> bool {
            stated.is_none_or(|stated| stated == recorded)
        }
        let valid = terms.valid.unwrap_or_default();

        agrees(self.to_ms.as_ref(), &valid.to_ms)
            && self.keeps_start(valid.from_ms, now)
            && agrees(self.data_sets.as_ref(), &terms.data_sets)
            && agrees(self.purposes.as_ref(), &terms.purposes)
            && agrees(self.items.as_ref(), &terms.items)
            && agrees(self.processor.as_ref(), &terms.processor)
            && agrees(self.quota_rows.as_ref(), &terms.quota_rows)
            && agrees(self.onward_allowed.as_ref(), &terms.onward_allowed)
            && self.keeps_basis(&terms.legal_basis)
    }

    /// Spreadsheets drop a time's seconds, and people give only the day on which a grant began.
    fn keeps_start(&self, recorded_ms: u64, now: UnixMillis) -> bool {
        let slack_ms = if recorded_ms <= now.0 { DAY_MS } else { MINUTE_MS };
        self.from_ms.is_none_or(|from_ms| (from_ms..from_ms + slack_ms).contains(&recorded_ms))
    }

    fn keeps_basis(&self, recorded: &str) -> bool {
        self.basis.as_ref().is_none_or(|basis| *basis == one_line(recorded))
    }

    pub(super) fn applied_to(&self, terms: AuthorisationGranted, now: UnixMillis) -> AuthorisationGranted {
        let known = terms.valid.unwrap_or_default();
        let valid = v1::Period {
            from_ms: self.from_ms.filter(|_| !self.keeps_start(known.from_ms, now)).unwrap_or(known.from_ms),
            to_ms: self.to_ms.unwrap_or(known.to_ms),
        };
        let basis = self.basis.clone().filter(|_| !self.keeps_basis(&terms.legal_basis));

        AuthorisationGranted {
            data_sets: self.data_sets.clone().unwrap_or(terms.data_sets),
            items: self.items.clone().unwrap_or(terms.items),
            purposes: self.purposes.clone().unwrap_or(terms.purposes),
            processor: self.processor.clone().unwrap_or(terms.processor),
            legal_basis: basis.unwrap_or(terms.legal_basis),
            valid: Some(valid),
            quota_rows: self.quota_rows.unwrap_or(terms.quota_rows),
            onward_allowed: self.onward_allowed.unwrap_or(terms.onward_allowed),
            ..terms
        }
    }

    /// Whether it starts within a day of other terms.
    pub(super) fn starts_with(&self, terms: &AuthorisationGranted) -> bool {
        self.from_ms.is_some_and(|from_ms| from_ms.abs_diff(validity(terms).from.0) < DAY_MS)
    }

    /// Whether it has any time in common with other terms. Without a start, it begins `now`.
    pub(super) fn overlaps(&self, terms: &AuthorisationGranted, now: UnixMillis) -> bool {
        let own = v1::Period { from_ms: self.from_ms.unwrap_or(now.0), to_ms: self.to_ms.unwrap_or(0) };
        Period::of(Some(&own)).overlap(&validity(terms)).is_some()
    }
}

pub(super) fn validity(terms: &AuthorisationGranted) -> Period {
    Period::of(terms.valid.as_ref())
}

/// The columns in which new terms allow something that the old ones do not.
pub(super) fn widened(old: &AuthorisationGranted, new: &AuthorisationGranted) -> Vec<&'static str> {
    let adds = |old: &[String], new: &[String]| new.iter().any(|code| !old.contains(code));
    // An empty list allows all, and a limit of 0 is none.
    let loosens = |old: &[String], new: &[String]| !old.is_empty() && (new.is_empty() || adds(old, new));
    let raises = |old: u64, new: u64| old != 0 && (new == 0 || new > old);

    let was = old.valid.unwrap_or_default();
    let valid = new.valid.unwrap_or_default();
    let columns = [
        ("data_sets", adds(&old.data_sets, &new.data_sets)),
        ("from", valid.from_ms < was.from_ms),
        ("to", raises(was.to_ms, valid.to_ms)),
        ("items", loosens(&old.items, &new.items)),
        ("purposes", loosens(&old.purposes, &new.purposes)),
        ("quota", raises(old.quota_rows, new.quota_rows)),
        ("processor", !new.processor.is_empty() && new.processor != old.processor),
        ("onward", new.onward_allowed && !old.onward_allowed),
    ];
    columns.into_iter().filter_map(|(column, is_widened)| is_widened.then_some(column)).collect()
}

/// What a command would have to name, to turn one version of the terms into another.
pub(super) fn changes(old: &AuthorisationGranted, new: &AuthorisationGranted) -> Changes {
    fn changed<T: PartialEq + Clone>(old: &T, new: &T) -> Option<T> {
        (old != new).then(|| new.clone())
    }
    let only_in =
        |one: &[String], other: &[String]| one.iter().filter(|code| !other.contains(code)).cloned().collect();

    let was = old.valid.unwrap_or_default();
    let valid = new.valid.unwrap_or_default();
    Changes {
        added_data_sets: only_in(&new.data_sets, &old.data_sets),
        removed_data_sets: only_in(&old.data_sets, &new.data_sets),
        items: changed(&old.items, &new.items),
        purposes: changed(&old.purposes, &new.purposes),
        processor: changed(&old.processor, &new.processor)
            .map(|name| Some(name).filter(|name| !name.is_empty())),
        basis: changed(&old.legal_basis, &new.legal_basis),
        from: changed(&was.from_ms, &valid.from_ms).map(UnixMillis),
        until: changed(&was.to_ms, &valid.to_ms).map(|to_ms| (to_ms > 0).then_some(UnixMillis(to_ms))),
        quota_rows: changed(&old.quota_rows, &new.quota_rows),
        onward_allowed: changed(&old.onward_allowed, &new.onward_allowed),
    }
}
