//! Sheets of catalogue entries or grants: what a list writes, and the drafts that bring the ledger in step with one.
//!
//! A row states what is so now. It is compared with the entry or grant that it is about, and whatever differs goes
//! through the code of the command that would change it. A mapping's record is first written as a list's row, so
//! both kinds of sheet take one path.
//!
//! A sheet may be older than the ledger. So a missing row ends nothing, and a row that would undo a later change is a
//! conflict. So is a row that would allow more without saying which version it edits, and a hidden row that would do
//! anything but stop an entry or a grant.

pub mod catalogue;
mod cells;
pub mod grants;
mod stamp;
mod undoing;

use std::collections::BTreeMap;

use muniment_client::{Class, Dossier};
use muniment_core::record;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Record};

use self::cells::Cells;
pub use self::stamp::{STAMP, stamp};
use crate::RefusalKind::Invalid;
use crate::{Draft, Error, Result, Sharing};

/// The actor of the records that sheets make, unless a mapping names another for a new entry or grant.
/// Ledgers have it, so it must not change.
const SYSTEM: &str = "system:muniment-sheet";

/// One row of a sheet.
#[derive(Clone, Debug, Default)]
pub struct Row {
    /// Where it stands, such as `line 3`, for messages about other rows.
    pub place: String,
    /// A cell for each of the list's columns. `None` if the sheet does not state it, so that it stays as it is.
    pub cells: Vec<Option<String>>,
    /// Why cells cannot be read, by their position. That rejects the row only if it needs one of them.
    pub faults: BTreeMap<usize, String>,
    /// Why a person does not see all of the row, in words that follow its place, such as `is hidden`.
    pub hidden: Option<String>,
    /// The record that a mapping made of it. A new entry or grant takes its time, its actor and its settings.
    pub mapped: Option<Box<Record>>,
    /// What earlier imports may have made of it, with other spellings of its names.
    pub formers: Vec<Body>,
}

impl Row {
    /// The actor of the entry or grant that it would record.
    fn actor(&self) -> Actor {
        self.mapped.as_ref().and_then(|record| record.actor.clone()).unwrap_or_else(own_actor)
    }
}

fn own_actor() -> Actor {
    Actor { system: SYSTEM.to_owned(), ..Actor::default() }
}

/// What becomes of a row.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Verdict {
    /// The ledger says the same, or will through an earlier row.
    #[default]
    Unchanged,
    /// Its drafts, or those of an earlier row of the same entry, make the ledger say the same.
    Changed,
    /// It is about something of another bureau or department.
    Skipped,
    /// The ledger's state does not allow it. Other rows can still be written.
    Conflict(String),
    /// It is wrong or unclear, so nothing of the sheet may be written.
    Rejected(String),
}

/// The plan for one row.
#[derive(Clone, Debug, Default)]
pub struct Planned {
    /// What becomes of it.
    pub verdict: Verdict,
    /// The records to write. A row with a conflict can still suspend its grant.
    pub drafts: Vec<Draft>,
    /// The entry or the grant's terms that they change.
    pub before: Option<Body>,
}

impl Planned {
    const fn of(verdict: Verdict) -> Self {
        Self { verdict, drafts: Vec::new(), before: None }
    }

    /// Makes a refusal the row's verdict. Any other error ends the plan.
    fn or_refused(planned: Result<Self>) -> Result<Self> {
        planned.or_else(|error| refused(error).map(Self::of))
    }

    /// Keeps only the drafts that stop an entry or a grant, if they come from a row that is hidden.
    fn within_sight_of(mut self, row: &Row) -> Self {
        let Some(hidden) = &row.hidden else { return self };
        let is_stop = |draft: &Draft| {
            matches!(
                draft.record.body,
                Some(
                    Body::AuthorisationSuspended(_)
                        | Body::AuthorisationRevoked(_)
                        | Body::CatalogueWithdrawn(_)
                )
            )
        };

        if !self.drafts.iter().all(is_stop) {
            self.drafts.retain(is_stop);
            self.verdict = Verdict::Conflict(format!(
                "{} {hidden}, and differs from the ledger: show all rows and columns, check it, and save the sheet",
                row.place
            ));
        }
        for draft in &mut self.drafts {
            draft.warnings.push(format!("{} {hidden}", row.place));
        }
        self
    }
}

fn refused(error: Error) -> Result<Verdict> {
    match (&error, error.class()) {
        (Error::Refused(_), Class::Conflict) => Ok(Verdict::Conflict(error.to_string())),
        (Error::Refused(_), _) => Ok(Verdict::Rejected(error.to_string())),
        _ => Err(error),
    }
}

impl Sharing<'_> {
    /// Completes the draft of a new entry or grant.
    fn as_issued(&self, mut draft: Draft, columns: &'static [&'static str], row: &Row) -> Result<Draft> {
        if let Some(mapped) = &row.mapped {
            draft.record = Record { body: draft.record.body, ..Record::clone(mapped) };
        }
        draft.record.actor = Some(row.actor());

        let supervisor = Cells { columns, row, listed: Vec::new() }.readable(stamp::CONFIDENTIAL)?;
        if !supervisor.is_empty() {
            self.make_confidential(&mut draft, &supervisor)?;
        }
        self.ensure_writable(&draft.record).map(|()| draft)
    }

    /// Fails if a row would make a recorded entry or grant confidential, or open.
    fn ensure_same_secrecy(&self, cells: &Cells<'_>, dossier: &Dossier) -> Result<()> {
        let [recorded, _] = stamp(&self.bureaus, &dossier.first, &dossier.later);
        let stated = cells.changed(stamp::CONFIDENTIAL, |text| Ok(text.to_owned()))?;

        if stated.is_some_and(|stated| stated.is_empty() != recorded.is_empty()) {
            let remedy = format!("the ledger has {recorded:?}, and only a new entry or grant can differ");
            return Err(cells.fault(stamp::CONFIDENTIAL, &remedy));
        }
        Ok(())
    }

    /// Completes the draft of a change. Its reason is only a remark, so a bad one is left out.
    fn as_changed(&self, mut draft: Draft) -> Result<Draft> {
        draft.record.actor = Some(own_actor());
        let Err(fault) = self.ensure_writable(&draft.record) else { return Ok(draft) };

        match &mut draft.record.body {
            Some(Body::CatalogueWithdrawn(change)) => change.reason.clear(),
            Some(Body::AuthorisationAmended(change)) => change.reason.clear(),
            Some(Body::AuthorisationSuspended(change)) => change.reason.clear(),
            Some(Body::AuthorisationRevoked(change)) => change.reason.clear(),
            _ => {}
        }
        draft.warnings.push(format!("the reason is left out, because {fault}"));
        self.ensure_writable(&draft.record).map(|()| draft)
    }

    fn ensure_writable(&self, record: &Record) -> Result<()> {
        let refusal =
            |fault: &dyn std::fmt::Display| Invalid.because(format!("the ledger would refuse it: {fault}"));

        self.client.prepare(record.clone()).map_err(|fault| refusal(&fault))?;
        record::check_rules(record, self.rules).map_err(|fault| refusal(&fault))
    }

    /// Fails if a member does not list all of the caller's records. A row without its grant would be granted again.
    fn ensure_listed_whole(&self) -> Result<()> {
        let own = self.bureau()?;
        if !self.incomplete_bureaus.get().is_some_and(|bureaus| bureaus.contains(&own)) {
            return Ok(());
        }

        let problem =
            "your bureau has more entries and grants than a member lists, so no sheet can be compared";
        Err(Error::Unreadable(format!("{problem}: use the commands instead")))
    }
}
