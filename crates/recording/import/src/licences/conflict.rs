//! Why a licence's rows cannot be recorded, and the remedy.

use muniment_core::Reason;
use muniment_log_parser::RowFault;
use thiserror::Error;

use super::export::LICENCE_ROWS_MAX;
use crate::register;

/// The field that the ledger blames if a number exists already.
const TAKEN_FIELD: &str = "licence_issued.licence";

#[derive(Clone, Debug, Error)]
pub(super) enum Conflict {
    /// No issue can be made of the row. It counts as a bad row.
    #[error("{0}")]
    Unwritable(Box<RowFault>),
    #[error(
        "conflict: another row of this licence is bad, and may have a newer term or a further holder; correct \
         that row, and import them together"
    )]
    BadSibling,
    #[error(
        "conflict: a bad row has no readable issuer or number, and may have a newer term or a further holder of \
         this licence; correct or remove that row, and import the export again"
    )]
    NamelessRow,
    #[error(
        "conflict: rows with this number and start disagree, and none is clearly newer; correct them, or map a \
         number that is unique"
    )]
    Contradiction,
    #[error(
        "conflict: rows with this number overlap, and differ in both holder and type; map a number that is \
         unique, or end the earlier row if the later one replaces it"
    )]
    SharedNumber,
    #[error(
        "conflict: this revoked term is not recorded, and the row before it is still in force; remove this row \
         if it never took effect, or else mark the earlier one as revoked too"
    )]
    Cancelled,
    #[error(
        "conflict: another system recorded a future term that this export lacks; list it in the registry. If it \
         is wrong, submit a `licence_issued` record for the current term that starts now, or a `licence_revoked` \
         record if the licence has ended"
    )]
    Unlisted,
    #[error(
        "conflict: the ledger has a future term that this export lacks; list the current term too, or submit a \
         `licence_issued` record that starts before that future term, which drops it"
    )]
    NotDropped,
    #[error(
        "conflict: this number has too many rows or holders, of which {LICENCE_ROWS_MAX} are allowed; map a \
         number that is unique"
    )]
    TooMany,
    #[error(
        "conflict: this number was issued with {0}. To record the change, import the whole export instead of a \
         rejects file, and give its time with --exported"
    )]
    Identity(&'static str),
    #[error(
        "conflict: this number was issued with another `digest`; correct the row, or submit a `licence_changed` \
         record if the document has changed. The digest also differs under another import key"
    )]
    Digest,
    #[error(
        "conflict: the ledger has a longer validity, or newer terms; import the newest export, and give its time \
         with --exported. If this row is right, submit a `licence_changed` record with its terms, or a \
         `licence_revoked` record if it is revoked"
    )]
    Older,
    #[error(
        "conflict: a future term of this licence is recorded. To change the term before it, import the whole \
         export, without bad rows, and give its time with --exported"
    )]
    Followed,
    #[error(
        "conflict: the ledger has this term as revoked, which is final; correct the row, or list a new term with \
         a later start"
    )]
    Revoked,
    #[error(
        "conflict: the ledger has a suspension that this row lacks. To lift it, import an export that was made \
         after the suspension was recorded, and give its time with --exported"
    )]
    Suspended,
    #[error(
        "conflict: a new term would cancel a suspension or revocation that this export may not know of; list it \
         in the row, or import an export that was made after it took effect, and give its time with --exported"
    )]
    WouldReinstate,
    #[error(
        "conflict: the ledger has a record of this licence from after this export; import the next export"
    )]
    Overtaken,
    #[error("conflict: the ledger has an earlier revocation, which cannot be postponed; correct the row")]
    Postponed,
    #[error(
        "conflict: this revocation may be that of an earlier term; remove the row, or date it within the current \
         term"
    )]
    EarlierTerm,
    #[error(
        "conflict: the ledger has this suspension with another end; correct the row, or submit a \
         `licence_suspended` record with the same start"
    )]
    SuspensionEnd,
    #[error(
        "conflict: a recorded licence has this holder, type and start, and nearly this number. A spreadsheet may \
         have changed it, as 000123 to 123 or 2026-3 to Mar-26; export the registry again without opening it. If it \
         is another licence, record it with `muniment licence issue`"
    )]
    Reformatted,
    #[error(
        "conflict: the ledger has this issuer's number from another bureau, or from an import that ran at the same \
         time; import the row again, and if that persists, have the issuer put on your bureau's party list"
    )]
    Taken,
    #[error(
        "conflict: a command or an import that ran at the same time has changed this licence; look at it with \
         `muniment licence show`, and import the row again if it still holds"
    )]
    Changed,
}

impl register::Conflict for Conflict {
    fn of_refusal(refusal: &muniment_client::Error) -> Option<Self> {
        if refusal.reason() == Some(Reason::ConditionFailed) {
            return Some(Self::Changed);
        }
        refusal.to_string().contains(TAKEN_FIELD).then_some(Self::Taken)
    }

    fn is_bad_row(&self) -> bool {
        matches!(self, Self::Unwritable(_))
    }
}

impl From<RowFault> for Conflict {
    fn from(fault: RowFault) -> Self {
        Self::Unwritable(Box::new(fault))
    }
}
