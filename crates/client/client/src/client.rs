//! The client. It is cheap to clone, and all clones share the connections and the pin.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use muniment_core::checkpoint::Checkpoint;
use muniment_core::trust::{TRUST_BYTES_MAX, TrustFile};
use muniment_core::{ActsFor, BureauNumber, UnixMillis};
use muniment_io::now;
use muniment_proto::bounds::RESPONSE_BYTES_MAX;
use muniment_proto::header::Header;
use muniment_proto::v1::ledger_service_client::LedgerServiceClient;
use muniment_proto::{FieldError, v1};
use tonic::transport::Channel;

use crate::call::{Caller, Purpose, Reply};
use crate::consistency::Comparisons;
use crate::error::Error;
use crate::evidence::EvidenceError;
use crate::options::{Options, OptionsError};
use crate::permit::Permits;
use crate::pin::Pins;
use crate::retention::RecentFloor;
use crate::signer::Signer;
use crate::tls::Dialler;
use crate::verifier::Verifier;

/// The clock error above which request IDs use the ledger's time. It is well below the two-minute window.
const CLOCK_TOLERANCE_MS: u64 = 30_000;

/// A client of one ledger.
#[derive(Clone)]
pub struct Client {
    caller: Arc<Caller>,
    inner: Arc<Inner>,
}

struct Inner {
    verifier: Verifier,
    signer: Option<Signer>,
    pins: Pins,
    comparisons: Comparisons,
    permits: Permits,
    recent_floor: RecentFloor,
    bureau: Option<BureauNumber>,
    state_dir: Option<PathBuf>,
    clock_offset_ms: AtomicI64,
    has_short_receipts: AtomicBool,
}

impl std::fmt::Debug for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let members: Vec<&str> = self.caller.members.iter().map(|member| member.address.as_str()).collect();
        f.debug_struct("Client").field("ledger", &self.trust().ledger_id).field("members", &members).finish()
    }
}

impl Client {
    /// Reads certificate, key, authorities and trust file. It does not connect yet. The
    /// [crate's documentation](crate) has an example.
    ///
    /// # Errors
    /// [`OptionsError`] names the file or the option.
    pub fn new(options: &Options) -> Result<Self, OptionsError> {
        Self::open(options, None)
    }

    /// As [`Self::new`], with the key file that `muniment key bind` created. While its own bureau's member is
    /// unavailable, this client signs its writes itself and sends them to the other endpoints.
    ///
    /// # Errors
    /// [`OptionsError`] names the file or the option.
    pub fn with_admission_key(options: &Options, key_file: &Path) -> Result<Self, OptionsError> {
        Self::open(options, Some(Signer::open(key_file)?))
    }

    fn open(options: &Options, signer: Option<Signer>) -> Result<Self, OptionsError> {
        if options.endpoints.is_empty() {
            return Err(OptionsError::NoEndpoint);
        }
        for endpoint in &options.endpoints {
            let is_address = endpoint.rsplit_once(':').is_some_and(|(host, port)| {
                !host.is_empty() && !host.contains('/') && port.parse::<u16>().is_ok_and(|port| port > 0)
            });
            if !is_address {
                return Err(OptionsError::Endpoint(endpoint.clone()));
            }
        }

        let dialler = Dialler::new(options)?;
        let trust = read_trust(options)?;
        let pins = Pins::new(options.state_dir.as_deref(), &trust.ledger_id);
        let caller = Caller::new(options.endpoints.clone(), dialler, options.deadline, options.retry);

        Ok(Self {
            caller: Arc::new(caller),
            inner: Arc::new(Inner {
                verifier: Verifier::new(trust),
                signer,
                pins,
                comparisons: Comparisons::default(),
                permits: Permits::default(),
                recent_floor: RecentFloor::default(),
                bureau: options.bureau,
                state_dir: options.state_dir.clone(),
                clock_offset_ms: AtomicI64::new(0),
                has_short_receipts: AtomicBool::new(false),
            }),
        })
    }

