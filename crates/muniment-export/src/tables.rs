//! The tables' columns and rows (`docs/analytics.md`).

mod body;
pub(crate) mod bureaus;
pub(crate) mod lists;
pub(crate) mod records;

pub use self::body::other_fields;

/// Each table is a directory.
pub(crate) const TABLES: [&str; 5] = ["records", "corrected", "bureaus", "findings", "unmatched"];

/// The statements of `views.sql`, which DuckDB and Spark both understand. They belong to the schema version.
pub(crate) fn views() -> String {
    let columns = records::COLUMNS.map(|(name, _)| name).join(", ");
    include_str!("tables/views.sql").replace("{columns}", &columns)
}

/// A day since 1970, as in a partition's name.
pub(crate) fn date(day: u64) -> String {
    let date = i32::try_from(day).ok().and_then(chrono::NaiveDate::from_epoch_days);
    date.map_or_else(|| day.to_string(), |date| date.to_string())
}
