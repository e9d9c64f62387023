//! What a deployment consists of. The options are remembered in `deploy.toml`.

use std::net::IpAddr;
use std::num::NonZeroU16;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};

use super::scopes::Scopes;
use super::time_zone::{self, ZONES};

pub(crate) const FILE: &str = "deploy.toml";
/// The size of the volumes in the shipped manifests.
const DEFAULT_STORAGE: &str = "50Gi";

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Platform {
    Kubernetes,
    Systemd,
}

#[derive(Clone, Debug, Default, Args, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Plan {
    /// Where the member runs. Required the first time.
    #[arg(long, value_enum, value_name = "PLATFORM")]
    pub(crate) to: Option<Platform>,
    /// Kubernetes: Muniment's image, with its tag.
    #[arg(long, value_name = "NAME:TAG")]
    pub(crate) image: Option<String>,
    /// Kubernetes: the image of deploy/jobs, for backups and stamps. Default: NAME-jobs:TAG.
    #[arg(long, value_name = "NAME:TAG")]
    pub(crate) jobs_image: Option<String>,
    /// Kubernetes: the image of oauth2-proxy 7.15.3 or later, for the console.
    #[arg(long, value_name = "NAME:TAG")]
    pub(crate) proxy_image: Option<String>,
    /// Kubernetes: the namespace. Default: muniment.
    #[arg(long)]
    pub(crate) namespace: Option<String>,
    /// Kubernetes: the size of each volume with a copy of the ledger. It can only grow. Default: 50Gi.
    #[arg(long, value_name = "SIZE")]
    pub(crate) storage: Option<String>,
    /// Whether this run changes the size of an earlier deployment's volumes.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) is_resized: bool,
    /// Kubernetes: open the client port to these networks outside the cluster, such as 10.1.0.0/16,10.2.0.7/32.
    /// The list replaces the earlier one. Default: none.
    #[arg(long, value_name = "CIDR", value_delimiter = ',')]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) clients_from: Vec<String>,
    /// Kubernetes: further ports that the member may dial, for a member that is joining or has moved. The list
    /// replaces the earlier one.
    #[arg(long, value_name = "PORT", value_delimiter = ',')]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) peer_ports: Vec<NonZeroU16>,
    /// The time zone of the console, the watcher and, on Kubernetes, the backups' schedule, such as
    /// Asia/Shanghai. Default: this machine's, unless that is UTC.
    #[arg(long, value_name = "ZONE")]
    pub(crate) time_zone: Option<String>,
    /// Kubernetes: add the alerts and the dashboard. This needs prometheus-operator.
    #[arg(long)]
    pub(crate) monitoring: bool,
    /// Add a read replica.
    #[arg(long)]
    pub(crate) replica: bool,
    /// Where services reach the replica. Default: its Service, or port 7447 of the member's host.
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) replica_address: Option<String>,
    /// Add the watcher, which raises alerts about findings and cases.
    #[arg(long)]
    pub(crate) watcher: bool,
    /// Add an hourly export of the ledger and its findings to Parquet, by `muniment-export`.
    #[arg(long)]
    // Unless chosen, it is left out of the file, which a release without this option can then read.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) export: bool,
    /// Add daily encrypted backups, in the restic repository PLACE/ledger. PLACE is s3:https://HOST/BUCKET,
    /// or with systemd a directory. S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment,
    /// limited to PLACE/ledger.
    #[arg(long, value_name = "PLACE")]
    pub(crate) backups: Option<String>,
    /// The restic repository for `setup save`. Default: PLACE/keys.
    #[arg(long, value_name = "REPOSITORY")]
    pub(crate) keys_repository: Option<String>,
    /// Add hourly time stamps from this RFC 3161 authority. The first time, also give --stamps-ca.
    #[arg(long, value_name = "URL")]
    pub(crate) stamps: Option<String>,
    /// Let the console's staff publish, apply and grant: its certificate gets the role clerk instead of
    /// console. Undo it with =false, which revokes that certificate.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    console_grants: Option<bool>,
    /// Let the console's staff look up who used a citizen's data: it gets the keys in tag-keys/. Undo it with
    /// =false.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    console_lookups: Option<bool>,
    #[arg(skip)]
    #[serde(skip_serializing_if = "Scopes::is_empty")]
    pub(super) acts_for: Scopes,
}

