//! `muniment tag`: the pseudonyms of persons, their keys, and what they find.

mod input;
mod keys;
mod lookups;
mod usage;

use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::{Args, Subcommand};
use muniment_client::tag::TagKeys;
use muniment_client::{Client, tag};
use muniment_core::UnixMillis;
use muniment_io::{UsageError, console, now};

use self::input::Input;
use super::follow_up::own_bureau;
use crate::cli::Connection;
use crate::exit::Exit;
use muniment_reader::time_input::first_time;

#[derive(Debug, Args)]
#[command(subcommand_negates_reqs = true)]
pub(crate) struct TagArguments {
    #[command(subcommand)]
    pub(super) command: Option<TagCommand>,
    /// The bureau's tag key directory.
    #[arg(long, value_name = "DIR", required = true)]
    keys: Option<PathBuf>,
    /// The start of the record's stated time, whose year in UTC selects the key. Default: now.
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    at: Option<UnixMillis>,
    #[command(flatten)]
    input: Input,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TagCommand {
    /// Create the context's bureau's keys for further years, and list the years. It calls no member.
    ///
    /// Run it each year, and back up the directory afterwards. It never replaces a key that is missing or was
    /// destroyed.
    Keys(keys::KeysArguments),
    /// Give this year and the later ones new keys, after a leak, and record that.
    ///
    /// New records get the new tags. The old keys stay, so that searches find the earlier records too. A search
    /// with a copy that lacks the new keys is refused.
    Replace(keys::ReplaceArguments),
    /// List who used one person's data, as far as this bureau can tell.
    ///
    /// Reads the person's identifier from stdin. Lists the accesses that concern the person, the uses of the
    /// person's licences, and what the search cannot cover. It first records the lookup in the ledger, and shows
    /// nothing if that fails.
    Usage(usage::UsageArguments),
    /// List who has looked persons up, with `tag usage` or in the console.
    ///
    /// With --keys, it reads a person's identifier from stdin, and lists only the lookups of that person.
    /// `muniment explore who` names the console's user behind a leaf.
    Lookups(lookups::LookupsArguments),
    /// Delete a past year's key, and record that. Its tags can then never be linked to persons again.
    Destroy(keys::DestroyArguments),
}

/// Prints the tag of each identifier on stdin. It needs no context.
pub(super) fn print(arguments: &TagArguments) -> anyhow::Result<Exit> {
    let persons = arguments.input.persons()?;
    let dir = arguments.keys.as_deref().unwrap_or(Path::new(""));
    let keys = load(dir)?;
    let time = arguments.at.unwrap_or_else(now);

    for person in persons {
        console::result(STANDARD.encode(keys.tag(&person?, time).map_err(|error| unusable(dir, &error))?))?;
    }
    Ok(Exit::Ok)
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    arguments: TagArguments,
) -> anyhow::Result<Exit> {
    match arguments.command {
        Some(_) if arguments.keys.is_some() || arguments.at.is_some() || arguments.input.exact => {
            Err(UsageError("put options after the command, as in `tag usage --keys DIR`".to_owned()).into())
        }
        Some(TagCommand::Keys(arguments)) => keys::create(client, &arguments),
        Some(TagCommand::Replace(arguments)) => Box::pin(keys::replace(client, &arguments)).await,
        Some(TagCommand::Usage(arguments)) => Box::pin(usage::run(connection, client, &arguments)).await,
        Some(TagCommand::Lookups(arguments)) => Box::pin(lookups::run(client, &arguments)).await,
        Some(TagCommand::Destroy(arguments)) => Box::pin(keys::destroy(client, &arguments)).await,
        None => print(&arguments),
    }
}

/// Reads a key directory, which must be that of the context's bureau.
pub(super) fn load_own(client: &Client, dir: &Path) -> Result<TagKeys, UsageError> {
    let keys = load(dir)?;
    keys.check_owner(client.trust(), own_bureau(client)?).map_err(|error| unusable(dir, &error))?;
    Ok(keys)
}

fn load(dir: &Path) -> Result<TagKeys, UsageError> {
    tag::load(dir).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => UsageError(format!(
            "{error}; name your tag key directory, or restore it from a backup. A bureau that has never had one \
             creates it with `muniment tag keys DIR --from YEAR`"
        )),
        _ => UsageError(error.to_string()),
    })
}

fn unusable(dir: &Path, why: &dyn std::fmt::Display) -> UsageError {
    UsageError(format!("{}: {why}", dir.display()))
}
