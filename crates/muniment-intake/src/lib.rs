//! Sources of records: log rows read through a mapping file, and synthetic traffic with known violations.
//!
//! Owns: the mapping language (`mappings/*.toml`), the readers of CSV, JSON and text logs (plain or gzip, in
//! any encoding), the generator of traffic modelled on Anhui province with its list of injected violations,
//! and specimens of every kind of record.
//!
//! Guarantees: a file is streamed with bounded memory; each row becomes one record or one typed error that
//! names the file, line and field; a bad row affects no other row; equal input gives equal records, also in
//! the generator.
//!
//! Must never: use the network, know the rules by which records are judged, read a clock, or show a field's
//! value in an error (rows may hold personal data that the ledger would refuse). The only row shown is the
//! one that was read as a CSV header.

mod aligned;
mod container;
mod csv_parser;
mod digests;
mod envelope;
mod error;
pub mod event;
mod fields;
pub mod generator;
mod grant;
mod gzip;
mod input;
mod lines;
mod looks;
mod mapping;
mod objects;
mod quotes;
mod random;
mod rows;
pub mod specimen;
mod spelling;
mod suffix;
mod target;
mod texts;

pub use error::{FileError, IntakeError, Position, RowError, RowFault};
pub use grant::{Foreign, Grant};
pub use input::{KEPT, KEPT_AS_IS, KEPT_OF_CONTAINER, Writing};
pub use mapping::{Mapping, MappingError, MappingFault};
pub use rows::{Former, Import, POSITION_PREFIX, Row, Rows};
