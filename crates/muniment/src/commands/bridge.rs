//! `muniment bridge`: arguments and output. `muniment-bridge` does the work.

use std::path::{Path, PathBuf};

use clap::Args;
use muniment_bridge::{Bridge, BridgeError, Config, Context};
use muniment_client::Client;
use muniment_io::{UsageError, console};
use muniment_log_parser::{Mapping, built_in};
use tokio::signal::unix::{SignalKind, signal};

use crate::cli::Connection;
use crate::contexts;
use crate::exit::Exit;

#[derive(Debug, Args)]
pub(crate) struct BridgeArguments {
    /// The bridge's configuration, in TOML.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Use each context's import key, or create it, although its bureau's earlier imports had another one.
    #[arg(long)]
    new_key: bool,
}

/// Runs the bridge until it fails or gets SIGTERM.
pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    key_file: &Path,
    arguments: BridgeArguments,
) -> anyhow::Result<Exit> {
    super::start_logging()?;
    let mut terminated = signal(SignalKind::terminate())?;
    let config = Config::read(&arguments.file).map_err(|error| UsageError(error.to_string()))?;
    let open = |name: Option<&str>| {
        let named = name.map(|name| Connection { context: Some(name.to_owned()), ..connection.clone() });
        let (client, import_key) =
            named.as_ref().map_or_else(|| Ok((client.clone(), key_file.to_owned())), contexts::client)?;
        let bureau = super::follow_up::own_bureau(&client)?;
        let certificate = contexts::certificate(named.as_ref().unwrap_or(connection))?;
        Ok(Context { client, bureau, certificate, import_key, is_new_key: arguments.new_key })
    };
    let bridge =
        Bridge::start(&config, &open, &read_mapping).await.map_err(|error| match error.downcast_ref() {
            Some(BridgeError::Config(what)) => {
                UsageError(format!("{}: {what}", arguments.file.display())).into()
            }
            _ => error,
        })?;
    for (name, address) in bridge.addresses() {
        console::result(format_args!("{name} {address}"))?;
    }

    tokio::select! {
        failed = bridge.wait() => Ok(failed.map(|()| Exit::Ok)?),
        _ = terminated.recv() => Ok(Exit::Ok),
    }
}

/// A file beside the configuration wins over a built-in mapping of that name.
fn read_mapping(dir: &Path, given: &Path) -> anyhow::Result<Mapping> {
    if dir.join(given).is_file() || built_in::text_of(given).is_err() {
        return Ok(Mapping::read(&dir.join(given))?);
    }
    crate::mapping::warn_of_placeholder(given)?;
    Ok(built_in::parse(given)?)
}
