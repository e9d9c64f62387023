//! Rows with bytes that are invalid in the file's encoding.
//!
//! Such a row may mean that the encoding is wrong. Other rows may then decode all the same, as 2 in 100 GBK
//! words do in UTF-8, and a garbled name in the ledger is permanent. So the whole file is refused.

use encoding_rs::UTF_8;

use super::Rows;
use super::reading::Reading;
use crate::error::{FileError, RowFault};
use crate::fields::LOST;
use crate::mapping::Fault;

impl Rows {
    /// Checks every row, before any is returned. The invalid bytes may be in the header, or in another row than the
    /// values that depend on the encoding. The later reading reports what cannot be read.
    pub(super) fn check_file_encoding(mut self) -> Result<(), FileError> {
        let mut refusal = self.encoding_refusal();
        let mut needs_encoding = false;

        while let Ok(Some(found)) = self.texts.advance() {
            if found.is_err() {
                continue;
            }

            refusal = refusal.or_else(|| self.encoding_refusal());
            needs_encoding = needs_encoding || self.needs_encoding();
            if needs_encoding && let Some(refusal) = refusal {
                return Err(refusal);
            }
        }
        Ok(())
    }

    /// Fails if the current row has invalid bytes, and its record depends on the encoding.
    pub(super) fn check_encoding(&self) -> Result<(), FileError> {
        self.encoding_refusal().filter(|_| self.needs_encoding()).map_or(Ok(()), Err)
    }

    /// The refusal of the file, if the current row has invalid bytes that no damage explains.
    fn encoding_refusal(&self) -> Option<FileError> {
        if !self.texts.is_garbled || self.is_encoding_known() || self.is_other_output() {
            return None;
        }

        let is_damaged =
            self.texts.holes.is_before || self.ends_within_character() || self.check_one_row().is_err();
        (!is_damaged).then(|| FileError::Encoding {
            file: self.file.clone(),
            at: self.texts.at,
            what: self.encoding_fault(),
        })
    }

    /// Whether the current row could give another record in another encoding.
    fn needs_encoding(&self) -> bool {
        let may_differ = !self.texts.text().is_ascii() && !self.is_other_output();
        may_differ && self.fields().is_ok_and(|fields| !fields.are_ascii(self.mapping.fields()))
    }

    fn is_other_output(&self) -> bool {
        self.is_in_other_stream() || self.matches_remark()
    }

    /// Returns the record of a row with invalid bytes, or `None` if the mapping does not select the row.
    pub(super) fn garbled_record(&mut self) -> Result<Option<Reading>, Fault> {
        let undecodable = (None, self.encoding_fault());
        let Ok(fields) = self.fields() else { return Err(undecodable) };

        let paths = self.mapping.fields();
        if fields.are_ascii(paths) || self.is_encoding_known() && fields.are_intact(paths) {
            return self.record_of(&fields, false);
        }

        // A caller sent the bytes, so the mapping may replace the value. A row must not be skipped for it.
        if !self.mapping.encoding_is_certain || !self.mapping.selectors_are_intact(&fields) {
            return Err(undecodable);
        }
        self.record_of(&fields, true).map_err(|fault| match fault {
            (_, RowFault::LostCharacter) => undecodable,
            other => other,
        })
    }

    /// A mapped column whose name is not ASCII is found only in the right encoding.
    fn is_encoding_known(&self) -> bool {
        self.mapping.encoding_is_certain || self.header.names.iter().any(|name| !name.is_ascii())
    }

    /// Whether the row's only invalid bytes are the last of a file that ends within the row.
    fn ends_within_character(&self) -> bool {
        let text = String::from_utf8_lossy(self.texts.text());
        self.texts.is_open && text.strip_suffix(LOST).is_some_and(|before| !before.contains(LOST))
    }

    fn encoding_fault(&self) -> RowFault {
        let encoding = self.texts.encoding;
        if self.mapping.reads_list() {
            RowFault::ListNotUtf8
        } else if encoding == UTF_8 {
            RowFault::NotUtf8
        } else {
            RowFault::InvalidEncoding { encoding: encoding.name() }
        }
    }
}
