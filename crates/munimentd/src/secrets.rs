//! A node's signing keys as files: one PKCS #8 PEM file (RFC 8410) per key, readable only by its owner.
//!
//! They belong to one node ID, and must never be used by two processes at once.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

use anyhow::{Context as _, anyhow, bail};
use muniment_core::Suite;
use muniment_core::cosignature::{CosigningKey, LogKey};
use muniment_core::founding::Founder;
use muniment_core::keys::SigningKey;
use muniment_core::{key_file, pem};
use muniment_raft::NodeKeys;

const ADMISSION: &str = "admission.key";
const COSIGNING: &str = "cosigning.key";
const LOG: &str = "log.key";
pub(crate) const NAMES: [&str; 3] = [ADMISSION, COSIGNING, LOG];

/// The names and contents of files for the private key directory.
pub(crate) type Files = Vec<(&'static str, String)>;

/// Generates a node's keys, and returns them with their files. Nothing is written. Fails if `origin` and
/// `code` do not form a valid key name.
pub(crate) fn generate(origin: &str, code: &str, suite: Suite) -> anyhow::Result<(NodeKeys, Files)> {
    let mut files = Files::new();
    let keys = of_seeds(origin, code, suite, |name| {
        let seed = random()?;
        files.push((name, key_file::encode(&seed)));
        Ok(seed)
    })?;
    Ok((keys, files))
}

pub(crate) fn random() -> anyhow::Result<[u8; 32]> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).context("cannot generate a key")?;
    Ok(bytes)
}

/// Writes new files into a directory, all or none. Fails if one exists: its key may have signed something.
pub(crate) fn write_new(dir: &Path, files: &Files) -> anyhow::Result<()> {
    let is_new = !dir.exists();
    fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))?;
    fs::set_permissions(dir, fs::Permissions::from_mode(0o700))
        .with_context(|| format!("cannot restrict the permissions of {}", dir.display()))?;

    let mut written = Vec::with_capacity(files.len());
    let result = files.iter().try_for_each(|(name, text)| {
        let path = dir.join(name);
        let mut file = create(&path)?;
        written.push(path);
        file.write_all(text.as_bytes()).with_context(|| format!("cannot write {name}"))?;
        file.sync_all().with_context(|| format!("cannot flush {name}"))
    });
    let result = result.and_then(|()| sync_dir(dir));

    if result.is_err() {
        // A partial set would fail the next call, which reports any file that cannot be removed here.
        written.iter().for_each(|path| drop(fs::remove_file(path)));
        if is_new {
            drop(fs::remove_dir(dir));
        }
    }

    result
}

pub(crate) fn load(dir: &Path, origin: &str, code: &str, suite: Suite) -> anyhow::Result<NodeKeys> {
    of_seeds(origin, code, suite, |name| read(&dir.join(name)))
}

/// A node's keys, from the seed of each file.
fn of_seeds(
    origin: &str,
    code: &str,
    suite: Suite,
    mut seed: impl FnMut(&'static str) -> anyhow::Result<[u8; 32]>,
) -> anyhow::Result<NodeKeys> {
    let key_name = format!("{origin}/{code}");
    let unnamed = || format!("{key_name:?} is not a valid key name (C2SP signed-note)");

    let cosigning = seed(COSIGNING)?;
    let log = match suite {
        Suite::Sha256 => Some(LogKey::from_seed(origin, &seed(LOG)?).with_context(unnamed)?),
        Suite::Blake3 | Suite::Sm3 => None,
    };

    Ok(NodeKeys {
        admission: SigningKey::from_seed(&seed(ADMISSION)?),
        cosigning: CosigningKey::from_seed(suite, &key_name, &cosigning).with_context(unnamed)?,
        log,
    })
}

/// Checks that the keys are those that the founding file lists for this node.
pub(crate) fn check_keys(keys: &NodeKeys, founder: &Founder) -> anyhow::Result<()> {
    let log = keys.log.as_ref().map(LogKey::verifier_key);
    let same = [
        (ADMISSION, keys.admission.public_key().to_bytes() == founder.admission_key),
        (COSIGNING, *keys.cosigning.verifier_key() == founder.cosigning_key),
        (LOG, log == founder.log_key.as_ref()),
    ];

    match same.into_iter().find(|(_, same)| !same) {
        None => Ok(()),
        Some((file, _)) => bail!(
            "{file} is not the key that the founding file lists for node {}; check `keys` and `node`",
            founder.node_id
        ),
    }
}

fn create(path: &Path) -> anyhow::Result<fs::File> {
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    file.map_err(|error| {
        anyhow!("cannot create {}: {error}; an existing key is never overwritten", path.display())
    })
}

fn sync_dir(dir: &Path) -> anyhow::Result<()> {
    let handle = fs::File::open(dir).with_context(|| format!("cannot open {}", dir.display()))?;
    handle.sync_all().with_context(|| format!("cannot flush directory {}", dir.display()))
}

fn read(path: &Path) -> anyhow::Result<[u8; 32]> {
    let about = || format!("key {}", path.display());
    let found = fs::metadata(path).with_context(about)?;

    // A secret that Kubernetes mounts is owned by root and readable by the pod's group.
    let is_mounted = found.uid() == 0 && !rustix::process::geteuid().is_root();
    let mode = found.mode() & 0o777;
    if mode & (if is_mounted { 0o037 } else { 0o077 }) != 0 {
        bail!("key {} is accessible to other users (mode {mode:o}); run chmod 600 on it", path.display());
    }

    let text = muniment_io::read_small_text(path).with_context(about)?;
    key_file::decode(&text).with_context(|| {
        let fault = pem::fault(text.as_bytes(), pem::Wanted::PrivateKey);
        format!("key {}: not an Ed25519 key in PKCS #8, PEM: {fault}", path.display())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_made_once_and_refused_when_others_may_read_them() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let keys = dir.path().join("keys");
        let (made, files) = generate("example/ledger", "hefei", Suite::Sha256).expect("a name");
        write_new(&keys, &files).expect("a fresh directory");
        let read = load(&keys, "example/ledger", "hefei", Suite::Sha256).expect("they are there");
        assert_eq!(made.admission.public_key(), read.admission.public_key());
        assert!(read.log.is_some());
        let again = write_new(&keys, &files).expect_err("they are there");
        assert!(format!("{again:#}").contains("never overwritten"), "{again:#}");
        fs::set_permissions(keys.join(COSIGNING), fs::Permissions::from_mode(0o644)).expect("it is ours");
        let open = load(&keys, "example/ledger", "hefei", Suite::Sha256).expect_err("others may read it");
        assert!(open.to_string().contains("chmod 600"), "{open}");
        let first = keys.join(files[0].0);
        fs::remove_file(&first).expect("it is there");
        write_new(&keys, &files).expect_err("the others are there");
        assert!(!first.exists(), "a call that failed leaves nothing");
    }
}
