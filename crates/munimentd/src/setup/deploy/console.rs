//! The console's directory in the bureau's: its staff, its keys and its proxy's settings.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::Args;
use muniment_core::ActsFor;
use muniment_core::contact::is_address;
use muniment_core::tag::{TagKey, TagKeys, Year};
use muniment_io::tag_keys;
use muniment_io::tls::provider;
use muniment_peer::tls::{Role, certificates};
use rustls::sign::CertifiedKey;
use serde::Deserialize;
use toml::{Table, Value, toml};

use super::bridge::read_toml;
use super::generated::Files;
use super::plan::Plan;
use super::{Bureau, shipped, subject_keys};
use crate::secrets;
use crate::setup::{create_secret, files_in, issue, read_small, revoke, scope, write};

pub(crate) const DIR: &str = "console";
pub(crate) const KEYS: &str = "console/keys";
/// The certificate that browsers see.
pub(crate) const WEB_CERTIFICATE: &str = "console/web.pem";
const WEB_KEY: &str = "console/web.key";
const CLIENT_SECRET: &str = "console/client.secret";
const COOKIE_SECRET: &str = "console/cookie.secret";
const SETTINGS: &str = "console.toml";
const PROXY: &str = "oauth2-proxy.toml";
const SECRET_VARIABLE: &str = "OAUTH2_PROXY_CLIENT_SECRET";
const SOCKET: &str = "/run/muniment-console/console.sock";
const SECOND_PERSON: &str = "second_person";
const ROLES: [&str; 8] =
    ["reader", "responder", "grantor", "supervisor", "exporter", "applicant", "approver", "enquirer"];
/// Each deployment has keys for so many further years, because the console cannot write without one.
const YEARS_AHEAD: usize = 5;

/// A person's line below `[staff]`.
#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields)]
enum Rights {
    Unscoped(Vec<String>),
    Scoped { roles: Vec<String>, acts_for: Vec<String> },
}

/// The options that add the console. The files in its directory remember them.
#[derive(Debug, Args)]
pub(super) struct Options {
    /// Add the console for staff, at this address. The first time, also give the next three options, and
    /// OAUTH2_PROXY_CLIENT_SECRET in the environment.
    #[arg(long, value_name = "https://HOST")]
    console: Option<String>,
    /// The issuer of your OpenID Connect provider, which knows the console as the client muniment-console.
    #[arg(long, value_name = "URL", requires = "console")]
    console_issuer: Option<String>,
    /// The certificate chain for the console's address, which the staff's browsers trust (PEM).
    #[arg(long, value_name = "FILE", requires = "console_key")]
    console_certificate: Option<PathBuf>,
    /// That certificate's key.
    #[arg(long, value_name = "FILE", requires = "console_certificate")]
    console_key: Option<PathBuf>,
}

impl Options {
    pub(super) const fn adds(&self) -> bool {
        self.console.is_some()
    }
}

pub(crate) fn is_in(dir: &Path) -> bool {
    dir.join(DIR).join(SETTINGS).exists()
}

/// The secrets besides the tag keys. None without a console.
pub(crate) fn secrets(dir: &Path) -> impl Iterator<Item = PathBuf> {
    let names = [WEB_KEY, CLIENT_SECRET, "console/keys/index"];
    names.map(|name| dir.join(name)).into_iter().filter(|_| is_in(dir))
}

/// The port of an address such as `https://console.example`.
fn port(address: &str) -> anyhow::Result<u16> {
    let authority = address.strip_prefix("https://").unwrap_or_default().trim_end_matches('/');
    let with_port = [authority.to_owned(), format!("{authority}:443")]
        .into_iter()
        .find(|candidate| is_address(candidate));
    let port = with_port.and_then(|candidate| candidate.rsplit_once(':')?.1.parse().ok());
    port.with_context(|| {
        format!("the console's address {address:?} must be https://HOST or https://HOST:PORT")
    })
}

