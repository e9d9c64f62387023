//! What the bridge runs for one context. Contexts share no connection, queue or budget, so one bureau's
//! outage does not delay the others.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::try_join;
use muniment_client::Client;
use muniment_core::BureauNumber;
use muniment_import::{ImportError, ImportKey, Observer, Progress};
use muniment_io::now;
use muniment_log_parser::Import;
use muniment_proto::header::Freshness;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tracing::Instrument as _;

use crate::check::{Check, Judge};
use crate::config::CheckConfig;
use crate::error::BridgeError;
use crate::expiry::CLIENT;
use crate::grants::Grants;
use crate::intake::Intake;
use crate::metrics::Metrics;
use crate::pending::Pending;
use crate::rejects::Rejects;
use crate::source::Sources;
use crate::tag_keys::with_tag_keys;
use crate::writer::{RETRY_INTERVAL, Writer};

/// How long a context that a source names waits before it tries an unusable import key again.
const KEY_RETRY_INTERVAL: Duration = Duration::from_mins(1);

pub(crate) type Tasks = JoinSet<Result<(), BridgeError>>;

/// A context, in whose bureau's name the bridge checks and records.
#[derive(Clone)]
pub struct Context {
    /// The context's client. The bridge restricts it to the members of this bureau.
    pub client: Client,
    /// The bureau that submits the records.
    pub bureau: BureauNumber,
    /// The certificate with which it calls members.
    pub certificate: PathBuf,
    /// The bureau's import key, which the intake shares with `record import`. It is created if it is missing
    /// and the bureau has imported nothing that needs one.
    pub import_key: PathBuf,
    /// Whether to use that key although the bureau's earlier imports had another one.
    pub is_new_key: bool,
}

/// A context with its sources.
pub(crate) struct Running {
    context: Context,
    /// The name from a source's `context`, or `None` for the context that the command was started with.
    pub(crate) name: Option<String>,
    pub(crate) sources: Sources,
    grants: Grants,
}

pub(crate) struct Log;

impl Observer for Log {
    fn note(&self, line: &str) -> std::io::Result<()> {
        tracing::info!("{line}");
        Ok(())
    }

    fn progress(&self, _: Progress) {}
}

fn span(name: Option<&String>) -> tracing::Span {
    name.map_or_else(tracing::Span::none, |name| tracing::info_span!("context", name))
}

impl Running {
    /// Starts following the ledger's grants.
    pub(crate) fn start(
        context: Context,
        name: Option<String>,
        sources: Sources,
        tasks: &mut Tasks,
    ) -> Result<Self, BridgeError> {
        let client = &context.client;
        // The intake acts on acknowledgements without a receipt, which another bureau could falsify.
        client.keep_to_own_bureau();
        client.check_trusted_member().map_err(|error| BridgeError::config("context", error))?;

        let base = Import::new(client.trust().ledger_id, context.bureau, BTreeMap::new(), now);
        for (name, source) in &sources {
            with_tag_keys(client, source, Arc::new(base.clone()))
                .map_err(|what| BridgeError::config(format!("sources.{name}.tag_keys"), what))?;
        }
        let needs_grants = sources.values().any(|source| {
            source.mapping.needs_grants()
                || source.check.as_ref().is_some_and(|check| !check.tables.is_empty())
        });
        let (grants, refresh) = Grants::new(client.clone(), base, needs_grants);
        tasks.spawn(refresh.map(Ok).instrument(span(name.as_ref())));
        Ok(Self { context, name, sources, grants })
    }

    /// The context's label in metrics, and the path of its certificate.
    pub(crate) fn certificate(&self) -> (String, PathBuf) {
        let label = self.name.as_ref().map_or_else(|| CLIENT.to_owned(), |name| format!("client:{name}"));
        (label, self.context.certificate.clone())
    }

    /// Starts the context's writer task, and returns the intake handler that feeds it.
    pub(crate) fn intake(
        &self,
        state: &Path,
        (metrics, rejects): (&Arc<Metrics>, &Arc<Rejects>),
        tasks: &mut Tasks,
    ) -> Result<Arc<Intake>, BridgeError> {
        let state =
            self.name.as_ref().map_or_else(|| state.to_owned(), |name| state.join("contexts").join(name));
        let pending = Pending::open(&state)
            .map_err(|error| BridgeError::config(format!("state {}", state.display()), error))?;

        let context = self.context.clone();
        let is_shared = self.name.is_some();
        let left = pending.read(&context.client)?;

        let (work, queue) = mpsc::unbounded_channel();
        let shared = (self.grants.clone(), Arc::clone(metrics));
        let intake = Arc::new(Intake::new(
            (context.client.clone(), self.sources.clone()),
            shared,
            Arc::clone(rejects),
            work,
        ));

        let waiting = Arc::clone(&intake);
        let writing = async move {
            let key = Box::pin(waiting.key.open(&context, is_shared)).await?;
            let writer = Box::pin(Writer::new(context.client.clone(), key, pending).run(left, queue));
            try_join(writer.map(Ok), Box::pin(waiting.key.check_when_needed(&context))).await?;
            Ok(())
        };
        tasks.spawn(writing.instrument(span(self.name.as_ref())));

        Ok(intake)
    }

    pub(crate) fn check(&self, config: &CheckConfig, metrics: &Arc<Metrics>) -> Arc<Check> {
        let max_lag = config.max_lag_ms.map(|ms| Duration::from_millis(ms.get()));
        let freshness = max_lag.map_or(Freshness::Linearizable, |_| Freshness::StaleOk { max_lag });
        let judge = Judge { client: self.context.client.clone(), grants: self.grants.clone(), freshness };
        Arc::new(Check { judge, sources: self.sources.clone(), metrics: Arc::clone(metrics) })
    }
}

impl Context {
    /// The import key, if it can be opened without the ledger.
    pub(crate) fn unchecked_key(&self) -> Option<ImportKey> {
        muniment_import::open_unchecked_key(self.client.state_dir()?, &self.import_key, &Log).ok()
    }

    /// Opens the import key. It waits for the ledger, which shows whether the bureau's earlier imports used
    /// this key. With `keeps_trying`, a wrong key is logged and tried again, and does not stop the bridge.
    pub(crate) async fn open_key(&self, keeps_trying: bool) -> Result<ImportKey, ImportError> {
        loop {
            match muniment_import::open_key(
                &self.client,
                self.bureau,
                &self.import_key,
                self.is_new_key,
                &Log,
            )
            .await
            {
                Err(ImportError::Call(_)) => tokio::time::sleep(RETRY_INTERVAL).await,
                Err(error) if keeps_trying => {
                    tracing::error!("the intake takes no rows that need the import key: {error}");
                    tokio::time::sleep(KEY_RETRY_INTERVAL).await;
                }
                opened => return opened,
            }
        }
    }
}
