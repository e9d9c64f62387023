//! The scope of a service's certificate (`docs/operate/departments.md`). Only the operator changes one.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::Args;
use muniment_core::ActsFor;
use muniment_core::founding::Founder;
use muniment_io::shell::quote;
use muniment_peer::tls::{Role, SpiffeId, certificates};

use super::issue;

/// The options of `setup issue` that choose a scope.
#[derive(Debug, Args)]
pub(crate) struct ScopeChoice {
    /// With --client, act only for this party of your bureau, or for a prefix such as 'org:hefei-health-*'.
    /// Repeat it to give the whole list. A renewed certificate keeps its scope.
    #[arg(long, value_name = "PARTY", requires = "client", conflicts_with_all = ["certificates", "replica", "backup"])]
    acts_for: Vec<String>,
    /// With --client, act for all of your bureau's parties. A new certificate needs this or --acts-for, unless it
    /// is a stamper's.
    #[arg(long, requires = "client", conflicts_with_all = ["acts_for", "certificates", "replica", "backup"])]
    whole_bureau: bool,
}

impl ScopeChoice {
    /// The scope of a certificate with this role, which may replace an `earlier` one. `None` is the whole bureau.
    pub(super) fn resolve(&self, role: Role, earlier: Option<SpiffeId>) -> anyhow::Result<Option<ActsFor>> {
        let scope = match earlier {
            _ if self.whole_bureau => None,
            _ if !self.acts_for.is_empty() => Some(ActsFor::new(&self.acts_for).context("--acts-for")?),
            Some(earlier) if earlier.role.may_have_scope() => earlier.acts_for,
            _ if role.may_have_scope() => bail!(
                "a new {role}'s certificate needs --acts-for PARTY for a department, or --whole-bureau to act in all \
                 of your bureau's names; see docs/operate/departments.md"
            ),
            _ => None,
        };

        ensure!(
            scope.is_none() || role.may_have_scope(),
            "a {role}'s certificate cannot have a scope; give --whole-bureau, or another role"
        );
        Ok(scope)
    }
}

/// The ID in a file's first certificate.
pub(super) fn id_in(file: &Path) -> anyhow::Result<SpiffeId> {
    let read = || {
        let chain = certificates(file).map_err(|reason| anyhow!(reason))?;
        anyhow::Ok(SpiffeId::of_certificate(&chain[0])?)
    };
    read().with_context(|| format!("cannot read {}; remove it, and issue it again", file.display()))
}

/// The valid copies in `issued/` that have a certificate's name, and act for a party that it does not. `file` is its
/// path in the directory, without the extension.
pub(crate) fn wider_copies(dir: &Path, own: &Founder, file: &str) -> anyhow::Result<Vec<PathBuf>> {
    let Ok(SpiffeId { name, acts_for: Some(scope), .. }) = id_in(&dir.join(format!("{file}.pem"))) else {
        return Ok(Vec::new());
    };

    let is_wider = |copy: &SpiffeId| copy.acts_for.as_ref().is_none_or(|earlier| !scope.includes(earlier));
    issue::valid_copies(dir, own, &name, is_wider)
}

/// The remedy for [`wider_copies`].
pub(crate) fn how_to_revoke(dir: &Path, copies: &[PathBuf]) -> String {
    let files: Vec<String> = copies.iter().map(|copy| quote(copy.display())).collect();
    let files = files.join(" ");

    let command = if dir.join("ca.key").exists() {
        format!("`munimentd setup revoke {} {files}`", quote(dir.display()))
    } else {
        format!("`muniment certificate revoke` with this directory's contexts on each of {files}")
    };
    format!("once the service has its new certificate, run {command}")
}
