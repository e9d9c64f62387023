//! Checks permissions on a member's files. They matter for the user that runs the member: root can open every
//! file, and creates files that other users cannot open.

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

/// The names of a member's entries in its data directory, up to the first dot.
const MEMBER_FILES: [&str; 12] = [
    "ABORTED",
    "BACKED_UP",
    "CONFIRM",
    "FIRST",
    "LOCK",
    "PROMISES",
    "VOTE",
    "damaged",
    "identity",
    "ledger",
    "lookup",
    "raft",
];

/// If this process is root, finds a path which shows that the data directory belongs to another user. It
/// checks the directory and its `identity` file or, if the directory is missing, its nearest ancestor.
fn non_root_owner(data: &Path) -> Option<(PathBuf, Metadata)> {
    let absolute = path::absolute(data).ok().filter(|_| geteuid().is_root())?;
    let paths = match absolute.exists() {
        true => vec![absolute.clone(), absolute.join("identity")],
        false => absolute.ancestors().find(|dir| dir.exists()).map(Path::to_owned).into_iter().collect(),
    };
    let found = paths.into_iter().filter_map(|path| fs::metadata(&path).ok().map(|found| (path, found)));
    found.into_iter().find(|(_, found)| found.uid() != 0)
}

/// Refuses to run as root on another user's data directory, because that user could not open root's files.
pub(crate) fn check_owner(data: &Path) -> anyhow::Result<()> {
    let Some((path, found)) = non_root_owner(data) else { return Ok(()) };
    let path = path.display();
    let user = found.uid();
    let or_root = match data.exists() {
        true => String::new(),
        false => format!(". To run the member as root, create {} first", data.display()),
    };
    bail!(
        "{path} belongs to user {user}, who could not open files that root writes there; run this as that \
         user (`sudo --user '#{user}' munimentd ...`), or let systemd start the member{or_root}"
    )
}

/// If this process is root, switches to the data directory's owner and returns that user. The member will run
/// as that user, so checking root's access would prove nothing. Call this before any other thread starts.
pub(crate) fn become_owner(data: &Path) -> anyhow::Result<Option<u32>> {
    let Some((path, found)) = non_root_owner(data) else { return Ok(None) };
    let groups = groups(&found);
    let done = set_thread_groups(&groups)
        .and_then(|()| set_thread_gid(groups[0]))
        .and_then(|()| set_thread_uid(Uid::from_raw(found.uid())));
    done.with_context(|| format!("cannot switch to user {}, who owns {}", found.uid(), path.display()))?;
    Ok(Some(found.uid()))
}

/// The groups of a directory's owner, primary group first. A user without a name on this machine, as in
/// containers, gets the directory's group.
fn groups(found: &Metadata) -> Vec<Gid> {
    let known = Command::new("id").args(["-G", &found.uid().to_string()]).output();
    let known = known.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default();
    let known: Vec<Gid> =
        known.split_whitespace().filter_map(|id| id.parse().ok().map(Gid::from_raw)).collect();
    if known.is_empty() { vec![Gid::from_raw(found.gid())] } else { known }
}

/// Checks that this user can read files. Each comes with the path whose permissions the remedy would change:
/// the file itself, or one of the member's directories.
pub(crate) fn check_readable<'a>(files: impl Iterator<Item = (PathBuf, &'a PathBuf)>) -> anyhow::Result<()> {
    let denied = files.filter_map(|(file, fix_path)| check_access(&file, Access::READ_OK, fix_path).err());
    // A set, because two ports may share one certificate.
    let denied: BTreeSet<String> = denied.map(|error| error.to_string()).collect();
    if denied.is_empty() { Ok(()) } else { bail!(Vec::from_iter(denied).join("; ")) }
}

/// Checks that this user can read and write all of a member's files, or create the data directory if it does
/// not exist. One run as root can leave files that the member opens only days later, and then fails on.
pub(crate) fn check_data_dir(data: &Path) -> anyhow::Result<()> {
    let absolute = path::absolute(data)?;
    if let Some(above) = absolute.ancestors().find(|dir| dir.exists()).filter(|above| *above != absolute) {
        // The contents of a directory that this user cannot enter appear not to exist.
        check_access(above, Access::EXEC_OK, &absolute)?;
        let user = geteuid().as_raw();
        return probe(above, Access::WRITE_OK | Access::EXEC_OK).map_err(|error| {
            anyhow!(
                "user {user} cannot create {0} in {1}: {error}; as root, run `install --directory --owner {user} {0}`",
                absolute.display(),
                above.display()
            )
        });
    }

    if !absolute.is_dir() {
        bail!("{} is not a directory; set `data` to the member's data directory", absolute.display());
    }
    check_access(data, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK, data)?;

    for entry in entries(data)? {
        let name = entry.file_name();
        // Skip other entries on the volume, such as ext4's `lost+found`.
        if MEMBER_FILES
            .iter()
            .any(|own| name.as_encoded_bytes().split(|byte| *byte == b'.').next() == Some(own.as_bytes()))
        {
            check_tree(&entry.path(), data)?;
        }
    }

    Ok(())
}

fn check_tree(path: &Path, data: &Path) -> anyhow::Result<()> {
    if !path.is_dir() {
        return check_access(path, Access::READ_OK | Access::WRITE_OK, data);
    }
    check_access(path, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK, data)?;
    entries(path)?.iter().try_for_each(|entry| check_tree(&entry.path(), data))
}

/// Lists a directory. A missing one counts as empty, because a running member may have just removed it.
fn entries(dir: &Path) -> anyhow::Result<Vec<fs::DirEntry>> {
    match fs::read_dir(dir).and_then(Iterator::collect) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        done => done.with_context(|| format!("cannot read {}", dir.display())),
    }
}

/// Checks that this user can open a file. The suggested remedy changes the permissions of `fix_path`.
fn check_access(path: &Path, access: Access, fix_path: &Path) -> anyhow::Result<()> {
    let Err(error) = probe(path, access) else { return Ok(()) };
    let user = geteuid();
    let file = path.display();
    let fix_name = fix_path.display();

    let blocked_dir = fix_path.ancestors().skip(1).filter(|dir| probe(dir, Access::EXEC_OK).is_err()).last();
    // A file in an inaccessible directory has no readable metadata, so use its nearest ancestor's.
    let found = path.ancestors().find_map(|path| fs::metadata(path).ok());
    let owner = found.map_or(0, |found| found.uid());
    let is_own = owner == user.as_raw();

    let remedy = match (error, blocked_dir) {
        (Errno::ROFS, _) => bail!(
            "{file} is on a read-only file system; check the disk or, under systemd, add the data directory \
             to `ReadWritePaths=` in the unit"
        ),
        (Errno::PERM, _) => format!("chattr -R -i {fix_name}"),
        (_, Some(dir)) => format!("chmod a+x {}", dir.display()),
        (_, None) if is_own => format!("chmod --recursive u+rwX {fix_name}"),
        (_, None) => format!("chown --recursive {user} {fix_name}", user = user.as_raw()),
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

/// Tests only whether permissions allow this access. Other errors, such as a missing file, are left for the
/// code that reads it.
fn probe(path: &Path, access: Access) -> Result<(), Errno> {
    match accessat(CWD, path, access, AtFlags::EACCESS) {
        Err(error @ (Errno::ACCESS | Errno::PERM | Errno::ROFS)) => Err(error),
        _ => Ok(()),
    }
}
