//! The bridge's directory in the bureau's: its configuration, mappings and tokens, which the operator edits.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use toml::{Table, Value};

use super::generated::Files;
use crate::secrets;
use crate::setup::{TAG_KEYS, create_secret, files_in, read_small, service_name, write};

pub(crate) const DIR: &str = "bridge";
const CONFIG: &str = "bridge.toml";
pub(super) const IMPORT_KEY: &str = "import.key";

pub(crate) fn is_in(dir: &Path) -> bool {
    dir.join(DIR).join(CONFIG).exists()
}

/// The key that the bureau's imports have used, or else where a new one goes.
pub(crate) fn import_key(dir: &Path) -> PathBuf {
    let places = [dir.join(IMPORT_KEY), dir.join("clients").join(IMPORT_KEY)];
    places.into_iter().find(|file| file.exists()).unwrap_or_else(|| dir.join(IMPORT_KEY))
}

/// The import key, and the tokens and tag keys that the sources name. None without a bridge.
pub(crate) fn secrets(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    if !is_in(dir) {
        return Ok(Vec::new());
    }
    let (_, config) = read_toml(&dir.join(DIR).join(CONFIG))?;
    let sources = config.get("sources").and_then(Value::as_table).into_iter().flat_map(Table::values);
    let named =
        sources.flat_map(|source| ["token_file", "tag_keys"].map(|key| source.get(key)?.as_str())).flatten();
    Ok(named.map(|name| dir.join(DIR).join(name)).chain([import_key(dir)]).collect())
}

pub(super) fn read_toml(file: &Path) -> anyhow::Result<(String, Table)> {
    let read = || {
        let text = muniment_io::read_small_text(file)?;
        anyhow::Ok((text.clone(), text.parse()?))
    };
    read().with_context(|| format!("cannot read {}", file.display()))
}

/// Adds a source that is named after its mapping's file, with a new token. An existing source is kept.
pub(super) fn add_source(dir: &Path, mapping: &Path) -> anyhow::Result<()> {
    let stem = mapping.file_stem().unwrap_or_default().to_string_lossy();
    let name = service_name(&stem).map_err(|why| anyhow::anyhow!("--bridge {}: {why}", mapping.display()))?;
    let (text, _) = read_toml(mapping)?;
    let own = dir.join(DIR);
    let (file, copy) = (own.join(CONFIG), own.join(format!("{name}.mapping.toml")));
    let (mut config, parsed) = if is_in(dir) { read_toml(&file)? } else { Default::default() };

    if parsed.get("sources").is_some_and(|sources| sources.get(&name).is_some()) {
        let is_same = read_toml(&copy).is_ok_and(|(kept, _)| kept == text);
        ensure!(is_same, "the bridge has a source {name} with another mapping; edit it in {}", own.display());
        return Ok(());
    }

    if !is_in(dir) && !import_key(dir).exists() {
        write(&import_key(dir), secrets::random()?)?;
    }
    write(&copy, &text)?;
    create_secret(&own.join(format!("{name}.token")))?;

    config.push_str(&format!(
        "\n[sources.{name}]\nmapping = \"{name}.mapping.toml\"\ntoken_file = \"{name}.token\"\n"
    ));
    if text.lines().any(|line| line.trim_start_matches(['[', ' ']).starts_with("subject_tags")) {
        config.push_str(&format!("tag_keys = \"../{TAG_KEYS}\"\n"));
    }
    write(&file, config)
}

/// Where the bridge finds its files, relative to its configuration.
pub(super) struct Layout<'a> {
    pub(super) state: &'a str,
    pub(super) internal: &'a str,
    /// The certificate and its key.
    pub(super) identity: [&'a str; 2],
    pub(super) secrets: &'a str,
}

/// Returns the files that are not secret, and those that are.
pub(super) fn files(dir: &Path, layout: &Layout<'_>) -> anyhow::Result<(Files, Files)> {
    let own = dir.join(DIR);
    let key = import_key(dir);
    let (_, mut config) = read_toml(&own.join(CONFIG))?;
    let mut public = Files::default();
    let mut secret = Files::default();
    secret.copy(IMPORT_KEY, &key)?;

    let sources = config.get_mut("sources").and_then(Value::as_table_mut).into_iter().flatten();
    for (name, source) in sources.filter_map(|(name, source)| Some((name, source.as_table_mut()?))) {
        ensure!(
            !source.contains_key("context"),
            "source {name} has a `context`; deploy a central gateway by hand"
        );
        if let Some(Value::String(token)) = source.get_mut("token_file") {
            ensure!(!token.contains('/'), "put the token of source {name} into {}", own.display());
            secret.copy(token, &own.join(&token))?;
            *token = format!("{}/{token}", layout.secrets);
        }

        if let Some(Value::String(keys)) = source.get_mut("tag_keys") {
            let (found, wanted) = (own.join(&keys), format!("../{TAG_KEYS}"));
            ensure!(*keys == wanted, "source {name} must have tag_keys = \"{wanted}\"; move the keys there");
            let remedy = || {
                format!(
                    "source {name} tags persons; restore the keys, or create the first with `muniment tag keys`"
                )
            };
            muniment_io::tag_keys::load(&found).with_context(remedy)?;
            files_in(&found)?.iter().try_for_each(|file| secret.copy(file, &found.join(file)))?;
            layout.secrets.clone_into(keys);
        }
    }

    for name in
        files_in(&own)?.into_iter().filter(|name| !secret.0.contains_key(name) && !name.ends_with(".token"))
    {
        ensure!(!name.contains('/'), "{} must have no subdirectory", own.display());
        public.add(&name, read_small(&own.join(&name))?);
    }

    let [certificate, key] = layout.identity;
    let defaults = [
        ("intake", "listen", "0.0.0.0:7450"),
        ("intake", "certificate", certificate),
        ("intake", "key", key),
        ("internal", "listen", layout.internal),
    ];
    for (table, key, value) in defaults {
        if let Value::Table(table) = config.entry(table).or_insert_with(|| Table::new().into()) {
            table.entry(key).or_insert_with(|| value.into());
        }
    }

    config.entry("state").or_insert_with(|| layout.state.into());
    public.add(CONFIG, config.to_string());
    Ok((public, secret))
}
