//! `muniment objection`: telling a provider that its data is wrong, and answering that.

use clap::{Args, Subcommand, ValueEnum};
use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, UnixMillis, v1};
use muniment_sharing::typed::one_line;

use super::sharing::{Lines, Starting, Writing, open, words};
use crate::exit::Exit;
use muniment_reader::time_input::validity_end;

#[derive(Debug, Subcommand)]
pub(crate) enum ObjectionCommand {
    /// Ask a provider to check a data set.
    Raise(RaiseArguments),
    /// Answer an objection to your data.
    Answer(AnswerArguments),
}

#[derive(Debug, Args)]
pub(crate) struct RaiseArguments {
    /// The data set's code or title.
    #[arg(long, value_name = "NAME")]
    data_set: String,
    /// The providing bureau or party, if several have a data set of that name, or with --unlisted.
    #[arg(long, value_name = "NAME")]
    provider: Option<String>,
    /// What is wrong. Name no person: the record is permanent.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    ground: String,
    /// The last day or the time by which you want the answer. It does not move the provider's deadline.
    #[arg(long, value_name = "DAY", value_parser = validity_end)]
    due: Option<UnixMillis>,
    #[command(flatten)]
    starting: Starting,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct AnswerArguments {
    /// The objection's number, from `muniment waiting`.
    #[arg(value_name = "NUMBER")]
    leaf: u64,
    /// Whether the objector is right.
    #[arg(long, value_enum)]
    outcome: Outcome,
    /// What you have found and done. The objector can read this.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    text: String,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Outcome {
    Upheld,
    PartlyUpheld,
    Dismissed,
}

pub(crate) async fn run(client: &Client, command: ObjectionCommand) -> anyhow::Result<Exit> {
    match command {
        ObjectionCommand::Raise(arguments) => raise(client, arguments).await,
        ObjectionCommand::Answer(arguments) => answer(client, arguments).await,
    }
}

async fn raise(client: &Client, arguments: RaiseArguments) -> anyhow::Result<Exit> {
    let RaiseArguments { data_set, provider, ground, due, starting, writing } = arguments;
    let sharing = open(client, starting.unlisted).await?;

    let mut draft = Box::pin(sharing.raise_objection(&data_set, provider.as_deref(), ground, due)).await?;
    starting.apply_to(&sharing, &mut draft)?;

    let mut lines = Lines::new();
    if let Some(Body::ObjectionRaised(raised)) = &draft.record.body {
        lines.push(("provider", sharing.label(&raised.provider)));
        lines.push(("data set", raised.data_set.clone()));
        lines.push(("ground", raised.ground.clone()));
    }
    lines.extend(due.map(|due| ("wanted by", words::end(due.0))));
    writing.write(&sharing, "objection", draft, lines).await
}

async fn answer(client: &Client, arguments: AnswerArguments) -> anyhow::Result<Exit> {
    let AnswerArguments { leaf, outcome, text, writing } = arguments;
    let sharing = open(client, false).await?;
    let objection = sharing.objection(LeafIndex(leaf)).await?;

    let (result, verb) = match outcome {
        Outcome::Upheld => (v1::Result::Upheld, "upholds"),
        Outcome::PartlyUpheld => (v1::Result::PartlyUpheld, "partly upholds"),
        Outcome::Dismissed => (v1::Result::Dismissed, "dismisses"),
    };
    let draft = sharing.answer_objection(&objection, result, text.clone())?;

    let lines = vec![(verb, format!("objection {leaf}")), ("about", objection.summary()), ("answer", text)];
    writing.write(&sharing, "leaf", draft, lines).await
}