impl Plan {
    /// The remembered options. `None` if the directory has not been deployed.
    pub(crate) fn read(dir: &Path) -> anyhow::Result<Option<Self>> {
        let file = dir.join(FILE);
        let read = || anyhow::Ok(toml::from_str(&muniment_io::read_small_text(&file)?)?);
        file.exists().then(read).transpose().with_context(|| format!("cannot read {}", file.display()))
    }

    /// These options, and the earlier ones that they do not replace.
    pub(super) fn over(self, earlier: Self) -> Self {
        let has_other_size =
            self.storage.is_some() && gibibytes(self.storage()) != gibibytes(earlier.storage());

        Self {
            to: self.to.or(earlier.to),
            image: self.image.or(earlier.image),
            jobs_image: self.jobs_image.or(earlier.jobs_image),
            proxy_image: self.proxy_image.or(earlier.proxy_image),
            namespace: self.namespace.or(earlier.namespace),
            storage: self.storage.or(earlier.storage),
            is_resized: has_other_size && earlier.to == Some(Platform::Kubernetes),
            clients_from: given_or(self.clients_from, earlier.clients_from),
            peer_ports: given_or(self.peer_ports, earlier.peer_ports),
            time_zone: self.time_zone.or(earlier.time_zone),
            monitoring: self.monitoring || earlier.monitoring,
            replica: self.replica || self.replica_address.is_some() || earlier.replica,
            replica_address: self.replica_address.or(earlier.replica_address),
            watcher: self.watcher || earlier.watcher,
            export: self.export || earlier.export,
            backups: self.backups.or(earlier.backups),
            keys_repository: self.keys_repository.or(earlier.keys_repository),
            stamps: self.stamps.or(earlier.stamps),
            console_grants: chosen(self.console_grants, earlier.console_grants),
            console_lookups: chosen(self.console_lookups, earlier.console_lookups),
            acts_for: earlier.acts_for,
        }
    }

    pub(super) fn console_grants(&self) -> bool {
        self.console_grants == Some(true)
    }

    pub(crate) fn console_lookups(&self) -> bool {
        self.console_lookups == Some(true)
    }

    pub(super) fn namespace(&self) -> &str {
        self.namespace.as_deref().unwrap_or("muniment")
    }

    fn storage(&self) -> &str {
        self.storage.as_deref().unwrap_or(DEFAULT_STORAGE)
    }

    pub(crate) fn ledger_repository(&self) -> Option<String> {
        self.backups.as_ref().map(|place| format!("{}/ledger", place.trim_end_matches('/')))
    }

    pub(crate) fn keys_repository(&self) -> Option<String> {
        let beside = || self.backups.as_ref().map(|place| format!("{}/keys", place.trim_end_matches('/')));
        self.keys_repository.clone().or_else(beside)
    }

