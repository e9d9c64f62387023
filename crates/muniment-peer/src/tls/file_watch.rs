//! Certificates, keys and revocation lists that change on disk are used without anybody saying so.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{JoinError, JoinHandle};
use tokio::time::sleep;

use super::credentials::Credentials;
use super::trust::Trust;
use crate::supervisor::Supervisor;

/// Between two looks at the files: a list that revokes somebody is in force, and has cut open connections, within 5 s.
const LOOK: Duration = Duration::from_secs(2);
/// Readings after each change: the second one is for bytes that were written in the same tick of the file system's clock as
/// those that were read.
const READINGS: u32 = 2;

/// Looks at the files until it is dropped.
#[derive(Debug)]
pub struct FileWatch(JoinHandle<()>);

/// What tells one state of a file from the next, behind symbolic links: device, inode, size, and when it was modified and
/// changed, in seconds and nanoseconds. None while it can't be seen.
type Seen = Option<(u64, u64, u64, i64, i64, i64, i64)>;

/// What is read again together.
#[derive(Clone)]
enum Source {
    Credentials(Arc<Credentials>),
    Revocations(Arc<Trust>),
}

/// One source, and how its files looked last.
struct Watched {
    source: Source,
    seen: Vec<Seen>,
    readings: u32,
    /// The last failure, told once.
    fault: Option<String>,
}

impl FileWatch {
    /// Begins to look every 2 s. Needs a tokio runtime; files are read where blocking is allowed.
    #[must_use]
    pub fn start(trust: &Arc<Trust>, credentials: &[Arc<Credentials>], supervisor: &dyn Supervisor) -> Self {
        let shown = credentials.iter().cloned().map(Source::Credentials);
        let sources = shown.chain([Source::Revocations(Arc::clone(trust))]);
        let mut watched: Vec<Watched> = sources.map(Watched::new).collect();
        let look = move || watched.iter_mut().for_each(Watched::look);
        Self(supervisor.spawn("watching certificates", Box::pin(Self::run(look))))
    }

    async fn run(mut look: impl FnMut() + Send + 'static) {
        loop {
            sleep(LOOK).await;
            let looked = tokio::task::spawn_blocking(move || {
                look();
                look
            });
            look = match looked.await.map_err(JoinError::try_into_panic) {
                Ok(look) => look,
                Err(Ok(panic)) => std::panic::resume_unwind(panic),
                // The runtime ends.
                Err(Err(_)) => return,
            };
        }
    }
}

impl Drop for FileWatch {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Watched {
    fn new(source: Source) -> Self {
        let seen = source.see();
        // What was read before this look may have been changed since.
        Self { source, seen, readings: 1, fault: None }
    }

    fn look(&mut self) {
        // Seen before it is read: what changes in between is seen again.
        let seen = self.source.see();
        let has_changed = seen != self.seen;
        // Credentials are judged by revocation lists, too, which are told by themselves.
        let own = self.source.own_files();
        let is_told = seen.iter().take(own).ne(self.seen.iter().take(own));
        if has_changed {
            (self.seen, self.readings) = (seen, READINGS);
        }
        // What can't be used may become so without a change: a certificate whose time is still to come.
        if self.readings == 0 && self.fault.is_none() && !self.source.is_stale() {
            return;
        }
        self.readings = self.readings.saturating_sub(1);
        let what = self.source.what();
        match self.source.read_again() {
            Ok(cut) => {
                let had_fault = self.fault.take().is_some();
                if is_told || had_fault {
                    tracing::info!(what, cut, "reloaded changed files");
                }
            }
            Err(fault) => {
                // The time in it goes on.
                let without_time = |fault: &String| fault.replace(|sign: char| sign.is_ascii_digit(), "");
                if self.fault.as_ref().map(without_time) != Some(without_time(&fault)) {
                    tracing::error!(what, fault, "changed files are not usable; keeping the current ones");
                }
                self.fault = Some(fault);
            }
        }
    }
}

impl Source {
    const fn what(&self) -> &'static str {
        match self {
            Self::Credentials(_) => "certificate and key",
            Self::Revocations(_) => "revocation lists",
        }
    }

    /// How many of the first of its files are its own.
    const fn own_files(&self) -> usize {
        match self {
            Self::Credentials(_) => 2,
            Self::Revocations(_) => usize::MAX,
        }
    }

    fn see(&self) -> Vec<Seen> {
        let files = match self {
            Self::Credentials(credentials) => credentials.watched_files(),
            Self::Revocations(trust) => trust.revocation_files(),
        };
        files.iter().map(|file| see(file)).collect()
    }

    /// Whether unchanged files may mean something else by now.
    fn is_stale(&self) -> bool {
        matches!(self, Self::Revocations(trust) if trust.has_stale_revocations())
    }

    /// Answers how many connections were cut by what is new.
    fn read_again(&self) -> Result<usize, String> {
        match self {
            Self::Credentials(credentials) => {
                credentials.reload().map(|()| 0).map_err(|error| error.to_string())
            }
            Self::Revocations(trust) => trust.reload_revocations().map_err(|error| error.to_string()),
        }
    }
}

fn see(file: &Path) -> Seen {
    let of = std::fs::metadata(file).ok()?;
    Some((of.dev(), of.ino(), of.size(), of.mtime(), of.mtime_nsec(), of.ctime(), of.ctime_nsec()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// It was logged once, and no revocation list was taken up any more.
    #[tokio::test]
    async fn a_panic_while_files_are_read_is_one_of_the_task_that_is_supervised() {
        let ended = tokio::spawn(FileWatch::run(|| panic!("no such list"))).await;
        assert!(ended.is_err_and(|error| error.is_panic()));
    }
}
