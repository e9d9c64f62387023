//! Turns the rows of other systems' logs into records, through a mapping file.
//!
//! Owns: the mapping language (`mappings/*.toml`), the built-in mappings, and the readers of CSV, JSON and
//! text logs (plain or gzip, in any encoding) and of workbooks.
//!
//! Guarantees: a log is streamed with bounded memory; each row becomes one record or one typed error that
//! names the file, line and field; a bad row affects no other row; equal input gives equal records.
//!
//! A file's encoding is that of its byte order mark, else the mapping's, else UTF-8. It is never guessed.
//! Rows are decoded one by one, because the importer recognises them by their raw bytes. Bytes that put the
//! encoding in doubt refuse the whole file (`rows/encoding.rs`).
//!
//! Must never: use the network, know the rules by which records are judged, read a clock, or show a field's
//! value in an error (rows may hold personal data that the ledger would refuse). The only row shown is the
//! one that was read as a CSV header, and only if the mapping tags no persons.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

pub mod built_in;
mod checked;
mod container;
mod csv_parser;
mod digests;
mod envelope;
mod error;
pub mod event;
mod fields;
mod grant;
mod input;
mod lines;
mod mapping;
mod objects;
mod quotes;
mod rows;
mod spelling;
mod suffix;
mod table;
mod target;
mod texts;
mod workbook;

pub use checked::{Checked, Decision};
pub use envelope::rows_at;
pub use error::{FileError, IntakeError, Position, RowError, RowFault};
pub use grant::{Allowance, Foreign, Grant, Held};
pub use input::{KEPT, KEPT_AS_IS, KEPT_OF_CONTAINER, Writing};
pub use mapping::{List, Mapping, MappingError, MappingFault};
pub use rows::{EarlierTags, Former, Hidden, Import, ListRow, ListRows, POSITION_PREFIX, Row, Rows};
pub use table::Table;
pub use target::Status;
pub use workbook::Misshown;
