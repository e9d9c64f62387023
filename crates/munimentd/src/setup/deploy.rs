//! `munimentd setup deploy`: turns a bureau's directory into a Kustomize overlay, or into systemd units.

pub(crate) mod bridge;
pub(crate) mod console;
mod earlier_member;
mod generated;
mod kubernetes;
pub(crate) mod plan;
mod scopes;
mod shipped;
pub(crate) mod subject_keys;
mod systemd;
mod time_zone;

use std::fs;
use std::path::{self, Path, PathBuf};

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::Args;
use muniment_core::founding::{Founder, Founding};
use muniment_core::roster::Roster;
use muniment_core::{NodeId, pem};
use muniment_peer::tls::{Role, certificates};
use toml::{Table, toml};

use super::issue::{self, Wanted};
use super::{CONFIG, files_in, host, own_founder, requests, restic, revoke, settings, write};
use crate::config::Layers;
use crate::founding::{self, TRUST_FILE};
use crate::{secrets, ticket, used_keys};
use generated::Files;
use plan::{Plan, Platform};

/// The directory for the results.
pub(crate) const DIR: &str = "deploy";
/// The part of it that every run replaces.
pub(crate) const GENERATED: &str = "generated";
/// The file in which `muniment member sync` lists all members.
const ROSTER: &str = "roster";
/// The time-stamp authority's CA.
pub(super) const STAMPS_CA: &str = "tsa.pem";
/// The settings that name a file that is deployed, with its place in the directory.
const FILE_SETTINGS: [(&str, &str); 6] = [
    ("keys", "keys"),
    ("crls", revoke::DIR),
    ("client.certificate", "node.pem"),
    ("client.key", "node.key"),
    ("peer.certificate", "node.pem"),
    ("peer.key", "node.key"),
];

/// Arguments of `munimentd setup deploy`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The directory that `setup finish` completed.
    dir: PathBuf,
    #[command(flatten)]
    plan: Plan,
    #[command(flatten)]
    storage_options: restic::StorageOptions,
    /// The time-stamp authority's CA certificates (PEM).
    #[arg(long, value_name = "FILE")]
    stamps_ca: Option<PathBuf>,
    /// Add the bridge, with a source that has this mapping and its file's name. Repeatable.
    #[arg(long, value_name = "MAPPING")]
    bridge: Vec<PathBuf>,
    #[command(flatten)]
    console: console::Options,
}

/// A bureau's directory, with all certificates that its plan needs.
struct Bureau<'a> {
    dir: &'a Path,
    plan: Plan,
    founding: PathBuf,
    roster: Roster,
    own: Founder,
    member: Layers,
}

/// Writes the deployment, and returns what to tell the operator.
pub(super) fn run(arguments: &Arguments) -> anyhow::Result<String> {
    let dir = arguments.dir.as_path();
    let out = dir.join(DIR);
    let member = settings(&dir.join(CONFIG))?.context("run `munimentd setup finish` first")?;

    let earlier = Plan::read(dir)?.unwrap_or_default();
    let mut plan = arguments.plan.clone().over(earlier.clone());
    let platform = plan.check()?;
    plan.check_change(&earlier)?;

    let has_console = arguments.console.adds() || console::is_in(dir);
    let needs_proxy = platform == Platform::Kubernetes && has_console;
    ensure!(!needs_proxy || plan.proxy_image.is_some(), "on Kubernetes, the console needs --proxy-image");
    ensure!(has_console || !arguments.plan.console_grants(), "--console-grants needs --console");
    ensure!(has_console || !arguments.plan.console_lookups(), "--console-lookups needs --console");

    let mut lines = Vec::new();
    let counts_days = has_console || plan.watcher;
    if counts_days && plan.time_zone.is_none() {
        let zone = time_zone::of_machine()?;
        lines.push(format!("days are counted in this machine's time zone, {zone}; --time-zone sets another"));
        plan.time_zone = Some(zone);
    }

    let (founding, roster) = newest_roster(dir, &member)?;
    let own = founding::node_of(&roster, NodeId(member.parse("node")?))?.clone();
    let mut bureau = Bureau { dir, plan, founding, roster, own, member };

    generated::check_unedited(&out.join(GENERATED))?;
    earlier_member::ensure_none(&bureau)?;

    bureau.take_inputs(arguments, &earlier)?;
    console::check(dir, &bureau.plan)?;
    let about_earlier_member = earlier_member::retire(&bureau, &earlier)?;

    lines.extend(requests::take_signed(dir, &own_founder(dir)?)?);
    bureau.plan.acts_for.update(dir)?;

    // A plain renewal keeps the file's comments.
    let options = toml::to_string(&bureau.plan)?;
    if options != toml::to_string(&earlier)? {
        write(&dir.join(plan::FILE), options)?;
    }

    let extras = bureau.certificates(platform)?;
    issue::renew_due(dir, &extras, &mut lines)?;
    lines.extend(scopes::revoke_wider(dir, &bureau.own, &extras)?);
    let has_had_console = has_console || earlier.console_grants();
    if has_had_console && !bureau.plan.console_grants() {
        lines.extend(console::revoke_clerks(&bureau)?);
    }
    lines.extend(revoke::renew_due(dir, &bureau.own)?);

    let (files, next) = match platform {
        Platform::Kubernetes => kubernetes::files(&bureau, &out)?,
        Platform::Systemd => systemd::files(&bureau, &out)?,
    };
    files.replace(&out.join(GENERATED))?;

    lines.push(format!("wrote {}; it has private keys. Next, run:\n  {next}", out.display()));
    lines.extend(about_earlier_member);
    if bureau.plan.keys_repository().is_some() && restic::has_changed(dir)? {
        lines.push(format!("back up the keys:\n  munimentd setup save {}", dir.display()));
    }
    Ok(lines.join("\n"))
}

