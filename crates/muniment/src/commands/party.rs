//! `muniment party`: the names that a majority assigns to a bureau.

mod file;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::bail;
use clap::{ArgGroup, Args, Subcommand};
use muniment_admin::party_change::holdings;
use muniment_client::Client;
use muniment_core::parties::{ENTRIES_MAX, Entry, list_name};
use muniment_core::v1::record::Body;
use muniment_core::v1::{VocabularyAdopted, Word};
use muniment_core::{BureauNumber, RulesVersion, personal_data, spelling};
use muniment_findings::Table;
use muniment_io::shell::quote;
use muniment_io::{UsageError, console};
use muniment_proto::v1::count_holdings_request::Of;
use muniment_reader::{Bureaus, Parties};
use serde::Serialize;

use super::{proposal, sheet};
use crate::cli::RowsFormat;
use crate::commands::stale;
use crate::exit::{Exit, Missing};
use crate::options::OutputFormat;
use crate::rows::print_sorted;

/// The longest title in bytes, as for any vocabulary label.
const TITLE_BYTES_MAX: usize = 256;

#[derive(Debug, Subcommand)]
pub(crate) enum PartyCommand {
    /// List the names that are assigned to bureaus, with their titles.
    List(ListArguments),
    /// Propose to assign names to a bureau, or to change their titles. Requires an administrator's
    /// certificate.
    ///
    /// The bureau then alone publishes, grants, applies and issues in those names, takes over what others
    /// recorded in them, and reads the records that name them. The other bureaus run
    /// `muniment proposal approve`.
    Add(AddArguments),
    /// Propose to take names off a bureau's list. Requires an administrator's certificate.
    Remove(RemoveArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Only this bureau's list, by name or number.
    #[arg(value_name = "BUREAU")]
    owner: Option<String>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("source").required(true).multiple(true)))]
