//! Opens the bridge's files and ports, and runs its tasks.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::File;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_log_parser::Mapping;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::net::TcpListener;

use crate::config::Config;
use crate::context::{Context, Running, Tasks};
use crate::error::BridgeError;
use crate::expiry::{CLIENT, Certificates, INTAKE, PERMITS};
use crate::listener::{BySource, serve};
use crate::metrics::Metrics;
use crate::pending;
use crate::permits::Permits;
use crate::rejects::Rejects;
use crate::secrets::TlsIdentity;
use crate::source::{Source, Sources};

/// A running bridge. Dropping it stops it, which is safe at any time.
pub struct Bridge {
    tasks: Tasks,
    addresses: Vec<(&'static str, SocketAddr)>,
    /// The state directory's lock.
    lock: Option<File>,
}

impl Bridge {
    /// Starts listening, whether or not the ledger answers. It needs a multi-threaded runtime. `open` gets a
    /// source's `context`, and `read_mapping` the configuration's directory and a source's `mapping`.
    pub async fn start<E: From<BridgeError> + Display>(
        config: &Config,
        open: &dyn Fn(Option<&str>) -> Result<Context, E>,
        read_mapping: &dyn Fn(&Path, &Path) -> Result<Mapping, E>,
    ) -> Result<Self, E> {
        let sources = Source::load_all(config, read_mapping)?;

        // The usual soft limit of 1,024 files is less than one listener's connections.
        let maximum = getrlimit(Resource::Nofile).maximum;
        if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
            tracing::warn!("cannot raise the limit of open files: {error}");
        }

        let mut bridge = Self { tasks: Tasks::new(), addresses: Vec::new(), lock: None };
        let mut contexts = Vec::new();
        for (name, sources) in by_context(&sources) {
            contexts.push(Running::start(open(name.as_deref())?, name, sources, &mut bridge.tasks)?);
        }

        let for_permits = config.permits.as_ref().map(|_| open(None)).transpose()?;
        bridge.listen(config, &sources, &contexts, for_permits).await?;
        Ok(bridge)
    }

    async fn listen(
        &mut self,
        config: &Config,
        sources: &Sources,
        contexts: &[Running],
        for_permits: Option<Context>,
    ) -> Result<(), BridgeError> {
        let state =
            config.state.as_ref().filter(|_| config.intake.is_some()).map(|state| config.dir.join(state));
        let rejects = state.as_ref().map(|state| self.open_state(state, sources)).transpose()?;
        let certificates = certificates(config, contexts, for_permits.as_ref());
        let metrics = Arc::new(Metrics::new(sources, rejects.clone(), certificates));

        if let (Some(intake), Some(state), Some(rejects)) = (&config.intake, state, rejects) {
            let handlers =
                by_source(contexts, |context| context.intake(&state, (&metrics, &rejects), &mut self.tasks))?;
            let tls = tls(config, "intake", [&intake.certificate, &intake.key])?;
            let listener = self.bind("intake", intake.listen).await?;
            self.spawn(serve(listener, tls, handlers));
        }

        if let Some(check) = &config.check {
            let listener = self.bind("check", check.listen).await?;
            self.spawn(serve(
                listener,
                None,
                by_source(contexts, |context| Ok(context.check(check, &metrics)))?,
            ));

            let checks = sources.values().flat_map(|source| &source.check);
            for table in checks.flat_map(|check| check.tables.clone()) {
                self.spawn(async move { table.reload().await });
            }
        }

        if let Some((permits, context)) = config.permits.as_ref().zip(for_permits) {
            let handler = Arc::new(Permits::open(context.client, config.dir.join(&permits.token_file))?);
            let tls = tls(config, "permits", [&permits.certificate, &permits.key])?;
            let listener = self.bind("permits", permits.listen).await?;
            self.spawn(serve(listener, tls, handler));
        }

        if let Some(internal) = &config.internal {
            let listener = self.bind("internal", internal.listen).await?;
            self.spawn(serve(listener, None, metrics));
        }

        Ok(())
    }

    fn open_state(&mut self, state: &Path, sources: &Sources) -> Result<Arc<Rejects>, BridgeError> {
        let unusable = |error| BridgeError::config(format!("state {}", state.display()), error);
        self.lock = Some(pending::lock(state).map_err(unusable)?);
        Ok(Arc::new(Rejects::open(state, sources.keys()).map_err(unusable)?))
    }

    /// The name and address of each listener.
    #[must_use]
    pub fn addresses(&self) -> &[(&'static str, SocketAddr)] {
        &self.addresses
    }

    /// Waits until a task fails.
    ///
    /// # Errors
    /// Always. [`BridgeError::Key`] if the import key is not the bureau's.
    pub async fn wait(mut self) -> Result<(), BridgeError> {
        match self.tasks.join_next().await {
            Some(Ok(Err(error))) => Err(error),
            Some(Err(panic)) => Err(BridgeError::Failed(panic.to_string())),
            Some(Ok(Ok(()))) | None => {
                Err(BridgeError::Failed("a task of the bridge has stopped".to_owned()))
            }
        }
    }

    async fn bind(&mut self, name: &'static str, address: SocketAddr) -> Result<TcpListener, BridgeError> {
        let failed = |error| {
            BridgeError::config(format!("{name}.listen"), format!("cannot listen on {address}: {error}"))
        };
        let listener = TcpListener::bind(address).await.map_err(failed)?;
        self.addresses.push((name, listener.local_addr().map_err(failed)?));
        Ok(listener)
    }

    fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(futures::FutureExt::map(task, Ok));
    }
}

fn by_context(sources: &Sources) -> BTreeMap<Option<String>, Sources> {
    let mut groups = BTreeMap::<_, Sources>::new();
    for (name, source) in sources {
        groups.entry(source.context.clone()).or_default().insert(name.clone(), Arc::clone(source));
    }
    groups
}

/// Makes one handler for each context, and routes all sources of that context to it.
fn by_source<H>(
    contexts: &[Running],
    mut handler: impl FnMut(&Running) -> Result<Arc<H>, BridgeError>,
) -> Result<Arc<BySource<H>>, BridgeError> {
    let mut handlers = BTreeMap::new();
    for context in contexts {
        let handler = handler(context)?;
        handlers.extend(context.sources.keys().map(|name| (name.clone(), Arc::clone(&handler))));
    }
    Ok(Arc::new(BySource(handlers)))
}

fn certificates(config: &Config, contexts: &[Running], for_permits: Option<&Context>) -> Certificates {
    let intake = config.intake.iter().flat_map(|intake| &intake.certificate).map(|file| (INTAKE, file));
    let permits = config.permits.iter().flat_map(|permits| &permits.certificate).map(|file| (PERMITS, file));
    let listeners = intake.chain(permits).map(|(name, file)| (name.to_owned(), config.dir.join(file)));

    let mut clients = BTreeMap::from_iter(contexts.iter().map(Running::certificate));
    clients.extend(for_permits.map(|context| (CLIENT.to_owned(), context.certificate.clone())));
    Certificates(listeners.chain(clients).collect())
}

fn tls(
    config: &Config,
    name: &str,
    [certificate, key]: [&Option<PathBuf>; 2],
) -> Result<Option<TlsIdentity>, BridgeError> {
    let files = certificate.as_ref().zip(key.as_ref());
    let opened =
        files.map(|(certificate, key)| TlsIdentity::open(config.dir.join(certificate), config.dir.join(key)));
    opened.transpose().map_err(|what| BridgeError::config(name, what))
}
