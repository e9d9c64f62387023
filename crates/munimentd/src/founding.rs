//! Creates the founding file. Each bureau generates its node's keys and a founder file. One founding file,
//! the same on every member, is assembled from all founder files.

use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, bail};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use muniment_core::contact::Contact;
use muniment_core::founding::{FOUNDERS_MAX, Founder, Founding};
use muniment_core::identifier::Identifier;
use muniment_core::invitation::{JoinRequest, NodeEntry};
use muniment_core::note::VerifierKey;
use muniment_core::roster::Roster;
use muniment_core::trust::TrustFile;
use muniment_core::{BureauNumber, NodeId, RulesVersion, Suite};
use serde::{Deserialize, Serialize};

use crate::output::Outcome;
use crate::ticket::Ticket;
use crate::{own_ca, secrets, setup};

/// Name of a founder's file beside its keys.
pub(crate) const FOUNDER_FILE: &str = "founder.toml";
/// Name of the join request beside the keys.
pub(crate) const JOIN_REQUEST: &str = "join-request";
/// Name of the trust file beside the founding file.
pub(crate) const TRUST_FILE: &str = "trust.json";

/// What a bureau states about itself and the ledger.
#[derive(Clone, Debug, Args)]
pub(crate) struct BureauArguments {
    /// The ledger's origin: a name that the founders agree on, such as anhui.example/ledger/2026. It must be
    /// unique, because it identifies the ledger in receipts.
    #[arg(long)]
    pub(crate) origin: String,
    /// The ledger's hash suite: blake3, sha256 or sm3.
    #[arg(long, value_parser = suite)]
    pub(crate) suite: Suite,
    /// The bureau's code: lower-case letters, digits, dots and hyphens.
    #[arg(long)]
    pub(crate) code: String,
    /// The bureau's region with its scheme, such as gbt2260:340100.
    #[arg(long)]
    pub(crate) region: String,
    /// The bureau's official code with its scheme, such as uscc:91350100M000100Y43. No other bureau can then
    /// record decisions under that code.
    #[arg(long)]
    pub(crate) official_code: Option<String>,
    /// The bureau's SPIFFE trust domain.
    #[arg(long)]
    pub(crate) trust_domain: String,
    /// The host:port at which other members reach the node.
    #[arg(long)]
    pub(crate) peer_address: String,
    /// The host:port at which clients reach the node.
    #[arg(long)]
    pub(crate) client_address: String,
}

/// Arguments of `munimentd keys`.
#[derive(Debug, Args)]
pub(crate) struct KeysArguments {
    #[command(flatten)]
    pub(crate) bureau: BureauArguments,
    /// The bureau's root CA certificate (PEM). Of a chain, the root is kept.
    #[arg(long)]
    pub(crate) ca: PathBuf,
    /// The member's certificate (PEM), to check now that the other members will accept it.
    #[arg(long)]
    pub(crate) certificate: Option<PathBuf>,
    /// Output directory for the keys, founder.toml and join-request. Created if missing. The ticket with which
    /// the keys bootstrap a ledger, once, is written beside it as OUT.ticket.
    #[arg(long)]
    pub(crate) out: PathBuf,
    /// Keep the keys that --out has, and only write the two public files again. For replacing a member that
    /// has lost its disk but not its keys.
    #[arg(long)]
    pub(crate) reuse: bool,
}

/// Arguments of `munimentd founding`.
#[derive(Debug, Args)]
pub(crate) struct FoundingArguments {
    /// The ledger's origin, as given to `munimentd keys`.
    #[arg(long)]
    pub(crate) origin: String,
    /// The ledger's hash suite: blake3, sha256 or sm3.
    #[arg(long, value_parser = suite)]
    pub(crate) suite: Suite,
    /// The founding file to write. The trust file for verifying receipts, trust.json, is written beside it.
    #[arg(long)]
    pub(crate) out: PathBuf,
    /// The rules version with which the ledger starts. Use an earlier one only if a founder's build needs it.
    #[arg(long, default_value_t = RulesVersion::NEWEST.0, value_parser = clap::value_parser!(u8).range(1..=i64::from(RulesVersion::NEWEST.0)))]
    pub(crate) rules: u8,
    /// The founder files. Their order assigns the node IDs and bureau numbers, starting at 1. There
    /// are at most 16; further bureaus join by invitation.
    #[arg(required = true)]
    pub(crate) founders: Vec<PathBuf>,
}

