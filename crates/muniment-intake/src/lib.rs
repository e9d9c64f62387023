//! Where records come from: foreign rows read through a mapping file, and made-up traffic whose violations are known.
//!
//! Owns: the mapping language (`mappings/*.toml`), the readers of CSV, JSON and lines of text (plain or gzip, in any encoding),
//! and the generator of Anhui-shaped traffic with its list of injected violations, and of specimens of every kind of record.
//!
//! Promises: a file is streamed with bounded memory; each row becomes one record or one typed error that names file, line
//! and field; a bad row costs no other row; equal input gives equal records, the generator's included.
//!
//! Must never: talk to a network, know the rules by which records are judged, read a clock, or show a field's value in
//! an error (rows may hold personal data that the ledger would refuse). Only the row that was taken for a table's header is shown.

mod aligned;
mod container;
mod digests;
mod ending;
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
mod table;
mod target;
mod texts;

pub use error::{FileError, IntakeError, Position, RowError, RowFault};
pub use grant::{Foreign, Grant};
pub use input::{KEPT, KEPT_AS_IS, KEPT_OF_CONTAINER, Writing};
pub use mapping::{Mapping, MappingError, MappingFault};
pub use rows::{Former, Import, PLACE, Row, Rows};
