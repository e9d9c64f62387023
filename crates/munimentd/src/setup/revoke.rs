//! `munimentd setup revoke`. The previous list is the CA's database: each new list keeps all its entries.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{self, Path, PathBuf};

use anyhow::{Context as _, anyhow, ensure};
use muniment_core::founding::Founder;
use muniment_core::{Suite, pem};
use muniment_io::shell::quote;
use muniment_peer::tls::certificates;
use rcgen::{RevokedCertParams, SerialNumber};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{ParsedExtension, X509Extension};
use x509_parser::pem::Pem;
use x509_parser::time::ASN1Time;
use x509_parser::{parse_x509_certificate, parse_x509_crl};

use super::{
    CONFIG, DAYS, copy_config, issue, open_authority, own_founder, read_small, setting, settings, write,
};
use crate::config;

/// The directory with the lists of all bureaus.
pub(super) const DIR: &str = "crls";
/// The database of `openssl ca`, under the name that the manual gives it.
pub(super) const OPENSSL_DATABASE: &str = "revoked.txt";

/// The merged contents of earlier lists.
#[derive(Default)]
struct EarlierLists {
    /// The highest number of a list of this CA.
    number: Option<u64>,
    /// When each certificate was revoked, by its serial number.
    revoked: BTreeMap<Vec<u8>, ASN1Time>,
    /// The unexpired lists of the bureau's previous CAs, in PEM. Members need them until a replacement ends.
    of_other_cas: BTreeSet<String>,
}

pub(super) fn file_name(code: &str) -> String {
    format!("{code}.crl")
}

/// Issues a list, puts it in force in `dir`, and returns what to tell the operator. Fails without writing if
/// a certificate is not this CA's, or is the one that the member uses.
pub(super) fn run(dir: &Path, revoked: &[PathBuf], days: u16) -> anyhow::Result<String> {
    let name = file_name(&own_founder(dir)?.code);
    let count = issue_list(dir, revoked, days)?;

    let dir = path::absolute(dir)?;
    let mut lines = Vec::new();
    let list = dir.join(&name).display().to_string();
    lines.push(format!("wrote {list}, valid for {days} days; revoked certificates: {count}"));
    for config in [dir.join(CONFIG), dir.join(copy_config::REPLICA).join(CONFIG)] {
        lines.extend(enable(&config, &dir, &name)?);
    }

    lines.push(
        "once your member has it, the other members and the replicas fetch it\n\
         renew it before it expires, or your member refuses all your certificates"
            .to_owned(),
    );
    Ok(lines.join("\n"))
}

/// Revokes certificates that a deployment has replaced by narrower ones, and returns what to tell the operator.
/// `rights` is what they still can do. Fails if the CA's key is not here to sign a list.
pub(super) fn replaced(
    dir: &Path,
    copies: &[PathBuf],
    service: &str,
    rights: &str,
) -> anyhow::Result<Option<String>> {
    if copies.is_empty() {
        return Ok(None);
    }

    let names: Vec<String> = copies.iter().map(|copy| copy.display().to_string()).collect();
    let names = names.join(", ");
    ensure!(
        dir.join("ca.key").exists(),
        "the {service}'s earlier certificates can still {rights}, and ca.key is not here to revoke them. Run `muniment \
         certificate revoke` with this directory's contexts on each, and repeat this command: {names}"
    );

    let list = run(dir, copies, DAYS)?;
    Ok(Some(format!("revoked the {service}'s certificates that could {rights}: {names}\n{list}")))
}

/// Issues the bureau's list again if it is due, as [`run`] does. The list of a bureau's own CA is left alone.
pub(super) fn renew_due(dir: &Path, own: &Founder) -> anyhow::Result<Option<String>> {
    let text = read_small(&dir.join(DIR).join(file_name(&own.code))).unwrap_or_default();
    let validity = |pem: Pem| {
        let (_, list) = parse_x509_crl(&pem.contents).ok()?;
        Some(list.last_update().timestamp()..list.next_update()?.timestamp())
    };
    // The file may also have the older lists of previous CAs.
    let periods = Pem::iter_from_buffer(&text).map_while(Result::ok).filter_map(validity);
    let newest = periods.max_by_key(|period| period.start);
    let is_due = newest.is_some_and(|period| issue::is_due(&period)) && !issue::has_own_ca(dir, own);
    is_due.then(|| run(dir, &[], DAYS)).transpose()
}

/// Whether a certificate is on the bureau's list, or `muniment certificate revoke` has noted its key in `issued/`.
/// `file` is its path in the directory, without the extension.
pub(crate) fn is_revoked(dir: &Path, own: &Founder, file: &str) -> bool {
    let Ok(chain) = certificates(&dir.join(format!("{file}.pem"))) else { return false };
    let Ok((_, certificate)) = parse_x509_certificate(&chain[0]) else { return false };

    let key = Suite::Sha256.hash(&[certificate.public_key().raw]);
    if dir.join(format!("issued/{key}.revoked")).exists() {
        return true;
    }

    let lists_it = |block: Pem| {
        let Ok((_, list)) = parse_x509_crl(&block.contents) else { return false };
        let mut entries = list.iter_revoked_certificates();
        list.issuer() == certificate.issuer()
            && entries.any(|entry| entry.raw_serial() == certificate.raw_serial())
    };
    let lists = read_small(&dir.join(DIR).join(file_name(&own.code))).unwrap_or_default();
    Pem::iter_from_buffer(&lists).map_while(Result::ok).any(lists_it)
}