/// A bureau's contribution to the founding file. It contains no secrets.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct FounderFile {
    code: String,
    region: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    official_code: Option<String>,
    trust_domain: String,
    peer_address: String,
    client_address: String,
    cosigning_key: String,
    admission_key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    log_key: Option<String>,
    /// DER in base64.
    ca_certificate: String,
}

pub(crate) fn suite(name: &str) -> Result<Suite, String> {
    Suite::from_name(name).ok_or_else(|| format!("{name:?} is not blake3, sha256 or sm3"))
}

#[derive(Serialize)]
struct KeysOutput {
    founder_file: String,
    join_request: String,
    fingerprint: String,
}

/// What an operator needs to know about a node's new keys.
pub(crate) struct NewKeys {
    pub(crate) fingerprint: String,
    /// A remark about the CA certificate.
    remark: Option<String>,
}

impl NewKeys {
    /// The result of a command that wrote the keys to `dir`.
    pub(crate) fn outcome(self, dir: &Path) -> Outcome {
        let fields = KeysOutput {
            founder_file: dir.join(FOUNDER_FILE).display().to_string(),
            join_request: dir.join(JOIN_REQUEST).display().to_string(),
            fingerprint: self.fingerprint,
        };
        Outcome::with_message(self.remark.unwrap_or_default(), fields)
    }
}

/// Makes a node's keys, its founder file and its join request. Fails if keys are there already, or the result
/// would not be valid in a founding file.
pub(crate) fn make_keys(arguments: &KeysArguments) -> anyhow::Result<NewKeys> {
    let bureau = &arguments.bureau;
    let BureauArguments { origin, suite, code, .. } = bureau;
    let (ca_certificate, remark) = own_ca::root(&arguments.ca)?;
    let (keys, mut files) = if arguments.reuse {
        (secrets::load(&arguments.out, origin, code, *suite)?, secrets::Files::new())
    } else {
        secrets::generate(origin, code, *suite)?
    };

    let file = FounderFile {
        code: code.clone(),
        region: bureau.region.clone(),
        official_code: bureau.official_code.clone(),
        trust_domain: bureau.trust_domain.clone(),
        peer_address: bureau.peer_address.clone(),
        client_address: bureau.client_address.clone(),
        cosigning_key: keys.cosigning.verifier_key().to_string(),
        admission_key: STANDARD.encode(keys.admission.public_key().to_bytes()),
        log_key: keys.log.as_ref().map(|key| key.verifier_key().to_string()),
        ca_certificate: STANDARD.encode(&ca_certificate),
    };

    // Validate it as the only founder of a founding file, before anyone relies on it.
    let founding = Founding {
        origin: origin.clone(),
        suite: *suite,
        rules: RulesVersion::NEWEST,
        founders: vec![founder(&file, 1)?],
    };
    founding.validate()?;
    if let Some(certificate) = &arguments.certificate {
        own_ca::check_member_certificate(certificate, &founding.founders[0])?;
    }

    files.push((FOUNDER_FILE, toml::to_string(&file).context("cannot write the founder file")?));
    let request = JoinRequest::sign(origin, *suite, founder(&file, 1)?, &keys.admission)?;
    files.push((JOIN_REQUEST, request.to_string()));

    if arguments.reuse {
        files.iter().try_for_each(|(name, text)| setup::write(&arguments.out.join(name), text))?;
    } else {
        secrets::write_new(&arguments.out, &files)?;
        Ticket::create(&arguments.out)?;
    }

    Ok(NewKeys { fingerprint: request.fingerprint(), remark })
}

