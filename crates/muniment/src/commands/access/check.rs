//! `muniment access check`: whether a grant covers an access.

use clap::Args;
use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Record, Side, Time};
use muniment_core::{BureauNumber, Flag, Judged, RulesVersion, UnixMillis, Verdict};
use muniment_io::{console, utc};
use muniment_proto::v1::check_access_request::Access;
use muniment_proto::v1::{AuthorisationState, CheckAccessRequest};
use muniment_sharing::access::{Citation, TypedAccess};
use serde::Serialize;
use serde_json::Value;

use super::arguments::AccessArguments;
use super::describe;
use super::literal::Literal;
use crate::commands::view::meaning;
use crate::commands::{sharing, stale, view};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::proto_json;
use crate::rows::print_one;

/// Flags that depend on a record's IDs, which do not exist before it is submitted.
const UNCHECKED_FLAGS: Verdict =
    Verdict::NONE.with(Flag::I01).with(Flag::S03).with(Flag::S04).with(Flag::X01);

#[derive(Debug, Args)]
pub(crate) struct CheckArguments {
    #[command(flatten)]
    access: AccessArguments,
    /// Number of rows that would be read. The default finds a quota that is spent.
    #[arg(long, value_name = "COUNT", default_value_t = 1)]
    rows: u64,
    /// Accept a full SCHEME:VALUE that is on no party list, or whose catalogue entry is withheld.
    #[arg(long)]
    unlisted: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Serialize)]
struct CheckJson {
    covered: bool,
    access: Value,
    purpose_checked: bool,
    purpose_missing: bool,
    flags: Vec<String>,
    flags_judged: Option<Vec<String>>,
    rules: u32,
    judged_at: String,
    judged_at_ms: u64,
    record_time: Option<TimeJson>,
}

#[derive(Serialize)]
struct TimeJson {
    from_ms: u64,
    until_ms: u64,
}

pub(super) async fn run(client: &Client, arguments: CheckArguments) -> anyhow::Result<Exit> {
    let typed = TypedAccess { rows: Some(arguments.rows), ..arguments.access.into() };
    let output = arguments.output;

    let verdict = match Literal::of(&typed) {
        Some(literal) if typed.citation != Citation::Auto => {
            let cited = Box::pin(literal.cited(client)).await;
            let access = Box::pin(literal.access(client, cited.clone())).await?;
            Box::pin(check_and_print(client, &typed, &access, cited.as_ref(), output)).await?
        }
        literal => {
            // A script that names everything in full gets a verdict, even for a name that is on no list.
            let sharing = sharing::open(client, arguments.unlisted || literal.is_some()).await?;
            let access = Box::pin(sharing.access(&typed)).await?;
            let verdict =
                Box::pin(check_and_print(client, &typed, &access.body, access.cited.as_ref(), output))
                    .await?;

            if let Some(doubt) = sharing.doubt_about(&access, verdict).await? {
                console::note(format_args!("note: {doubt}"))?;
            }
            verdict
        }
    };

    Ok(if verdict == Verdict::NONE { Exit::Ok } else { Exit::Conflict })
}

/// What a flag means for this access.
fn explained(flag: Flag, access: &AccessExecuted) -> String {
    let text = match flag {
        Flag::A06 if access.items.is_empty() => "the grant allows only certain items: give --item",
        Flag::A08 if access.purpose.is_empty() => "the grant allows only certain purposes: give --purpose",
        _ => meaning(flag),
    };
    format!("{}: {text}", flag.code())
}

/// The flags that a variant of the request's access would get.
async fn verdict_of(
    client: &Client,
    request: &CheckAccessRequest,
    variant: AccessExecuted,
) -> anyhow::Result<Verdict> {
    let request = CheckAccessRequest { access: Some(Access::AccessExecuted(variant)), ..request.clone() };
    let response = Box::pin(client.check_access(request)).await?;

    Ok(Verdict(response.verdict.map_or(0, |verdict| verdict.bits)))
}

