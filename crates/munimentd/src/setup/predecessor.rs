//! Copies keys and revocation lists from the directory of a replaced member to its replacement.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, ensure};
use muniment_core::pem;
use muniment_peer::tls::certificates;

use super::authority::Authority;
use super::deploy::{STAMPS_CA, bridge, console, plan};
use super::{
    CONFIG, DAYS, TAG_KEYS, authority_name, files_in, own_founder, read_small, restic, revoke, settings,
    write,
};
use crate::founding::BureauArguments;

/// The keys needed to recognise earlier imports and stream records. Clients look for them in their
/// certificate's directory, so both places are listed.
const RECORD_KEYS: [&str; 4] = ["import.key", "stream.key", "clients/import.key", "clients/stream.key"];
/// The configuration keys that `setup finish` writes for each member, and that a replacement cannot share.
const OWN_SETTINGS: [&str; 13] = [
    "data",
    "founding",
    "node",
    "keys",
    "client.listen",
    "client.advertise",
    "client.certificate",
    "client.key",
    "peer.listen",
    "peer.advertise",
    "peer.certificate",
    "peer.key",
    "internal.listen",
];

/// The surviving files of a replaced member's directory.
pub(super) struct Predecessor {
    dir: PathBuf,
    code: String,
    /// The CA's certificate and key in PEM, if the CA is kept.
    authority: Option<(String, String)>,
}

impl Predecessor {
    /// Opens the old member's directory. Fails if `dir` has nothing to take over, is another bureau's, or has
    /// a CA that cannot be used.
    pub(super) fn open(dir: &Path, bureau: &BureauArguments, wants_new_ca: bool) -> anyhow::Result<Self> {
        let name = dir.display();
        let code = &bureau.code;
        let found: Vec<bool> = ["ca.key"]
            .iter()
            .chain(&RECORD_KEYS)
            .chain(&[TAG_KEYS])
            .map(|file| dir.join(file).try_exists())
            .collect::<Result<_, _>>()
            .with_context(|| format!("cannot read {name}"))?;
        ensure!(
            found.contains(&true),
            "{name} has no ca.key, import.key or stream.key; give --from the old member's directory, or a copy"
        );

        let founder = own_founder(dir).ok();
        if let Some(old) = &founder {
            ensure!(old.code == *code, "{name} belongs to bureau {}, not to {code}; check --from", old.code);
        }

        let read_authority = || {
            let certificate = match &founder {
                Some(old) => old.contact.ca_certificate.clone(),
                None => {
                    certificates(&dir.join("ca.pem")).map_err(|why| anyhow!("ca.pem: {why}"))?[0].to_vec()
                }
            };
            let key = String::from_utf8(read_small(&dir.join("ca.key"))?)?;
            Authority::open(&authority_name(code), &key, &certificate)?;
            anyhow::Ok((pem::certificate(&certificate), key))
        };
        let authority = (found[0] && !wants_new_ca).then(read_authority).transpose();
        let authority = authority
            .with_context(|| format!("cannot keep the CA of {name}; fix its files, or add --new-ca"))?;

        Ok(Self { dir: dir.to_owned(), code: code.clone(), authority })
    }

    /// The certificate and the key of the CA, if it is kept.
    pub(super) fn authority(&self) -> Option<(String, String)> {
        self.authority.clone()
    }

    /// Copies what is kept into `draft`, which will be named `dir`. Returns lines for the operator, each
    /// after a line break.
    pub(super) fn copy_into(&self, draft: &Path, dir: &Path) -> anyhow::Result<String> {
        let old = self.dir.display();
        let list = revoke::file_name(&self.code);
        let mut lines = Vec::new();

        for name in RECORD_KEYS {
            if self.copy(Path::new(name), draft)? {
                lines.push(format!("kept {name}"));
            } else if !name.contains('/') {
                lines.push(format!(
                    "{old} has no {name}; if the bureau has used one, copy it to {}",
                    dir.display()
                ));
            }
        }
        for name in self.departments_import_keys()? {
            self.copy(Path::new(&name), draft)?;
            lines.push(format!("kept {name}"));
        }
        if self.copy(Path::new(TAG_KEYS), draft)? {
            lines.push(format!("kept {TAG_KEYS}/"));
        }

        let deployment =
            [plan::FILE, STAMPS_CA, bridge::DIR, console::DIR, restic::DIR, "deploy/kustomization.yaml"];
        for name in [revoke::DIR, &list].into_iter().chain(deployment) {
            self.copy(Path::new(name), draft)?;
        }

        if self.authority.is_some() {
            for name in ["issued", "clients", revoke::OPENSSL_DATABASE] {
                self.copy(Path::new(name), draft)?;
            }
            lines.push(
                "kept the CA: the old certificates stay valid until `munimentd setup revoke`".to_owned(),
            );
        } else {
            lines.push("created a new CA: services, replicas and backups need new certificates".to_owned());
            let lists = [draft.join(&list), draft.join(revoke::DIR).join(&list)];
            if draft.join("ca.key").exists() && lists.iter().any(|file| file.exists()) {
                let advice = || format!("cannot take over {list}; fix or delete it in {old} and its crls/");
                revoke::issue_list(draft, &[], DAYS).with_context(advice)?;
                let list = dir.join(list);
                lines.push(format!(
                    "send {} to every bureau that checks your revocation list",
                    list.display()
                ));
            }
        }

        let lost = self.other_settings().join(", ");
        lines.extend(
            (!lost.is_empty()).then(|| format!("after `setup finish`, set again what {old} has: {lost}")),
        );
        Ok(lines.iter().flat_map(|line| ["\n", line]).collect())
    }

    fn departments_import_keys(&self) -> anyhow::Result<Vec<String>> {
        let files = files_in(&self.dir.join("clients"))?;
        let keys = files.iter().filter(|name| name.ends_with(".import.key"));
        Ok(keys.map(|name| format!("clients/{name}")).collect())
    }

    /// The settings of the old configuration that the new one will lack.
    fn other_settings(&self) -> Vec<&'static str> {
        let Ok(Some(old)) = settings(&self.dir.join(CONFIG)) else { return Vec::new() };
        // The directory may have been moved since its configuration was written.
        let lists = old.require("keys").map(|keys| Path::new(keys).with_file_name(revoke::DIR)).ok();
        let is_copied = |name: &str| name == "crls" && old.require(name).ok().map(PathBuf::from) == lists;
        let set = old.values().map(|(key, _)| key.name).filter(|name| old.is_set(name));
        set.filter(|name| !OWN_SETTINGS.contains(name) && !is_copied(name)).collect()
    }

    /// Copies a file or a directory, and returns whether it exists.
    fn copy(&self, name: &Path, draft: &Path) -> anyhow::Result<bool> {
        let source = self.dir.join(name);
        let about = || format!("cannot read {}", source.display());
        if !source.try_exists().with_context(about)? {
            return Ok(false);
        }

        if source.is_dir() {
            for entry in fs::read_dir(&source).with_context(about)? {
                self.copy(&name.join(entry.with_context(about)?.file_name()), draft)?;
            }
        } else {
            write(&draft.join(name), read_small(&source).with_context(about)?)?;
        }

        Ok(true)
    }
}
