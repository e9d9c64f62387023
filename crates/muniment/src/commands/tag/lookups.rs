//! `muniment tag lookups`: who has looked persons up.

use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use muniment_client::{Client, LedgerRecord};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, UnixMillis};
use muniment_findings::citizen::Lookup;
use muniment_io::{UsageError, console};
use muniment_reader::reads::of_kinds;
use muniment_reader::time_input::first_time;
use muniment_reader::words::time;
use muniment_reader::{Bureaus, Proof, Source as _};
use serde::Serialize;

use super::input::Input;
use super::load_own;
use crate::cli::RowsFormat;
use crate::commands::follow_up::own_bureau;
use crate::commands::stale;
use crate::exit::Exit;
use crate::rows::Rows;

#[derive(Debug, Args)]
pub(crate) struct LookupsArguments {
    /// List only the lookups of the person on stdin. DIR is the tag key directory of the context's bureau.
    #[arg(long, value_name = "DIR")]
    keys: Option<PathBuf>,
    /// List another bureau's lookups, as an auditor or a supervisor.
    #[arg(long, value_name = "BUREAU", conflicts_with = "keys")]
    bureau: Option<String>,
    /// List only those that were recorded from this time on.
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    since: Option<UnixMillis>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
    #[command(flatten)]
    input: Input,
}

#[derive(Serialize)]
struct LookupJson {
    leaf: u64,
    accepted_at_ms: u64,
    /// The department or the bureau.
    reader: String,
    /// The console, or the certificate of a command.
    system: String,
    /// The pseudonym of the console's user, in base64.
    tag: Option<String>,
}

impl LookupJson {
    /// `None` if it is withheld.
    fn of(found: &LedgerRecord) -> Option<Self> {
        let record = found.record.as_ref()?;
        let Some(Body::LedgerRead(read)) = &record.body else { return None };
        let actor = record.actor.as_ref()?;

        Some(Self {
            leaf: found.leaf.0,
            accepted_at_ms: found.stub.accepted_at.0,
            reader: read.reader.clone(),
            system: actor.system.clone(),
            tag: (!actor.tag.is_empty()).then(|| STANDARD.encode(&actor.tag)),
        })
    }

    fn cells(&self) -> Vec<String> {
        vec![
            self.leaf.to_string(),
            time(UnixMillis(self.accepted_at_ms)),
            self.reader.clone(),
            self.system.clone(),
            self.tag.clone().unwrap_or_default(),
        ]
    }
}

pub(super) async fn run(client: &Client, arguments: &LookupsArguments) -> anyhow::Result<Exit> {
    arguments.input.refuse_misplaced()?;
    let sought = match &arguments.keys {
        Some(dir) => Some((load_own(client, dir)?, arguments.input.person()?)),
        None => None,
    };
    let bureau = match &arguments.bureau {
        Some(typed) => Bureaus::read(client, stale::freshness()).await?.find(typed)?,
        None => own_bureau(client)?,
    };

    let mut rows = Rows::new(&["leaf", "time", "reader", "system", "tag"]);
    let mut withheld = 0;
    let mut add = |found: &LedgerRecord| {
        let Some(lookup) = LookupJson::of(found) else {
            withheld += 1;
            return Ok(());
        };

        let is_sought =
            sought.as_ref().map_or(Ok(true), |(keys, person)| Lookup::is_about(found, keys, person));
        if is_sought.map_err(|refusal| UsageError(refusal.to_string()))? {
            rows.push(lookup.cells(), lookup);
        }
        Ok(())
    };

    // The question names no person, so other bureaus can sign that nothing is left out.
    let accepted = arguments.since.map(|since| Period { from_ms: since.0, to_ms: 0 });
    let question = Question { submitters: vec![bureau.0], accepted, ..of_kinds(&[Kind::LedgerRead]) };
    let basis = stale::ledger(client, Proof::Quorum).scan(question, &mut add).await?;

    rows.print(arguments.output)?;
    console::note(&basis.extent)?;
    if withheld > 0 {
        console::note(format_args!("not covered: lookups that this certificate may not read ({withheld})"))?;
    }
    if let Some((keys, _)) = &sought {
        for year in keys.years().filter(|year| keys.is_destroyed(*year)) {
            console::note(format_args!("not covered: the lookups of {year}, whose key was destroyed"))?;
        }
    }
    Ok(Exit::Ok)
}
