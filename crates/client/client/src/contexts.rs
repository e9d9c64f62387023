//! Contexts: named sets of endpoints and credentials, like kubectl's. Only the command line edits them.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use muniment_core::BureauNumber;
use muniment_io::UsageError;
use muniment_io::draft::{Draft, Readers};
use serde::{Deserialize, Serialize};

use crate::{Authority, Client, IdentityFiles, Options, OptionsError};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Contexts {
    /// The context to use when `--context` is not given.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub current: Option<String>,
    #[serde(default)]
    pub contexts: BTreeMap<String, Context>,
}

/// The settings for calling one ledger. Paths are relative to the directory of the contexts file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Context {
    /// Members, `host:port`.
    pub endpoints: Vec<String>,
    /// The caller's certificate chain.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// The bureaus' CAs.
    pub authorities: Vec<ContextAuthority>,
    pub trust: PathBuf,
    /// Where verified checkpoints are kept. Default: the user's state directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<PathBuf>,
    /// Where `muniment finding watch` keeps findings and totals for other commands.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store: Option<PathBuf>,
    /// The bureau's import key. Default: `import.key`, or a department's `NAME.import.key`, beside `key`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub import_key: Option<PathBuf>,
    /// The bound key that signs writes for other bureaus' members.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub admission_key: Option<PathBuf>,
    /// The secret from which stream records' blinds are derived. Default: `stream.key` beside `key`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stream_key: Option<PathBuf>,
    /// The bureau in whose name records are submitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bureau: Option<u32>,
    /// For a bureau without a member: the trust domain of the member whose word it takes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trusted_member: Option<String>,
    /// Whether receipts omit the handovers up to the trust file's last epoch.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub short_receipts: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ContextAuthority {
    /// The CA's trust domain. Default: that of the caller's own certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trust_domain: Option<String>,
    pub ca: PathBuf,
}

/// A directory of the XDG base directory specification.
pub fn user_dir(variable: &str, below_home: &str) -> Result<PathBuf, UsageError> {
    let set = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let found = set(variable).or_else(|| set("HOME").map(|home| home.join(below_home)));
    found.ok_or_else(|| {
        UsageError(format!("neither {variable} nor HOME is an absolute path: pass --config FILE"))
    })
}

/// Resolves a path in the contexts file `file`.
#[must_use]
pub fn resolve(file: &Path, path: &Path) -> PathBuf {
    file.parent().unwrap_or(Path::new(".")).join(path)
}

impl Contexts {
    /// Reads the file. A missing file means no contexts.
    pub fn read(file: &Path) -> Result<Self, UsageError> {
        let text = match muniment_io::read_small_text(file) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self::default()),
            Err(error) => return Err(UsageError(format!("read {}: {error}", file.display()))),
        };
        toml::from_str(&text).map_err(|error| UsageError(format!("{}: {error}", file.display())))
    }

    /// Writes the file atomically.
    pub fn write(&self, file: &Path) -> io::Result<()> {
        let write = || {
            file.parent().into_iter().try_for_each(std::fs::create_dir_all)?;
            let text = toml::to_string_pretty(self).map_err(io::Error::other)?;
            let mut draft = Draft::create(file, Readers::Owner)?;
            draft.write_all(text.as_bytes())?;
            draft.finish()
        };
        write().map_err(|error| io::Error::new(error.kind(), format!("write {}: {error}", file.display())))
    }

    /// Returns the context called `name`, or else the current one, with its name.
    pub fn chosen(&self, name: Option<&str>, file: &Path) -> Result<(String, &Context), UsageError> {
        let name = name.or(self.current.as_deref()).ok_or_else(|| {
            let hint = "create one with `muniment context set`, or pass --config FILE";
            UsageError(format!("{} has no current context: {hint}", file.display()))
        })?;

        let found = self.contexts.get(name);
        let found = found.ok_or_else(|| {
            let known: Vec<&str> = self.contexts.keys().map(String::as_str).collect();
            UsageError(format!(
                "{} has no context {name:?}; its contexts are: {}",
                file.display(),
                known.join(", ")
            ))
        })?;

        Ok((name.to_owned(), found))
    }
}

impl Context {
    /// The options of the context `name` in the contexts file `file`.
    pub fn options(&self, file: &Path, name: &str) -> Result<Options, UsageError> {
        let at = |path: &Path| resolve(file, path);
        let identity = IdentityFiles { certificate: at(&self.certificate), key: at(&self.key) };
        let authority = |entry: &ContextAuthority| Authority {
            trust_domain: entry.trust_domain.clone(),
            ca: at(&entry.ca),
        };
        let authorities = self.authorities.iter().map(authority).collect();
        let mut options = Options::new(self.endpoints.clone(), identity, authorities, at(&self.trust));
        options.state_dir = Some(match &self.state {
            Some(state) => at(state),
            None => crate::options::default_state_dir()?.join(name),
        });
        options.bureau = self.bureau.map(BureauNumber);
        Ok(options)
    }

    /// A client with these options, and with the context's admission key if it has one.
    pub fn client(&self, file: &Path, options: &Options) -> Result<Client, OptionsError> {
        let client = match &self.admission_key {
            Some(key) => Client::with_admission_key(options, &resolve(file, key))?,
            None => Client::new(options)?,
        };

        if let Some(trust_domain) = &self.trusted_member {
            client.trust_member(trust_domain)?;
        }
        if self.short_receipts {
            client.request_short_receipts();
        }
        Ok(client)
    }
}

impl Client {
    /// As [`Self::new`], for a context that `muniment context set` wrote. `None` is the file's current one.
    ///
    /// # Errors
    /// [`OptionsError`] names the file or the option.
    ///
    /// # Examples
    /// ```no_run
    /// let client = muniment_client::Client::from_context("contexts.toml".as_ref(), Some("gateway"))?;
    /// # Ok::<(), muniment_client::OptionsError>(())
    /// ```
    pub fn from_context(file: &Path, name: Option<&str>) -> Result<Self, OptionsError> {
        let invalid = |UsageError(reason)| OptionsError::File { file: file.to_owned(), reason };
        let contexts = Contexts::read(file).map_err(invalid)?;
        let (name, context) = contexts.chosen(name, file).map_err(invalid)?;
        context.client(file, &context.options(file, &name).map_err(invalid)?)
    }
}