/// The purposes to which an authorisation is limited at a time. Empty if it allows any.
fn purposes_at(cited: Option<&AuthorisationState>, time_ms: u64) -> &[String] {
    let version =
        cited.and_then(|state| state.versions.iter().rfind(|version| version.effective_ms <= time_ms));
    version.map_or(&[], |version| &version.purposes)
}

async fn check_and_print(
    client: &Client,
    typed: &TypedAccess,
    access: &AccessExecuted,
    cited: Option<&AuthorisationState>,
    output: OutputFormat,
) -> anyhow::Result<Verdict> {
    let has_purpose = !access.purpose.is_empty();
    let actor = typed.actor.clone();
    let body = Some(Body::AccessExecuted(access.clone()));
    let record = Record { actor: actor.clone(), body, ..Record::default() };
    let request = CheckAccessRequest {
        access: Some(Access::AccessExecuted(access.clone())),
        occurred_at: typed.at,
        actor,
        stale_ok: stale::freshness().into(),
        ..CheckAccessRequest::default()
    };

    let is_current = typed.at.is_none() && !stale::is_allowed();
    let response = client.check_access(CheckAccessRequest { settle: is_current, ..request.clone() }).await?;
    let mut verdict = Verdict(response.verdict.as_ref().map_or(0, |verdict| verdict.bits));

    let is_grantor = cited.is_some_and(|state| {
        let is_in_scope = client.acts_for().is_none_or(|scope| scope.covers(&state.grantor));
        is_in_scope && client.bureau() == Some(BureauNumber(state.submitter))
    });
    if typed.side.is_none() && access.authorisation.is_some() && !is_grantor {
        let other = if access.side() == Side::Consumer { Side::Provider } else { Side::Consumer };
        let as_other_side = AccessExecuted { side: other.into(), ..access.clone() };
        if verdict_of(client, &request, as_other_side).await?.has(Flag::A09) {
            verdict.raise(Flag::A09);
        }
    }

    let claimed = is_current.then(|| Time::at(UnixMillis(response.judged_at_ms)));
    let judged_at = utc(UnixMillis(response.judged_at_ms));
    let flags = view::flags(verdict);
    let rules = u8::try_from(response.rules).map_or(RulesVersion(0), RulesVersion);
    let judged = Judged::of_record(rules, verdict, &record);
    let judged = judged.map(|judged| Verdict(judged.flags.0 & !UNCHECKED_FLAGS.0));
    let judged_by = judged.map_or_else(
        || "which this build does not support".to_owned(),
        |judged| format!("which checks {judged}"),
    );

    let mut lines = vec![
        ("covered", if flags.is_empty() { "yes".to_owned() } else { "no".to_owned() }),
        ("access", describe(access)),
        ("rules", format!("version {}, {judged_by}", response.rules)),
        ("judged at", judged_at.clone()),
    ];
    let purposes = purposes_at(cited, response.judged_at_ms);
    if !has_purpose {
        let limit =
            if purposes.is_empty() { String::new() } else { format!(". The grant allows only {purposes:?}") };
        lines.insert(1, ("purpose", format!("not checked; give it with --purpose{limit}")));
    }
    if let Some(grant) = access.authorisation.filter(|_| verdict == Verdict::NONE.with(Flag::T02)) {
        lines.insert(
            1,
            ("at that time", format!("grant {} would cover it, as the grant stands now", grant.index)),
        );
    }
    lines.extend(claimed.map(|time| ("record time", format!("--at {}", time.from_ms))));
    lines.extend(verdict.flags().map(|flag| ("flag", explained(flag, access))));

    let json = CheckJson {
        covered: flags.is_empty(),
        access: proto_json::to_json("muniment.v1.AccessExecuted", access)?,
        purpose_checked: has_purpose,
        purpose_missing: !has_purpose && !purposes.is_empty(),
        flags,
        flags_judged: judged.map(view::flags),
        rules: response.rules,
        judged_at,
        judged_at_ms: response.judged_at_ms,
        record_time: claimed.map(|Time { from_ms, until_ms }| TimeJson { from_ms, until_ms }),
    };
    print_one(output, &lines, &json)?;
    Ok(verdict)
}
