//! `muniment record import` for a catalogue or grants: the plan, the question, and the result.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;

use anyhow::bail;
use muniment_client::Client;
use muniment_core::record;
use muniment_core::v1::record::Body;
use muniment_import::{Report, Sheet};
use muniment_io::{UsageError, console, now};
use muniment_log_parser::{Import, Mapping};
use muniment_sharing::sheet::{Planned, Verdict};
use muniment_sharing::{Draft, Sharing};
use serde::Serialize;

use super::progress::Bar;
use super::{ImportArguments, ImportJson};
use crate::commands::sharing::{open, words};
use crate::confirm::confirm;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::print_sorted;

/// One record of the plan.
#[derive(Serialize)]
struct Step {
    /// The file and the line.
    row: String,
    action: &'static str,
    /// The entry or the grant.
    subject: String,
    values: Vec<Value>,
    warnings: Vec<String>,
}

#[derive(Serialize)]
struct Value {
    name: &'static str,
    /// `None` unless the step replaces the value.
    old: Option<String>,
    new: String,
}

#[derive(Serialize)]
struct SheetJson<'a> {
    #[serde(flatten)]
    counts: ImportJson,
    plan: &'a [Step],
}

pub(super) async fn import(
    client: &Client,
    mapping: Option<Mapping>,
    arguments: ImportArguments,
) -> anyhow::Result<Exit> {
    if arguments.rejects.is_some() {
        let why = "--rejects does not apply to a catalogue or grants: remove it, and correct the rows in the sheet itself";
        bail!(UsageError(why.to_owned()));
    }

    let sharing = open(client, arguments.unlisted).await?;
    let mut import = Import::new(client.trust().ledger_id, sharing.bureau()?, BTreeMap::new(), now);
    import.sheet.clone_from(&arguments.sheet);
    muniment_import::read_rules(client, &mut import).await?;
    super::check_rules(&import)?;

    let sheet =
        Box::pin(Sheet::plan(&sharing, &arguments.files, mapping.as_ref(), &import, &Bar::new())).await?;
    let planned = sheet.report();
    let is_blocked = sheet.is_rejected() || arguments.strict && planned.conflicts > 0;

    // A plan that cannot be written would only hide the faults.
    let rows = sheet.rows().filter(|_| !is_blocked);
    let plan = Vec::from_iter(rows.flat_map(|(place, planned)| steps(&sharing, &place, planned)));
    let is_json = arguments.output == OutputFormat::Json;
    let say = |line: &dyn Display| if is_json { console::note(line) } else { console::result(line) };

    plan.iter().flat_map(Step::lines).try_for_each(|line| say(&line))?;
    note_faults(&sheet)?;
    super::note_replaced(planned.counts)?;

    let mut report = planned;
    if is_blocked {
        console::note(format_args!(
            "{}. Nothing was written: correct them, and import the sheet again",
            faults(&report)
        ))?;
    } else {
        say(&summary(&plan, &report))?;
    }

    if !plan.is_empty() && !arguments.dry_run {
        confirm(arguments.yes)?;
        report = Box::pin(sheet.write(&sharing, Arc::new(Bar::new()))).await?;
        say(&outcome(&report, plan.len()))?;
    }

    if is_json {
        print_sorted(&SheetJson { counts: super::json(&report, arguments.files.len(), true), plan: &plan })?;
    }
    Ok(if report.is_whole() { Exit::Ok } else { Exit::Malformed })
}

fn note_faults(sheet: &Sheet) -> std::io::Result<()> {
    sheet.rows().try_for_each(|(place, planned)| match &planned.verdict {
        Verdict::Conflict(why) => console::note(format_args!("{place}: conflict: {why}")),
        Verdict::Rejected(why) => console::note(format_args!("{place}: {why}")),
        Verdict::Unchanged | Verdict::Changed | Verdict::Skipped => Ok(()),
    })
}

fn faults(report: &Report) -> String {
    format!("Rejected rows: {}. Conflicts: {}", report.unreadable, report.conflicts)
}

