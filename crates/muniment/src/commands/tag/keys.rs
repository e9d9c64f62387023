//! `muniment tag keys`, `muniment tag replace` and `muniment tag destroy`.

use std::fs::{self, DirBuilder, File};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::Args;
use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_core::tag::{INDEX_BYTES_MAX, KEYS_PER_YEAR_MAX, KeyError, TagKey, TagKeys, YEARS_MAX, Year};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Record, SubjectKeyDestroyed, Time};
use muniment_findings::citizen::KeyHistory;
use muniment_io::tag_keys::{INDEX, key_file, key_file_at};
use muniment_io::{UsageError, console, now, tag_keys};
use muniment_proto::submission::Level;
use muniment_reader::Proof;

use super::{load_own, own_bureau, unusable};
use crate::commands::stale;
use crate::commands::submission::{Origin, Submission};
use crate::exit::Exit;
use crate::secret;

#[derive(Debug, Args)]
pub(crate) struct KeysArguments {
    /// The bureau's tag key directory.
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// The first year whose records get tags. Needed to start a directory, which a bureau does only once.
    #[arg(long, value_name = "YEAR", value_parser = year)]
    from: Option<Year>,
    /// The last year to create a key for. Default: next year.
    #[arg(long, value_name = "YEAR", value_parser = year)]
    until: Option<Year>,
}

#[derive(Debug, Args)]
pub(crate) struct ReplaceArguments {
    /// The bureau's tag key directory.
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// The first year to replace. Default: this year. Name an earlier one if you still import its records.
    #[arg(long, value_name = "YEAR", value_parser = year)]
    from: Option<Year>,
}

#[derive(Debug, Args)]
pub(crate) struct DestroyArguments {
    /// The bureau's tag key directory.
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// The year whose key is deleted.
    #[arg(long, value_name = "YEAR", value_parser = year)]
    year: Year,
}

fn year(text: &str) -> Result<Year, String> {
    text.parse().ok().and_then(Year::new).ok_or_else(|| "expected a year from 1970 to 9999".to_owned())
}

pub(super) fn create(client: &Client, arguments: &KeysArguments) -> anyhow::Result<Exit> {
    let KeysArguments { dir, from, until } = arguments;
    let is_new = from.is_some() && !dir.join(INDEX).try_exists().map_err(|error| unusable(dir, &error))?;
    let trust = client.trust();
    let mut keys = if is_new {
        TagKeys::new(&trust.origin, trust.suite, own_bureau(client)?)
    } else {
        load_own(client, dir)?
    };

    let until = until.or_else(|| Year::of(now())?.next());
    if *from > until {
        bail!(UsageError("--from must not be after --until, which is next year by default".to_owned()));
    }

    let first = keys.years().chain(*from).min();
    let last = keys.years().chain(until).max();
    let years = std::iter::successors(first, |year| year.next()).take_while(|year| Some(*year) <= last);
    let years: Vec<Year> = years.collect();
    if years.len() > YEARS_MAX {
        return Err(unusable(dir, &format!("a directory has at most {YEARS_MAX} years; choose fewer")).into());
    }
    let added: Vec<Year> =
        years.iter().copied().filter(|year| keys.years().all(|known| known != *year)).collect();

    if is_new {
        start(dir, &years)?;
    }
    for year in &added {
        tag_keys::add(dir, &mut keys, *year, &TagKey::new(secret::random()?))?;
    }

    if tag_keys::adopt(dir, &mut keys)? || !added.is_empty() {
        write_index(dir, &keys)?;
        console::note(format_args!("back up {}: without it, its tags find nobody", dir.display()))?;
    }
    list(dir, &keys, (&added, "added"))
}

/// Records the new keys before the index lists them, so that no record has a tag that searches could miss unawares.
pub(super) async fn replace(client: &Client, arguments: &ReplaceArguments) -> anyhow::Result<Exit> {
    let dir = &arguments.dir;
    let from = arguments.from.or_else(|| Year::of(now()));
    let mut keys = load_own(client, dir)?;
    tag_keys::adopt(dir, &mut keys)?;

    let years: Vec<Year> =
        keys.years().filter(|year| Some(*year) >= from && !keys.is_destroyed(*year)).collect();

    if years.is_empty() {
        return Err(
            unusable(dir, &"it has no key from that year on; add some with `muniment tag keys`").into()
        );
    }
    if let Some(year) = years.iter().find(|year| keys.count(**year) >= KEYS_PER_YEAR_MAX) {
        let what = format!(
            "{year} has {KEYS_PER_YEAR_MAX} keys, which is the most; replace later years with --from"
        );
        return Err(unusable(dir, &what).into());
    }

    let history = KeyHistory::read(&stale::ledger(client, Proof::OwnBureau), keys.bureau()).await?;
    history.check_current(&keys)?;

    for year in &years {
        tag_keys::replace(dir, &mut keys, *year, &TagKey::new(secret::random()?))?;
    }
    for key_id in history.unrecorded(&keys) {
        record_end(client, &keys, key_id).await.context("the old keys are still in use; run this again")?;
    }

    write_index(dir, &keys)?;
    console::note(format_args!(
        "back up {}, and copy it to all that search, then to all that write",
        dir.display()
    ))?;
    list(dir, &keys, (&years, "replaced"))
}

