//! Reads a saved answer, in a package or by itself.

use std::io::{self, BufRead as _, BufReader, Read};

use muniment_core::TreeSize;
use muniment_core::answer::file::{FileVerifier, LINE_BYTES_MAX};
use muniment_core::answer::{AnswerFailure, AnswerLeaf};

use crate::line_feeds::with_line_feeds;

/// Passes a file to `verifier` one line at a time, and visits each record with the answer's tree size. The
/// records count only if `verifier` then finishes.
///
/// # Errors
/// The outer error is the file's or that of `visit`. The inner one is the line that fails verification.
pub fn read_answer_lines<E: From<io::Error>>(
    file: impl Read,
    verifier: &mut FileVerifier<'_>,
    mut visit: impl FnMut(AnswerLeaf, TreeSize) -> Result<(), E>,
) -> Result<Result<(), AnswerFailure>, E> {
    let mut file = BufReader::new(with_line_feeds(file)?);
    let mut line = Vec::new();
    loop {
        let blank = verifier.skip_blank_lines(file.fill_buf()?);
        file.consume(blank);

        line.clear();
        if file.by_ref().take(LINE_BYTES_MAX as u64 + 1).read_until(b'\n', &mut line)? == 0 {
            return Ok(Ok(()));
        }

        match verifier.line(&line) {
            Ok(leaves) => leaves.into_iter().try_for_each(|leaf| visit(leaf, verifier.size()))?,
            Err(failure) => return Ok(Err(failure)),
        }
    }
}
