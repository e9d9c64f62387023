//! The client's configuration.

use std::path::PathBuf;
use std::time::Duration;

use muniment_core::BureauNumber;
use muniment_core::trust::TrustError;
use muniment_io::UsageError;
use muniment_proto::bounds::DEADLINE_DEFAULT;
use thiserror::Error;

/// The client's endpoints, identity, trust and retry settings.
#[derive(Clone, Debug)]
pub struct Options {
    /// Members, `host:port`, at least one. Other bureaus' members get only the reads whose responses
    /// have a proof. A node signs for its own bureau's clients only: see
    /// [`crate::Client::with_admission_key`] for failover.
    pub endpoints: Vec<String>,
    /// The caller's certificate and key.
    pub identity: IdentityFiles,
    /// The CAs of the bureaus whose nodes the client accepts, at least one.
    pub authorities: Vec<Authority>,
    /// The trust file: the bureaus' cosigning keys, from a source that the caller trusts.
    pub trust_file: PathBuf,
    /// The directory for the last verified checkpoint of each ledger. The default is `muniment` in
    /// `$XDG_STATE_HOME` or `~/.local/state`, if the process has either. With `None`, the checkpoint is lost when
    /// the process exits, and the next process cannot detect a rollback.
    pub state_dir: Option<PathBuf>,
    /// The default submitter, for records that name none.
    pub bureau: Option<BureauNumber>,
    /// How long a call may take, including all retries. For a stream, how long it may make no progress.
    pub deadline: Duration,
    /// How often and when a call is tried again.
    pub retry: RetryPolicy,
}

/// A certificate chain, leaf first, and its key, as PEM files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdentityFiles {
    /// The chain.
    pub certificate: PathBuf,
    /// The key.
    pub key: PathBuf,
}

/// A bureau's CA. It vouches for names in its own trust domain and in no other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Authority {
    /// The trust domain; `None` = that of the client's own certificate.
    pub trust_domain: Option<String>,
    /// The CA's certificate, PEM.
    pub ca: PathBuf,
}

/// How often and when a call is tried again; only for reasons whose row in docs/reference/errors.md says so.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetryPolicy {
    /// The number of attempts, including the first; at least 1. Each attempt skips unreachable members.
    pub attempts: u32,
    /// The pause before the second attempt. Each further pause is four times as long.
    pub pause_min: Duration,
    /// Longest pause, unless a member asks for a longer one.
    pub pause_max: Duration,
    /// Whether a call waits for restarting members until its deadline, not counting attempts that reach none.
    pub wait_for_ready: bool,
}

/// Why the options are invalid.
#[derive(Debug, Error)]
pub enum OptionsError {
    /// No endpoint is configured.
    #[error("no endpoint is configured: set at least one member's host:port")]
    NoEndpoint,
    /// An endpoint is not `host:port`.
    #[error("endpoint {0:?} is not host:port")]
    Endpoint(String),
    /// No CA is configured.
    #[error("no CA is configured: set the CA of at least one member's bureau")]
    NoAuthority,
    /// A file that can't be used.
    #[error("{}: {reason}", .file.display())]
    File {
        /// The file.
        file: PathBuf,
        /// What is wrong with it. It never includes key material.
        reason: String,
    },
    /// The trust file is invalid.
    #[error("{}: {source}", .file.display())]
    Trust {
        /// The file.
        file: PathBuf,
        /// What is wrong.
        source: TrustError,
    },
    /// Two authorities for one trust domain.
    #[error("trust domain {0} has two CAs")]
    TwoAuthorities(String),
    /// A bureau without a member has several endpoints, and has not said whose word it takes.
    #[error(
        "this response has no proof, so a bureau without a member must name the one member that it trusts: \
         run `muniment context set NAME --trusted-member DOMAIN`, with a trust domain from `muniment context \
         show`"
    )]
    NoTrustedMember,
    /// A trusted member is named, but the client already has one.
    #[error("{0} cannot be the trusted member: only a bureau without a member names one, and only one")]
    SecondTrustedMember(String),
    /// The TLS library failed.
    #[error("TLS: {0}")]
    Tls(#[from] rustls::Error),
}

/// The state directory of a client that names none. Each context has its own below it.
pub(crate) fn default_state_dir() -> Result<PathBuf, UsageError> {
    Ok(crate::contexts::user_dir("XDG_STATE_HOME", ".local/state")?.join("muniment"))
}

impl Options {
    /// Takes the required options; the others have their defaults.
    #[must_use]
    pub fn new(
        endpoints: Vec<String>,
        identity: IdentityFiles,
        authorities: Vec<Authority>,
        trust_file: PathBuf,
    ) -> Self {
        Self {
            endpoints,
            identity,
            authorities,
            trust_file,
            state_dir: default_state_dir().ok(),
            bureau: None,
            deadline: DEADLINE_DEFAULT,
            retry: RetryPolicy::default(),
        }
    }
}

impl Default for RetryPolicy {
    /// Five attempts over about three seconds, to outlast an election. Only those that reach a member count.
    fn default() -> Self {
        Self { attempts: 5, wait_for_ready: true, ..Self::ONCE }
    }
}

impl RetryPolicy {
    /// Every call is tried once.
    pub const ONCE: Self = Self {
        attempts: 1,
        pause_min: Duration::from_millis(50),
        pause_max: Duration::from_secs(2),
        wait_for_ready: false,
    };

    /// The pause after a round of attempts, counted from 0. It is a random 50 to 100% of the round's backoff,
    /// so that clients that failed together do not retry together.
    pub(crate) fn pause(&self, round: u32) -> Duration {
        let whole = self.pause_min.saturating_mul(4_u32.saturating_pow(round)).min(self.pause_max);
        let mut random = [0; 1];
        // Without random numbers, the pause merely has no jitter.
        let jitter = getrandom::fill(&mut random).map_or(128, |()| u32::from(random[0]));
        whole / 2 + whole / 2 * jitter / 255
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_to_their_bound_and_have_jitter() {
        let retry = RetryPolicy::default();
        for (round, whole) in [(0, 50), (1, 200), (2, 800), (3, 2_000), (40, 2_000)] {
            let whole = Duration::from_millis(whole);
            for _ in 0..20 {
                let pause = retry.pause(round);
                assert!(pause >= whole / 2 && pause <= whole, "round {round}: {pause:?}");
            }
        }
        let drawn: std::collections::BTreeSet<Duration> = (0..50).map(|_| retry.pause(3)).collect();
        assert!(drawn.len() > 5, "{drawn:?}");
    }

    #[test]
    fn the_checkpoint_outlives_the_process_by_default() {
        let identity = IdentityFiles { certificate: "client.pem".into(), key: "client.key".into() };
        let options = Options::new(Vec::new(), identity, Vec::new(), "trust.json".into());

        assert!(options.state_dir.is_some_and(|dir| dir.is_absolute() && dir.ends_with("muniment")));
    }
}
