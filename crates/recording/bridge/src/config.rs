//! The bridge's configuration file.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::check::Mark;
use crate::envelope::Envelope;
use crate::error::BridgeError;

/// A parsed configuration.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The directory that relative paths start from.
    #[serde(skip)]
    pub(crate) dir: PathBuf,
    pub(crate) state: Option<PathBuf>,
    pub(crate) intake: Option<IntakeConfig>,
    pub(crate) check: Option<CheckConfig>,
    pub(crate) permits: Option<PermitsConfig>,
    pub(crate) internal: Option<InternalConfig>,
    #[serde(default)]
    pub(crate) sources: BTreeMap<String, SourceConfig>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct IntakeConfig {
    pub(crate) listen: SocketAddr,
    pub(crate) certificate: Option<PathBuf>,
    pub(crate) key: Option<PathBuf>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PermitsConfig {
    pub(crate) listen: SocketAddr,
    pub(crate) certificate: Option<PathBuf>,
    pub(crate) key: Option<PathBuf>,
    pub(crate) token_file: PathBuf,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CheckConfig {
    pub(crate) listen: SocketAddr,
    pub(crate) max_lag_ms: Option<NonZeroU64>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct InternalConfig {
    pub(crate) listen: SocketAddr,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SourceConfig {
    /// The context in whose name the source's rows are checked and recorded. By default, the command's.
    pub(crate) context: Option<String>,
    pub(crate) mapping: PathBuf,
    pub(crate) terminal: Option<String>,
    pub(crate) token_file: Option<PathBuf>,
    pub(crate) tag_keys: Option<PathBuf>,
    #[serde(default)]
    pub(crate) envelope: Envelope,
    /// The leaves for the mapping's `cite` sources.
    #[serde(default)]
    pub(crate) cite: BTreeMap<String, u64>,
    pub(crate) check: Option<SourceCheckConfig>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SourceCheckConfig {
    /// Required. It is optional here only so that its absence gets an error with the line to add.
    mode: Option<Mode>,
    /// The field of the log row that is filled with the route.
    pub(crate) route: String,
    /// The other fields of the log row, each with the request header that fills it.
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) gateway: Gateway,
    #[serde(default)]
    pub(crate) allow_in_paths: Vec<Mark>,
    /// A table of each route's provider and data set.
    pub(crate) routes: Option<PathBuf>,
    /// A table of each account's party.
    pub(crate) accounts: Option<PathBuf>,
}

/// The kind of gateway, which decides where the check finds the caller's URI.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Gateway {
    /// The caller's URI is in `X-Forwarded-Uri`.
    #[default]
    Nginx,
    /// As `Nginx`, and the check also generates the request's ID.
    Traefik,
    /// The caller's URL is in `X-Original-URL`.
    IngressNginx,
    /// The caller's path follows the route.
    Envoy,
}

/// Whether a check's decision affects the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Mode {
    Observe,
    Enforce,
}

impl SourceCheckConfig {
    /// The mode. It has no default: one mode serves revoked consumers, and the other can stop a gateway.
    pub(crate) const fn mode(&self) -> Result<Mode, &'static str> {
        match self.mode {
            Some(mode) => Ok(mode),
            None => {
                Err("is required: to refuse requests that no grant covers, add `mode = \"enforce\"` beside \
                         `route`, or `check.mode = \"enforce\"` beside `check.route`. To serve every \
                         request, even a revoked consumer's, add `mode = \"observe\"`")
            }
        }
    }
}

impl Config {
    /// Reads a configuration file.
    ///
    /// # Errors
    /// If the file is unreadable or invalid.
    pub fn read(file: &Path) -> Result<Self, BridgeError> {
        let text =
            muniment_io::read_small_text(file).map_err(|error| BridgeError::config(file.display(), error))?;
        let config = Self::parse(&text).map_err(|error| BridgeError::config(file.display(), error))?;
        Ok(Self { dir: file.parent().unwrap_or(Path::new(".")).to_owned(), ..config })
    }

    fn parse(text: &str) -> Result<Self, BridgeError> {
        let config: Self = toml::from_str(text).map_err(|error| BridgeError::Config(error.to_string()))?;
        let refuse = |key: &str, what: &str| Err(BridgeError::config(key, what));

        if let Some(IntakeConfig { listen, certificate, key }) = &config.intake {
            check_tls("intake", *listen, [certificate, key])?;
            if config.state.is_none() {
                return refuse("state", "the intake needs a directory of its own: set one");
            }
        }

        if let Some(PermitsConfig { listen, certificate, key, .. }) = &config.permits {
            check_tls("permits", *listen, [certificate, key])?;
        }

        match &config.check {
            None if config.intake.is_none() && config.permits.is_none() => {
                return refuse("intake", "set `intake.listen`, `check.listen` or `permits.listen`");
            }
            Some(check) if !check.listen.ip().is_loopback() => {
                let what = "the check has no authentication: listen on 127.0.0.1, beside the gateway";
                return refuse("check.listen", what);
            }
            Some(_) if config.sources.values().all(|source| source.check.is_none()) => {
                return refuse("check.listen", "no source has a `check`: add one, or remove this listener");
            }
            _ => {}
        }

        if config.sources.is_empty() && config.intake.is_some() {
            return refuse("sources", "add a table [sources.NAME] with a `mapping`");
        }
        for (name, source) in &config.sources {
            if let Some(Err(what)) = source.check.as_ref().map(SourceCheckConfig::mode) {
                return refuse(&format!("sources.{name}.check.mode"), what);
            }
        }

        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        let is_valid = |name: &String| (1..=64).contains(&name.len()) && name.bytes().all(is_plain);
        // A context's name is used as the name of a directory.
        let is_context = |name: &String| !name.starts_with('.') && is_valid(&name.replace('.', "-"));
        if let Some((name, _)) =
            config.sources.iter().find(|(_, source)| !source.context.iter().all(is_context))
        {
            return refuse(
                &format!("sources.{name}.context"),
                "use 1 to 64 ASCII letters, digits, `-`, `_` or `.`",
            );
        }

        match config.sources.keys().find(|name| !is_valid(name)) {
            Some(name) => {
                refuse(&format!("sources.{name:?}"), "use 1 to 64 ASCII letters, digits, `-` or `_`")
            }
            None => Ok(config),
        }
    }
}

/// Refuses a listener at which tokens would cross the network unprotected.
fn check_tls(
    name: &str,
    listen: SocketAddr,
    [certificate, key]: [&Option<PathBuf>; 2],
) -> Result<(), BridgeError> {
    if certificate.is_some() != key.is_some() {
        return Err(BridgeError::config(name, "set both `certificate` and `key`, or neither"));
    }

    if key.is_none() && !listen.ip().is_loopback() {
        let what = format!(
            "tokens would cross the network in plain text: set `{name}.certificate` and `{name}.key`, or listen on \
             127.0.0.1"
        );
        return Err(BridgeError::config(format!("{name}.listen"), what));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALID: &str = "state = 's'\nintake.listen = '127.0.0.1:1'\ncheck.listen = '[::1]:2'\n\
                         [sources.api]\nmapping = 'm'\ncheck.route = 'r'\ncheck.mode = 'enforce'";

    #[test]
    fn a_configuration_that_is_unsafe_or_mistyped_is_refused_with_its_key() {
        Config::parse(VALID).unwrap();
        for (from, to, expected) in [
            ("127.0.0.1", "0.0.0.0", "intake.listen: tokens would"),
            (
                "state = 's'",
                "state = 's'\npermits = { listen = '[::]:3', token_file = 't' }",
                "permits.listen: tokens would",
            ),
            ("state = 's'", "permits.listen = '[::1]:3'", "missing field `token_file`"),
            ("[::1]", "[::]", "check.listen: the check has no authentication"),
            ("state = 's'", "", "state: the intake needs"),
            ("state = 's'", "intake.key = 'k'", "intake: set both"),
            ("check.route = 'r'\ncheck.mode = 'enforce'", "", "check.listen: no source has"),
            ("check.mode = 'enforce'", "", "sources.api.check.mode: is required"),
            ("sources.api", "sources.'../a'", "sources.\"../a\": use 1 to 64"),
            ("route = 'r'", "rout = 'r'", "unknown field `rout`"),
            ("mapping = 'm'", "mapping = 'm'\ncontext = '..'", "sources.api.context: use 1 to 64"),
            ("'enforce'", "'enforcing'", "unknown variant `enforcing`"),
            ("route = 'r'", "allow_in_paths = ['..']", "unknown variant `..`, expected one of `//`"),
        ] {
            let error = Config::parse(&VALID.replace(from, to)).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