/// Creates the directory, or takes a renewed certificate. Adds the keys of further years.
pub(super) fn prepare(bureau: &Bureau<'_>, options: &Options) -> anyhow::Result<()> {
    let dir = bureau.dir;
    let file = bureau.dir.join(DIR).join(SETTINGS);

    match &options.console {
        None if !is_in(dir) => {
            ensure!(options.console_certificate.is_none(), "--console-certificate needs --console");
            return Ok(());
        }
        Some(address) if !is_in(dir) => return create(bureau, address, options),
        Some(address) => {
            let has = |name, key, value: &str| {
                anyhow::Ok(
                    read_toml(&dir.join(DIR).join(name))?.1.get(key).and_then(Value::as_str) == Some(value),
                )
            };
            ensure!(
                has(SETTINGS, "address", address)?,
                "the console has another address; edit {}",
                file.display()
            );

            let is_same = options
                .console_issuer
                .as_ref()
                .map_or(Ok(true), |issuer| has(PROXY, "oidc_issuer_url", issuer))?;
            ensure!(
                is_same,
                "the console has another issuer; edit {}, check every subject in [staff], and delete cookie.secret",
                file.with_file_name(PROXY).display()
            );
        }
        None => {}
    }

    take_certificate(dir, options)?;
    given_secret().iter().try_for_each(|secret| write(&dir.join(CLIENT_SECRET), secret))?;
    add_keys(bureau)
}

fn given_secret() -> Option<String> {
    std::env::var(SECRET_VARIABLE).ok().filter(|secret| !secret.trim().is_empty())
}

fn create(bureau: &Bureau<'_>, address: &str, options: &Options) -> anyhow::Result<()> {
    port(address)?;
    let dir = bureau.dir;
    let code = bureau.own.code.as_str();
    let issuer = options.console_issuer.as_deref().context("--console needs --console-issuer")?;
    ensure!(issuer.starts_with("https://"), "--console-issuer {issuer}: expected an HTTPS address");
    ensure!(options.console_certificate.is_some(), "--console needs --console-certificate and --console-key");
    let secret =
        given_secret().with_context(|| format!("--console needs {SECRET_VARIABLE} in the environment"))?;

    take_certificate(dir, options)?;
    write(&dir.join(CLIENT_SECRET), secret)?;
    add_keys(bureau)?;

    let proxy = toml! { oidc_issuer_url = issuer client_id = "muniment-console" };
    let about = "# Further settings of oauth2-proxy. They can name the .pem files in this directory.";
    write(&dir.join(DIR).join(PROXY), format!("{about}\n{proxy}"))?;

    let own = toml! { address = address contexts = "../contexts.toml" context = code socket = SOCKET keys = "keys" };
    let staff = format!(
        "# The roles are {}. Keep former staff, without roles.\n[staff]\n# \"SUBJECT\" = [\"responder\"]\n",
        ROLES.join(", ")
    );
    // This file is last: an interrupted run is repeated as a first one.
    write(&dir.join(DIR).join(SETTINGS), format!("{own}\n{staff}"))
}

fn take_certificate(dir: &Path, options: &Options) -> anyhow::Result<()> {
    let Some((chain, key)) = options.console_certificate.as_ref().zip(options.console_key.as_ref()) else {
        return Ok(());
    };

    let chain =
        certificates(chain).map_err(|why| anyhow!("--console-certificate {}: {why}", chain.display()))?;
    let wrong = |why: &dyn std::fmt::Display| anyhow!("--console-key {}: {why}", key.display());
    let private = muniment_io::pem::private_key(key).map_err(|why| wrong(&why))?;
    CertifiedKey::from_der(chain.clone(), private, &provider())
        .map_err(|why| wrong(&format_args!("it is not the key of that certificate ({why})")))?;

    write(&dir.join(WEB_KEY), read_small(key)?)?;
    write(
        &dir.join(WEB_CERTIFICATE),
        chain.iter().map(|der| muniment_core::pem::certificate(der)).collect::<String>(),
    )
}

fn add_keys(bureau: &Bureau<'_>) -> anyhow::Result<()> {
    let dir = bureau.dir.join(KEYS);
    let founding = bureau.roster.founding();
    let mut keys = if is_in(bureau.dir) {
        tag_keys::load(&dir).context("restore the console's keys: without them, nobody can tell who acted")?
    } else {
        std::fs::create_dir_all(&dir).with_context(|| format!("cannot create {}", dir.display()))?;
        TagKeys::new(&founding.origin, founding.suite, bureau.own.number)
    };

    let this_year = Year::of(muniment_io::now()).context("this machine's clock is past the year 9999")?;
    let listed: Vec<Year> = keys.years().collect();
    for year in missing_years(&listed, this_year) {
        tag_keys::add(&dir, &mut keys, year, &TagKey::new(secrets::random()?))?;
    }

    Ok(tag_keys::write_index(&dir, &keys)?)
}

