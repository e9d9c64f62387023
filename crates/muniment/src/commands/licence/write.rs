//! `muniment licence issue`, `renew`, `suspend`, `resume` and `revoke`.

use std::ffi::OsString;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::{ArgGroup, Args};
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_core::v1::record::Body;
use muniment_io::{UsageError, console};
use muniment_proto::submission::Level;
use muniment_sharing::licence::{Issue, Licence, Number, Renewal, stated};
use muniment_sharing::typed::one_line;
use muniment_sharing::{Draft, Sharing};

use super::holders;
use super::state::consent;
use super::unquoted::Unquoted;
use crate::commands::sharing::{Lines, Starting, Writing, either_flag, open, words};
use crate::commands::submission::{Origin, Submission, guarded};
use crate::commands::{query, tag};
use crate::exit::Exit;
use muniment_reader::time_input::{validity_end, validity_start};

const INCOMPLETE: &str = "only some of the records were written: run the same command again";

#[derive(Debug, Args)]
struct Which {
    /// The licence's number, such as F-17, or its full SCHEME:VALUE.
    #[arg(value_name = "LICENCE", value_parser = Unquoted(str::parse::<Number>))]
    number: Number,
    /// The issuing party. Default: your bureau.
    #[arg(long, value_name = "NAME")]
    issuer: Option<String>,
    /// Takes a holder's identifier, which clap would otherwise quote in an error.
    #[arg(hide = true)]
    misplaced: Vec<OsString>,
}

impl Which {
    fn check(&self) -> Result<(), UsageError> {
        let problem = "unexpected argument: put a value with spaces in quotes. Holders are read from stdin";
        if self.misplaced.is_empty() { Ok(()) } else { Err(UsageError(problem.to_owned())) }
    }

    async fn find<'a>(&self, client: &'a Client) -> anyhow::Result<(Sharing<'a>, Licence)> {
        self.check()?;

        // An unlisted issuer needs no flag here, because a mistyped one has no such licence.
        let sharing = open(client, true).await?;
        let licence = sharing.own_licence(self.issuer.as_deref(), &self.number).await?;
        Ok((sharing, licence))
    }
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("end").required(true)))]
pub(crate) struct IssueArguments {
    #[command(flatten)]
    which: Which,
    /// The type of licence, as your registry writes it.
    #[arg(long = "type", value_name = "CODE", value_parser = one_line)]
    licence_type: String,
    /// The bureau's tag key directory.
    #[arg(long, value_name = "DIR")]
    keys: PathBuf,
    /// The first day, or a time. Default: today.
    #[arg(long, value_name = "DAY", value_parser = validity_start)]
    from: Option<UnixMillis>,
    /// The last day, or a time.
    #[arg(long, value_name = "DAY", value_parser = validity_end, group = "end")]
    until: Option<UnixMillis>,
    /// The licence does not expire.
    #[arg(long, group = "end")]
    no_end: bool,
    /// Each use needs the holder's consent.
    #[arg(long)]
    consent_required: bool,
    /// Salted digest of the document, in hexadecimal or base64.
    #[arg(long, value_name = "DIGEST", value_parser = query::digest)]
    digest: Option<[u8; 32]>,
    /// Issue a recorded licence again: to other holders, as another type, or after its revocation.
    #[arg(long, requires = "from")]
    new_term: bool,
    #[command(flatten)]
    starting: Starting,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("change").required(true).multiple(true)))]
