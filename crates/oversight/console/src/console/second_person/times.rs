//! Moves the times of a pending record to its second review. Nothing else in its terms changes.
//!
//! A grant that kept the first review's "now" would cover the uses of the hours in which only one person had agreed.

use muniment_core::UnixMillis;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationGranted, Record, Time};
use muniment_sharing::{RefusalCode, Warning, WarningCode};

use crate::failure::{Code, Failure};

/// Each start that was reached while the record waited becomes `at`. An earlier one was chosen so, and gets a warning.
pub(super) fn move_to(record: &mut Record, drafted_ms: u64, at: UnixMillis) -> Result<Vec<Warning>, Failure> {
    let moved = |start_ms: u64| if start_ms < drafted_ms { start_ms } else { start_ms.max(at.0) };
    let move_terms = |terms: &mut AuthorisationGranted| {
        let valid = terms.valid.get_or_insert_default();
        valid.from_ms = moved(valid.from_ms);

        if (1..=valid.from_ms).contains(&valid.to_ms) {
            let what = "its period has ended while it waited: discard it, and prepare it again";
            return Err(Failure::refused(Code::Sharing(RefusalCode::WrongPeriod), what));
        }
        Ok(valid.from_ms)
    };

    record.occurred_at = Some(Time::at(at));
    let start_ms = match &mut record.body {
        Some(Body::AuthorisationGranted(terms)) => move_terms(terms)?,
        Some(Body::AuthorisationAmended(amendment)) => {
            amendment.terms.as_mut().map(move_terms).transpose()?;
            amendment.effective_ms = moved(amendment.effective_ms);
            amendment.effective_ms
        }
        _ => at.0,
    };

    let backdated = || Warning {
        text: "it starts in the past".to_owned(),
        code: Some(WarningCode::Backdated),
        leaves: Vec::new(),
    };
    Ok(Vec::from_iter((start_ms < at.0).then(backdated)))
}

#[cfg(test)]
mod tests {
    use muniment_core::v1::{AuthorisationAmended, Period};

    use super::*;

    const DRAFTED_MS: u64 = 1_000;
    const AT: UnixMillis = UnixMillis(5_000);

    fn terms(from_ms: u64, to_ms: u64) -> AuthorisationGranted {
        AuthorisationGranted { valid: Some(Period { from_ms, to_ms }), ..Default::default() }
    }

    /// The moved body, and how many warnings it has.
    fn moved(body: Body) -> Option<(Body, usize)> {
        let mut record = Record { body: Some(body), ..Record::default() };
        let warnings = move_to(&mut record, DRAFTED_MS, AT).ok()?;
        Some((record.body?, warnings.len()))
    }

    #[test]
    fn only_a_start_that_was_reached_meanwhile_moves() {
        let grant = |from_ms| Body::AuthorisationGranted(terms(from_ms, 0));
        for (before, after, warnings) in
            [(999, 999, 1), (1_000, 5_000, 0), (3_000, 5_000, 0), (9_000, 9_000, 0)]
        {
            assert_eq!(moved(grant(before)), Some((grant(after), warnings)));
        }

        let amendment = |effective_ms| {
            let terms = Some(terms(1, 0));
            Body::AuthorisationAmended(AuthorisationAmended { effective_ms, terms, ..Default::default() })
        };
        assert_eq!(moved(amendment(DRAFTED_MS)), Some((amendment(AT.0), 0)));
    }

    #[test]
    fn a_period_that_has_ended_meanwhile_is_refused() {
        assert_eq!(moved(Body::AuthorisationGranted(terms(DRAFTED_MS, AT.0))), None);
    }
}
