//! `muniment certificate revoke`.
//!
//! The rules revoke only what is bound. So the command binds the SHA-256 of the public key and revokes it in
//! one batch, which nodes then look for (`ledger_access.rs` in `muniment-service`).

use std::path::Path;

use anyhow::Context as _;
use clap::Args;
use muniment_admin::{Certificate, Role};
use muniment_client::{Client, Error};
use muniment_core::v1::record::Body;
use muniment_core::v1::{
    CertificateBound, CertificateRevoked, Leaf, Period, ProposalWithdrawn, Record, Time,
};
use muniment_core::{BureauNumber, Hash, Reason};
use muniment_io::draft::write_public;
use muniment_io::{UsageError, console, now};
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use serde::Serialize;

use super::Named;
use crate::commands::follow_up::own_bureau;
use crate::commands::proposal::submit_body;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::print_one;

#[derive(Debug, Args)]
pub(crate) struct RevokeArguments {
    #[command(flatten)]
    named: Named,
    /// The reason to record.
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Serialize)]
struct RevokedJson<'a> {
    key: String,
    leaf: Option<u64>,
    withdrawn: &'a [u64],
}

pub(super) async fn run(
    client: &Client,
    own: &Certificate,
    contexts_file: &Path,
    arguments: &RevokeArguments,
) -> anyhow::Result<Exit> {
    let (key, certificate) = arguments.named.read(own)?;
    let bureau = own_bureau(client)?;
    refuse_unfit(own, key, certificate.as_ref())?;

    let reason = arguments.reason.clone().unwrap_or_default();
    let leaf = revoke(client, bureau, (key, certificate.as_ref()), reason).await?;
    prevent_renewal(contexts_file, key)?;

    let state = leaf.map_or_else(|| "earlier".to_owned(), |leaf| format!("as leaf {leaf}"));
    let mut lines = vec![("key", key.to_string()), ("revoked", state)];
    let is_bare = certificate.is_none();
    let may_have_voted = certificate.is_none_or(|certificate| certificate.role() == Role::Admin);
    let withdrawn = if may_have_voted { withdraw_approvals(client, bureau).await? } else { Vec::new() };
    lines.extend(withdrawn.iter().map(|index| ("withdrawn", format!("leaf {index}"))));

    let json = RevokedJson { key: key.to_string(), leaf, withdrawn: &withdrawn };
    print_one(arguments.output, &lines, &json)?;
    console::note(if is_bare {
        format!(
            "this closes only certificates of bureau {bureau} with that key: compare `bureau=` in the log line"
        )
    } else {
        "this closes only that key: earlier certificates of the same name, as in issued/, stay valid"
            .to_owned()
    })?;
    if !withdrawn.is_empty() {
        console::note(
            "a thief may have given these approvals. Review each with `muniment record get LEAF`, and propose or \
             approve again what your bureau wants",
        )?;
    }
    Ok(Exit::Ok)
}

/// Withdraws all of the bureau's approvals that wait, because the ledger does not say which certificate gave one.
/// Returns their leaves. One failure does not keep it from trying the others.
async fn withdraw_approvals(client: &Client, bureau: BureauNumber) -> anyhow::Result<Vec<u64>> {
    const UNFINISHED: &str = "the key is revoked, but its approvals may still count; run this again";
    let approvals = pending(client, bureau).await.context(UNFINISHED)?;

    let mut outcome = Ok(());
    for &index in &approvals {
        let withdrawn = ProposalWithdrawn { proposal: Some(Leaf { index }), reason: String::new() };
        let submitted = submit_body(client, Body::ProposalWithdrawn(withdrawn), Level::Committed).await;

        outcome =
            outcome.and(submitted.map(drop).with_context(|| format!("cannot withdraw approval {index}")));
    }

    outcome.context(UNFINISHED)?;
    Ok(approvals)
}

/// `munimentd setup` does not call the ledger. If the contexts file is in its directory, a file there tells it
/// that the key is revoked.
fn prevent_renewal(contexts_file: &Path, key: Hash) -> anyhow::Result<()> {
    let issued = contexts_file.with_file_name("issued");
    let is_noted = issued.is_dir() && write_public(&issued.join(format!("{key}.revoked")), b"").is_ok();

    if !is_noted {
        console::note(
            "if `munimentd setup` issued this certificate, replace or delete it in that directory, or it will be \
             renewed",
        )?;
    }

    Ok(())
}

fn refuse_unfit(own: &Certificate, key: Hash, certificate: Option<&Certificate>) -> Result<(), UsageError> {
    let is_member = |node: &Certificate| !node.name.ends_with("-replica") && !node.name.ends_with("-backup");
    let refusal = match certificate {
        _ if key == own.key => {
            "this context uses that key: first give the administrator a new certificate and key"
        }
        Some(certificate) if certificate.outside.is_some() => {
            "a majority revokes an outside certificate: use `muniment outside revoke`"
        }
        Some(certificate) if certificate.role() == Role::Node && is_member(certificate) => {
            "members check each other's certificates only against revocation lists: put it on your CA's list"
        }
        _ => return Ok(()),
    };
    Err(UsageError(refusal.to_owned()))
}

/// Returns the revocation's leaf, or `None` if the key was revoked before.
async fn revoke(
    client: &Client,
    bureau: BureauNumber,
    (key, certificate): (Hash, Option<&Certificate>),
    reason: String,
) -> anyhow::Result<Option<u64>> {
    let valid = Some(Period { from_ms: now().0, to_ms: 0 });
    let bound =
        CertificateBound { fingerprint: key.0.to_vec(), valid, bureau: bureau.0, ..Default::default() };
    let revoked = |hash: Hash| {
        Body::CertificateRevoked(CertificateRevoked {
            fingerprint: hash.0.to_vec(),
            reason: reason.clone(),
            ..Default::default()
        })
    };

    // The last ends the certificate's admission key, and is refused if it has none.
    let bodies = [Body::CertificateBound(bound), revoked(key)]
        .into_iter()
        .chain(certificate.map(|certificate| revoked(certificate.fingerprint)));
    let records = bodies.map(|body| Record {
        occurred_at: Some(Time::at(now())),
        body: Some(body),
        ..Record::default()
    });

    let results = Box::pin(client.submit_batch(&client.prepare_batch(records)?, Level::Cosigned)).await?;
    match results.into_iter().nth(1).context("the member sent too few results")? {
        Ok(submitted) => Ok(Some(submitted.place.context("the member named no leaf")?.leaf.0)),
        // The key is bound by now, so the rules refuse this only if it was revoked before.
        Err(error) if error.reason() == Some(Reason::DecisionRefused) => Ok(None),
        Err(error) => {
            Err(error).context("the key is NOT revoked; put its certificate on your CA's revocation list")
        }
    }
}

/// The leaves of the bureau's approvals that wait for a majority.
async fn pending(client: &Client, bureau: BureauNumber) -> Result<Vec<u64>, Error> {
    let proposals = client.proposals(Freshness::Linearizable).await?.proposals;
    let approvals = proposals
        .iter()
        .filter(|proposal| proposal.adopted_leaf_index.is_none())
        .flat_map(|proposal| &proposal.approvals);
    Ok(approvals.filter(|approval| approval.bureau == bureau.0).map(|approval| approval.leaf_index).collect())
}