pub(crate) struct RenewArguments {
    #[command(flatten)]
    which: Which,
    /// The new last day, or a time.
    #[arg(long, value_name = "DAY", value_parser = validity_end, group = "change")]
    until: Option<UnixMillis>,
    /// The licence no longer expires.
    #[arg(long, conflicts_with = "until", group = "change")]
    no_end: bool,
    /// The day or time from which an expired or future licence is valid.
    #[arg(long, value_name = "DAY", value_parser = validity_start, group = "change")]
    from: Option<UnixMillis>,
    /// Accept an earlier last day than the licence has.
    #[arg(long, requires = "until")]
    shorten: bool,
    /// Each use needs the holder's consent.
    #[arg(long, group = "change")]
    consent_required: bool,
    /// Uses no longer need the holder's consent.
    #[arg(long, conflicts_with = "consent_required", group = "change")]
    no_consent_required: bool,
    /// Salted digest of the new document, in hexadecimal or base64.
    #[arg(long, value_name = "DIGEST", value_parser = query::digest, group = "change")]
    digest: Option<[u8; 32]>,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct SuspendArguments {
    /// The suspension's last day, or a time. Default: until it is resumed.
    #[arg(long, value_name = "DAY", value_parser = validity_end)]
    until: Option<UnixMillis>,
    #[command(flatten)]
    step: StepArguments,
}

/// Arguments of `muniment licence resume` and `revoke`.
#[derive(Debug, Args)]
pub(crate) struct StepArguments {
    #[command(flatten)]
    which: Which,
    /// The day or time from which it takes effect. Default: now.
    #[arg(long, alias = "from", value_name = "DAY", value_parser = validity_start)]
    at: Option<UnixMillis>,
    /// Why. Name no person, because it cannot be erased.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    reason: Option<String>,
    #[command(flatten)]
    writing: Writing,
}

pub(super) async fn issue(client: &Client, arguments: IssueArguments) -> anyhow::Result<Exit> {
    arguments.which.check()?;
    let keys = tag::load_own(client, &arguments.keys)?;
    let today = || validity_start(&chrono::Local::now().date_naive().to_string()).map_err(UsageError);

    let issue = Issue {
        number: arguments.which.number,
        issuer: arguments.which.issuer,
        r#type: arguments.licence_type,
        holders: holders::read()?,
        from: arguments.from.map_or_else(today, Ok)?,
        until: arguments.until,
        consent_required: arguments.consent_required,
        digest: arguments.digest,
        is_new_term: arguments.new_term,
    };

    let sharing = open(client, arguments.starting.unlisted).await?;
    let mut drafts = sharing.issue_licence(&issue, &keys).await?;
    drafts.iter_mut().try_for_each(|draft| arguments.starting.apply_to(&sharing, draft))?;

    write_all(&sharing, &arguments.writing, drafts, vec![("holders", issue.holders.len().to_string())]).await
}

pub(super) async fn renew(client: &Client, arguments: RenewArguments) -> anyhow::Result<Exit> {
    let (sharing, licence) = arguments.which.find(client).await?;
    let renewal = Renewal {
        from: arguments.from,
        until: if arguments.no_end { Some(None) } else { arguments.until.map(Some) },
        may_shorten: arguments.shorten,
        consent_required: either_flag(arguments.consent_required, arguments.no_consent_required),
        digest: arguments.digest,
    };

    let draft = sharing.renew_licence(&licence, renewal).await?;

    let before = words::period(Some(stated(&licence.newest().valid)));
    write_all(&sharing, &arguments.writing, vec![draft], vec![("was valid", before)]).await
}

pub(super) async fn suspend(client: &Client, arguments: SuspendArguments) -> anyhow::Result<Exit> {
    let StepArguments { which, at, reason, writing } = arguments.step;
    let (sharing, licence) = which.find(client).await?;

    let draft = sharing.suspend_licence(&licence, at, arguments.until, &reason.unwrap_or_default()).await?;
    write_all(&sharing, &writing, vec![draft], Lines::new()).await
}

pub(super) async fn resume(client: &Client, arguments: StepArguments) -> anyhow::Result<Exit> {
    let StepArguments { which, at, reason, writing } = arguments;
    let (sharing, licence) = which.find(client).await?;

    let drafts = sharing.resume_licence(&licence, at, &reason.unwrap_or_default()).await?;

    let from = at.map_or_else(|| "now".to_owned(), |time| words::start(time.0));
    write_all(&sharing, &writing, drafts, vec![("resumed", format!("from {from}"))]).await
}

pub(super) async fn revoke(client: &Client, arguments: StepArguments) -> anyhow::Result<Exit> {
    let StepArguments { which, at, reason, writing } = arguments;
    let (sharing, licence) = which.find(client).await?;

    let draft = sharing.revoke_licence(&licence, at, &reason.unwrap_or_default())?;
    write_all(&sharing, &writing, vec![draft], Lines::new()).await
}

/// The output and the receipt are those of the first draft. The others get a note each.
async fn write_all(
    sharing: &Sharing<'_>,
    writing: &Writing,
    drafts: Vec<Draft>,
    more_lines: Lines,
) -> anyhow::Result<Exit> {
    let mut drafts = drafts.into_iter();
    let first = drafts.next().context("nothing was drafted")?;

    let lines = [drafted(sharing, &first), more_lines].concat();
    let (exit, leaf) = Box::pin(writing.write_leaf(sharing, "leaf", first, lines)).await?;
    let Some(leaf) = leaf else { return Ok(exit) };

    let client = sharing.client;
    let mut read_point = sharing.read_point.after(leaf);
    for draft in drafts {
        let prepared = draft.prepare(client, read_point).context(INCOMPLETE)?;
        let send = Box::pin(Submission::send(client, &prepared, Origin::Undated, Level::Cosigned));
        let submission = guarded(client, read_point, &prepared, send).await.context(INCOMPLETE)?;

        if let Some(place) = submission.submitted.place {
            read_point = read_point.after(place.leaf);
            console::note(format_args!("note: also recorded leaf {}", place.leaf))?;
        }
        submission.confirm()?;
    }
    Ok(exit)
}

fn drafted(sharing: &Sharing<'_>, draft: &Draft) -> Lines {
    let about = |number: &str, issuer: &str, rest: &[(&'static str, String)]| {
        [&[("licence", number.to_owned()), ("issuer", sharing.label(issuer))], rest].concat()
    };

    match &draft.record.body {
        Some(Body::LicenceIssued(issue)) => {
            let terms = [
                ("type", issue.r#type.clone()),
                ("consent", consent(issue.consent_required)),
                ("valid", words::period(issue.valid)),
            ];
            about(&issue.licence, &issue.issuer, &terms)
        }
        Some(Body::LicenceChanged(change)) => {
            let terms =
                [("consent", consent(change.consent_required)), ("valid", words::period(change.valid))];
            about(&change.licence, &change.issuer, &terms)
        }
        Some(Body::LicenceSuspended(suspension)) => {
            about(&suspension.licence, &suspension.issuer, &[("suspended", words::period(suspension.period))])
        }
        Some(Body::LicenceRevoked(revocation)) => {
            let from = format!("from {}", words::start(revocation.effective_ms));
            about(&revocation.licence, &revocation.issuer, &[("revoked", from)])
        }
        _ => Lines::new(),
    }
}
