//! `muniment key`: keys with which clients sign their own writes.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::{Args, Subcommand};
use futures::TryStreamExt as _;
use muniment_admin::{Certificate, Role};
use muniment_client::contexts::{Contexts, resolve};
use muniment_client::{Client, ListOptions};
use muniment_core::identifier::Identifier;
use muniment_core::keys::SigningKey;
use muniment_core::v1::record::Body;
use muniment_core::v1::{CertificateBound, CertificateRevoked};
use muniment_core::{Kind, LeafIndex, Reason, UnixMillis, key_file, possession};
use muniment_io::{UsageError, console, now, utc};
use muniment_proto::submission::Level;
use muniment_proto::v1::RecordFilter;
use serde::Serialize;

use super::proposal::submit_body;
use crate::cli::Connection;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::{print_leaf, print_one};
use crate::{contexts, failure, secret};

/// Commands for keys.
#[derive(Debug, Subcommand)]
pub(crate) enum KeyCommand {
    /// Create an admission key and bind it to a client's certificate.
    ///
    /// With this key, the client signs its own writes and sends them to another bureau's member while its own
    /// is unavailable. Run the command in an administrator's context, while the bureau's own member is up.
    ///
    /// The key is valid as long as the certificate, and a certificate is bound only once. After renewing the
    /// certificate, run the command again. If it is interrupted, run it again too.
    Bind(BindArguments),
    /// Revoke a binding, so that its admission key no longer signs for the bureau.
    ///
    /// The certificate can still connect, read, and write through its own member. To stop that too, use
    /// `muniment certificate revoke`.
    Revoke(RevokeArguments),
}

#[derive(Debug, Args)]
pub(crate) struct BindArguments {
    /// The client's context. Its certificate is bound, and it is updated to use the new key.
    #[arg(long = "for", value_name = "CONTEXT", required_unless_present = "certificate")]
    client: Option<String>,
    /// The client's certificate, if its context is not in this contexts file.
    #[arg(long, value_name = "FILE", conflicts_with = "client", requires = "out")]
    certificate: Option<PathBuf>,
    /// Where to write the key; the file must not exist. Default: the context's admission key, which is
    /// replaced, or else a file beside the certificate's key, such as client.admission.key.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct RevokeArguments {
    /// The certificate's SHA-256 fingerprint in hexadecimal, as `muniment key bind` or OpenSSL prints it.
    #[arg(value_name = "FINGERPRINT", value_parser = fingerprint, required_unless_present = "certificate")]
    fingerprint: Option<[u8; 32]>,
    /// The bound certificate, instead of its fingerprint.
    #[arg(long, value_name = "FILE", conflicts_with = "fingerprint")]
    certificate: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(super) fn fingerprint(text: &str) -> Result<[u8; 32], &'static str> {
    super::record::hex(&text.replace(':', "")).ok_or("expected 64 hexadecimal digits")
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    command: KeyCommand,
) -> anyhow::Result<Exit> {
    match command {
        KeyCommand::Bind(arguments) => create_and_bind(connection, client, arguments).await,
        KeyCommand::Revoke(arguments) => revoke(client, arguments).await,
    }
}

async fn revoke(client: &Client, arguments: RevokeArguments) -> anyhow::Result<Exit> {
    let fingerprint = match &arguments.certificate {
        Some(file) => Certificate::read(file)?.fingerprint.0,
        None => arguments.fingerprint.context("name a fingerprint or a certificate")?,
    };

    // Without a time, it takes effect when the ledger accepts it.
    let revoked = CertificateRevoked { fingerprint: fingerprint.to_vec(), ..Default::default() };
    let leaf = append(client, Body::CertificateRevoked(revoked)).await?;
    print_leaf(arguments.output, leaf)?;
    Ok(Exit::Ok)
}

async fn append(client: &Client, body: Body) -> anyhow::Result<LeafIndex> {
    let submitted = submit_body(client, body, Level::Cosigned).await?;
    Ok(submitted.place.context("the member named no leaf")?.leaf)
}

fn is_refused(error: &anyhow::Error) -> bool {
    failure::call(error).and_then(muniment_client::Error::reason) == Some(Reason::DecisionRefused)
}

#[derive(Serialize)]
struct BoundJson {
    leaf: u64,
    key: PathBuf,
    fingerprint: String,
    valid_until: String,
}

async fn create_and_bind(
    connection: &Connection,
    client: &Client,
    arguments: BindArguments,
) -> anyhow::Result<Exit> {
    let file = contexts::file(connection)?;
    let (certificate, out) = locate(connection, &file, &arguments)?;

    // The key gets its final name only once it is bound. A running client therefore never loads an unbound
    // key, and an interrupted command finds the key that it may have bound.
    let pending = out.with_added_extension("pending");
    let body = binding(client, &certificate, &pending_key(&pending)?)?;
    let leaf = match bind(client, body).await {
        Ok(leaf) => leaf,
        Err(error) => {
            // Only the ledger's refusal proves that no earlier run has bound this key.
            if is_refused(&error) {
                fs::remove_file(&pending).with_context(|| format!("remove {}", pending.display()))?;
            }
            return Err(error);
        }
    };

    fs::rename(&pending, &out)
        .with_context(|| format!("rename {} to {}", pending.display(), out.display()))?;

    if let Some(name) = &arguments.client {
        let mut contexts = Contexts::read(&file)?;
        let dir = std::path::absolute(resolve(&file, Path::new(".")))?;
        let absolute = std::path::absolute(&out)?;
        let stored = absolute.strip_prefix(dir).unwrap_or(&absolute).to_owned();
        contexts.contexts.entry(name.clone()).and_modify(|context| context.admission_key = Some(stored));
        contexts.write(&file)?;
        console::note(format_args!("context {name} now uses this key"))?;
    }

    let fingerprint = certificate.fingerprint.to_string();
    let valid_until = utc(UnixMillis(certificate.valid.to_ms));
    let lines = [
        ("leaf", leaf.to_string()),
        ("key", out.display().to_string()),
        ("fingerprint", fingerprint.clone()),
        ("valid until", valid_until.clone()),
    ];
    print_one(arguments.output, &lines, &BoundJson { leaf: leaf.0, key: out, fingerprint, valid_until })?;
    Ok(Exit::Ok)
}

