//! One run of an export.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use muniment_client::Client;
use muniment_findings_cache::{Follower, Need, Progress, WithStore};
use muniment_io::UsageError;
use muniment_proto::header::Freshness;
use muniment_reader::{Ledger, Proof};

use crate::Observer;
use crate::directory::ExportDir;
use crate::extract::Extract;
use crate::manifest::Identity;
use crate::sensitive::{Included, as_option};
use crate::tables::records::Rows;

/// The default of [`Options::file_leaves`].
pub const FILE_LEAVES: u64 = 1 << 21;

/// What to export.
#[derive(Clone, Debug)]
pub struct Options {
    /// It must be the same in every run.
    pub include: Included,
    /// The store whose findings are exported. It is brought up to date, unless it has a follower.
    pub store: Option<PathBuf>,
    /// A file of `records` ends at each multiple of so many leaves.
    pub file_leaves: u64,
}

/// What a run has done.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub struct Summary {
    /// How many leaves the export now has.
    pub tree_size: u64,
    /// How many of those are new.
    pub new_leaves: u64,
    /// The tree size that the findings cover.
    pub store_tree_size: Option<u64>,
}

pub(crate) struct Exporter<'a> {
    pub(crate) ledger: Ledger<'a>,
    pub(crate) dir: ExportDir,
    pub(crate) identity: Identity,
    pub(crate) options: &'a Options,
    pub(crate) rows: Rows,
    pub(crate) observer: &'a dyn Observer,
    pub(crate) seen_names: BTreeSet<String>,
    /// Whether a new record may have made earlier ones readable.
    pub(crate) may_read_more: bool,
}

pub(crate) const fn proven(client: &Client) -> Ledger<'_> {
    Ledger { client, proof: Proof::Quorum, freshness: Freshness::Linearizable }
}

/// Adds the ledger's new leaves to the export in a directory, and updates its other tables. The call blocks while
/// it uses the disk.
///
/// # Errors
/// If a call or the disk fails, or the directory has something else. Its earlier files stay whole.
pub async fn export(
    client: &Client,
    dir: &Path,
    options: &Options,
    observer: &dyn Observer,
) -> anyhow::Result<Summary> {
    let identity = Identity::of(client, options.include.clone())?;
    if let Some(store) = &options.store {
        let is_inside = std::path::absolute(store)?.starts_with(std::path::absolute(dir)?);
        ensure!(!is_inside, UsageError("the store has what an export omits: keep it elsewhere".to_owned()));
    }

    if dir.to_string_lossy().contains('=') {
        observer.warning(
            "DuckDB takes NAME=VALUE in a path as a column's value: read it from a path without `=`",
        );
    }

    let dir = ExportDir::claim(dir, client.floor(Freshness::Linearizable).await?)?;
    let exporter = Exporter {
        ledger: proven(client),
        seen_names: dir.derived.seen_names.clone(),
        dir,
        identity,
        options,
        rows: Rows::new(&options.include)?,
        observer,
        may_read_more: false,
    };
    Box::pin(exporter.run()).await
}

impl Identity {
    pub(crate) fn of(client: &Client, include: Included) -> Result<Self, UsageError> {
        let no_bureau =
            || UsageError("the context has no bureau: run `muniment context set --bureau`".to_owned());
        let bureau = client.bureau().ok_or_else(no_bureau)?.0;
        let acts_for = client.acts_for().map(|scope| scope.entries().to_vec()).unwrap_or_default();

        Ok(Self { ledger_id: client.trust().ledger_id.to_string(), bureau, acts_for, include })
    }

    fn scope(&self) -> String {
        if self.acts_for.is_empty() { "the whole bureau".to_owned() } else { self.acts_for.join(", ") }
    }

    pub(crate) fn check(&self, wanted: &Self) -> Result<(), UsageError> {
        let difference = if self.ledger_id != wanted.ledger_id {
            format!("it is an export of another ledger, {}", self.ledger_id)
        } else if self.bureau != wanted.bureau {
            format!(
                "it is the export of bureau {}, and the context is bureau {}'s",
                self.bureau, wanted.bureau
            )
        } else if self.acts_for != wanted.acts_for {
            format!("it is an export for {}, and the context acts for {}", self.scope(), wanted.scope())
        } else if self.include != wanted.include {
            format!("it was begun {}", as_option(&self.include))
        } else {
            return Ok(());
        };
        Err(UsageError(format!("{difference}: use its context and options, or another directory")))
    }
}

impl<'a> Exporter<'a> {
    async fn run(mut self) -> anyhow::Result<Summary> {
        Box::pin(self.check_history()).await?;
        let size_before = self.dir.tree_size();

        let ledger = self.ledger;
        let Some(mut extract) = Extract::open(&ledger).await? else { return Ok(Summary::default()) };

        let mut source = None;
        if let Some(store) = &self.options.store {
            // An open store cannot remove its outdated files, so a backlog goes first.
            if extract.end().0.saturating_sub(size_before) > self.options.file_leaves {
                Box::pin(self.append(&extract)).await?;
            }

            // In this order, `records` has every leaf that a finding names.
            source = Some(Box::pin(self.open_store(store)).await?);
            extract = Extract::open(&ledger).await?.context("the ledger has become empty")?;
        }
        Box::pin(self.append(&extract)).await?;

        if size_before > 0 {
            self.warn_of_changed_rights(&extract);
        }
        Box::pin(self.derive(&extract, source.as_ref().and_then(|source| source.store.as_ref()))).await?;

        let tree_size = self.dir.tree_size();
        let store_tree_size = self.dir.derived.store_tree_size;
        Ok(Summary { tree_size, new_leaves: tree_size - size_before, store_tree_size })
    }

    async fn check_history(&self) -> anyhow::Result<()> {
        let Some(last) = self.dir.parts.last() else { return Ok(()) };
        last.identity.check(&self.identity)?;

        if self.dir.derived.store_tree_size.is_some() && self.options.store.is_none() {
            bail!(UsageError("it has findings, which would become outdated: pass --store".to_owned()));
        }

        let confirmed = self.ledger.client.confirm_checkpoint(&last.checkpoint()?).await;
        confirmed.context("compare it with the ledger")
    }

    async fn open_store(&self, dir: &Path) -> anyhow::Result<WithStore<Ledger<'a>>> {
        if !Follower::is_running(dir) {
            let observer = self.observer;
            let mut show = |progress: Progress| match progress {
                Progress::Rebuilding(_) => observer.warning(&progress.to_string()),
                Progress::Reading { done, total } => observer.progress("leaves in the store", done, total),
                Progress::Judging { done, total } => observer.progress("days judged", done, total),
            };
            Follower::open(dir)?.catch_up(&self.ledger, &mut show).await?;
        }

        Ok(WithStore::required(self.ledger, dir, Need::Current).await?)
    }

    fn warn_of_changed_rights(&self, extract: &Extract<'_>) {
        let derived = &self.dir.derived;
        let rights = extract.rights();
        let has_other_role = self.dir.parts.iter().any(|part| part.reads_all != rights.reads_all);
        let has_other_names = derived.tree_size > 0 && derived.rights != rights;

        if has_other_role || has_other_names || self.may_read_more {
            self.observer.warning(
                "your bureau's right to read may have changed. Earlier files keep the bodies that it could read \
                 then, and gain no others. For today's rights, export into a new directory",
            );
        }
    }
}
