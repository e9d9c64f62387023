//! A ready-made ledger with old and new reports, before and after a deletion.

use serde_json::json;

use super::AgingLedger;

/// The matter of the reports that a floor of three years covers.
pub(crate) const OLD_MARKER: &str = "marker-of-old-reports";
/// The matter of the reports that it does not cover.
pub(crate) const NEW_MARKER: &str = "marker-of-new-reports";
/// A licence of Hefei without an end.
pub(crate) const LICENCE: &str = "licence:old";
const AGE_DAYS: u32 = 1_300;
/// What [`AgingLedger::pass_notice`] takes.
const NOTICE_DAYS: u32 = 31;

/// A ledger that began 1,300 days ago. The grant, the licence and the old reports are of that day, and the
/// reports are in segment 0. The new reports are 31 days old, and begin segment 1.
pub(crate) struct History {
    pub(crate) ledger: AgingLedger,
    /// The leaf that issued [`LICENCE`].
    pub(crate) licence: u64,
    /// The leaves of three reports with [`OLD_MARKER`].
    pub(crate) old: Vec<u64>,
    /// The leaves of three reports with [`NEW_MARKER`].
    pub(crate) new: Vec<u64>,
}

impl History {
    /// Without a floor. The clock is 31 days behind, so that it shows the real time once a notice has passed.
    /// `None` if `faketime` is not installed.
    pub(crate) fn before_deletion(codes: &[&'static str]) -> Option<Self> {
        Self::with(codes, |_| ())
    }

    /// Like `before_deletion`, but `on_first_day` can write further old records.
    pub(crate) fn with(codes: &[&'static str], on_first_day: impl FnOnce(&mut AgingLedger)) -> Option<Self> {
        let mut ledger = AgingLedger::bootstrap(codes, AGE_DAYS)?;

        let digest = "AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI=";
        let terms = json!({
            "licence": LICENCE, "issuer": "bureau:hefei", "type": "trade", "valid": {"from_ms": ledger.now_ms()},
            "digest": digest, "holder_tag": digest,
        });
        let licence = ledger.submit("hefei", json!({"licence_issued": terms}));

        let old = ledger.write_reports(OLD_MARKER, 3);
        on_first_day(&mut ledger);

        ledger.advance(AGE_DAYS - NOTICE_DAYS);
        let new = ledger.write_reports(NEW_MARKER, 3);
        Some(Self { ledger, licence, old, new })
    }

    /// Adopts a floor of three years, passes its notice, and waits until every member has deleted.
    pub(crate) fn delete(&mut self) {
        self.ledger.adopt_floor(3);
        self.ledger.pass_notice();

        for code in &self.ledger.codes {
            self.ledger.wait_deleted(&format!("{code}/data"), 0);
        }
    }
}
