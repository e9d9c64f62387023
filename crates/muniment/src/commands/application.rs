//! `muniment application`: asking for data, and deciding on that.

mod read;

use clap::{Args, Subcommand};
use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, UnixMillis};
use muniment_sharing::Sharing;
use muniment_sharing::application::{Application, ApplicationFilter, Request};
use muniment_sharing::typed::{one_code, one_line};

use super::sharing::terms::ChangeArguments;
use super::sharing::{Lines, Mode, Starting, Writing, ensure_single, open, words};
use crate::exit::Exit;
use muniment_reader::time_input::{validity_end, validity_start};

#[derive(Debug, Subcommand)]
pub(crate) enum ApplicationCommand {
    /// Apply for data sets of one provider.
    Submit(Box<SubmitArguments>),
    /// Withdraw your application before it is decided.
    Withdraw(WithdrawArguments),
    /// List the applications that your bureau has sent or received.
    List(read::ListArguments),
    /// Show an application's state and terms, and then its history.
    Show(read::ShowArguments),
    /// Grant what an application asks for, from now on. Options change its terms.
    Approve(Box<ApproveArguments>),
    /// Refuse an application.
    Refuse(RefuseArguments),
}

#[derive(Debug, Args)]
pub(crate) struct SubmitArguments {
    /// A data set's code or title. May be repeated.
    #[arg(long = "data-set", value_name = "NAME", required = true)]
    data_sets: Vec<String>,
    /// What the data is for. May be repeated.
    #[arg(long = "purpose", value_name = "CODE", required = true, value_parser = one_code)]
    purposes: Vec<String>,
    /// An item's code or name. May be repeated. Default: all.
    #[arg(long = "item", value_name = "ITEM", value_parser = one_code)]
    items: Vec<String>,
    /// The first day, or a time. Default: now.
    #[arg(long, value_name = "DAY", value_parser = validity_start)]
    from: Option<UnixMillis>,
    /// The last day, or a time. Default: no end.
    #[arg(long, value_name = "DAY", value_parser = validity_end)]
    until: Option<UnixMillis>,
    /// The legal basis.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    basis: Option<String>,
    /// The scenario in which the data is used.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    scenario: Option<String>,
    /// Which persons or objects are concerned.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    scope: Option<String>,
    /// How the data should be transferred.
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// How many rows you expect to read in a month. It sets no quota.
    #[arg(long, value_name = "ROWS")]
    rows_per_month: Option<u64>,
    /// The providing bureau or party, if several have a data set of that name.
    #[arg(long, value_name = "NAME")]
    provider: Option<String>,
    /// One of your bureau's parties. Default: your bureau.
    #[arg(long, value_name = "NAME")]
    applicant: Option<String>,
    #[command(flatten)]
    starting: Starting,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct WithdrawArguments {
    #[command(flatten)]
    which: Which,
    /// Why it is withdrawn.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    reason: Option<String>,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct ApproveArguments {
    #[command(flatten)]
    which: Which,
    /// Accept a processor's full SCHEME:VALUE that is on no party list.
    #[arg(long)]
    unlisted: bool,
    #[command(flatten)]
    changes: ChangeArguments,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct RefuseArguments {
    #[command(flatten)]
    which: Which,
    /// Why it is refused. The applicant can read this.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    reason: String,
    #[command(flatten)]
    writing: Writing,
}

/// Names one application.
#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
struct Which {
    /// The application's number. It is needed only if the options match several that wait.
    #[arg(value_name = "NUMBER")]
    leaf: Option<u64>,
    /// The application of this bureau or party.
    #[arg(long, value_name = "NAME")]
    applicant: Option<String>,
    /// The application for this data set.
    #[arg(long, value_name = "NAME")]
    data_set: Option<String>,
}

impl Which {
    async fn find_to_decide(
        &self,
        sharing: &Sharing<'_>,
        scope: ApplicationFilter,
    ) -> anyhow::Result<Application> {
        let application = self.find(sharing, scope).await?;
        if self.leaf.is_none() && self.data_set.is_some() {
            ensure_single("application", application.leaf(), &application.terms.data_sets)?;
        }
        Ok(application)
    }

    /// Without a number, only the applications within `scope` count.
    async fn find(&self, sharing: &Sharing<'_>, scope: ApplicationFilter) -> anyhow::Result<Application> {
        let mut filter = match self.leaf {
            Some(leaf) => ApplicationFilter { leaf: Some(LeafIndex(leaf)), ..Default::default() },
            None => scope,
        };

        filter.applicant = self.applicant.as_deref().map(|name| sharing.sought_party(name)).transpose()?;
        if let Some(name) = &self.data_set {
            filter.data_set = Some(sharing.data_set(name, filter.provider_bureau.map(Into::into)).await?.0);
        }
        Ok(sharing.application(filter).await?)
    }
}

pub(crate) async fn run(client: &Client, command: ApplicationCommand) -> anyhow::Result<Exit> {
    match command {
        ApplicationCommand::Submit(arguments) => submit(client, *arguments).await,
        ApplicationCommand::Withdraw(arguments) => withdraw(client, arguments).await,
        ApplicationCommand::List(arguments) => read::list(client, arguments).await,
        ApplicationCommand::Show(arguments) => read::show(client, arguments).await,
        ApplicationCommand::Approve(arguments) => approve(client, *arguments).await,
        ApplicationCommand::Refuse(arguments) => refuse(client, arguments).await,
    }
}

async fn submit(client: &Client, arguments: SubmitArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, arguments.starting.unlisted).await?;
    let request = Request {
        applicant: arguments.applicant,
        provider: arguments.provider,
        data_sets: arguments.data_sets,
        items: arguments.items,
        purposes: arguments.purposes,
        basis: arguments.basis.unwrap_or_default(),
        scenario: arguments.scenario.unwrap_or_default(),
        scope: arguments.scope.unwrap_or_default(),
        mode: arguments.mode.map(Into::into).unwrap_or_default(),
        from: arguments.from,
        until: arguments.until,
        rows_per_month: arguments.rows_per_month.unwrap_or(0),
    };

    let (mut draft, entries) = sharing.apply(request).await?;
    arguments.starting.apply_to(&sharing, &mut draft)?;

    let mut lines =
        Lines::from_iter(entries.first().map(|entry| ("provider", sharing.label(&entry.current.provider))));
    if let Some(Body::SharingApplied(terms)) = &draft.record.body {
        lines.extend(words::stated(words::application(&sharing, terms)));
    }
    arguments.writing.write(&sharing, "application", draft, lines).await
}

async fn withdraw(client: &Client, arguments: WithdrawArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, false).await?;
    let sent = ApplicationFilter { applicant_bureau: client.bureau(), ..Default::default() };
    let application = arguments.which.find_to_decide(&sharing, sent).await?;

