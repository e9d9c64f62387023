//! `muniment certificate`: what to do about a certificate whose key has leaked.

mod revoke;
mod writes;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use muniment_admin::Certificate;
use muniment_client::Client;
use muniment_core::Hash;
use muniment_io::UsageError;

use crate::cli::Connection;
use crate::contexts;
use crate::exit::Exit;

#[derive(Debug, Subcommand)]
pub(crate) enum CertificateCommand {
    /// Revoke a certificate of your bureau in the ledger. Requires an administrator's certificate.
    ///
    /// Within seconds, every member and replica closes its connections, and refuses
    /// all certificates with its key. This cannot be undone, so first give the rightful holder a new key.
    ///
    /// For an administrator's certificate or a bare key, this also withdraws your bureau's proposals and
    /// approvals that still wait for a majority.
    Revoke(revoke::RevokeArguments),
    /// List the records that were written with a certificate of your bureau, from members' logs.
    ///
    /// It also lists your bureau's records for which the logs name no writer.
    Writes(writes::WritesArguments),
}

/// A certificate, or only its key.
#[derive(Debug, Args)]
struct Named {
    /// The certificate's file, or `key=` and 64 digits as in a member's log.
    #[arg(value_name = "CERTIFICATE")]
    certificate: PathBuf,
}

impl Named {
    /// The key, and the certificate if it was given. That must be of the context's bureau.
    fn read(&self, own: &Certificate) -> Result<(Hash, Option<Certificate>), UsageError> {
        let text = self.certificate.to_str().unwrap_or_default();
        if let Some(key) = text.strip_prefix("key=").and_then(super::record::hex) {
            return Ok((Hash(key), None));
        }

        if super::record::hex::<32>(text).is_some() {
            return Err(UsageError("a fingerprint does not identify a key: give the certificate's file, or `key=…` as in a member's log".to_owned()));
        }

        let certificate = Certificate::read(&self.certificate)?;
        if certificate.trust_domain != own.trust_domain {
            return Err(UsageError(format!(
                "{} belongs to {}, not to {}: use a context of that bureau",
                self.certificate.display(),
                certificate.trust_domain,
                own.trust_domain
            )));
        }
        Ok((certificate.key, Some(certificate)))
    }
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    command: CertificateCommand,
) -> anyhow::Result<Exit> {
    let own = Certificate::read(&contexts::certificate(connection)?)?;
    match command {
        CertificateCommand::Revoke(arguments) => {
            revoke::run(client, &own, &contexts::file(connection)?, &arguments).await
        }
        CertificateCommand::Writes(arguments) => writes::run(client, &own, &arguments).await,
    }
}
