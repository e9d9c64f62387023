//! `muniment finding list`.

use clap::Args;
use muniment_client::Client;
use muniment_core::BureauNumber;
use muniment_findings::State;
use muniment_findings::reports::{Attention, Entry, Findings, Inbox, Selection, Shown};
use muniment_findings_cache::Need;
use muniment_io::{UsageError, console};
use muniment_reader::Bureaus;

use super::{Filters, note_cases, one_of};
use crate::cli::{Connection, RowsFormat};
use crate::commands::listing::print_json;
use crate::commands::report::period_in_words;
use crate::commands::store::{Reading, StoreArguments};
use crate::commands::{sheet, stale};
use crate::exit::Exit;

#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "the flags of a command")]
pub(crate) struct ListArguments {
    #[command(flatten)]
    filters: Filters,
    /// Select this state. May be repeated. It selects findings of the type form only with --type form.
    #[arg(long = "state", value_name = "STATE", value_parser = one_of(&State::ALL, State::name))]
    states: Vec<State>,
    /// Select the findings that await a reply.
    #[arg(long)]
    unanswered: bool,
    /// Select the findings whose records have changed since they were decided. Those that your bureau decided,
    /// also as a supervisor, are listed whenever they arose.
    #[arg(long)]
    changed: bool,
    /// Select the open findings, oldest first. Those that both sides' records show come before all others.
    #[arg(long, conflicts_with_all = ["states", "changed"])]
    by_age: bool,
    /// List the findings about other bureaus' uses of your data and licences instead.
    #[arg(long, conflicts_with = "all")]
    of_our_data: bool,
    /// List what concerns this bureau instead, as far as you may read it.
    #[arg(long, value_name = "BUREAU")]
    bureau: Option<String>,
    /// List all findings that you may read, also those about names without an owner.
    #[arg(long, conflicts_with = "bureau")]
    all: bool,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    #[command(flatten)]
    store: StoreArguments,
    /// Output format. The summary goes to stderr. A table has one line for a use that both sides report, and
    /// one for all reports that a bureau owes another. JSON and CSV list each record.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

impl ListArguments {
    fn selection(&self, own: Option<BureauNumber>, bureaus: &Bureaus) -> Result<Selection, UsageError> {
        let own =
            own.ok_or_else(|| UsageError("the context has no bureau: add --bureau or --all".to_owned()));
        let selection = Selection {
            bureau: self.bureau.as_ref().map(|name| bureaus.find(name)).transpose()?,
            states: if self.by_age { vec![State::Open] } else { self.states.clone() },
            unanswered: self.unanswered,
            changed: self.changed,
            ..self.filters.selection(bureaus)?
        };

        Ok(if self.of_our_data {
            Selection { data_of: Some(own?), ..selection }
        } else if self.all || self.bureau.is_some() {
            selection
        } else if self.changed {
            Selection { inbox_of: Some(own?), ..selection }
        } else {
            Selection { bureau: Some(own?), ..selection }
        })
    }
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    arguments: ListArguments,
) -> anyhow::Result<Exit> {
    let period = arguments.filters.period()?;
    let ledger = stale::reported(client, arguments.unproven);
    let source = Reading::open(connection, ledger, &arguments.store, Need::Recent).await?;

    let select = |bureaus: &Bureaus| Ok(arguments.selection(client.bureau(), bureaus)?);
    let shown = if arguments.output == RowsFormat::Table { Shown::Lines } else { Shown::All };
    let Inbox { findings: mut found, selection, cases } = source.inbox(&period, select, shown).await?;
    source.finish_with(&found.basis)?;

    if arguments.by_age {
        found = found.by_age()?;
    }
    print(&found, arguments.output)?;

    let whose = whose_in_words(&selection, &found.bureaus);
    let scope = client.acts_for().map(|scope| format!(", in the scope {scope}")).unwrap_or_default();
    console::note(format_args!("question: findings {whose}{scope}, accepted {}", period_in_words(&period)))?;
    found.summary().iter().try_for_each(console::note)?;
    console::note(format_args!("from {}", found.basis))?;

    note_attention(&found, &arguments)?;
    if let Some(bureau) = selection.bureau {
        note_cases(&cases, bureau, &[])?;
    }
    Ok(Exit::Ok)
}

fn print(found: &Findings, output: RowsFormat) -> anyhow::Result<()> {
    match output {
        RowsFormat::Json => Ok(print_json(&found.list())?),
        RowsFormat::Csv => sheet::print_each(
            Entry::CSV_COLUMNS,
            |visit| found.each(|entry| visit(entry.csv_cells(&found.bureaus))),
            output,
        ),
        RowsFormat::Table => {
            sheet::print_each(Findings::TABLE_COLUMNS, |visit| found.each_line(visit), output)
        }
    }
}

fn whose_in_words(selection: &Selection, bureaus: &Bureaus) -> String {
    let label = |bureau: BureauNumber| bureaus.label(bureau.0);
    let whom = selection.bureau.map_or_else(|| "anybody".to_owned(), label);

    match (selection.data_of, selection.inbox_of) {
        (Some(provider), _) => format!("about {}'s data that concern {whom}", label(provider)),
        (None, Some(decider)) => format!("that concern {} or have returned to it", label(decider)),
        (None, None) => format!("that concern {whom}"),
    }
}

/// Points to the other lists that the caller should read. Their rows would mislead a script that reads this one.
fn note_attention(found: &Findings, arguments: &ListArguments) -> std::io::Result<()> {
    let Attention { served, returned, open } = found.attention;

    if served > 0 && !arguments.of_our_data {
        console::note(format_args!(
            "findings about your data that was served without cover: {served}; see `muniment finding list --of-our-data`"
        ))?;
    }

    if returned > 0 {
        let next = if arguments.changed {
            "confirm an acceptance with `muniment finding accept LEAF`, or take it back with `muniment finding \
             explain LEAF --retract`. A supervisor opens and closes a new case"
        } else {
            "see `muniment finding list --changed`"
        };
        console::note(format_args!("findings that have changed since your decision: {returned}; {next}"))?;
    }

    if open > 0 && found.audience.reads_all && !arguments.by_age {
        console::note(format_args!(
            "open findings in the whole pilot: {open}; see `muniment finding list --all --by-age`"
        ))?;
    }
    Ok(())
}
