//! `muniment authorisation show`.

use anyhow::Context as _;
use clap::Args;
use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_core::v1::AuthorisationGranted;
use muniment_proto::v1::AuthorisationState;
use muniment_reader::grant::PresentGrant;
use muniment_sharing::grant::{Grant, GrantFilter};
use muniment_sharing::{Event, Sharing};
use serde::Serialize;
use serde_json::Value;

use super::{Which, rows_used};
use crate::commands::sharing::{Lines, open, words};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::proto_json;
use crate::rows::print_one;

#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    #[command(flatten)]
    which: Which,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Serialize)]
struct GrantJson {
    #[serde(flatten)]
    present: PresentGrant,
    authorisation: Value,
    terms: Value,
    history: Option<Vec<Event>>,
}

pub(super) async fn show(client: &Client, arguments: &ShowArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, false).await?;
    let (leaf, grant) = match arguments.which {
        Which { leaf: Some(leaf), to: None, data_set: None } => {
            (LeafIndex(leaf), records_of(&sharing, LeafIndex(leaf)).await?)
        }
        ref which => which.find(&sharing, None).await.map(|grant| (grant.leaf(), Some(grant)))?,
    };
    let stated = Box::pin(client.authorisation(leaf, sharing.freshness)).await?;

    let now = grant.as_ref().map_or(sharing.now, |grant| grant.now);
    let present = match &grant {
        Some(grant) => sharing.present(grant).await?,
        None => Box::pin(PresentGrant::read_stated(sharing.ledger(), &stated, now))
            .await?
            .with_context(|| format!("the member gave no terms for grant {leaf}: ask another member"))?,
    };
    let terms = grant.as_ref().map_or_else(|| stated_terms(&stated, now.0), |grant| grant.terms().clone());

    let mut lines = vec![("state", present.state.to_string())];
    lines.extend(present.risks.iter().map(|risk| ("at risk", words::risk(*risk, &present, &terms))));
    for scheduled in &present.scheduled {
        lines.push(("scheduled", format!("{} from {}", scheduled.change, words::start(scheduled.from_ms))));
    }
    lines.push(("grant", leaf.to_string()));
    lines.extend(words::stated(words::grant(&sharing, &terms)));
    lines.push(("rows used", rows_used(&stated)));
    lines.extend(
        grant
            .as_ref()
            .map_or_else(|| stated_history(&stated), |grant| words::history(&sharing, &grant.history)),
    );

    let json = GrantJson {
        present,
        authorisation: proto_json::to_json("muniment.v1.AuthorisationState", &stated)?,
        terms: proto_json::to_json("muniment.v1.AuthorisationGranted", &terms)?,
        history: grant.map(|grant| grant.history),
    };
    print_one(arguments.output, &lines, &json)?;
    Ok(Exit::Ok)
}

/// `None` for a caller that gets only the grant's state: a gateway, or a later processor.
async fn records_of(sharing: &Sharing<'_>, leaf: LeafIndex) -> anyhow::Result<Option<Grant>> {
    match sharing.grants(GrantFilter { leaf: Some(leaf), ..GrantFilter::default() }).await {
        Err(error) if error.is_not_permitted() => Ok(None),
        result => Ok(result?.pop()),
    }
}

fn stated_terms(stated: &AuthorisationState, now_ms: u64) -> AuthorisationGranted {
    let version =
        stated.versions.iter().rfind(|version| version.effective_ms <= now_ms).cloned().unwrap_or_default();

    AuthorisationGranted {
        grantor: stated.grantor.clone(),
        grantee: stated.grantee.clone(),
        processor: version.processor,
        data_sets: version.data_sets,
        items: version.items,
        purposes: version.purposes,
        valid: version.valid,
        quota_rows: version.quota_rows,
        onward_allowed: version.onward_allowed,
        ..AuthorisationGranted::default()
    }
}

fn stated_history(stated: &AuthorisationState) -> Lines {
    let mut lines = vec![("", String::new())];

    for version in &stated.versions {
        let valid = words::period(version.valid);
        lines.push((
            "version",
            format!("leaf {}, valid {valid}: {}", version.leaf_index, version.data_sets.join(", ")),
        ));
    }
    for suspension in &stated.suspensions {
        lines.push((
            "suspended",
            format!("leaf {}, {}", suspension.leaf_index, words::period(suspension.period)),
        ));
    }

    lines.extend(stated.revoked_from_ms.map(|from| ("revoked", format!("from {}", words::start(from)))));
    lines
}