    /// Checks the options, whose values go into units, manifests and files of variables as they are.
    pub(super) fn check(&self) -> anyhow::Result<Platform> {
        let platform = self.to.context("say where the member runs: --to kubernetes, or --to systemd")?;

        let is_image = |image: &str| split_image(image).is_some();
        let is_size = |size: &str| gibibytes(size).is_some();
        let is_url = |url: &str| url.starts_with("https://") || url.starts_with("http://");
        let check =
            |name: &str, value: &Option<String>, is_valid: &dyn Fn(&str) -> bool, shape: &str| match value {
                Some(value) if !is_plain(value) => bail!("--{name} {value:?}: {PLAIN}"),
                Some(value) if !is_valid(value) => bail!("--{name} {value}: expected {shape}"),
                _ => Ok(()),
            };

        let zone = format!("the name of a zone in {ZONES}, such as Asia/Shanghai");
        let place = "s3:https://HOST/BUCKET, or a directory's absolute path";
        check("image", &self.image, &is_image, "NAME:TAG")?;
        check("jobs-image", &self.jobs_image, &is_image, "NAME:TAG")?;
        check("proxy-image", &self.proxy_image, &is_image, "NAME:TAG")?;
        check("namespace", &self.namespace, &is_label, "up to 50 lower-case letters, digits and hyphens")?;
        check("storage", &self.storage, &is_size, "a size such as 200Gi")?;
        check("replica-address", &self.replica_address, &muniment_core::contact::is_address, "HOST:PORT")?;
        check("backups", &self.backups, &is_place, place)?;
        check("keys-repository", &self.keys_repository, &is_place, place)?;
        check("stamps", &self.stamps, &is_url, "an HTTP or HTTPS address")?;
        check("time-zone", &self.time_zone, &time_zone::is_known, &zone)?;
        if let Some(network) = self.clients_from.iter().find(|network| !is_network(network)) {
            bail!(
                "--clients-from {network:?}: expected a network's first address and its prefix length, such as \
                 10.1.0.0/16 or 10.2.0.7/32"
            );
        }

        if platform == Platform::Kubernetes {
            ensure!(self.image.is_some(), "Kubernetes needs --image, such as registry.example/muniment:TAG");
            let has_digest = self.image.as_ref().is_some_and(|image| image.contains('@'));
            ensure!(!has_digest || self.jobs_image.is_some(), "an --image with a digest needs --jobs-image");
            let is_local = self.backups.as_ref().is_some_and(|place| place.starts_with('/'));
            ensure!(!is_local, "a pod cannot reach a directory of this machine; give --backups an S3 bucket");
        } else {
            ensure!(
                self.clients_from.is_empty(),
                "--clients-from restricts nothing under systemd; use a firewall, and omit it here and in {FILE}"
            );
        }
        Ok(platform)
    }

    /// Refuses a change that the running deployment could not follow.
    pub(super) fn check_change(&self, earlier: &Self) -> anyhow::Result<()> {
        let size = self.storage();
        let before = earlier.storage();
        let shrinks = self.is_resized && gibibytes(size) < gibibytes(before);

        ensure!(
            !shrinks,
            "--storage {size}: Kubernetes cannot shrink volumes of {before}. If none has that size yet, set \
             `storage` in {FILE}"
        );
        Ok(())
    }
}

pub(crate) const PLAIN: &str = "use printable ASCII without spaces, quotes, `\\`, `$` or `#`";

/// Whether systemd and Kustomize both read a value in a file of variables as it is.
pub(crate) fn is_plain(value: &str) -> bool {
    !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"'`\\$#".contains(&byte))
}

fn given_or<T>(given: Vec<T>, earlier: Vec<T>) -> Vec<T> {
    if given.is_empty() { earlier } else { given }
}

/// An undone choice is left out of the file, which a release without that option can then read.
fn chosen(given: Option<bool>, earlier: Option<bool>) -> Option<bool> {
    given.or(earlier).filter(|is_chosen| *is_chosen)
}

fn is_place(place: &str) -> bool {
    let is_bucket = place.starts_with("s3:") && !place.starts_with("s3://");
    let is_directory = place.starts_with('/') && !place.contains(['%', ':']);
    is_bucket || is_directory
}

fn is_label(name: &str) -> bool {
    name.len() <= 50 && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
}

/// Reads a size such as `200Gi` or `2Ti`.
fn gibibytes(size: &str) -> Option<u64> {
    let (number, unit) = match size.strip_suffix("Ti") {
        Some(number) => (number, 1024),
        None => (size.strip_suffix("Gi")?, 1),
    };
    let number: u32 = number.parse().ok()?;
    (number > 0).then(|| u64::from(number) * unit)
}

/// Whether `text` is a network in CIDR notation. `10.1.2.3/8` is not: it may have been meant as one host.
fn is_network(text: &str) -> bool {
    let Some((address, prefix)) = text.split_once('/') else { return false };
    let (bits, zeros) = match address.parse() {
        Ok(IpAddr::V4(address)) => (32, address.to_bits().trailing_zeros()),
        Ok(IpAddr::V6(address)) => (128, address.to_bits().trailing_zeros()),
        Err(_) => return false,
    };
    (bits - zeros..=bits).any(|length| length.to_string() == prefix)
}

/// The name and the tag of an image. A registry's port is part of the name.
pub(super) fn split_image(image: &str) -> Option<(&str, &str)> {
    image.rsplit_once(':').filter(|(name, tag)| !name.is_empty() && !tag.is_empty() && !tag.contains('/'))
}
