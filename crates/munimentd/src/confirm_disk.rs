//! `munimentd confirm-disk`, and the member's side of it.
//!
//! The command creates an empty file in the data directory. The running member accepts by lengthening the file, and
//! then removes it. So the command needs no certificate, and reaches a pod that is not ready. A starting member
//! discards the file, which may have come with a restored disk.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use muniment_raft::{Handle, SystemEnvironment};

use crate::access;
use crate::output::Outcome;

const REQUEST: &str = "CONFIRM";
/// The interval at which the member looks for a request, and the command for its acceptance.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long the command waits for the member.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Asks the member that runs on this data directory to trust its disk.
pub(crate) fn run(data: &Path) -> anyhow::Result<Outcome> {
    access::become_owner(data)?;

    let is_accepted = request(data)?;
    discard_request(data)?;
    ensure!(
        is_accepted,
        "no member has accepted the confirmation for {}. Start the member first. If it runs, its disk is empty or \
         has lost durable state, and it must wait for all other members: `muniment cluster status` names them",
        data.display()
    );

    let message = "the disk is confirmed for this start: the member goes on as soon as it reaches a majority";
    Ok(Outcome::with_message(message.to_owned(), ()))
}

/// Returns whether the member accepts in time. Asks again if a member that was just starting discards the request.
fn request(data: &Path) -> anyhow::Result<bool> {
    let path = data.join(REQUEST);
    let deadline = Instant::now() + TIMEOUT;

    while Instant::now() < deadline {
        let file = File::create(&path).with_context(|| format!("cannot create {}", path.display()))?;
        while path.exists() && Instant::now() < deadline {
            thread::sleep(POLL_INTERVAL);
        }

        if file.metadata()?.len() > 0 {
            return Ok(true);
        }
    }

    Ok(false)
}

/// Removes a request, if there is one.
pub(crate) fn discard_request(data: &Path) -> anyhow::Result<()> {
    let path = data.join(REQUEST);

    match fs::remove_file(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.with_context(|| format!("cannot remove {}", path.display())),
    }
}

/// Passes the command's requests on to the node, until the task is aborted.
pub(crate) async fn accept_requests(data: PathBuf, handle: Handle<SystemEnvironment>) {
    let path = data.join(REQUEST);

    loop {
        tokio::time::sleep(POLL_INTERVAL).await;

        let Ok(file) = File::options().write(true).open(&path) else { continue };
        if handle.confirm_disk().is_err() {
            continue;
        }

        if let Err(error) = file.set_len(1).and_then(|()| fs::remove_file(&path)) {
            tracing::error!(%error, "cannot acknowledge `munimentd confirm-disk`");
            return;
        }
    }
}
