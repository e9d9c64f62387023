//! The directory that `setup deploy` owns. It is replaced as a whole, and never while it has an edit.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, ensure};
use muniment_core::Suite;

use crate::setup::{files_in, read_small, write};

/// The digests of what was last written, by path.
const DIGESTS: &str = ".digests.json";

/// Contents by relative path.
#[derive(Clone, Default)]
pub(super) struct Files(pub(super) BTreeMap<String, Vec<u8>>);

impl Files {
    pub(super) fn add(&mut self, name: impl Into<String>, content: impl Into<Vec<u8>>) {
        self.0.insert(name.into(), content.into());
    }

    pub(super) fn copy(&mut self, name: &str, source: &Path) -> anyhow::Result<()> {
        self.add(name, read_small(source).with_context(|| format!("cannot read {}", source.display()))?);
        Ok(())
    }

    pub(super) fn add_below(&mut self, dir: &str, files: Self) {
        self.0.extend(files.0.into_iter().map(|(name, content)| (format!("{dir}/{name}"), content)));
    }

    pub(super) fn replace(&self, dir: &Path) -> anyhow::Result<()> {
        let (draft, old) = (dir.with_extension("new"), dir.with_extension("old"));
        let remove = |dir: &Path| if dir.exists() { fs::remove_dir_all(dir) } else { Ok(()) };
        let cannot = || format!("cannot replace {}", dir.display());
        remove(&draft).and_then(|()| remove(&old)).with_context(cannot)?;
        self.0.iter().try_for_each(|(name, content)| write(&draft.join(name), content))?;
        let digests: BTreeMap<_, _> = self.0.iter().map(|(name, content)| (name, digest(content))).collect();
        write(&draft.join(DIGESTS), serde_json::to_string(&digests)?)?;
        if dir.exists() {
            fs::rename(dir, &old).with_context(cannot)?;
        }
        fs::rename(&draft, dir).and_then(|()| remove(&old)).with_context(cannot)
    }
}

/// Fails if a file in `dir` is not as it was written.
pub(super) fn check_unedited(dir: &Path) -> anyhow::Result<()> {
    let written = read_small(&dir.join(DIGESTS)).ok().and_then(|text| serde_json::from_slice(&text).ok());
    let written: BTreeMap<String, String> = written.unwrap_or_default();
    for name in files_in(dir)?.into_iter().filter(|name| name != DIGESTS) {
        let file = dir.join(&name);
        ensure!(
            written.get(&name) == Some(&digest(&read_small(&file)?)),
            "{} was edited, and would be overwritten. Make the change in munimentd.toml, bridge/ or \
             deploy/kustomization.yaml instead, or with `systemctl edit`, and delete this file",
            file.display()
        );
    }
    Ok(())
}

fn digest(content: &[u8]) -> String {
    Suite::Sha256.hash(&[content]).to_string()
}
