//! `muniment application list` and `show`.

use clap::Args;
use muniment_client::Client;
use muniment_reader::words::time;
use muniment_sharing::Event;
use muniment_sharing::application::{Application, ApplicationFilter, State};
use serde::Serialize;
use serde_json::Value;

use super::Which;
use crate::cli::RowsFormat;
use crate::commands::long_list::LongList;
use crate::commands::sharing::{open, print_list, words};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::proto_json;
use crate::rows::print_one;

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Only those that your bureau sent.
    #[arg(long, conflicts_with = "received")]
    sent: bool,
    /// Only those that your bureau decides.
    #[arg(long)]
    received: bool,
    /// Only those that wait for a decision.
    #[arg(long)]
    waiting: bool,
    /// Only those for this data set.
    #[arg(long, value_name = "NAME")]
    data_set: Option<String>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    #[command(flatten)]
    which: Which,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(super) async fn list(client: &Client, arguments: ListArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, false).await?;
    let mut filter = ApplicationFilter {
        applicant_bureau: arguments.sent.then(|| sharing.bureau()).transpose()?,
        provider_bureau: arguments.received.then(|| sharing.bureau()).transpose()?,
        waiting_only: arguments.waiting,
        ..ApplicationFilter::default()
    };
    if let Some(name) = &arguments.data_set {
        filter.data_set = Some(sharing.data_set(name, filter.provider_bureau.map(Into::into)).await?.0);
    }

    let columns =
        ["number", "state", "applicant", "through", "provider", "submitted", "data_sets", "purposes"];
    let cells = |application: &Application| {
        vec![
            application.leaf().to_string(),
            application.state.name().to_owned(),
            sharing.label(&application.terms.applicant),
            sharing.bureaus.name(application.dossier.first.stub.submitter),
            sharing.label(&application.dossier.provider),
            time(application.dossier.first.stub.accepted_at),
            application.terms.data_sets.join(", "),
            application.terms.purposes.join(", "),
        ]
    };

    let mut list = LongList::new(arguments.output);
    let add = |application: Application| list.push((), || cells(&application), || to_json(&application));
    Box::pin(sharing.each_application(filter, add)).await?;

    print_list(&sharing, &columns, &list)
}

pub(super) async fn show(client: &Client, arguments: ShowArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, false).await?;
    let application = arguments.which.find(&sharing, ApplicationFilter::default()).await?;

    let state = match application.state {
        State::Approved(grant) => format!("approved, as grant {grant}, whose terms may differ"),
        State::Lapsed => "lapsed, because one of its data sets was withdrawn".to_owned(),
        state => state.name().to_owned(),
    };

    let mut lines = vec![
        ("state", state),
        ("application", application.leaf().to_string()),
        ("provider", sharing.label(&application.dossier.provider)),
    ];
    lines.extend(words::stated(words::application(&sharing, &application.terms)));
    lines.extend(words::history(&sharing, &application.history));

    print_one(arguments.output, &lines, &to_json(&application)?)?;
    Ok(Exit::Ok)
}

#[derive(Serialize)]
struct ApplicationJson<'a> {
    leaf: u64,
    state: &'static str,
    provider: &'a str,
    grant: Option<u64>,
    application: Value,
    history: &'a [Event],
}

fn to_json(application: &Application) -> anyhow::Result<ApplicationJson<'_>> {
    Ok(ApplicationJson {
        leaf: application.leaf().0,
        state: application.state.name(),
        provider: &application.dossier.provider,
        grant: if let State::Approved(grant) = application.state { Some(grant.0) } else { None },
        application: proto_json::to_json("muniment.v1.SharingApplied", &application.terms)?,
        history: &application.history,
    })
}
