//! The Unix socket that the console shares with its proxy.

use std::fs::{self, Permissions};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{FileTypeExt as _, PermissionsExt as _};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use muniment_io::UsageError;
use tokio::net::UnixListener;

/// Creates the socket with mode 0660. It replaces one that an earlier process left.
pub(super) fn bind(path: &Path) -> Result<UnixListener, UsageError> {
    let failed =
        |why: &dyn std::fmt::Display| UsageError(format!("cannot listen on {}: {why}", path.display()));

    if fs::symlink_metadata(path).is_ok_and(|found| !found.file_type().is_socket()) {
        return Err(failed(&"it is no socket; set `socket` to a free name"));
    }
    if UnixStream::connect(path).is_ok() {
        return Err(failed(&"another process listens there; stop it first"));
    }
    create(path)
        .map_err(|error| failed(&format_args!("{error}; use a short path in a directory of the console's")))
}

/// A socket can be called as soon as it exists, so it gets its mode in a private directory.
fn create(path: &Path) -> io::Result<UnixListener> {
    let mut builder = tempfile::Builder::new();
    let private = builder.prefix(".").permissions(Permissions::from_mode(0o700));
    let private = private.tempdir_in(path.parent().unwrap_or(Path::new(".")))?;

    let draft = private.path().join("s");
    let listener = UnixListener::bind(&draft)?;
    fs::set_permissions(&draft, Permissions::from_mode(0o660))?;
    fs::rename(&draft, path)?;
    Ok(listener)
}

/// Asks the console at a socket for its page.
///
/// # Errors
/// Unless it serves the page within five seconds.
pub fn ping(path: &Path) -> io::Result<()> {
    let mut stream = UnixStream::connect(path)?;
    stream.set_read_timeout(Some(Duration::from_secs(5)))?;
    stream.write_all(b"HEAD / HTTP/1.0\r\nx-forwarded-user: ping\r\n\r\n")?;

    let mut status = [0; 12];
    stream.read_exact(&mut status)?;
    status.ends_with(b" 200").then_some(()).ok_or_else(|| io::Error::other("it does not serve the page"))
}