fn write_index(dir: &Path, keys: &TagKeys) -> anyhow::Result<()> {
    if keys.index().len() > INDEX_BYTES_MAX {
        return Err(
            unusable(dir, &"its index would be too large; destroy the keys of past years first").into()
        );
    }
    Ok(tag_keys::write_index(dir, keys)?)
}

/// Creates the directory. If it has some keys but no index, nothing says whether the others were destroyed.
fn start(dir: &Path, years: &[Year]) -> anyhow::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(|error| unusable(dir, &error))?;

    let is_key = |entry: fs::DirEntry| entry.path().extension().is_some_and(|extension| extension == "key");
    let has_keys = fs::read_dir(dir)?.flatten().any(is_key);
    if has_keys && !years.iter().all(|year| key_file(dir, *year).exists()) {
        let what = "it has key files but no index; restore the index from a backup, or give --from and --until \
                    the years that have files";
        return Err(unusable(dir, &what).into());
    }
    Ok(())
}

/// Prints each year's state, and fails if a key is missing.
fn list(dir: &Path, keys: &TagKeys, (changed, how): (&[Year], &str)) -> anyhow::Result<Exit> {
    let mut missing = None;
    for year in keys.years() {
        let state = match keys.keys(year) {
            Ok(_) if changed.contains(&year) => how,
            Ok(_) => "present",
            Err(KeyError::Destroyed(_)) => "destroyed",
            Err(error) => {
                missing.get_or_insert(error);
                "MISSING"
            }
        };
        console::result(format_args!("{year}  {state}"))?;
    }
    let lost = "If there is none, record the loss with `muniment tag destroy`";
    missing.map_or(Ok(Exit::Ok), |error| Err(unusable(dir, &format!("{error}. {lost}")).into()))
}

/// Deletes the key before it records that, so that the record is never false. It can be run again.
pub(super) async fn destroy(client: &Client, arguments: &DestroyArguments) -> anyhow::Result<Exit> {
    let DestroyArguments { ref dir, year } = *arguments;
    let mut keys = load_own(client, dir)?;
    if keys.years().all(|listed| listed != year) {
        return Err(unusable(dir, &format!("it has no key for {year}; check the year")).into());
    }
    if now() < year.end() {
        bail!(UsageError(format!("{year} is not over, and its records need the key; name a past year")));
    }

    let history = KeyHistory::read(&stale::ledger(client, Proof::OwnBureau), keys.bureau()).await?;
    keys.destroy(year);
    // A crash after this flush leaves a key file that no reader uses, and that the next run deletes.
    tag_keys::write_index(dir, &keys)?;

    for file in (0..KEYS_PER_YEAR_MAX).map(|position| key_file_at(dir, year, position)) {
        match fs::remove_file(&file).and_then(|()| File::open(dir)?.sync_all()) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            removed => removed.with_context(|| format!("delete {}", file.display()))?,
        }
    }

    let leaf = match history.destroyed.get(&year) {
        Some(leaf) => Some(*leaf),
        None => {
            let recorded = record_end(client, &keys, year.to_string()).await;
            recorded.context("the key is deleted; run this again to record that")?
        }
    };

    let leaf = leaf.map(|leaf| format!(", as leaf {leaf} records")).unwrap_or_default();
    console::result(format_args!("the key for {year} is destroyed{leaf}"))?;
    console::note(format_args!(
        "delete {year}.key and any {year}-*.key from every copy and backup too, and replace their index"
    ))?;
    Ok(Exit::Ok)
}

/// Records that a key was destroyed or replaced. Returns the leaf, if it is known.
async fn record_end(client: &Client, keys: &TagKeys, key_id: String) -> anyhow::Result<Option<LeafIndex>> {
    // The other years' checks salt the digest.
    let digest = client.trust().suite.hash(&[keys.index().as_bytes()]).0.to_vec();
    let record = client.prepare(Record {
        actor: Some(Actor { system: "system:muniment".to_owned(), ..Actor::default() }),
        occurred_at: Some(Time::at(now())),
        body: Some(Body::SubjectKeyDestroyed(SubjectKeyDestroyed { key_id, digest })),
        ..Record::default()
    })?;
    let submission = Box::pin(Submission::send(client, &record, Origin::Undated, Level::Cosigned)).await?;

    // From here on, a repeated command finds the record in the ledger.
    let place = submission.submitted.place;
    submission.forget()?;
    Ok(place.map(|place| place.leaf))
}