/// This year and the next ones, with those between them and the listed years: an index may have no gap.
fn missing_years(listed: &[Year], this_year: Year) -> Vec<Year> {
    let years_from = |first| std::iter::successors(first, |year: &Year| year.next());

    let needed = years_from(Some(this_year)).take(1 + YEARS_AHEAD).chain(listed.iter().copied());
    let first = needed.clone().min();
    let last = needed.max();

    years_from(first).take_while(|year| Some(*year) <= last).filter(|year| !listed.contains(year)).collect()
}

/// Revokes the certificates with which a console that may not grant still could. Returns what to tell the
/// operator. Fails if the CA's key is not here to sign a list.
pub(super) fn revoke_clerks(bureau: &Bureau<'_>) -> anyhow::Result<Option<String>> {
    let copies = issue::valid_copies(bureau.dir, &bureau.own, "console", |id| id.role == Role::Clerk)?;
    revoke::replaced(bureau.dir, &copies, "console", "grant")
}

/// What a platform deploys.
pub(super) struct Deployed {
    /// The console's settings, with its context and its tag keys.
    pub(super) console: Files,
    /// The proxy's settings, with its certificate. It runs in their directory.
    pub(super) proxy: Files,
    /// The ports of the console's address, and of the provider's.
    pub(super) ports: [u16; 2],
}

/// `context` has the files of the console's context. Without `listen`, the proxy uses the address's port.
/// `subject_keys` is where the platform puts the citizens' tag keys, if the console gets them. `state` is a
/// directory that outlasts a restart.
pub(super) fn files(
    dir: &Path,
    mut context: Files,
    listen: Option<u16>,
    subject_keys: Option<&str>,
    state: &str,
) -> anyhow::Result<Deployed> {
    let (own, keys) = (dir.join(DIR), dir.join(KEYS));
    let (_, mut settings) = read_toml(&own.join(SETTINGS))?;
    let address = settings.get("address").and_then(Value::as_str).unwrap_or_default().to_owned();
    settings.extend(toml! { contexts = "contexts.toml" context = "console" socket = SOCKET keys = "." });
    settings.extend(subject_keys.map(|place| ("subject_keys".to_owned(), Value::from(place))));
    if settings.contains_key(SECOND_PERSON) {
        settings.insert("pending".to_owned(), format!("{state}/pending").into());
    }
    context.add(SETTINGS, settings.to_string());
    files_in(&keys)?.iter().try_for_each(|name| context.copy(name, &keys.join(name)))?;

    let mut proxy = Files::default();
    let public = port(&address)?;
    let mut names = files_in(&own)?;
    names.retain(|name| name.ends_with(".pem") && !name.contains('/') || name == "web.key");
    names.iter().try_for_each(|name| proxy.copy(name, &own.join(name)))?;
    let settings = proxy_settings(dir, &address, listen.unwrap_or(public))?;
    let issuer = settings.get("oidc_issuer_url").and_then(Value::as_str).unwrap_or_default();
    let provider = port(&issuer.splitn(4, '/').take(3).collect::<Vec<_>>().join("/")).unwrap_or(443);
    proxy.add(PROXY, settings.to_string());
    Ok(Deployed { console: context, proxy, ports: [public, provider] })
}

/// Refuses settings that the console could not follow under this plan. It runs before the plan is remembered,
/// so a refused choice changes no certificate.
pub(super) fn check(dir: &Path, plan: &Plan) -> anyhow::Result<()> {
    if !is_in(dir) {
        return Ok(());
    }

    let file = dir.join(DIR).join(SETTINGS);
    let (_, settings) = read_toml(&file)?;
    let certificate = scope::id_in(&dir.join(issue::CLIENTS).join("console.pem"));
    let limit = certificate.ok().and_then(|id| id.acts_for);
    check_settings(&settings, plan, limit.as_ref())
        .with_context(|| format!("cannot deploy {}", file.display()))?;

    if plan.console_lookups() {
        subject_keys::files(dir)?;
    }
    Ok(())
}

