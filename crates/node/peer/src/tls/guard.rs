//! Tracks open connections, so that they are cut when their certificate is revoked or expires.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::task::Context;

use futures::task::AtomicWaker;
use parking_lot::Mutex;
use rustls_pki_types::{CertificateDer, UnixTime};
use x509_parser::parse_x509_certificate;

use super::trust::Purpose;

/// Every connection that can be cut. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct OpenConnections {
    shared: Arc<Mutex<Table>>,
}

#[derive(Default)]
struct Table {
    next: u64,
    open: BTreeMap<u64, Arc<Bearer>>,
}

/// The certificate chain of one connection. The connection and the table share it.
pub(super) struct Bearer {
    /// Leaf first. It is empty for a connection without a certificate, which no change of trust cuts.
    pub(super) chain: Vec<CertificateDer<'static>>,
    pub(super) purpose: Purpose,
    /// When to verify the chain again, because a certificate in it expires. In seconds since 1970.
    verify_at: AtomicU64,
    cut: AtomicBool,
    /// The task that waits to read. A cut wakes it.
    reader: AtomicWaker,
    /// The task that waits to write. A cut wakes it.
    writer: AtomicWaker,
}

/// Ties a connection to its certificate. While the guard exists, the certificate is verified again at each
/// reload of revocation lists and when it expires, and the connection is cut if it is no longer valid.
pub struct Guard {
    id: u64,
    table: OpenConnections,
    bearer: Arc<Bearer>,
}

/// A handle that cuts one connection, such as one that is still open when its port must close.
#[derive(Clone)]
pub struct Cutter(Weak<Bearer>);

impl OpenConnections {
    pub(super) fn enter(&self, chain: Vec<CertificateDer<'static>>, purpose: Purpose) -> Guard {
        let verify_at = AtomicU64::new(next_expiry(&chain, UnixTime::now()));
        let cut = AtomicBool::new(false);
        let reader = AtomicWaker::new();
        let writer = AtomicWaker::new();
        let bearer = Arc::new(Bearer { chain, purpose, verify_at, cut, reader, writer });
        let mut table = self.shared.lock();
        let id = table.next;
        table.next += 1;
        table.open.insert(id, Arc::clone(&bearer));
        drop(table);
        Guard { id, table: self.clone(), bearer }
    }

    /// The chains of all open connections.
    pub(super) fn bearers(&self) -> Vec<Arc<Bearer>> {
        self.shared.lock().open.values().cloned().collect()
    }
}

impl Bearer {
    /// Whether a certificate of the chain has expired since the last call.
    pub(super) fn take_expired(&self, now: UnixTime) -> bool {
        if now.as_secs() < self.verify_at.load(Ordering::Relaxed) {
            return false;
        }
        self.verify_at.store(next_expiry(&self.chain, now), Ordering::Relaxed);
        true
    }

    /// Cuts the connection and wakes its tasks, which fail at once. Returns false if it was already cut.
    pub(super) fn cut(&self) -> bool {
        let before = self.cut.swap(true, Ordering::SeqCst);
        self.reader.wake();
        self.writer.wake();
        !before
    }
}

impl Cutter {
    /// Whether the connection still exists.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.0.strong_count() > 0
    }

    /// Cuts the connection, which both sides see at once. Returns false if it had ended or was already cut.
    pub fn cut(&self) -> bool {
        self.0.upgrade().is_some_and(|bearer| bearer.cut())
    }
}

impl Guard {
    /// Returns a handle that can cut the connection.
    #[must_use]
    pub fn cutter(&self) -> Cutter {
        Cutter(Arc::downgrade(&self.bearer))
    }

    /// Whether the certificate was refused since the connection was opened.
    #[must_use]
    pub fn is_cut(&self) -> bool {
        self.bearer.cut.load(Ordering::SeqCst)
    }

    pub(super) fn is_cut_for_reader(&self, context: &Context<'_>) -> bool {
        // Register before checking, so that a cut in between is not missed.
        self.bearer.reader.register(context.waker());
        self.is_cut()
    }

    pub(super) fn is_cut_for_writer(&self, context: &Context<'_>) -> bool {
        self.bearer.writer.register(context.waker());
        self.is_cut()
    }
}

/// The first second after `now` in which a certificate of the chain is no longer valid (RFC 5280 4.1.2.5:
/// `notAfter` itself still counts). Unreadable and already expired certificates are ignored.
fn next_expiry(chain: &[CertificateDer<'_>], now: UnixTime) -> u64 {
    let seconds = chain.iter().filter_map(|der| {
        let (_, certificate) = parse_x509_certificate(der).ok()?;
        u64::try_from(certificate.validity().not_after.timestamp()).ok()?.checked_add(1)
    });
    seconds.filter(|second| *second > now.as_secs()).min().unwrap_or(u64::MAX)
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.table.shared.lock().open.remove(&self.id);
    }
}

impl fmt::Debug for Cutter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cutter").field("is_open", &self.is_open()).finish()
    }
}

impl fmt::Debug for Guard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Guard").field("is_cut", &self.is_cut()).finish_non_exhaustive()
    }
}