/// Writes the list into `dir` and into its [`DIR`], and returns how many certificates it revokes. Fails as
/// [`run`] does, and if an earlier list cannot be read.
pub(super) fn issue_list(dir: &Path, revoked: &[PathBuf], days: u16) -> anyhow::Result<usize> {
    let own = own_founder(dir)?;
    let authority = open_authority(dir, &own)?;
    // Without the lock, one of two concurrent commands could drop the other's revocations.
    let lock = File::open(dir.join("ca.key"))?;
    lock.lock().context("cannot lock ca.key")?;

    let (_, ca) = parse_x509_certificate(&own.contact.ca_certificate)?;
    let files = [dir.join(file_name(&own.code)), dir.join(DIR).join(file_name(&own.code))];
    let mut earlier = EarlierLists::default();
    for file in files.iter().filter(|file| file.exists()) {
        let about = || format!("cannot read the previous list {}; restore it from a copy", file.display());
        earlier.read(file, &ca).with_context(about)?;
    }
    ensure!(
        earlier.number.is_some() || !dir.join(OPENSSL_DATABASE).exists(),
        "{} shows that OpenSSL has issued lists for this CA; put the latest at {}, so that its certificates stay \
         revoked",
        dir.join(OPENSSL_DATABASE).display(),
        files[0].display()
    );

    for file in revoked {
        let serial =
            serial_of(file, &ca, dir).with_context(|| format!("cannot revoke {}", file.display()))?;
        earlier.revoked.entry(serial).or_insert_with(ASN1Time::now);
    }

    let entry = |(serial, time): (&Vec<u8>, &ASN1Time)| RevokedCertParams {
        serial_number: SerialNumber::from_slice(serial),
        revocation_time: time.to_datetime(),
        reason_code: None,
        invalidity_date: None,
    };
    let number = earlier.number.map_or(1, |number| number.saturating_add(1));
    let list = authority.revoke(earlier.revoked.iter().map(entry).collect(), number, days)?;

    let text: String = [list].into_iter().chain(earlier.of_other_cas).collect();
    // After a crash between the two, the next run reads both.
    files.iter().try_for_each(|file| write(file, &text))?;
    Ok(earlier.revoked.len())
}

fn serial_of(file: &Path, ca: &X509Certificate<'_>, dir: &Path) -> anyhow::Result<Vec<u8>> {
    let chain = certificates(file).map_err(|reason| anyhow!(reason))?;
    let (_, certificate) = parse_x509_certificate(&chain[0])?;

    ensure!(!certificate.is_ca(), "it is a CA's certificate; to get a new CA, replace the member");
    ensure!(
        certificate.verify_signature(Some(ca.public_key())).is_ok(),
        "this bureau's CA did not issue it; name a file in {}",
        dir.join("issued").display()
    );
    ensure!(
        !certificates(&dir.join("node.pem")).is_ok_and(|used| used[0] == chain[0]),
        "the member uses it, and would be cut off; first run `munimentd setup issue {}`",
        quote(dir.display())
    );

    Ok(certificate.raw_serial().to_vec())
}

/// Makes a configuration without its own `crls` read the lists of `dir`. Returns a message for the operator.
fn enable(config: &Path, dir: &Path, name: &str) -> anyhow::Result<Option<String>> {
    let Some(layers) = settings(config)? else { return Ok(None) };
    let lists = dir.join(DIR);
    if !layers.is_set("crls") {
        let line = setting("crls", &lists.display().to_string());
        write(config, [line.into_bytes(), read_small(config)?].concat())?;
        return Ok(Some(format!("set `crls` in {}", config.display())));
    }
    let written = [lists.join(name), dir.join(name), lists].map(|path| fs::canonicalize(path).ok());
    let is_read = config::crls(&layers)?.paths().any(|path| written.contains(&fs::canonicalize(path).ok()));
    Ok((!is_read).then(|| {
        format!("NOT YET IN FORCE: `crls` in {} names other files; put the list there", config.display())
    }))
}

impl EarlierLists {
    fn read(&mut self, file: &Path, ca: &X509Certificate<'_>) -> anyhow::Result<()> {
        let text = String::from_utf8_lossy(&read_small(file)?).replace('\u{feff}', "");
        let blocks: Vec<Pem> = Pem::iter_from_buffer(text.as_bytes()).collect::<Result<_, _>>()?;
        ensure!(!blocks.is_empty(), "it has no list in PEM");

        for block in blocks {
            let (_, list) = parse_x509_crl(&block.contents)?;
            if list.verify_signature(ca.public_key()).is_ok() {
                let number =
                    list.crl_number().map_or(Ok(0), u64::try_from).context("its number is too large")?;
                self.number = self.number.max(Some(number));
                let entries = list.iter_revoked_certificates();
                self.revoked
                    .extend(entries.map(|entry| (entry.raw_serial().to_vec(), entry.revocation_date)));
                continue;
            }

            let key = signing_key(list.extensions());
            ensure!(key.is_none() || key != signing_key(ca.extensions()), "its signature is invalid");
            if list.next_update().is_none_or(|end| end > ASN1Time::now()) {
                self.of_other_cas.insert(to_pem(&block.contents));
            }
        }

        Ok(())
    }
}

/// The ID of the key that signed a list or a self-signed certificate.
fn signing_key<'a>(extensions: &'a [X509Extension<'_>]) -> Option<&'a [u8]> {
    extensions.iter().find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::AuthorityKeyIdentifier(authority) => {
            authority.key_identifier.as_ref().map(|key| key.0)
        }
        ParsedExtension::SubjectKeyIdentifier(key) => Some(key.0),
        _ => None,
    })
}

fn to_pem(list: &[u8]) -> String {
    // The two differ only in their labels, and base64 has no space.
    pem::certificate(list).replace(" CERTIFICATE", " X509 CRL")
}
