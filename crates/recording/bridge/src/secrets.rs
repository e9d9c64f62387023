//! Tokens and the TLS identity. Their files are read again while the bridge runs, so that they can be
//! rotated.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_core::{Hash, Suite};
use muniment_io::{pem, read_small_text};
use parking_lot::Mutex;
use subtle::{Choice, ConstantTimeEq as _};
use tokio_rustls::TlsAcceptor;

const RELOAD_INTERVAL: Duration = Duration::from_secs(1);
const TOKEN_BYTES_MIN: usize = 16;

/// The latest result of reading a file.
struct Reloaded<T>(Mutex<(Instant, T)>);

impl<T: Clone> Reloaded<T> {
    fn new(value: T) -> Self {
        Self(Mutex::new((Instant::now(), value)))
    }

    /// Returns the value, after calling `reload` on it if it is older than the interval.
    fn get(&self, reload: impl FnOnce(&mut T)) -> T {
        let (read_at, value) = &mut *self.0.lock();
        if read_at.elapsed() >= RELOAD_INTERVAL {
            reload(value);
            *read_at = Instant::now();
        }
        value.clone()
    }
}

/// The bearer tokens of a source.
pub(crate) struct Tokens {
    file: PathBuf,
    /// Digests have equal lengths, so comparing them does not reveal a token's length.
    digests: Reloaded<Vec<Hash>>,
}

impl Tokens {
    pub(crate) fn open(file: PathBuf) -> Result<Self, String> {
        Ok(Self { digests: Reloaded::new(read_tokens(&file)?), file })
    }

    /// Whether the value of an `Authorization` header has one of the tokens. An unreadable file has none, so
    /// that deleting it revokes them.
    pub(crate) fn accepts(&self, authorization: &[u8]) -> bool {
        let digests = self.digests.get(|digests| {
            *digests =
                read_tokens(&self.file).inspect_err(|error| tracing::warn!("{error}")).unwrap_or_default();
        });
        let Some((scheme, token)) = authorization.split_at_checked("Bearer ".len()) else { return false };
        let given = Suite::Blake3.hash(&[token.trim_ascii()]);
        let matches = digests.iter().fold(Choice::from(0), |found, digest| found | digest.0.ct_eq(&given.0));
        scheme.eq_ignore_ascii_case(b"Bearer ") && matches.into()
    }
}

fn read_tokens(file: &Path) -> Result<Vec<Hash>, String> {
    let text = read_small_text(file).map_err(|error| format!("{}: {error}", file.display()))?;
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    let tokens: Vec<&str> = lines.filter(|line| !line.is_empty()).collect();

    let is_token =
        |line: &&str| line.len() >= TOKEN_BYTES_MIN && line.bytes().all(|byte| byte.is_ascii_graphic());
    if !(1..=2).contains(&tokens.len()) || !tokens.iter().all(is_token) {
        return Err(format!(
            "{}: write one or two tokens, each on a line and of at least {TOKEN_BYTES_MIN} ASCII characters \
             without spaces; `openssl rand -hex 32` prints one",
            file.display()
        ));
    }

    Ok(tokens.iter().map(|token| Suite::Blake3.hash(&[token.as_bytes()])).collect())
}

/// The intake's certificate and key.
pub(crate) struct TlsIdentity {
    certificate: PathBuf,
    key: PathBuf,
    acceptor: Reloaded<TlsAcceptor>,
}

impl TlsIdentity {
    pub(crate) fn open(certificate: PathBuf, key: PathBuf) -> Result<Self, String> {
        Ok(Self { acceptor: Reloaded::new(read_identity(&certificate, &key)?), certificate, key })
    }

    /// Uses the last valid pair, because the two files are not replaced at the same instant.
    pub(crate) fn acceptor(&self) -> TlsAcceptor {
        self.acceptor.get(|acceptor| match read_identity(&self.certificate, &self.key) {
            Ok(read) => *acceptor = read,
            Err(error) => tracing::warn!("the previous certificate stays in use: {error}"),
        })
    }
}

fn read_identity(certificate: &Path, key: &Path) -> Result<TlsAcceptor, String> {
    let chain =
        pem::certificates(certificate).map_err(|what| format!("{}: {what}", certificate.display()))?;
    let private = pem::private_key(key).map_err(|what| format!("{}: {what}", key.display()))?;
    let config = rustls::ServerConfig::builder_with_provider(muniment_io::tls::provider())
        .with_safe_default_protocol_versions()
        .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, private))
        .map_err(|error| format!("{} is not a key for {}: {error}", key.display(), certificate.display()))?;
    Ok(Arc::new(config).into())
}