    /// Names the member whose responses without a proof a bureau without a member accepts, by its trust
    /// domain. A client with only one endpoint needs none. A context names it as `trusted_member`.
    ///
    /// # Errors
    /// If the client's bureau has a member, or another one is named already.
    pub fn trust_member(&self, trust_domain: &str) -> Result<(), OptionsError> {
        self.caller.trusted.name(trust_domain)
    }

    /// Lets a service fail at its start, instead of at its first call that has no proof.
    ///
    /// # Errors
    /// If a bureau without a member has not named one with [`Self::trust_member`].
    pub fn check_trusted_member(&self) -> Result<(), OptionsError> {
        self.caller.trusted.check_named()
    }

    /// From now on, not even the proven reads and the signed writes of this client and its clones fail over
    /// to other bureaus. Use it if they must not see which records are read, or for writes without a receipt.
    pub fn keep_to_own_bureau(&self) {
        self.caller.is_trusted_only.store(true, Ordering::Relaxed);
    }

    #[doc(hidden)]
    pub fn keep_search_private(&self) {
        self.keep_to_own_bureau();
    }

    /// From now on, the receipts of this client and its clones omit the handovers that its trust file makes
    /// unnecessary. Keep that file with them: an older one cannot decide about such a receipt.
    pub fn request_short_receipts(&self) {
        self.inner.has_short_receipts.store(true, Ordering::Relaxed);
    }

    /// Whether [`Self::request_short_receipts`] was called, or the client's context has `short_receipts`.
    #[must_use]
    pub fn has_short_receipts(&self) -> bool {
        self.inner.has_short_receipts.load(Ordering::Relaxed)
    }

    /// The epoch up to which receipts need no handovers. It is the trust file's, never one that was learned
    /// since, or a stored receipt would not verify with that file.
    pub(crate) fn trusted_epoch(&self) -> u64 {
        let last = self.trust().epochs.last().filter(|_| self.has_short_receipts());
        last.map_or(0, |list| list.epoch)
    }

    /// As [`Self::keep_to_own_bureau`]. False if a bureau without a member has named none that it trusts.
    #[doc(hidden)]
    #[must_use]
    pub fn keep_to_trusted_bureau(&self) -> bool {
        self.keep_to_own_bureau();
        self.check_trusted_member().is_ok()
    }

    /// The trust file as it was read. [`Self::current_trust`] also has the epochs that were verified since.
    #[must_use]
    pub fn trust(&self) -> &TrustFile {
        self.inner.verifier.trust()
    }

    /// The default submitter, for records that name none.
    #[must_use]
    pub fn bureau(&self) -> Option<BureauNumber> {
        self.inner.bureau
    }

    /// The scope of a department's client. `None` if it acts for its whole bureau.
    #[must_use]
    pub fn acts_for(&self) -> Option<&ActsFor> {
        self.caller.narrowed.as_ref().or_else(|| self.caller.dialler.department().map(|(_, scope)| scope))
    }

    /// The name in a certificate that has a scope. [Its streams](muniment_core::acts_for::owns_stream) depend on that.
    #[must_use]
    pub fn department_name(&self) -> Option<&str> {
        self.caller.dialler.department().map(|(name, _)| name.as_str())
    }

    /// A client with the same connections, which nodes treat as if its certificate had this narrower scope. It
    /// makes reads that are no streams, and writes only batches. It refuses a node that does not confirm the scope.
    #[doc(hidden)]
    #[must_use]
    pub fn narrowed_to(&self, acts_for: ActsFor) -> Self {
        Self { caller: Arc::new(self.caller.narrowed_to(acts_for)), inner: Arc::clone(&self.inner) }
    }

    /// The directory for this client's persistent state.
    #[must_use]
    pub fn state_dir(&self) -> Option<&Path> {
        self.inner.state_dir.as_deref()
    }