pub(crate) fn is_deployed(dir: &Path) -> bool {
    dir.join(DIR).join(GENERATED).exists()
}

/// Whether a deployed directory has come back from `setup save`, which leaves out the data and the deployment.
pub(crate) fn is_restored(dir: &Path) -> bool {
    dir.join(plan::FILE).exists()
        && dir.join(CONFIG).exists()
        && !is_deployed(dir)
        && !dir.join("data").exists()
}

/// The member's founding file, or the roster of `muniment member sync` if that continues it.
fn newest_roster(dir: &Path, member: &Layers) -> anyhow::Result<(PathBuf, Roster)> {
    let configured = Some(PathBuf::from(member.require("founding")?)).filter(|file| file.exists());
    let file = path::absolute(configured.unwrap_or_else(|| dir.join("founding")))?;
    let known = founding::read(&file)?;

    let synced_file = dir.join(ROSTER);
    if !synced_file.exists() {
        return Ok((file, known));
    }

    let synced = founding::read(&synced_file)?;
    let is_later = synced.founding() == known.founding() && synced.epoch() > known.epoch();
    // It has no open invitations, so it lacks a node that is still joining.
    let has_member = synced.node(NodeId(member.parse("node")?)).is_some();

    Ok(if is_later && has_member { (synced_file, synced) } else { (file, known) })
}

