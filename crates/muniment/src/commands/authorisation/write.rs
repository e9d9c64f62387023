//! `muniment authorisation grant`, `amend`, `suspend`, `resume` and `revoke`.

use clap::Args;
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_sharing::grant::{Changes, Grant, Step};
use muniment_sharing::typed::one_line;

use super::Which;
use crate::commands::sharing::terms::{ChangeArguments, TermsArguments};
use crate::commands::sharing::{Lines, Starting, Writing, open, words};
use crate::exit::Exit;
use muniment_reader::time_input::validity_start;

#[derive(Debug, Args)]
pub(crate) struct GrantArguments {
    /// The bureau or party that may use the data.
    #[arg(long, value_name = "NAME")]
    to: String,
    /// A data set's code or title. May be repeated.
    #[arg(long = "data-set", value_name = "NAME", required = true)]
    data_sets: Vec<String>,
    #[command(flatten)]
    starting: Starting,
    #[command(flatten)]
    terms: TermsArguments,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct AmendArguments {
    #[command(flatten)]
    decision: Decision,
    /// Accept a processor's full SCHEME:VALUE that is on no party list.
    #[arg(long)]
    unlisted: bool,
    #[command(flatten)]
    changes: ChangeArguments,
    #[command(flatten)]
    writing: Writing,
}

/// Arguments of `muniment authorisation suspend`, `resume` and `revoke`.
#[derive(Debug, Args)]
pub(crate) struct StepArguments {
    #[command(flatten)]
    decision: Decision,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
struct Decision {
    #[command(flatten)]
    which: Which,
    /// The day or time from which it takes effect. Default: now.
    #[arg(long, value_name = "DAY", value_parser = validity_start)]
    at: Option<UnixMillis>,
    /// Why. The grantee can read this.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    reason: Option<String>,
}

fn heading(verb: &'static str, grant: &Grant, from: Option<UnixMillis>) -> Lines {
    let from = from.map_or_else(|| "now".to_owned(), |time| words::start(time.0));
    vec![(verb, format!("grant {}, from {from}", grant.leaf()))]
}

pub(super) async fn grant(client: &Client, arguments: GrantArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, arguments.starting.unlisted).await?;
    let terms = Changes { added_data_sets: arguments.data_sets, ..arguments.terms.into() };

    let mut draft = sharing.grant(&arguments.to, terms).await?;
    arguments.starting.apply_to(&sharing, &mut draft)?;

    let lines = words::drafted(&sharing, &draft, &[]);
    arguments.writing.write(&sharing, "grant", draft, lines).await
}

pub(super) async fn amend(client: &Client, arguments: AmendArguments) -> anyhow::Result<Exit> {
    let Decision { which, at, reason } = arguments.decision;
    let sharing = open(client, arguments.unlisted).await?;
    let grant = which.find_to_change(&sharing).await?;

    let draft = sharing.amend(&grant, arguments.changes.into(), at, reason.unwrap_or_default()).await?;

    let mut lines = heading("amends", &grant, at);
    lines.extend(words::drafted(&sharing, &draft, &words::grant(&sharing, grant.terms())));
    arguments.writing.write(&sharing, "leaf", draft, lines).await
}

pub(super) async fn step(client: &Client, step: Step, arguments: StepArguments) -> anyhow::Result<Exit> {
    let Decision { which, at, reason } = arguments.decision;
    let sharing = open(client, false).await?;
    let grant = which.find_to_change(&sharing).await?;

    let draft = sharing.change_grant(&grant, step, at, reason.unwrap_or_default()).await?;

    let verb = match step {
        Step::Suspend => "suspends",
        Step::Resume => "resumes",
        Step::Revoke => "revokes",
    };
    let mut lines = heading(verb, &grant, at.filter(|time| *time > grant.now));
    lines.extend(words::stated(words::grant(&sharing, grant.terms())));
    arguments.writing.write(&sharing, "leaf", draft, lines).await
}
