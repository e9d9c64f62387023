//! `muniment outside`: certificates that a majority pins for a bureau without a member.

mod create;

use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand};
use muniment_admin::outside::{Request, check_never_member};
use muniment_client::Client;
use muniment_core::v1::CertificateRevoked;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, Reason};
use muniment_io::{UsageError, now, utc};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;

pub(crate) use self::create::run as create;
use super::{key, proposal};
use crate::exit::{Exit, Missing};
use crate::options::OutputFormat;

#[derive(Debug, Subcommand)]
pub(crate) enum OutsideCommand {
    /// Create a certificate, its keys and a context, and the request that a majority must admit.
    ///
    /// It calls no ledger. The context gets the name in --context, or else `outside`. If that context exists,
    /// it stays as it is, and the command says how to switch to the new certificate once that is admitted.
    Request(create::RequestArguments),
    #[command(flatten)]
    Propose(ProposeCommand),
}

/// The commands of `muniment outside` that call a ledger.
#[derive(Debug, Subcommand)]
pub(crate) enum ProposeCommand {
    /// Propose to admit an outside request. Requires an administrator's certificate.
    ///
    /// The other bureaus confirm the fingerprint with the requester too, and run `muniment proposal approve`.
    Admit(AdmitArguments),
    /// Revoke an outside certificate and its admission key.
    ///
    /// With that certificate itself, it takes effect at once. With an administrator's, it is a proposal. The
    /// members then close its connections. A revocation cannot be undone.
    Revoke(RevokeArguments),
}

#[derive(Debug, Args)]
pub(crate) struct AdmitArguments {
    /// The file that `muniment outside request` wrote.
    #[arg(value_name = "REQUEST")]
    request: PathBuf,
    /// The requester's bureau number. A request for another bureau, whose rights it would get, is refused.
    #[arg(long, value_name = "NUMBER")]
    bureau: u32,
    /// The request's fingerprint. Get it from the requester, over another channel than the file.
    #[arg(long, value_name = "HEX", value_parser = key::fingerprint)]
    fingerprint: [u8; 32],
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct RevokeArguments {
    /// A leaf that admitted the certificate, as in `muniment record list --kind certificate_bound`.
    #[arg(value_name = "LEAF")]
    leaf: u64,
    /// Why, for the record.
    #[arg(long, default_value = "", hide_default_value = true)]
    reason: String,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(super) async fn run(client: &Client, command: ProposeCommand) -> anyhow::Result<Exit> {
    match command {
        ProposeCommand::Admit(arguments) => admit(client, arguments).await,
        ProposeCommand::Revoke(arguments) => revoke(client, arguments).await,
    }
}

async fn admit(client: &Client, arguments: AdmitArguments) -> anyhow::Result<Exit> {
    let request = Request::read(&arguments.request, &client.trust().ledger_id)?;
    let file = arguments.request.display();
    let bureau = request.bureau();

    if bureau.0 != arguments.bureau {
        let remedy = "ask for a request with the requester's own number";
        bail!(UsageError(format!("{file} is for bureau {bureau}, not {}: {remedy}", arguments.bureau)));
    }
    // The error does not show the file's fingerprint, which would invite copying it.
    if request.fingerprint().0 != arguments.fingerprint {
        let remedy = "check it with the requester, and ask for the file again";
        bail!(UsageError(format!("{file} does not have that fingerprint: {remedy}")));
    }
    if request.valid_until() <= now() {
        let until = utc(request.valid_until());
        bail!(UsageError(format!("the certificate in {file} expired at {until}: ask for a new one")));
    }

    check_never_member(&client.roster().await?, bureau)?;
    match client.bureau_state(bureau, Freshness::Linearizable).await {
        Err(error) if error.reason() == Some(Reason::NotFound) => {
            let remedy = "a majority must first adopt a bureau_registered record for it";
            return Err(
                Missing(format!("{file} is for bureau {bureau}, which is not registered: {remedy}")).into()
            );
        }
        found => drop(found?),
    }

    proposal::submit(client, Body::CertificateBound(request.into_binding()), arguments.output).await
}

async fn revoke(client: &Client, arguments: RevokeArguments) -> anyhow::Result<Exit> {
    let RevokeArguments { leaf, reason, output } = arguments;
    let found = client.get(RecordName::Leaf(LeafIndex(leaf)), Freshness::Linearizable).await?;
    let bound = match found.record.and_then(|record| record.body) {
        Some(Body::CertificateBound(bound)) if bound.bureau != found.stub.submitter.0 => bound,
        _ => {
            let remedy = "see `muniment record list --kind certificate_bound`";
            return Err(Missing(format!("leaf {leaf} admits no outside certificate: {remedy}")).into());
        }
    };

    // Without a time, it takes effect with the last approval.
    let revoked =
        CertificateRevoked { fingerprint: bound.fingerprint, bureau: bound.bureau, reason, effective_ms: 0 };

    if client.bureau() == Some(BureauNumber(revoked.bureau)) {
        return revoke_own(client, revoked, output).await;
    }
    proposal::submit(client, Body::CertificateRevoked(revoked), output).await
}

/// Revokes the caller's own certificate. It reads nothing afterwards, because members would refuse that.
async fn revoke_own(
    client: &Client,
    revoked: CertificateRevoked,
    output: OutputFormat,
) -> anyhow::Result<Exit> {
    // Without a receipt, any other member could pretend to have committed it.
    client.keep_to_own_bureau();

    let submitted = proposal::submit_body(client, Body::CertificateRevoked(revoked), Level::Committed).await;
    let submitted = submitted.map_err(|error| {
        let is_of_other_certificate = error.reason() == Some(Reason::NotPermitted);
        let error = anyhow::Error::from(error);
        if is_of_other_certificate {
            error.context(
                "an outside certificate can revoke only itself: \
                 use the context that has this certificate, or ask a member's administrator",
            )
        } else {
            error
        }
    })?;

    let leaf = submitted.place.context("the response has no leaf index")?.leaf;
    proposal::Vote { leaf: Some(leaf.0), state: format!("in effect since leaf {leaf}"), proposal: None }
        .print(output)
}
