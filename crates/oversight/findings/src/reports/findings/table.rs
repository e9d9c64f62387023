//! A list of findings as a table for people.

use muniment_core::{UnixMillis, Verdict};
use muniment_reader::words::{flags, time};
use muniment_reader::{Bureaus, Error, Result};

use super::{Entry, Findings};
use crate::figures::{Span, Subject};
use crate::finding::{Finding, FindingType, Reason};

/// What the findings that share a line have in common. The name is empty if a bureau answers for it.
pub(super) type SharedLine = (Subject, Option<Reason>, String);

impl Findings {
    /// The headings of [`Self::each_line`].
    pub const TABLE_COLUMNS: &'static [&'static str] = &[
        "leaf",
        "noticed_at",
        "occurred_at",
        "type",
        "concerns",
        "data_of",
        "state",
        "source",
        "details",
        "flags",
        "what",
        "exchange",
        "other_leaf",
        "rows",
        "reply",
    ];

    /// Visits the lines of a table. A use that both sides show has one line. So have the missing reports of a
    /// pair of bureaus, since a consumer without a gateway lacks one for every call.
    pub fn each_line<E: From<Error>>(
        &self,
        mut visit: impl FnMut(Vec<String>) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut shared = self.shared.clone();

        self.each(|entry| {
            if entry.finding.duplicate.is_some() {
                return Ok(());
            }
            let Some(line) = shared_line(&entry.finding) else { return visit(entry.line(&self.bureaus)) };

            // The line stands where its first finding would.
            match shared.remove(&line) {
                Some(span) if span.count > 1 => visit(entry.line_for_all(&span, &self.bureaus)),
                Some(_) => visit(entry.line(&self.bureaus)),
                None => Ok(()),
            }
        })
    }
}

/// `None` if a finding needs a line of its own.
pub fn shared_line(finding: &Finding) -> Option<SharedLine> {
    let is_singled_out = finding.case.is_some() || finding.is_changed();
    if finding.kind() != FindingType::Missing || is_singled_out {
        return None;
    }

    let name = if finding.bureau.is_some() { String::new() } else { finding.name.clone() };
    Some((Subject::of(finding), finding.reason(), name))
}

impl Entry {
    fn line(&self, bureaus: &Bureaus) -> Vec<String> {
        let mut cells = self.first_cells(self.finding.leaf.to_string(), bureaus);
        cells.push(self.finding.details(bureaus));
        cells.push(flags(Verdict(self.finding.flags)).join(" "));
        cells.extend(self.value_cells());
        cells
    }

    fn line_for_all(&self, span: &Span, bureaus: &Bureaus) -> Vec<String> {
        let finding = &self.finding;
        let mut details = vec![format!("no report of {} exchanges {}", span.count, span.period_in_words())];
        details.extend(finding.reason().map(|reason| reason.name().to_owned()));
        if finding.is_uncertain() {
            details.push("as far as you may read".to_owned());
        }

        let mut cells = self.first_cells(format!("{} ...", finding.leaf), bureaus);
        cells.push(details.join("; "));
        cells.resize(Findings::TABLE_COLUMNS.len(), String::new());
        cells
    }

    /// The cells before `details`.
    fn first_cells(&self, leaf: String, bureaus: &Bureaus) -> Vec<String> {
        let finding = &self.finding;
        let unowned = || format!("{} (no bureau)", finding.name);

        vec![
            leaf,
            time(UnixMillis(finding.noticed_ms)),
            time(UnixMillis(finding.occurred_ms)),
            finding.kind().label(),
            finding.bureau.map_or_else(unowned, |bureau| bureaus.label(bureau)),
            finding.provider.map(|provider| bureaus.label(provider)).unwrap_or_default(),
            finding.state().name().to_owned(),
            finding.source_in_words(bureaus),
        ]
    }
}
