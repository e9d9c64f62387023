//! The core: makes a record's view from the names, corrections, grants, replies and cases that it is given.
//!
//! [`Context::view`] is a pure function, with no network and no clock. It collects what the table in
//! [`Finding::reason`](crate::Finding::reason) asks about:
//!
//! | Question | Module |
//! |---|---|
//! | What has the record said, before and after each correction? | `version` |
//! | What does one such version show? | `notice`, with `quota` and `withdrawn` |
//! | Has the grantor covered that, perhaps afterwards? | `cover` |
//! | What did any version show, and does the latest still? | `judge` |
//! | Has a person decided, and have the records changed since? | `decided` |
//! | For which records does a case's closing count? | `closings` |
//! | Can the bureau concerned read it? | `readers` |
//! | Has that bureau answered? | `answered` |
//! | If the caller is a department, does it concern a sibling? | `department` |
//! | Has it expired, or may its other half have? | `expiry` |

mod answered;
mod closings;
mod counting;
mod cover;
mod decided;
mod department;
mod expiry;
mod judge;
mod needs;
mod notice;
mod parallel;
mod quota;
mod readers;
mod version;
mod withdrawn;

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_reader::corrections::{Correction, with_corrections};
use muniment_reader::{Corrections, Owners};
use muniment_state_machine::Department;

pub(crate) use self::closings::closed_case;
pub(crate) use self::counting::Counting;
pub use self::expiry::expired_report_time;
use self::judge::Judge;
pub(crate) use self::needs::Needs;
pub(crate) use self::parallel::RowTotals;
use crate::follow_up::{Case, FollowUp};
use crate::grants::Grants;
use crate::licences::Licences;
use crate::recount::Recount;
use crate::reused_ids::ReusedIds;
use crate::view::View;

/// Everything besides a record itself on which its findings depend.
pub struct Context {
    /// Who owned each name, and when.
    pub owners: Owners,
    pub(crate) corrections: Corrections,
    /// The replies and cases.
    pub follow_up: FollowUp,
    /// The cases whose records have all been read.
    pub(crate) judged_cases: BTreeMap<LeafIndex, Case>,
    pub(crate) grants: Grants,
    pub(crate) licences: Licences,
    /// By grant. One that could not be recounted is missing.
    pub(crate) recounts: BTreeMap<LeafIndex, Recount>,
    /// The rows under the grants that run parallel to those.
    pub(crate) row_totals: BTreeMap<LeafIndex, RowTotals>,
    /// For each bureau that has a report with flag S03.
    pub(crate) reused_ids: BTreeMap<BureauNumber, ReusedIds>,
    /// When any data set was updated or withdrawn. Stubs show that, so all readers agree on it.
    pub(crate) catalogue_changes: BTreeSet<UnixMillis>,
    /// When rules version 4 was last approved. `None` if the ledger was founded with it.
    pub(crate) upgraded_at: Option<UnixMillis>,
    /// The caller, if it is a department.
    pub(crate) department: Option<Department>,
    /// Reports that were accepted before this time have expired.
    pub(crate) floor: UnixMillis,
}

impl Context {
    /// A context in which no grant, licence or recount has been read yet.
    pub fn new(owners: Owners, corrections: Corrections, follow_up: FollowUp) -> Self {
        Self {
            owners,
            corrections,
            follow_up,
            judged_cases: BTreeMap::new(),
            grants: Grants::default(),
            licences: Licences::default(),
            recounts: BTreeMap::new(),
            row_totals: BTreeMap::new(),
            reused_ids: BTreeMap::new(),
            catalogue_changes: BTreeSet::new(),
            upgraded_at: None,
            department: None,
            floor: UnixMillis(0),
        }
    }

    /// A record's view. What it needs must have been supplied.
    pub fn view(&self, found: &LedgerRecord) -> View {
        let Some(judge) = Judge::new(self, found) else {
            let mut view = View::unread(found);
            self.add_answers(found, &mut view);
            return view;
        };

        let (mut view, noticed) = judge.versions(|_| true);
        judge.add_decisions(&mut view);
        judge.keep_readable(&mut view);
        self.add_answers(found, &mut view);

        noticed.mark_other_days(&mut view.findings);
        self.mark_siblings(&mut view);
        view.describe(found);
        View { corrections: self.corrections.printed(found), ..view }
    }

    /// A record with the corrections that all its readers can read.
    pub(crate) fn as_others_see(&self, found: &LedgerRecord) -> Option<Record> {
        with_corrections(found, self.open(found))
    }

    /// The leaves of those corrections.
    pub(crate) fn open_corrections(&self, found: &LedgerRecord) -> Vec<LeafIndex> {
        self.open(found).map(|correction| correction.leaf).collect()
    }

    fn open(&self, found: &LedgerRecord) -> impl Iterator<Item = &Correction> + use<'_> {
        self.corrections.of(found).filter(|correction| !correction.is_hidden)
    }
}