impl Bureau<'_> {
    /// Copies the given files into the directory, so that a later run needs none of them.
    fn take_inputs(&self, arguments: &Arguments, earlier: &Plan) -> anyhow::Result<()> {
        // The directory may have been moved since its configuration was written.
        let keys = Path::new(self.member.require("keys")?);
        for (key, name) in FILE_SETTINGS {
            let found = self.member.require(key)?;
            let place = self.dir.join(name);
            let is_usual = found.is_empty()
                || Path::new(found) == keys.with_file_name(name)
                || match fs::canonicalize(found) {
                    Ok(real) => fs::canonicalize(&place).is_ok_and(|place| place == real),
                    Err(_) => Path::new(found).ends_with(name),
                };
            ensure!(is_usual, "`{key}` names {found}, which is not deployed; use {}", place.display());
        }

        if let Some(file) = &arguments.stamps_ca {
            let chain = certificates(file).map_err(|why| anyhow!("--stamps-ca {}: {why}", file.display()))?;
            write(
                &self.dir.join(STAMPS_CA),
                chain.iter().map(|der| pem::certificate(der)).collect::<String>(),
            )?;
        }
        if self.plan.stamps.is_some() && !self.dir.join(STAMPS_CA).exists() {
            bail!("--stamps needs --stamps-ca, with the authority's root and issuing CAs");
        }

        restic::prepare(self.dir, &self.plan, earlier, &arguments.storage_options)?;
        console::prepare(self, &arguments.console)?;
        arguments.bridge.iter().try_for_each(|mapping| bridge::add_source(self.dir, mapping))
    }

    fn client_address(&self) -> &str {
        let advertised = self.member.require("client.advertise").ok().filter(|address| !address.is_empty());
        advertised.unwrap_or(&self.own.contact.client_address)
    }

    fn replica_address(&self, platform: Platform) -> String {
        self.plan.replica_address.clone().unwrap_or_else(|| match platform {
            Platform::Kubernetes => format!("muniment-read.{}.svc.cluster.local:7443", self.plan.namespace()),
            Platform::Systemd => {
                format!("{}:7447", self.client_address().rsplit_once(':').unwrap_or_default().0)
            }
        })
    }

    /// The limited certificates of the chosen extras.
    fn certificates(&self, platform: Platform) -> anyhow::Result<Vec<Wanted>> {
        let plan = &self.plan;
        let replica = self.replica_address(platform);
        let intake = match platform {
            Platform::Kubernetes => format!("muniment-bridge.{}.svc", plan.namespace()),
            Platform::Systemd => host(self.client_address()).to_owned(),
        };
        let console_role = if plan.console_grants() { Role::Clerk } else { Role::Console };
        let service = |name: &str, role: Role, hosts: &[&str]| {
            anyhow::Ok(Wanted::service(name, role, hosts).acting_for(plan.acts_for.of(name)?))
        };

        let all = [
            (plan.replica, Wanted::replica(&self.own, &replica)),
            (plan.backups.is_some(), Wanted::backup(&self.own)),
            (plan.watcher, service("watcher", Role::Reader, &[])?),
            (plan.export, service("export", Role::Reader, &[])?),
            (plan.stamps.is_some(), Wanted::service("timestamp", Role::Stamper, &[])),
            (bridge::is_in(self.dir), service("bridge", Role::Reporter, &[&intake])?),
            (console::is_in(self.dir), service("console", console_role, &[])?),
        ];
        Ok(all.into_iter().filter_map(|(is_chosen, wanted)| is_chosen.then_some(wanted)).collect())
    }

    /// The member's own settings, without those that name a place on this machine.
    fn settings(&self) -> impl Iterator<Item = (&'static crate::config::Key, &String)> {
        let set = self.member.values().filter_map(|(key, value)| Some((key, &value?.0)));
        let is_place = |name| {
            ["data", "founding"].contains(&name) || FILE_SETTINGS.iter().any(|setting| setting.0 == name)
        };
        set.filter(move |(key, _)| self.member.is_set(key.name) && !is_place(key.name))
    }

    fn gather<'n>(&self, names: impl IntoIterator<Item = (&'n str, &'n str)>) -> anyhow::Result<Files> {
        let mut files = Files::default();
        names.into_iter().try_for_each(|(name, source)| files.copy(name, &self.dir.join(source)))?;
        Ok(files)
    }

    /// A certificate and its key, as `tls.crt` and `tls.key`. `file` has no extension.
    fn identity(&self, file: &str) -> anyhow::Result<Files> {
        self.gather([("tls.crt", &*format!("{file}.pem")), ("tls.key", &*format!("{file}.key"))])
    }

    fn founding(&self) -> anyhow::Result<Files> {
        let mut files = self.gather([(TRUST_FILE, TRUST_FILE)])?;
        files.copy("founding", &self.founding)?;
        Ok(files)
    }

    fn signing_keys(&self) -> anyhow::Result<Files> {
        let dir = self.dir.join("keys");
        let mut files = Files::default();
        let Founding { origin, suite, .. } = self.roster.founding();
        secrets::check_keys(&secrets::load(&dir, origin, &self.own.code, *suite)?, &self.own)?;
        let names = secrets::NAMES.into_iter().chain([used_keys::MARK, ticket::MARK]);
        let mut present = names.filter(|name| dir.join(name).exists());
        present.try_for_each(|name| files.copy(name, &dir.join(name)))?;
        Ok(files)
    }

    fn revocation_lists(&self) -> anyhow::Result<Files> {
        let dir = self.dir.join(revoke::DIR);
        let mut files = Files::default();
        files_in(&dir)?.iter().try_for_each(|name| files.copy(name, &dir.join(name)))?;
        Ok(files)
    }

    /// A job's context with its files. `import_key` is relative to them.
    fn context(
        &self,
        job: &str,
        endpoint: &str,
        state: &str,
        import_key: Option<&str>,
    ) -> anyhow::Result<Files> {
        let mut files = self.identity(&format!("{}/{job}", issue::CLIENTS))?;
        files.copy(TRUST_FILE, &self.dir.join(TRUST_FILE))?;
        files.add("ca.pem", pem::certificate(&self.own.contact.ca_certificate));

        let bureau = self.own.number.0;
        let mut context = toml! {
            endpoints = [endpoint]
            bureau = bureau
            certificate = "tls.crt"
            key = "tls.key"
            authorities = [{ ca = "ca.pem" }]
            trust = TRUST_FILE
            state = state
        };
        context.extend(import_key.map(|file| ("import_key".to_owned(), file.into())));

        let contexts = Table::from_iter([(job.to_owned(), context.into())]);
        files.add(super::contexts::FILE, toml! { current = job contexts = contexts }.to_string());
        Ok(files)
    }

    /// The variables of `muniment-timestamp.sh`, whose files are in `/etc/muniment-timestamp`.
    fn stamp_settings(&self, url: &str) -> String {
        let dir = "/etc/muniment-timestamp";
        let suite = self.roster.founding().suite;
        let digest = if suite == muniment_core::Suite::Sm3 { "sm3" } else { "sha256" };
        format!(
            "TSA_URL={url}\nTSA_CA={dir}/{STAMPS_CA}\nTSA_DIGEST={digest}\nMUNIMENT_CONFIG={dir}/contexts.toml\n\
             CURL_HOME={dir}\n"
        )
    }
}