/// A mistake here would lock all staff out. `limit` is the scope of the console's certificate.
fn check_settings(settings: &Table, plan: &Plan, limit: Option<&ActsFor>) -> anyhow::Result<()> {
    ensure!(!settings.contains_key("subject_keys"), "remove `subject_keys`, which --console-lookups sets");
    ensure!(!settings.contains_key("pending"), "remove `pending`, which the deployment sets");

    let known = ["address", "contexts", "context", "socket", "keys", SECOND_PERSON, "staff"];
    if let Some(key) = settings.keys().find(|key| !known.contains(&key.as_str())) {
        bail!("{key:?} is no setting; list persons below [staff]");
    }

    let is_choice = |choice: &Value| matches!(choice.as_str(), Some("all" | "personal-data"));
    ensure!(
        settings.get(SECOND_PERSON).is_none_or(is_choice),
        "`{SECOND_PERSON}` is \"all\" or \"personal-data\""
    );

    for (subject, rights) in settings.get("staff").and_then(Value::as_table).into_iter().flatten() {
        ensure!(
            !subject.is_empty() && subject.trim() == subject,
            "{subject:?} is empty, or has a space at one end"
        );

        for role in checked_roles(subject, rights, limit)? {
            if let Some(option) = missing_option(&role, plan) {
                bail!(
                    "{subject:?} has the role {role}, which needs {option}; give that option, or remove the role"
                );
            }
        }
    }
    Ok(())
}

/// A person's roles. Fails if the console would refuse the person's line.
fn checked_roles(subject: &str, rights: &Value, limit: Option<&ActsFor>) -> anyhow::Result<Vec<String>> {
    let format = || {
        format!(
            "{subject:?} needs quotes, and a list in brackets of these roles: {}. For a department, write \
             {{ roles = [...], acts_for = [...] }}",
            ROLES.join(", ")
        )
    };

    let roles = match rights.clone().try_into().ok().with_context(format)? {
        Rights::Unscoped(roles) => roles,
        Rights::Scoped { roles, acts_for } => {
            let scope =
                ActsFor::new(acts_for).with_context(|| format!("correct `acts_for` of {subject:?}"))?;
            if let Some(limit) = limit.filter(|limit| !limit.includes(&scope)) {
                bail!("the console's certificate acts only for {limit}; narrow `acts_for` of {subject:?}");
            }
            ensure!(
                !roles.iter().any(|role| role == "supervisor"),
                "{subject:?} is a supervisor, who acts for the whole bureau; remove that role, or the scope"
            );
            roles
        }
    };

    ensure!(roles.iter().all(|role| ROLES.contains(&role.as_str())), format());
    Ok(roles)
}

/// The option that a staff role needs, unless the operator has chosen it.
fn missing_option(role: &str, plan: &Plan) -> Option<&'static str> {
    match role {
        "applicant" | "approver" if !plan.console_grants() => Some("--console-grants"),
        "enquirer" if !plan.console_lookups() => Some("--console-lookups"),
        _ => None,
    }
}

/// The shipped settings, the deployment's, and then the operator's.
fn proxy_settings(dir: &Path, address: &str, listen: u16) -> anyhow::Result<Table> {
    let mut settings: Table =
        shipped::starting_with("console/").map(|(_, text)| text).collect::<String>().parse()?;

    let secret = |name: &str| {
        let text = muniment_io::read_small_text(dir.join(name));
        anyhow::Ok(
            text.with_context(|| format!("cannot read {}", dir.join(name).display()))?.trim().to_owned(),
        )
    };
    create_secret(&dir.join(COOKIE_SECRET))?;

    // The proxy takes a key of 32 characters.
    let (client, cookie) =
        (secret(CLIENT_SECRET)?, String::from_iter(secret(COOKIE_SECRET)?.chars().take(32)));
    let upstream = format!("unix://{SOCKET}");
    let listen = format!(":{listen}");
    let callback = format!("{}/oauth2/callback", address.trim_end_matches('/'));

    settings.extend(toml! {
        client_secret = client
        cookie_secret = cookie
        redirect_url = callback
        upstreams = [upstream]
        http_address = "-"
        https_address = listen
        tls_cert_file = "web.pem"
        tls_key_file = "web.key"
    });

    settings.extend(read_toml(&dir.join(DIR).join(PROXY))?.1);
    Ok(settings)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_keys_leave_no_gap_however_long_ago_the_last_were_made() {
        let years = |first: u16, last: u16| Vec::from_iter((first..=last).filter_map(Year::new));
        let year = |number| Year::new(number).unwrap();
        let listed = years(2027, 2032);

        assert_eq!(missing_years(&[], year(2027)), listed);
        assert_eq!(missing_years(&listed, year(2027)), []);
        assert_eq!(missing_years(&listed, year(2035)), years(2033, 2040));
        assert_eq!(missing_years(&listed, year(2020)), years(2020, 2026));
    }
}
