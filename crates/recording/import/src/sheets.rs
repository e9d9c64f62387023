//! The import of a catalogue or of grants. `muniment-sharing` compares the rows, with the commands' own code.
//!
//! Reading a [`Sheet`] gives its plan, so that a person can see it before anything is written.

mod reader;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use futures::stream;
use muniment_core::{Reason, UnixMillis};
use muniment_log_parser::{Import, Mapping};
use muniment_sharing::Sharing;
use muniment_sharing::sheet::{Planned, Verdict};
use muniment_state_machine::Subject;
use parking_lot::Mutex;

use self::reader::{Reader, Register};
use crate::error::During as _;
use crate::problems::Problems;
use crate::register::{self, Batches, Origin, Outcome, Plan, Writer};
use crate::{ImportError, Observer, Progress, Report};

/// The rows of a catalogue or of grants, compared with the ledger.
pub struct Sheet {
    rows: Vec<(Origin, Planned)>,
    /// Of the rows and files that could not be read.
    report: Report,
}

impl Sheet {
    /// Reads and plans all rows. Without a mapping, the files must have the columns of a list. The observer is told
    /// of the rows that cannot be read.
    pub async fn plan(
        sharing: &Sharing<'_>,
        files: &[PathBuf],
        mapping: Option<&Mapping>,
        import: &Import,
        observer: &dyn Observer,
    ) -> Result<Self, ImportError> {
        let mut reader = Reader::new(sharing, observer);
        for file in files {
            match mapping {
                Some(mapping) => reader.read_mapped(file, mapping, import)?,
                None => reader.read_list(file, import)?,
            }
        }

        let Reader { register, origins, rows, report, .. } = reader;
        let planned = match register {
            Some(Register::Catalogue) => Box::pin(sharing.plan_catalogue(&rows)).await?,
            Some(Register::Grants) => Box::pin(sharing.plan_grants(&rows)).await?,
            None => Vec::new(),
        };
        Ok(Self { rows: origins.into_iter().zip(planned).collect(), report })
    }

    /// Each row's file and line, with its plan.
    pub fn rows(&self) -> impl Iterator<Item = (impl fmt::Display, &Planned)> {
        self.rows.iter().map(|(origin, planned)| (origin, planned))
    }

    /// The outcome if nothing is written.
    #[must_use]
    pub fn report(&self) -> Report {
        let mut report = self.report;
        self.rows.iter().for_each(|(_, planned)| count(&mut report, &planned.verdict));
        report
    }

    /// Whether a row or a file is rejected. Nothing may be written then.
    #[must_use]
    pub fn is_rejected(&self) -> bool {
        let report = self.report();
        report.unreadable + report.bad_files > 0
    }

    /// Writes the plan. A change is refused if its entry or grant has changed since `sharing` was opened.
    pub async fn write(
        self,
        sharing: &Sharing<'_>,
        observer: Arc<dyn Observer>,
    ) -> Result<Report, ImportError> {
        if self.is_rejected() {
            return Err(ImportError::unexpected("a sheet with a rejected row cannot be written"));
        }

        let mut report = self.report;
        let mut plans = Vec::new();
        for (origin, Planned { verdict, drafts, .. }) in self.rows {
            let outcome = match verdict {
                Verdict::Changed => Outcome::Appended,
                Verdict::Conflict(why) if !drafts.is_empty() => Outcome::Conflict(Conflict(why)),
                settled => {
                    count(&mut report, &settled);
                    continue;
                }
            };

            let records = drafts.into_iter().map(|draft| draft.record).collect();
            plans.push(Plan {
                records,
                afterwards: Vec::new(),
                rows: vec![(origin, outcome)],
                warnings: Vec::new(),
            });
        }

        let records = Vec::from_iter(plans.iter().flat_map(|plan| plan.records.clone()));
        Box::pin(sharing.read_point.compare(sharing.client, &records))
            .await
            .map_err(muniment_sharing::Error::from)?;

        let dir = std::env::temp_dir();
        let problems = Problems::new(Arc::clone(&observer), None, &dir)
            .during(|| format!("create files in {}", dir.display()))?;
        let writer = Writer {
            client: sharing.client,
            read_point: sharing.read_point,
            problems: &Mutex::new(problems),
            strict: false,
            report,
            last_accepted: UnixMillis(0),
        };

        let total = plans.len() as u64;
        let progress = |rows| observer.progress(Progress::Writing { rows, total });
        Ok(writer.write(stream::iter(batched(plans, sharing)), progress).await?.0)
    }
}

fn count(report: &mut Report, verdict: &Verdict) {
    match verdict {
        Verdict::Changed => {}
        Verdict::Unchanged => report.counts.known += 1,
        Verdict::Skipped => {
            report.counts.rows -= 1;
            report.counts.skipped += 1;
        }
        Verdict::Conflict(_) => report.conflicts += 1,
        Verdict::Rejected(_) => report.unreadable += 1,
    }
}

/// The new grants between two parties have one subject. In separate batches, each would count as a change to the other.
fn batched(plans: Vec<Plan<Conflict>>, sharing: &Sharing<'_>) -> Vec<Vec<Plan<Conflict>>> {
    let mut first_with = BTreeMap::new();
    let group_of = |(position, plan): (usize, _)| {
        let plan: &Plan<Conflict> = plan;
        let subjects = plan.records.first().map(|record| Subject::all_of(record, &sharing.parties.owners));
        subjects.map_or(position, |subjects| *first_with.entry(subjects).or_insert(position))
    };
    let positions = Vec::from_iter(plans.iter().enumerate().map(group_of));

    let mut groups: BTreeMap<usize, Vec<_>> = BTreeMap::new();
    for (position, plan) in positions.into_iter().zip(plans) {
        groups.entry(position).or_default().push(plan);
    }

    let mut batches = Batches::new();
    let mut all = Vec::from_iter(groups.into_values().filter_map(|group| batches.add(group)));
    all.push(batches.finish());
    all
}

struct Conflict(String);

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "conflict: {}", self.0)
    }
}

impl register::Conflict for Conflict {
    fn of_refusal(refusal: &muniment_client::Error) -> Option<Self> {
        let why = "somebody has changed this since the plan was made; import the sheet again for a new plan";
        (refusal.reason() == Some(Reason::ConditionFailed)).then(|| Self(why.to_owned()))
    }
}
