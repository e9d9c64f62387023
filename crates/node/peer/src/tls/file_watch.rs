//! Reloads certificates, keys and revocation lists automatically when they change on disk.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{JoinError, JoinHandle};
use tokio::time::sleep;

use super::credentials::Credentials;
use super::trust::Trust;
use crate::supervisor::Supervisor;

/// The interval between file checks. A new revocation takes effect, and cuts open connections, within 5 s.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The number of reads after each change. The second catches bytes written in the same tick of the file
/// system's clock as those first read.
const READINGS: u32 = 2;

/// Polls the files until it is dropped.
#[derive(Debug)]
pub struct FileWatch(JoinHandle<()>);

/// Identifies a version of a file, following symbolic links: device, inode, size, and the modification and
/// change times in seconds and nanoseconds. `None` if the file is inaccessible.
type FileStamp = Option<(u64, u64, u64, i64, i64, i64, i64)>;

/// A group of files that are reloaded together.
#[derive(Clone)]
enum Source {
    Credentials(Arc<Credentials>),
    Revocations(Arc<Trust>),
}

struct Watched {
    source: Source,
    stamps: Vec<FileStamp>,
    readings: u32,
    /// The last failure, which is logged only once.
    fault: Option<String>,
}

impl FileWatch {
    /// Starts polling every 2 s. Needs a tokio runtime. Files are read on a blocking thread.
    #[must_use]
    pub fn start(trust: &Arc<Trust>, credentials: &[Arc<Credentials>], supervisor: &dyn Supervisor) -> Self {
        let own = credentials.iter().cloned().map(Source::Credentials);
        let sources = own.chain([Source::Revocations(Arc::clone(trust))]);
        let mut watched: Vec<Watched> = sources.map(Watched::new).collect();
        let poll = move || watched.iter_mut().for_each(Watched::poll);
        Self(supervisor.spawn("watching certificates", Box::pin(Self::run(poll))))
    }

    async fn run(mut poll: impl FnMut() + Send + 'static) {
        loop {
            sleep(POLL_INTERVAL).await;
            let polled = tokio::task::spawn_blocking(move || {
                poll();
                poll
            });

            poll = match polled.await.map_err(JoinError::try_into_panic) {
                Ok(poll) => poll,
                Err(Ok(panic)) => std::panic::resume_unwind(panic),
                // The runtime is shutting down.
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
        let stamps = source.stat();
        // The files may have changed between their first load and these stamps.
        Self { source, stamps, readings: 1, fault: None }
    }

    fn poll(&mut self) {
        // Take the stamps before reading, so that the next poll detects a change in between.
        let stamps = self.source.stat();
        let has_changed = stamps != self.stamps;
        // Credentials also depend on the revocation lists, but changes to those are logged separately.
        let own = self.source.own_files();
        let should_log = stamps.iter().take(own).ne(self.stamps.iter().take(own));

        if has_changed {
            (self.stamps, self.readings) = (stamps, READINGS);
        }

        // Unusable files may become usable without changing, such as a certificate that is not valid yet.
        if self.readings == 0 && self.fault.is_none() && !self.source.is_stale() {
            return;
        }
        self.readings = self.readings.saturating_sub(1);

        let what = self.source.what();
        match self.source.reload() {
            Ok(cut) => {
                let had_fault = self.fault.take().is_some();
                if should_log || had_fault {
                    tracing::info!(what, cut, "reloaded changed files");
                }
            }
            Err(fault) => {
                // Ignore digits, because the message may contain the current time.
                let without_time = |fault: &String| fault.replace(|c: char| c.is_ascii_digit(), "");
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

    /// How many of the watched files, from the first, are the source's own. Revocation lists follow.
    const fn own_files(&self) -> usize {
        match self {
            Self::Credentials(_) => 2,
            Self::Revocations(_) => usize::MAX,
        }
    }

    fn stat(&self) -> Vec<FileStamp> {
        let files = match self {
            Self::Credentials(credentials) => credentials.watched_files(),
            Self::Revocations(trust) => trust.revocation_files(),
        };
        files.iter().map(|file| stat(file)).collect()
    }

    /// Whether unchanged files must be evaluated again because time has passed.
    fn is_stale(&self) -> bool {
        matches!(self, Self::Revocations(trust) if trust.has_stale_revocations())
    }

    /// Reloads the files, and returns the number of connections that this cut.
    fn reload(&self) -> Result<usize, String> {
        match self {
            Self::Credentials(credentials) => {
                credentials.reload().map(|()| 0).map_err(|error| error.to_string())
            }
            Self::Revocations(trust) => trust.reload_revocations().map_err(|error| error.to_string()),
        }
    }
}

fn stat(file: &Path) -> FileStamp {
    let of = std::fs::metadata(file).ok()?;
    Some((of.dev(), of.ino(), of.size(), of.mtime(), of.mtime_nsec(), of.ctime(), of.ctime_nsec()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If the panic were swallowed, revocation lists would stop being reloaded almost silently.
    #[tokio::test]
    async fn a_panic_while_reading_files_propagates_to_the_supervised_task() {
        let ended = tokio::spawn(FileWatch::run(|| panic!("no such list"))).await;
        assert!(ended.is_err_and(|error| error.is_panic()));
    }
}
