//! Who may open a member's files. That is up to the user that runs the member: root may open all of them, and leaves files that no other user
//! may.

use std::collections::BTreeSet;
use std::fs::{self, Metadata};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{self, Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, anyhow, bail};
use rustix::fs::{Access, AtFlags, CWD, accessat};
use rustix::io::Errno;
use rustix::process::{Gid, Uid, geteuid};
use rustix::thread::{set_thread_gid, set_thread_groups, set_thread_uid};

/// What a member has in its data directory, up to the first dot.
const OWN: [&str; 10] =
    ["ABORTED", "FIRST", "LOCK", "PROMISES", "VOTE", "damaged", "identity", "ledger", "lookup", "raft"];

/// What says that a data directory is another user's, if this process is root's: itself, the member's identity in it, or where there is none
/// yet, the directory in which it would be made.
fn of_another(data: &Path) -> Option<(PathBuf, Metadata)> {
    let whole = path::absolute(data).ok().filter(|_| geteuid().is_root())?;
    let places = match whole.exists() {
        true => vec![whole.clone(), whole.join("identity")],
        false => whole.ancestors().find(|dir| dir.exists()).map(Path::to_owned).into_iter().collect(),
    };
    let found = places.into_iter().filter_map(|place| fs::metadata(&place).ok().map(|found| (place, found)));
    found.into_iter().find(|(_, found)| found.uid() != 0)
}

/// Insists that this process may write into a data directory: what root leaves there is closed to the user that it belongs to.
///
/// # Errors
/// Names that user, and what to do.
pub(crate) fn insist_on_owner(data: &Path) -> anyhow::Result<()> {
    let Some((place, found)) = of_another(data) else { return Ok(()) };
    let (place, user) = (place.display(), found.uid());
    let or_root = match data.exists() {
        true => String::new(),
        false => format!(". To run the member as root, create {} first", data.display()),
    };
    bail!(
        "{place} belongs to user {user}, who could not open files that root writes there; run this as that \
         user (`sudo --user '#{user}' munimentd ...`), or let systemd start the member{or_root}"
    )
}

/// Goes on as the user that the data directory belongs to, if this process is root's: what root may open says nothing about the member,
/// which will run as that user. No other thread may run yet. Answers that user.
///
/// # Errors
/// If this process may not become another user.
pub(crate) fn become_owner(data: &Path) -> anyhow::Result<Option<u32>> {
    let Some((place, found)) = of_another(data) else { return Ok(None) };
    let groups = groups(&found);
    let done = set_thread_groups(&groups)
        .and_then(|()| set_thread_gid(groups[0]))
        .and_then(|()| set_thread_uid(Uid::from_raw(found.uid())));
    done.with_context(|| format!("cannot switch to user {}, who owns {}", found.uid(), place.display()))?;
    Ok(Some(found.uid()))
}

/// The groups of a directory's owner, the user's own first. Who has no name on this machine, as in containers, has the directory's.
fn groups(found: &Metadata) -> Vec<Gid> {
    let known = Command::new("id").args(["-G", &found.uid().to_string()]).output();
    let known = known.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default();
    let known: Vec<Gid> =
        known.split_whitespace().filter_map(|id| id.parse().ok().map(Gid::from_raw)).collect();
    if known.is_empty() { vec![Gid::from_raw(found.gid())] } else { known }
}

/// Insists that this user may read files. Each comes with what has to be given to the user else: itself, or a directory of the member's.
///
/// # Errors
/// Names each that it may not, and what mends it.
pub(crate) fn insist_on_files<'a>(files: impl Iterator<Item = (PathBuf, &'a PathBuf)>) -> anyhow::Result<()> {
    let closed = files.filter_map(|(file, whole)| insist(&file, Access::READ_OK, whole).err());
    // Two ports may have one certificate.
    let closed: BTreeSet<String> = closed.map(|error| error.to_string()).collect();
    if closed.is_empty() { Ok(()) } else { bail!(Vec::from_iter(closed).join("; ")) }
}

