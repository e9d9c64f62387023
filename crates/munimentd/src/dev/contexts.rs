//! The contexts with which `muniment` reaches a development ledger, one for each bureau.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use muniment_core::roster::Roster;
use toml::{Table, Value};

use crate::setup::contexts::{FILE, text};

pub(super) fn file(root: &Path) -> PathBuf {
    root.join(FILE)
}

/// Writes `contexts.toml`, with a service context and an operator context for each bureau. Each lists all
/// members, the bureau's own first. Paths are relative to the file, so that the directory can be moved.
pub(super) fn write(root: &Path, roster: &Roster) -> anyhow::Result<()> {
    let nodes: Vec<_> = roster.nodes().cloned().collect();
    let text = text(&nodes, &nodes, |code| format!("{code}/"), |code| format!("{code}/ca.pem"));
    let path = file(root);
    fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))
}

/// Adds the context `auditor`: that of the bureau `code`, with a state directory of its own.
pub(super) fn add_auditor(root: &Path, code: &str) -> anyhow::Result<()> {
    let path = file(root);
    let add = || -> anyhow::Result<()> {
        let mut all: Table = fs::read_to_string(&path)?.parse()?;
        let contexts = all.get_mut("contexts").and_then(Value::as_table_mut).context("it has no contexts")?;
        let own = contexts.get(code).and_then(Value::as_table).cloned();
        let mut own = own.with_context(|| format!("it has no context {code}"))?;
        own.insert("state".to_owned(), "state/auditor".into());
        contexts.entry("auditor").or_insert(own.into());
        Ok(fs::write(&path, all.to_string())?)
    };
    add().with_context(|| format!("cannot add the auditor to {}", path.display()))
}
