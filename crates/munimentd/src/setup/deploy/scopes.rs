//! The scopes of the extras' certificates. `setup issue` chooses them, and a deployment keeps them.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context as _;
use muniment_core::ActsFor;
use muniment_core::founding::Founder;
use serde::{Deserialize, Serialize};

use super::plan;
use crate::setup::issue::{CLIENTS, Wanted};
use crate::setup::{revoke, scope};

/// The extras whose roles can have a scope.
const SERVICES: [&str; 4] = ["bridge", "console", "export", "watcher"];

/// The scope of each extra that has one. The plan remembers them, or a certificate that is lost, as with a new CA,
/// would be replaced by one for the whole bureau.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Scopes(BTreeMap<String, Vec<String>>);

impl Scopes {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes the scopes of the certificates that the directory has.
    pub(super) fn update(&mut self, dir: &Path) -> anyhow::Result<()> {
        for service in SERVICES {
            let file = dir.join(format!("{CLIENTS}/{service}.pem"));
            if !file.exists() {
                continue;
            }

            match scope::id_in(&file)?.acts_for {
                Some(scope) => self.0.insert(service.to_owned(), scope.entries().to_vec()),
                None => self.0.remove(service),
            };
        }
        Ok(())
    }

    pub(super) fn of(&self, service: &str) -> anyhow::Result<Option<ActsFor>> {
        let scope = self.0.get(service).map(ActsFor::new).transpose();
        scope.with_context(|| format!("correct `acts_for.{service}` in {}", plan::FILE))
    }
}

/// Revokes the extras' earlier certificates with a wider scope. Returns what to tell the operator.
pub(super) fn revoke_wider(dir: &Path, own: &Founder, extras: &[Wanted]) -> anyhow::Result<Vec<String>> {
    let mut lines = Vec::new();

    for extra in extras {
        let copies = scope::wider_copies(dir, own, &extra.file)?;
        lines.extend(revoke::replaced(dir, &copies, &extra.name, "act outside its scope")?);
    }
    Ok(lines)
}