fn summary(plan: &[Step], report: &Report) -> String {
    let mut counts = BTreeMap::new();
    for step in plan {
        *counts.entry(step.action).or_insert(0_u64) += 1;
    }

    let actions = Vec::from_iter(counts.iter().map(|(action, count)| format!("{count} to {action}")));
    let actions = if actions.is_empty() { "no change".to_owned() } else { actions.join(", ") };
    let Report { counts, conflicts, .. } = report;
    format!(
        "Plan: {actions}. Rows: {} unchanged, {conflicts} in conflict, {} skipped.",
        counts.known, counts.skipped
    )
}

fn outcome(report: &Report, planned: usize) -> String {
    let leaves =
        report.first_leaf.zip(report.last_leaf).map(|(first, last)| format!(", as leaves {first} to {last}"));
    let flagged = (report.flagged > 0).then(|| format!(" {} of them are flagged.", report.flagged));

    format!(
        "Wrote {} of {planned} records{}.{}",
        report.records,
        leaves.unwrap_or_default(),
        flagged.unwrap_or_default()
    )
}

fn steps(sharing: &Sharing<'_>, place: &impl Display, planned: &Planned) -> Vec<Step> {
    let step = |draft: &Draft| {
        let body = draft.record.body.as_ref()?;
        let (action, grant, reason) = match body {
            Body::CataloguePublished(_) => ("publish", None, ""),
            Body::CatalogueUpdated(_) => ("update", None, ""),
            Body::CatalogueWithdrawn(change) => ("withdraw", None, &*change.reason),
            Body::AuthorisationGranted(_) => ("grant", None, ""),
            Body::AuthorisationAmended(change) => ("amend", change.authorisation, &*change.reason),
            Body::AuthorisationSuspended(change) => ("suspend", change.authorisation, &*change.reason),
            Body::AuthorisationRevoked(change) => ("revoke", change.authorisation, &*change.reason),
            _ => return None,
        };

        let subject = match planned.before.as_ref().unwrap_or(body) {
            Body::CataloguePublished(entry) => entry.data_set.clone(),
            Body::AuthorisationGranted(terms) => {
                let number = grant.map(|leaf| format!("grant {} of ", leaf.index)).unwrap_or_default();
                format!("{number}{} to {}", terms.data_sets.join(", "), sharing.label(&terms.grantee))
            }
            _ => return None,
        };

        let mut values = values(sharing, planned.before.as_ref(), body);
        if record::is_confidential(&draft.record) {
            let new = format!("supervised by {}", sharing.bureaus.label(draft.record.supervisor));
            values.push(Value { name: "confidential", old: None, new });
        }
        values.extend((!reason.is_empty()).then(|| Value {
            name: "reason",
            old: None,
            new: reason.to_owned(),
        }));
        Some(Step {
            row: place.to_string(),
            action,
            subject,
            values,
            warnings: draft.warnings.clone().into_texts(),
        })
    };
    planned.drafts.iter().filter_map(step).collect()
}

/// The values that a record changes, or all that a new entry or grant has.
fn values(sharing: &Sharing<'_>, before: Option<&Body>, after: &Body) -> Vec<Value> {
    let new = words::version(sharing, after).unwrap_or_default();
    let Some(old) = before.and_then(|before| words::version(sharing, before)) else {
        return words::stated(new).into_iter().map(|(name, new)| Value { name, old: None, new }).collect();
    };

    let changed = new.into_iter().zip(old).filter(|(new, old)| new != old);
    changed.map(|((name, new), (_, old))| Value { name, old: Some(old), new }).collect()
}

impl Step {
    fn lines(&self) -> Vec<String> {
        let Self { row, action, subject, values, warnings } = self;
        let sign = match *action {
            "publish" | "grant" => '+',
            "update" | "amend" => '~',
            _ => '-',
        };
        let shown = |text: &str| if text.is_empty() { "none".to_owned() } else { text.to_owned() };

        let mut lines = vec![format!("{sign} {action} {subject} ({row})")];
        for Value { name, old, new } in values {
            let old = old.as_ref().map(|old| format!("{} -> ", shown(old))).unwrap_or_default();
            lines.push(format!("    {name:<13}  {old}{}", shown(new)));
        }
        lines.extend(warnings.iter().map(|warning| format!("    note: {warning}")));
        lines.push(String::new());
        lines
    }
}
