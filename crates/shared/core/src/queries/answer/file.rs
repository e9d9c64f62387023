//! A saved answer: a title, a head line, and a line per page. It has no size limit, so it is read by line.

use super::{AnswerFailure, AnswerLeaf, AnswerVerifier};
use crate::canonical::{self, CanonicalError};
use crate::encoding::lines::{from_base64, to_base64};
use crate::handover::Handover;
use crate::members::MemberList;
use crate::schema::Schema;
use crate::trust::TrustFile;
use crate::verify::Outcome;
use crate::{TreeSize, v1};

/// The start of the first line, in every version.
pub const TITLE_START: &str = "muniment/answer@";
/// The maximum length of a line, without its line feed.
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
    handed_over: Vec<MemberList>,
}

impl<'a> FileVerifier<'a> {
    /// A verifier before the first line.
    #[must_use]
    pub const fn new(trust: &'a TrustFile) -> Self {
        Self { trust, line: 0, has_title: false, answer: None, handed_over: Vec::new() }
    }

    /// Skips the complete lines of white space with which `bytes` start, and returns their length. This is
    /// much faster than passing each to [`Self::line`].
    pub fn skip_blank_lines(&mut self, bytes: &[u8]) -> usize {
        let mut skipped = 0;
        for (at, byte) in bytes.iter().take(LINE_BYTES_MAX).enumerate() {
            if *byte == b'\n' {
                (self.line, skipped) = (self.line + 1, at + 1);
            } else if !byte.is_ascii_whitespace() {
                break;
            }
        }
        skipped
    }

    /// Verifies the next line, and returns its records. Blank lines, spaces around a line and a byte order
    /// mark are ignored, since mail and editors add them.
    ///
    /// # Errors
    /// [`AnswerFailure`].
    pub fn line(&mut self, line: &[u8]) -> Result<Vec<AnswerLeaf>, AnswerFailure> {
        self.line += 1;
        if line.strip_suffix(b"\n").unwrap_or(line).len() > LINE_BYTES_MAX {
            let reason = format!("line {} has over {LINE_BYTES_MAX} bytes", self.line);
            return Err(AnswerFailure::format(Outcome::Malformed, reason));
        }

        let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line).trim_ascii();
        let number = self.line;

        match &mut self.answer {
            _ if line.is_empty() => {}
            Some(answer) => return answer.page(&message(line, number, "page")?),
            None if self.has_title => {
                let head = message(line, number, "head")?;
                self.answer = Some(AnswerVerifier::new(&head, self.trust)?);
                self.handed_over = later_lists(&head, self.trust);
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

    /// The member lists that the head's handovers add to those of the trust file; none before the head line.
    #[must_use]
    pub fn handed_over(&self) -> &[MemberList] {
        &self.handed_over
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

/// The lists of a verified head's handovers. Those to epochs that the trust file knows were not verified.
fn later_lists(head: &v1::AnswerHead, trust: &TrustFile) -> Vec<MemberList> {
    let newest = trust.epochs.last().map(|list| list.epoch);
    let handovers = head.handovers.iter().filter_map(|message| Handover::from_message(message).ok());
    let later = handovers.filter(|handover| Some(handover.checkpoint.body.members_epoch) > newest);
    later.filter_map(|handover| MemberList::decode(&handover.members).ok()).collect()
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
