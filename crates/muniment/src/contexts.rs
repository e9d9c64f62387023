//! Opens the context that the command line's options choose.

use std::path::{Path, PathBuf};
use std::time::Duration;

use muniment_admin::Certificate;
use muniment_client::contexts::{Context, Contexts, resolve, user_dir};
use muniment_client::{Client, Options};
use muniment_core::UnixMillis;
use muniment_io::{console, now, utc};

use crate::cli::Connection;

/// How long before an outside certificate expires every command says so.
const OUTSIDE_WARNING: Duration = Duration::from_hours(30 * 24);

pub(crate) fn file(connection: &Connection) -> anyhow::Result<PathBuf> {
    let default = || user_dir("XDG_CONFIG_HOME", ".config").map(|dir| dir.join("muniment/contexts.toml"));
    Ok(connection.config.clone().map_or_else(default, Ok)?)
}

/// The context that the options choose.
pub(crate) struct Chosen {
    /// The contexts file.
    pub(crate) file: PathBuf,
    pub(crate) name: String,
    pub(crate) context: Context,
}

impl Chosen {
    pub(crate) fn read(connection: &Connection) -> anyhow::Result<Self> {
        let file = file(connection)?;
        let contexts = Contexts::read(&file)?;
        let (name, context) = contexts.chosen(connection.context.as_deref(), &file)?;
        Ok(Self { file, name, context: context.clone() })
    }
}

/// Returns a client for the chosen context, and the path of its import key.
pub(crate) fn client(connection: &Connection) -> anyhow::Result<(Client, PathBuf)> {
    let Chosen { file, name, context } = Chosen::read(connection)?;
    warn_of_expiry(&resolve(&file, &context.certificate))?;

    let mut options = context.options(&file, &name)?;
    set_deadline(connection, &mut options);

    let client = context.client(&file, &options)?;

    let import_key = match &context.import_key {
        Some(key) => resolve(&file, key),
        None => options.identity.key.with_file_name(import_key_name(&client)),
    };
    Ok((client, import_key))
}

/// A department has a key of its own, because a key's holder can test guesses about the records that it wrote.
fn import_key_name(client: &Client) -> String {
    client.department_name().map_or_else(|| "import.key".to_owned(), |name| format!("{name}.import.key"))
}

/// An outside bureau has no member that would alert it, and its renewal needs a majority's approval.
fn warn_of_expiry(file: &Path) -> anyhow::Result<()> {
    let Ok(Certificate { outside: Some(_), valid, .. }) = Certificate::read(file) else { return Ok(()) };

    let left = Duration::from_millis(valid.to_ms.saturating_sub(now().0));
    if !left.is_zero() && left < OUTSIDE_WARNING {
        console::note(format_args!(
            "muniment: {} expires at {}: run `muniment outside request`, and have a majority admit the new \
             certificate",
            file.display(),
            utc(UnixMillis(valid.to_ms))
        ))?;
    }

    Ok(())
}

/// The certificate file of the context that `client` uses.
pub(crate) fn certificate(connection: &Connection) -> anyhow::Result<PathBuf> {
    let Chosen { file, context, .. } = Chosen::read(connection)?;
    Ok(resolve(&file, &context.certificate))
}

/// Applies `--deadline` to a client's options.
pub(crate) fn set_deadline(connection: &Connection, options: &mut Options) {
    // Without `--deadline`, fail fast, so that a mistyped address is noticed at once.
    options.retry.wait_for_ready = connection.deadline.is_some();
    if let Some(seconds) = connection.deadline {
        options.deadline = Duration::from_secs(seconds);
    }
}
