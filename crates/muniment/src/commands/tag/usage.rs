//! `muniment tag usage`: who used one person's data.

use std::path::PathBuf;

use clap::Args;
use muniment_client::Client;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_findings::citizen::{Usage, Use};
use muniment_io::console;
use muniment_reader::words::{MAY_BE_DECIDED, flags, kind_name, time};
use muniment_reader::{Bureaus, Proof};
use serde_json::{Value, json};

use super::input::Input;
use super::{load_own, unusable};
use crate::cli::RowsFormat;
use crate::commands::stale;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::Rows;

/// Arguments of `muniment tag usage`.
#[derive(Debug, Args)]
pub(crate) struct UsageArguments {
    /// The tag key directory of the context's bureau.
    #[arg(long, value_name = "DIR")]
    keys: PathBuf,
    #[arg(long, hide = true)]
    proven: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
    #[command(flatten)]
    input: Input,
}

pub(super) async fn run(client: &Client, arguments: &UsageArguments) -> anyhow::Result<Exit> {
    let person = arguments.input.person()?;
    let keys = load_own(client, &arguments.keys)?;
    let tags = keys.tags(&person).map_err(|error| unusable(&arguments.keys, &error))?;
    let (mut years, tags): (Vec<u16>, Vec<Vec<u8>>) =
        tags.iter().map(|(year, tag)| (year.get(), tag.to_vec())).unzip();
    years.dedup();

    if arguments.proven {
        console::note(
            "--proven has no effect, because the other bureaus would see the person's tags. For a signed \
             answer, run `muniment query --exchange` with the exchange IDs of the records found",
        )?;
    }
    // The reads that follow the search would show which records are the person's.
    client.keep_to_own_bureau();
    let ledger = stale::ledger(client, Proof::OwnBureau);
    let Usage { uses, not_covered: gaps, may_lack_decisions, extent, bureaus } =
        Box::pin(Usage::read(&ledger, &keys, &tags)).await?;
    if arguments.output == OutputFormat::Json {
        let gaps: Vec<Value> = gaps.iter().map(|(code, text)| json!({"code": code, "text": text})).collect();
        let all = json!({
            "bureau": keys.bureau().0, "years": years, "complete": false, "extent": extent,
            "uses": uses.iter().map(|it| to_json(it, &bureaus)).collect::<Value>(), "not_covered": gaps,
            "may_lack_decisions": may_lack_decisions,
        });
        console::result(serde_json::to_string_pretty(&all)?)?;
        return Ok(Exit::Ok);
    }
    let mut rows = Rows::new(&["leaf", "time", "used_by", "source", "what", "purpose", "outcome", "remarks"]);
    uses.iter().for_each(|used| rows.push(cells(used, keys.bureau(), &bureaus), Value::Null));
    rows.print(RowsFormat::Table)?;
    let (count, plural) = (uses.len(), if uses.len() == 1 { "" } else { "s" });
    console::result(format_args!("\n{count} use{plural} known to bureau {}, {extent}", keys.bureau()))?;
    console::result("Not covered:")?;
    gaps.iter().try_for_each(|(_, text)| console::result(format_args!("- {text}")))?;
    if may_lack_decisions {
        console::result(format_args!("- {MAY_BE_DECIDED}"))?;
    }
    Ok(Exit::Ok)
}

fn to_json(Use { record, view, stated, current }: &Use, bureaus: &Bureaus) -> Value {
    let mut json = json!(stated);
    json["leaf"] = record.leaf.0.into();
    json["kind"] = kind_name(record.stub.kind).into();
    json["reporter"] = record.stub.submitter.0.into();
    json["reporter_name"] = bureaus.name(record.stub.submitter).into();
    json["flags"] = flags(record.stub.verdict).into();
    json["corrections"] = json!(view.corrections);
    json["current"] = json!(current);
    json["view"] = view.to_json(bureaus);
    json
}

fn cells(Use { record, view, current, .. }: &Use, own: BureauNumber, bureaus: &Bureaus) -> Vec<String> {
    let joined = |mut parts: Vec<String>| {
        parts.retain(|part| !part.is_empty());
        parts.dedup();
        parts.join("; ")
    };

    let reporter = record.stub.submitter;
    let mut remarks = Vec::new();
    remarks.extend((reporter != own).then(|| format!("reported by {}", bureaus.name(reporter))));
    remarks.push(flags(record.stub.verdict).join(" "));
    remarks.extend(view.corrections.iter().map(|correction| format!("corrected {correction}")));
    remarks.extend(view.in_words(bureaus));

    vec![
        record.leaf.to_string(),
        time(UnixMillis(current.from_ms)),
        current.used_by.clone(),
        current.source.clone(),
        current.what.clone(),
        joined(vec![current.purpose.clone(), current.matter.clone()]),
        current.outcome.clone(),
        joined(remarks),
    ]
}
