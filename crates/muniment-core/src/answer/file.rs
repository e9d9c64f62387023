//! A saved answer: a title, a head line, and a line for each page. It is read line by line, since it has no size
//! limit.

use super::{AnswerFailure, AnswerLeaf, AnswerVerifier};
use crate::canonical::{self, CanonicalError};
use crate::lines::{from_base64, to_base64};
use crate::schema::Schema;
use crate::trust::TrustFile;
use crate::verify::Outcome;
use crate::{TreeSize, v1};

/// What the first line of every version begins with.
pub const TITLE_START: &str = "muniment/answer@";
/// The longest line.
pub const LINE_BYTES_MAX: usize = 8 * 1024 * 1024;

/// The first two lines of a file.
#[must_use]
pub fn head_lines(head: &v1::AnswerHead) -> String {
    format!("{TITLE_START}v1\nhead {}\n", to_base64(&canonical::encode(head)))
}

/// The line of a page.
#[must_use]
pub fn page_line(page: &v1::AnswerPage) -> String {
    format!("page {}\n", to_base64(&canonical::encode(page)))
}

/// Verifies a saved answer line by line.
#[derive(Debug)]
pub struct FileVerifier<'a> {
    trust: &'a TrustFile,
    line: usize,
    has_title: bool,
    answer: Option<AnswerVerifier>,
}

impl<'a> FileVerifier<'a> {
    /// A verifier before the first line.
    #[must_use]
    pub const fn new(trust: &'a TrustFile) -> Self {
        Self { trust, line: 0, has_title: false, answer: None }
    }

    /// Verifies the next line, and returns its records. Blank lines, spaces around a line and a byte order mark
    /// are ignored, since mail and editors add them.
    ///
    /// # Errors
    /// [`AnswerFailure`].
    pub fn line(&mut self, line: &[u8]) -> Result<Vec<AnswerLeaf>, AnswerFailure> {
        self.line += 1;
        if line.len() > LINE_BYTES_MAX {
            let reason = format!("line {} has over {LINE_BYTES_MAX} bytes", self.line);
            return Err(AnswerFailure::format(Outcome::Malformed, reason));
        }
        let (line, number) =
            (line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line).trim_ascii(), self.line);
        match &mut self.answer {
            _ if line.is_empty() => {}
            Some(answer) => return answer.page(&message(line, number, "page")?),
            None if self.has_title => {
                self.answer = Some(AnswerVerifier::new(&message(line, number, "head")?, self.trust)?);
            }
            None => match line.strip_prefix(TITLE_START.as_bytes()) {
                Some(b"v1") => self.has_title = true,
                Some(_) => {
                    let reason = "this answer has a later format: use a newer build";
                    return Err(AnswerFailure::format(Outcome::Undecidable, reason));
                }
                None => return Err(AnswerFailure::format(Outcome::Malformed, "this is not a saved answer")),
            },
        }
        Ok(Vec::new())
    }

    /// The size of the answer's checkpoint; 0 before the head line.
    #[must_use]
    pub fn size(&self) -> TreeSize {
        self.answer.as_ref().map_or(TreeSize(0), |answer| answer.checkpoint().checkpoint.body.size)
    }

    /// Checks that the file is complete, and returns what it proves.
    ///
    /// # Errors
    /// [`AnswerFailure`].
    pub fn finish(self) -> Result<AnswerVerifier, AnswerFailure> {
        let cut = || AnswerFailure::format(Outcome::Malformed, "the file ends before its head line");
        let answer = self.answer.ok_or_else(cut)?;
        answer.finish().map(|()| answer)
    }
}

fn message<M: Schema>(line: &[u8], number: usize, keyword: &str) -> Result<M, AnswerFailure> {
    let text = str::from_utf8(line).ok().and_then(|line| line.strip_prefix(keyword)?.strip_prefix(' '));
    let bytes = text.and_then(from_base64).ok_or_else(|| {
        let reason = format!("line {number}: expected {keyword} and canonical base64");
        AnswerFailure::format(Outcome::Malformed, reason)
    })?;
    canonical::decode(&bytes).map_err(|error| {
        let is_later = matches!(error, CanonicalError::UnknownField(_));
        let outcome = if is_later { Outcome::Undecidable } else { Outcome::Malformed };
        AnswerFailure::format(outcome, format!("line {number}: {error}"))
    })
}