/// Writes a founding file and its trust file. Returns the ledger ID as text.
pub(crate) fn assemble(arguments: &FoundingArguments) -> anyhow::Result<String> {
    let count = arguments.founders.len();
    if count > FOUNDERS_MAX {
        bail!(
            "{count} founder files, but a ledger has at most {FOUNDERS_MAX} founders; found it with that many, \
             and add the others with `muniment member invite`"
        );
    }

    let founders: anyhow::Result<Vec<Founder>> = arguments
        .founders
        .iter()
        .zip(1..)
        .map(|(path, number)| {
            let founder = read_founder(path, number)?;
            own_ca::check_usable(&founder.contact.ca_certificate)
                .with_context(|| format!("CA certificate in {}", path.display()))?;
            Ok(founder)
        })
        .collect();

    let founding = Founding {
        origin: arguments.origin.clone(),
        suite: arguments.suite,
        rules: RulesVersion(arguments.rules),
        founders: founders?,
    };
    founding.validate().map_err(|error| {
        anyhow!("{error}; create each founder file with this origin and suite, and list it once")
    })?;

    let trust = arguments.out.with_file_name(TRUST_FILE);
    for path in [&trust, &arguments.out] {
        if path.exists() {
            bail!(
                "{} already exists, and founding and trust files are never overwritten; if the ledger is not \
                 bootstrapped yet, move both away",
                path.display()
            );
        }
    }

    let write = |path: &Path, bytes: &[u8]| {
        fs::write(path, bytes).with_context(|| format!("cannot write {}", path.display()))
    };
    let written = write(&trust, TrustFile::of_founding(&founding).to_json().as_bytes())
        .and_then(|()| write(&arguments.out, &founding.encode()));
    if written.is_err() {
        // Remove both, so that a leftover file does not block the next attempt.
        [&trust, &arguments.out].iter().for_each(|path| drop(fs::remove_file(path)));
    }

    written.map(|()| founding.ledger_id().to_string())
}

/// Reads a founder file, for the founder at a position from 1.
pub(crate) fn read_founder(path: &Path, number: u32) -> anyhow::Result<Founder> {
    let text =
        muniment_io::read_small_text(path).with_context(|| format!("cannot read {}", path.display()))?;
    let file = toml::from_str(&text).with_context(|| format!("{}: not a founder file", path.display()))?;
    founder(&file, number).with_context(|| path.display().to_string())
}

/// Reads a founding file, an invitation file or a roster.
pub(crate) fn read(path: &Path) -> anyhow::Result<Roster> {
    let bytes = muniment_io::read_small(path, muniment_core::roster::ROSTER_BYTES_MAX)
        .with_context(|| format!("cannot read {}", path.display()))?;
    Roster::decode(&bytes).with_context(|| path.display().to_string())
}

/// Fails if the roster has no such node.
pub(crate) fn node_of(roster: &Roster, node: NodeId) -> anyhow::Result<&NodeEntry> {
    roster.node(node).with_context(|| {
        let count = roster.nodes().count();
        format!("the founding file has no node {node}: it has {count}; for a node that joins, use its invitation file")
    })
}

fn founder(file: &FounderFile, number: u32) -> anyhow::Result<Founder> {
    let key = |text: &str| VerifierKey::parse(text).with_context(|| format!("verifier key {text:?}"));
    let admission_key = STANDARD.decode(&file.admission_key).context("admission_key: not base64")?;

    // The file format accepts any text, so check it here: a ledger cannot change it later.
    Identifier::parse(&file.region).with_context(|| format!("region {:?}", file.region))?;
    for address in [&file.peer_address, &file.client_address] {
        let host = address.rsplit_once(':').map_or("", |(host, _)| host.trim_matches(['[', ']']));
        if host.parse().is_ok_and(|host: IpAddr| host.is_unspecified()) {
            bail!(
                "{address} is not an address that others can connect to; give the member's host name or IP \
                 address"
            );
        }
    }

    Ok(Founder {
        number: BureauNumber(number),
        code: file.code.clone(),
        region: file.region.clone(),
        official_code: file.official_code.clone(),
        node_id: NodeId(number.into()),
        cosigning_key: key(&file.cosigning_key)?,
        admission_key: admission_key.try_into().map_err(|_| anyhow!("admission_key: not 32 bytes"))?,
        log_key: file.log_key.as_deref().map(key).transpose()?,
        contact: Contact {
            trust_domain: file.trust_domain.clone(),
            peer_address: file.peer_address.clone(),
            client_address: file.client_address.clone(),
            ca_certificate: STANDARD.decode(&file.ca_certificate).context("ca_certificate: not base64")?,
        },
    })
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, KeyPair};
    use x509_parser::time::ASN1Time;

    use super::*;

    #[test]
    fn a_ca_with_openssl_s_default_30_days_is_refused() {
        for (days, is_usable) in [(30, false), (400, true)] {
            let mut params = CertificateParams::default();
            params.not_after = ASN1Time::now().to_datetime() + std::time::Duration::from_secs(days * 86_400);
            let certificate =
                params.self_signed(&KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap()).unwrap();
            assert_eq!(own_ca::check_usable(certificate.der()).is_ok(), is_usable, "{days} days");
        }
    }
}