#[command(override_usage = "muniment party add [OPTIONS] <BUREAU> [NAME]...")]
pub(crate) struct AddArguments {
    /// The bureau that is to own the names, by name or number.
    #[arg(value_name = "BUREAU")]
    owner: String,
    /// A name as SCHEME:VALUE, or a prefix such as 'org:hefei-*'.
    #[arg(value_name = "NAME", group = "source")]
    names: Vec<String>,
    /// A human-readable title for the names given as arguments.
    #[arg(long, requires = "names")]
    title: Option<String>,
    /// A CSV file with the columns `name` and `title`.
    #[arg(long, value_name = "FILE", group = "source")]
    file: Option<PathBuf>,
    /// Add a suspended bureau's own names, its list, and the other names in which it has something in force.
    #[arg(long, value_name = "BUREAU", group = "source")]
    successor_of: Option<String>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct RemoveArguments {
    /// The bureau that owns the names, by name or number.
    #[arg(value_name = "BUREAU")]
    owner: String,
    /// A name or a prefix, as `muniment party list` prints it.
    #[arg(value_name = "NAME", required = true)]
    names: Vec<String>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

/// Titles by entry.
type List = BTreeMap<String, String>;

pub(crate) async fn run(client: &Client, command: PartyCommand) -> anyhow::Result<Exit> {
    let bureaus = Bureaus::read(client, stale::freshness()).await?;
    let parties = Parties::read(client, stale::freshness()).await?;
    let (owner, list, output) = match command {
        PartyCommand::List(arguments) => return print(&bureaus, &parties, &arguments),
        _ if !parties.has_lists() => {
            let needed = RulesVersion::PARTIES;
            let remedy = "every bureau runs `muniment cluster upgrade` first";
            bail!(UsageError(format!("party lists need rules version {needed}: {remedy}")));
        }

        PartyCommand::Add(arguments) => {
            let owner = bureaus.find(&arguments.owner)?;
            let mut list = parties.list(owner);
            // An entry without a title keeps the one that it has.
            for Word { code, label } in Box::pin(added(client, &bureaus, &parties, &arguments)).await? {
                let title = list.entry(code).or_default();
                if !label.is_empty() {
                    *title = label;
                }
            }
            (owner, list, arguments.output)
        }
        PartyCommand::Remove(arguments) => {
            let owner = bureaus.find(&arguments.owner)?;
            let known = parties.list(owner);
            let mut list = known.clone();

            for typed in &arguments.names {
                let spelled = entries(typed, "").into_iter().flatten().map(|word| word.code);
                let codes: Vec<String> =
                    spelled.chain([typed.clone()]).filter(|code| known.contains_key(code)).collect();
                if codes.is_empty() {
                    let missing = format!("{typed:?} is not on the list of {}", bureaus.name(owner));
                    return Err(Missing(format!("{missing}: see `muniment party list`")).into());
                }
                list.retain(|code, _| !codes.contains(code));
            }
            (owner, list, arguments.output)
        }
    };

    propose(client, (owner, &bureaus.name(owner)), &parties, list, output).await
}

#[derive(Serialize)]
struct EntryJson<'a> {
    name: &'a str,
    title: &'a str,
    bureau: u32,
    suspended: bool,
    leaf: Option<u64>,
}

fn print(bureaus: &Bureaus, parties: &Parties, arguments: &ListArguments) -> anyhow::Result<Exit> {
    let only = arguments.owner.as_deref().map(|name| bureaus.find(name)).transpose()?;
    let lists = parties.bureaus().filter(|list| only.is_none_or(|only| only.0 == list.bureau));
    let entries = lists.flat_map(|list| list.parties.iter().map(move |word| (list, word)));
    let active = parties.bureaus().filter(|list| !list.is_suspended).flat_map(|list| &list.parties);
    let active: BTreeSet<&String> = active.map(|word| &word.code).collect();
    let entries = entries.filter(|(list, word)| !list.is_suspended || !active.contains(&word.code));

    if arguments.output == RowsFormat::Json {
        let all = entries.map(|(list, word)| EntryJson {
            name: &word.code,
            title: &word.label,
            bureau: list.bureau,
            suspended: list.is_suspended,
            leaf: list.leaf_index,
        });
        print_sorted(&all.collect::<Vec<_>>())?;
        return Ok(Exit::Ok);
    }

    let rows = entries.map(|(list, word)| {
        let state = if list.is_suspended { " (suspended)" } else { "" };
        vec![
            word.code.clone(),
            format!("{}{state}", bureaus.name(BureauNumber(list.bureau))),
            word.label.clone(),
        ]
    });
    sheet::print(
        &Table { columns: vec!["name", "bureau", "title"], rows: rows.collect() },
        arguments.output,
    )?;
    Ok(Exit::Ok)
}

/// The entries of all sources. Later ones replace the titles of earlier ones.
async fn added(
    client: &Client,
    bureaus: &Bureaus,
    parties: &Parties,
    arguments: &AddArguments,
) -> anyhow::Result<Vec<Word>> {
    let mut words = match &arguments.successor_of {
        Some(name) => inherited(client, bureaus, parties, bureaus.find(name)?).await?,
        None => Vec::new(),
    };

    if let Some(path) = &arguments.file {
        words.extend(file::read(path)?);
    }
    for name in &arguments.names {
        words.extend(entries(name, arguments.title.as_deref().unwrap_or_default()).map_err(UsageError)?);
    }
    Ok(words)
}

pub(super) fn note_counting(error: &muniment_client::Error) {
    console::note(format_args!("still counting: {error}")).ok();
}

/// The names that a suspended bureau still holds.
async fn inherited(
    client: &Client,
    bureaus: &Bureaus,
    parties: &Parties,
    former: BureauNumber,
) -> anyhow::Result<Vec<Word>> {
    let name = bureaus.name(former);
    let Some(state) = parties.of(former).filter(|list| list.is_suspended) else {
        let remedy = format!("a majority first approves `muniment bureau suspend {}`", quote(&name));
        bail!(UsageError(format!("{name} is not suspended, so it keeps its names: {remedy}")));
    };

    let unowned = holdings(client, Of::Bureau(former.0), note_counting).await?.unowned_names;
    let own = state.own_names.iter().map(|code| Word { code: code.clone(), label: name.clone() });
    let unowned = unowned.into_iter().map(|code| Word { code, label: String::new() });

    let mut words = Vec::new();
    for word in own.chain(state.parties.iter().cloned()).chain(unowned) {
        let entry = Entry(&word.code);
        let moved = parties.bureaus().find(|other| {
            !other.is_suspended && other.parties.iter().any(|listed| entry.overlaps(Entry(&listed.code)))
        });
        match (entry.check(), moved) {
            (Ok(()), None) => words.push(word),
            (Err(error), _) => console::note(format_args!("left out {}: {error}", word.code))?,
            (_, Some(other)) => {
                let other = bureaus.name(BureauNumber(other.bureau));
                console::note(format_args!("left out {}: it overlaps the list of {other}", word.code))?;
            }
        }
    }
    Ok(words)
}

/// The entries for a typed name. One with a `/` has two, because only a mapping's template encodes that.
fn entries(name: &str, title: &str) -> Result<Vec<Word>, String> {
    let first = word(name, title)?;
    let encoded = Word { code: first.code.replace('/', "%2F"), label: first.label.clone() };
    let is_other = encoded != first && Entry(&encoded.code).check().is_ok();
    // X-Road and catalogue codes have no escapes, but `check` does not enforce that for a prefix.
    let has_escapes = !["xroad:", "catalogue:"].iter().any(|scheme| first.code.starts_with(scheme));
    Ok(std::iter::once(first).chain((is_other && has_escapes).then_some(encoded)).collect())
}

/// Builds an entry from user input, normalised to the spelling that records use.
fn word(name: &str, title: &str) -> Result<Word, String> {
    let name = spelling::text(name);
    let label = spelling::text(title).into_owned();

    let refused = |error: &dyn std::fmt::Display| format!("{name:?} cannot be listed: {error}");
    let code = match name.split_once(':').filter(|_| name.ends_with('*')) {
        // A prefix need not pass its scheme's own check, so it is spelled under a scheme that has none.
        Some((scheme, start)) => spelling::identifier(&format!("any:{start}"))
            .map(|spelled| spelled.replacen("any", &spelling::text(scheme), 1)),
        None => spelling::identifier(&name),
    };
    let code = code.map_err(|error| refused(&error))?;
    Entry(&code).check().map_err(|error| refused(&error))?;

    if label.len() > TITLE_BYTES_MAX || label.contains(char::is_control) {
        return Err(format!("the title of {code} must be one line of at most {TITLE_BYTES_MAX} bytes"));
    }
    if let Some(found) = personal_data::find(&label) {
        return Err(format!("the title of {code} appears to contain {found}: remove it"));
    }
    Ok(Word { code, label })
}

async fn propose(
    client: &Client,
    (owner, owner_name): (BureauNumber, &str),
    parties: &Parties,
    list: List,
    output: OutputFormat,
) -> anyhow::Result<Exit> {
    if list == parties.list(owner) {
        console::note(format_args!("nothing was submitted: the list of {owner_name} is already like that"))?;
        return Ok(Exit::Ok);
    }
    if list.len() > ENTRIES_MAX {
        let count = list.len();
        let remedy = "replace similar names by a prefix, such as 'org:hefei-*'";
        let text =
            format!("the list of {owner_name} would have {count} entries, at most {ENTRIES_MAX} are allowed");
        bail!(UsageError(format!("{text}: {remedy}")));
    }

    let version = parties.of(owner).map_or(0, |current| current.version).saturating_add(1);
    let words = list.into_iter().map(|(code, label)| Word { code, label }).collect();
    let body = Body::VocabularyAdopted(VocabularyAdopted { name: list_name(owner), version, words });
    proposal::submit(client, body, output).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_names_and_prefixes_get_the_spelling_of_records() {
        for (typed, code) in [
            (" org:Hall North ", "org:Hall%20North"),
            ("org:Hall *", "org:Hall%20*"),
            ("uscc:113401*", "uscc:113401*"),
            ("org:Zu\u{308}rich*", "org:Z\u{fc}rich*"),
        ] {
            assert_eq!(
                word(typed, " A\u{a0}B ").unwrap(),
                Word { code: code.to_owned(), label: "A B".to_owned() }
            );
        }
        for typed in ["clinic", "*", "org:a*b", "uscc:113401", "Org:*"] {
            assert!(word(typed, "").unwrap_err().contains(typed), "{typed}");
        }
        assert!(word("org:a", "call 13800138000").unwrap_err().contains("telephone"));
    }
}