/// Insists that this user may read and write all of a member's files, or make their directory where there is none yet. Who ran it once as
/// root has some that are opened days later, and end the member then.
///
/// # Errors
/// Names the first that it may not, and what mends it.
pub(crate) fn insist_on_data(data: &Path) -> anyhow::Result<()> {
    let whole = path::absolute(data)?;
    if let Some(above) = whole.ancestors().find(|dir| dir.exists()).filter(|above| *above != whole) {
        // What is in a directory that this user may not enter looks as if it were not there.
        insist(above, Access::EXEC_OK, &whole)?;
        let user = geteuid().as_raw();
        return look(above, Access::WRITE_OK | Access::EXEC_OK).map_err(|error| {
            anyhow!(
                "user {user} cannot create {0} in {1}: {error}; as root, run `install --directory --owner {user} {0}`",
                whole.display(),
                above.display()
            )
        });
    }
    if !whole.is_dir() {
        bail!("{} is not a directory; set `data` to the member's data directory", whole.display());
    }
    insist(data, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK, data)?;
    for entry in entries(data)? {
        let name = entry.file_name();
        // A volume has others beside them, as ext4's `lost+found`.
        if OWN
            .iter()
            .any(|own| name.as_encoded_bytes().split(|byte| *byte == b'.').next() == Some(own.as_bytes()))
        {
            insist_on_all(&entry.path(), data)?;
        }
    }
    Ok(())
}

fn insist_on_all(path: &Path, data: &Path) -> anyhow::Result<()> {
    if !path.is_dir() {
        return insist(path, Access::READ_OK | Access::WRITE_OK, data);
    }
    insist(path, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK, data)?;
    entries(path)?.iter().try_for_each(|entry| insist_on_all(&entry.path(), data))
}

/// What is in a directory. The member may run, and have removed it meanwhile.
fn entries(dir: &Path) -> anyhow::Result<Vec<fs::DirEntry>> {
    match fs::read_dir(dir).and_then(Iterator::collect) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        done => done.with_context(|| format!("cannot read {}", dir.display())),
    }
}

/// Insists that this user may open a file. What has to be given to the user else is `whole`.
fn insist(path: &Path, access: Access, whole: &Path) -> anyhow::Result<()> {
    let Err(error) = look(path, access) else { return Ok(()) };
    let (user, file, whole_name) = (geteuid(), path.display(), whole.display());
    let on_the_way = whole.ancestors().skip(1).filter(|dir| look(dir, Access::EXEC_OK).is_err()).last();
    // Of a file in a closed directory nothing is known but where it lies.
    let found = path.ancestors().find_map(|path| fs::metadata(path).ok());
    let owner = found.map_or(0, |found| found.uid());
    let is_own = owner == user.as_raw();
    let remedy = match (error, on_the_way) {
        (Errno::ROFS, _) => bail!(
            "{file} is on a read-only file system; check the disk or, under systemd, add the data directory \
             to `ReadWritePaths=` in the unit"
        ),
        (Errno::PERM, _) => format!("chattr -R -i {whole_name}"),
        (_, Some(dir)) => format!("chmod a+x {}", dir.display()),
        (_, None) if is_own => format!("chmod --recursive u+rwX {whole_name}"),
        (_, None) => format!("chown --recursive {user} {whole_name}", user = user.as_raw()),
    };
    let user = user.as_raw();
    if owner == 0 || is_own {
        bail!("{file} is not accessible to user {user}, who runs the member: {error}; run `{remedy}`");
    }
    bail!(
        "{file} is not accessible to user {user}: {error}. If its owner, user {owner}, runs the member, run \
         this as that user (`sudo --user '#{owner}' munimentd ...`); otherwise run `{remedy}`"
    )
}

/// Whether this user may open a file so. Whoever reads it says what else is wrong, as that it is not there.
fn look(path: &Path, access: Access) -> Result<(), Errno> {
    match accessat(CWD, path, access, AtFlags::EACCESS) {
        Err(error @ (Errno::ACCESS | Errno::PERM | Errno::ROFS)) => Err(error),
        _ => Ok(()),
    }
}