/// The certificate to bind, and the file for its key.
fn locate(
    connection: &Connection,
    file: &Path,
    arguments: &BindArguments,
) -> anyhow::Result<(Certificate, PathBuf)> {
    let contexts = Contexts::read(file)?;
    let (path, out, replaceable) = match (&arguments.certificate, &arguments.out) {
        (Some(certificate), Some(out)) => (certificate.clone(), out.clone(), None),
        _ => {
            let (_, context) = contexts.chosen(arguments.client.as_deref(), file)?;
            let current = context.admission_key.as_deref().map(|key| resolve(file, key));
            let beside = resolve(file, &context.key.with_extension("admission.key"));
            let out = arguments.out.clone().or_else(|| current.clone()).unwrap_or(beside);
            (resolve(file, &context.certificate), out, current)
        }
    };

    let certificate = Certificate::read(&path)?;
    let (_, administrator) = contexts.chosen(connection.context.as_deref(), file)?;
    let own = Certificate::read(&resolve(file, &administrator.certificate))?.trust_domain;

    let name = path.display();
    let domain = &certificate.trust_domain;
    let refusal = if *domain != own {
        format!("{name} belongs to {domain}, not to {own}: use that bureau's administrator's context")
    } else if let Some(scope) = &certificate.acts_for {
        format!(
            "{name} acts only for {scope}, but a bound key could sign any record of its bureau: call your own \
             bureau's member or replicas"
        )
    } else if matches!(certificate.role(), Role::Staff | Role::SingleJob) {
        format!(
            "{name} is limited to one job, but a dishonest member would let a bound key sign any record: call your \
             own bureau's member or replicas, or bind a client's certificate"
        )
    } else if certificate.valid.to_ms <= now().0 {
        format!("{name} has expired: renew it first")
    } else if out.exists() && replaceable.as_ref() != Some(&out) {
        format!("{} exists and is not overwritten: choose another file with --out", out.display())
    } else {
        return Ok((certificate, out));
    };
    Err(UsageError(refusal).into())
}

/// The key that an interrupted command left, or else a new one.
fn pending_key(file: &Path) -> anyhow::Result<SigningKey> {
    let text = muniment_io::draft::write_new(file, key_file::encode(&secret::random()?).as_bytes())
        .and_then(|_| muniment_io::read_small_text(file))
        .map_err(|error| UsageError(format!("cannot create {}: {error}; use --out", file.display())))?;
    let seed = key_file::decode(&text)
        .ok_or_else(|| UsageError(format!("{} is not an Ed25519 key: remove it", file.display())))?;
    Ok(SigningKey::from_seed(&seed))
}

fn binding(client: &Client, certificate: &Certificate, key: &SigningKey) -> anyhow::Result<CertificateBound> {
    let bureau = client.bureau().ok_or_else(|| {
        UsageError("the context names no bureau: use `muniment context set NAME --bureau NUMBER`".to_owned())
    })?;
    let fingerprint = certificate.fingerprint.0;
    Ok(CertificateBound {
        fingerprint: fingerprint.to_vec(),
        admission_key: key.public_key().to_bytes().to_vec(),
        valid: Some(certificate.valid),
        system: system(certificate),
        bureau: bureau.0,
        possession: possession::prove(key, &client.trust().ledger_id, bureau, &fingerprint).to_vec(),
        ..CertificateBound::default()
    })
}

/// A service's name, by which its member sees that a binding replaces an earlier one. An administrator's name
/// may be a person's, and so stays out of the ledger.
fn system(certificate: &Certificate) -> String {
    let system = format!("system:{}", certificate.name);
    let is_recorded = certificate.role() == Role::Client && Identifier::parse(&system).is_ok();

    if is_recorded { system } else { String::new() }
}

/// Appends a binding, unless the ledger already binds that key to that certificate. Returns its leaf.
async fn bind(client: &Client, body: CertificateBound) -> anyhow::Result<LeafIndex> {
    let submitter = Some(body.bureau);
    let refusal = match append(client, Body::CertificateBound(body.clone())).await {
        Err(error) if is_refused(&error) => error,
        appended => return appended,
    };

    let kinds = vec![i32::from(Kind::CertificateBound.number())];
    let filter = Some(RecordFilter { submitter, kinds, ..RecordFilter::default() });
    let mut bindings = std::pin::pin!(client.list(ListOptions { filter, ..ListOptions::default() }));

    while let Some(earlier) = bindings.try_next().await? {
        if let Some(Body::CertificateBound(bound)) = earlier.record.and_then(|record| record.body)
            && bound.fingerprint == body.fingerprint
            && bound.admission_key == body.admission_key
        {
            return Ok(earlier.leaf);
        }
    }
    Err(refusal)
}
