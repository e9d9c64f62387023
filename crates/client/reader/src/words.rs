//! The English words that all outputs share.

use chrono::{DateTime, Local};
pub use muniment_client::meaning;
use muniment_core::answer::AnswerVerifier;
use muniment_core::{Kind, UnixMillis, Verdict};

/// Why a state is uncertain, and whom to ask. An output with such states says this once.
pub const MAY_BE_DECIDED: &str = "a supervisor may have decided, or another record may have changed the state, where \
    your bureau cannot read it: ask the bureau concerned, an auditor or a supervisor";

/// A kind's name in the schema.
#[must_use]
pub fn kind_name(kind: u8) -> &'static str {
    Kind::from_number(kind).map_or("unknown to this build", |kind| kind.row().name)
}

/// The codes of a verdict's flags. A bit that this build does not know is shown by its number.
#[must_use]
pub fn flags(verdict: Verdict) -> Vec<String> {
    let known: Vec<String> = verdict.flags().map(|flag| flag.code().to_owned()).collect();
    let named: u64 = verdict.flags().fold(0, |bits, flag| bits | 1 << flag.bit());
    let unknown = Verdict(verdict.0 & !named);
    known.into_iter().chain(unknown.bits().map(|bit| format!("bit {bit}"))).collect()
}

/// A number of records, and how many of them are withheld.
#[must_use]
pub fn records(count: usize, withheld: usize) -> String {
    let withheld = if withheld > 0 { format!(" ({withheld} withheld)") } else { String::new() };
    format!("{count} record{}{withheld}", if count == 1 { "" } else { "s" })
}

/// Describes the tree size that a finished answer covers, and who signed it.
#[must_use]
pub fn extent(answer: &AnswerVerifier) -> String {
    let signers: Vec<String> = answer.signers().map(str::to_owned).collect();
    extent_of(answer.checkpoint().checkpoint.body.size.0, &signers)
}

/// As [`extent`]. An answer without signers is not proven complete.
#[must_use]
pub fn extent_of(size: u64, signers: &[String]) -> String {
    if signers.is_empty() {
        return format!("up to tree size {size}; NOT PROVEN COMPLETE");
    }
    format!("complete up to tree size {size}, signed by {}", signers.join(", "))
}

/// A time in this machine's zone.
#[must_use]
pub fn local(time: UnixMillis) -> Option<DateTime<Local>> {
    let time = DateTime::from_timestamp_millis(i64::try_from(time.0).ok()?)?;
    Some(time.with_timezone(&Local))
}

/// A time in a table: local, to the second, and with its offset.
#[must_use]
pub fn time(time: UnixMillis) -> String {
    local(time).map(|time| time.format("%Y-%m-%d %H:%M:%S %:z").to_string()).unwrap_or_default()
}

/// A delay in its largest whole unit, such as `2 days`.
#[must_use]
pub fn delay(ms: u64) -> String {
    let minutes = ms / 60_000;

    match minutes / 60 {
        _ if minutes < 2 => "under 2 minutes".to_owned(),
        0..2 => format!("{minutes} minutes"),
        hours @ 2..48 => format!("{hours} hours"),
        hours => format!("{} days", hours / 24),
    }
}