    /// The last verified checkpoint of the ledger, from the state directory or this process.
    ///
    /// # Errors
    /// [`Error::State`] if the pin can't be read or does not verify. A pin of an epoch that the trust file
    /// lacks verifies only after a call, such as [`Self::checkpoint`], has fetched the handovers.
    pub fn pinned(&self) -> Result<Option<Checkpoint>, Error> {
        let verify = |checkpoint: &Checkpoint| {
            self.inner.verifier.checkpoint(checkpoint).map_err(|error| error.to_string())
        };
        Ok(self.inner.pins.load(verify)?)
    }

    pub(crate) fn caller(&self) -> &Caller {
        &self.caller
    }

    pub(crate) fn pins(&self) -> &Pins {
        &self.inner.pins
    }

    pub(crate) fn comparisons(&self) -> &Comparisons {
        &self.inner.comparisons
    }

    pub(crate) fn permits(&self) -> &Permits {
        &self.inner.permits
    }

    pub(crate) fn recent_floor(&self) -> &RecentFloor {
        &self.inner.recent_floor
    }

    pub(crate) fn verifier(&self) -> &Verifier {
        &self.inner.verifier
    }

    pub(crate) fn signer(&self) -> Option<&Signer> {
        self.inner.signer.as_ref()
    }

    /// This machine's time, corrected by what the ledger reported.
    pub(crate) fn ledger_time(&self) -> UnixMillis {
        UnixMillis(now().0.saturating_add_signed(self.inner.clock_offset_ms.load(Ordering::Relaxed)))
    }

    /// Adopts the ledger's time if this machine's clock is far from it.
    pub(crate) fn follow_clock(&self, ledger_time: UnixMillis) {
        let now = now();
        let offset = if now.0.abs_diff(ledger_time.0) > CLOCK_TOLERANCE_MS {
            i64::try_from(i128::from(ledger_time.0) - i128::from(now.0)).unwrap_or(0)
        } else {
            0
        };
        self.inner.clock_offset_ms.store(offset, Ordering::Relaxed);
    }

    /// Checks a response's header, and follows its leader hint.
    pub(crate) fn header(
        &self,
        call: &'static str,
        endpoint: &str,
        header: Option<v1::ResponseHeader>,
    ) -> Result<Header, Error> {
        let header = Header::try_from(header).map_err(|fault| malformed(call, endpoint, fault))?;
        self.verifier().header(&header).map_err(|fault| Error::evidence(call, endpoint, fault))?;
        if let Some(leader) = &header.leader {
            self.caller().hint(&leader.client_address);
        }
        Ok(header)
    }

    /// Calls the ledger's service.
    pub(crate) async fn call<R, T, F, Fut>(
        &self,
        name: &'static str,
        purpose: Purpose,
        request: R,
        send: F,
    ) -> Result<Reply<T>, Error>
    where
        R: Clone,
        F: Fn(LedgerServiceClient<Channel>, tonic::Request<R>) -> Fut,
        Fut: Future<Output = Result<tonic::Response<T>, tonic::Status>>,
    {
        self.caller().call(name, purpose, request, |channel, request| send(ledger(channel), request)).await
    }
}

pub(crate) fn ledger(channel: Channel) -> LedgerServiceClient<Channel> {
    LedgerServiceClient::new(channel).max_decoding_message_size(RESPONSE_BYTES_MAX)
}

/// The error for a response that violates the schema.
pub(crate) fn malformed(call: &'static str, endpoint: &str, fault: FieldError) -> Error {
    Error::Answer { call, endpoint: endpoint.to_owned(), fault }
}

/// The error for evidence that fails verification.
pub(crate) fn refuted(call: &'static str, endpoint: &str, fault: EvidenceError) -> Error {
    Error::evidence(call, endpoint, fault)
}

fn read_trust(options: &Options) -> Result<TrustFile, OptionsError> {
    let file = &options.trust_file;
    let fault = |reason: String| OptionsError::File { file: file.clone(), reason };
    let bytes = muniment_io::read_small(file, TRUST_BYTES_MAX).map_err(|error| fault(error.to_string()))?;
    TrustFile::from_json(&muniment_core::mailed::cleaned(&bytes))
        .map_err(|source| OptionsError::Trust { file: file.clone(), source })
}