    let draft = sharing.withdraw_application(&application, arguments.reason.unwrap_or_default())?;
    arguments.writing.write(&sharing, "leaf", draft, ending(&sharing, "withdraws", &application)).await
}

async fn approve(client: &Client, arguments: ApproveArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, arguments.unlisted).await?;
    let application = arguments.which.find_to_decide(&sharing, received(client)).await?;

    let draft = sharing.approve(&application, arguments.changes.into()).await?;
    let mut lines = words::drafted(&sharing, &draft, &[]);
    lines.push(("submitted by", sharing.bureaus.name(application.dossier.first.stub.submitter)));
    arguments.writing.write(&sharing, "grant", draft, lines).await
}

async fn refuse(client: &Client, arguments: RefuseArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, false).await?;
    let application = arguments.which.find_to_decide(&sharing, received(client)).await?;

    let draft = sharing.refuse(&application, arguments.reason)?;
    arguments.writing.write(&sharing, "leaf", draft, ending(&sharing, "refuses", &application)).await
}

fn received(client: &Client) -> ApplicationFilter {
    ApplicationFilter { provider_bureau: client.bureau(), ..Default::default() }
}

fn ending(sharing: &Sharing<'_>, verb: &'static str, application: &Application) -> Lines {
    let mut lines = vec![(verb, format!("application {}", application.leaf()))];
    lines.extend(words::stated(words::application(sharing, &application.terms)));
    lines
}
