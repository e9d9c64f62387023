//! Maps errors to outcomes, exhaustively where it matters. An error that a later format could cause is
//! *undecidable*, one in the file's shape is *malformed*, and any other is *tampered*.

use std::fmt;

use super::{Failure, Outcome, Step};
use crate::admission::StatementError;
use crate::canonical::CanonicalError;
use crate::checkpoint::CheckpointError;
use crate::conflict::ConflictError;
use crate::handover::HandoverError;
use crate::leaf::LeafError;
use crate::receipt::{ExtraError, ReceiptError};

impl Failure {
    pub(super) fn new(step: Step, outcome: Outcome, reason: impl fmt::Display) -> Self {
        Self { step, outcome, reason: reason.to_string() }
    }

    pub(super) fn tampered(step: Step, reason: impl fmt::Display) -> Self {
        Self::new(step, Outcome::Tampered, reason)
    }

    pub(super) fn in_step(self, step: Step) -> Self {
        Self { step, ..self }
    }

    /// A decoding error is never tampering, since nothing has been compared yet.
    pub(super) fn of_receipt(error: &ReceiptError) -> Self {
        let outcome = match error {
            ReceiptError::UnknownTitle(_)
            | ReceiptError::Extra(
                ExtraError::Message(CanonicalError::UnknownField(_))
                | ExtraError::Checkpoint(CheckpointError::UnknownLine { .. }),
            )
            | ReceiptError::Checkpoint(CheckpointError::UnknownLine { .. }) => Outcome::Undecidable,
            ReceiptError::TooLarge
            | ReceiptError::Json
            | ReceiptError::Line(_)
            | ReceiptError::LineOrder
            | ReceiptError::Extra(_)
            | ReceiptError::Checkpoint(_) => Outcome::Malformed,
        };

        Self::new(Step::Format, outcome, error)
    }

    pub(super) fn of_handover(error: &HandoverError) -> Self {
        let outcome = match error {
            HandoverError::Members(error) if error.is_undecidable() => Outcome::Undecidable,
            HandoverError::Line(_)
            | HandoverError::Members(_)
            | HandoverError::Succession { .. }
            | HandoverError::Size
            | HandoverError::Lines
            | HandoverError::Checkpoint(_) => Outcome::Tampered,
        };
        Self::new(Step::Handover, outcome, error)
    }

    /// A file that proves no conflict is malformed, whatever is wrong with it.
    pub(super) fn of_conflict(error: &ConflictError) -> Self {
        let outcome = match error {
            ConflictError::UnknownTitle(_)
            | ConflictError::Checkpoint(CheckpointError::UnknownLine { .. }) => Outcome::Undecidable,
            _ => Outcome::Malformed,
        };
        Self::new(Step::Conflict, outcome, error)
    }

    pub(crate) fn of_leaf(error: &LeafError) -> Self {
        let step = match error {
            LeafError::Stub(_) => Step::Stub,
            LeafError::UnknownKind(_)
            | LeafError::Record(_)
            | LeafError::LedgerRecord(_)
            | LeafError::UnknownClass(_)
            | LeafError::Mismatch(_) => Step::Record,
            LeafError::Content => Step::Content,
        };
        let outcome = if error.is_undecidable() { Outcome::Undecidable } else { Outcome::Tampered };
        Self::new(step, outcome, error)
    }

    pub(super) fn of_statement(error: &StatementError) -> Self {
        let outcome = match error {
            StatementError::Version(1..) => Outcome::Undecidable,
            StatementError::Version(0) | StatementError::Shape(_) | StatementError::Empty => {
                Outcome::Tampered
            }
        };
        Self::new(Step::Admission, outcome, error)
    }
}
