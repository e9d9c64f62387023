//! The console: the explorer for a bureau's staff, with writes.
//!
//! A proxy signs people in, and names them in a header. So the console listens only on a Unix socket that it
//! shares with that proxy: on a port, any local process could claim to be anybody.

mod access;
mod actor;
mod applications;
mod catalogue;
pub(crate) mod confirm;
mod export;
mod follow_up;
mod grants;
mod limits;
pub(crate) mod offers;
mod other_change;
mod pending;
pub(crate) mod person;
pub(crate) mod prepare;
mod read_log;
mod requests;
mod room;
pub(crate) mod second_person;
mod settings;
mod socket;
mod still_shared;
mod terms;
mod write;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use axum::middleware::{from_fn_with_state, map_response};
use axum::routing::post;
use axum::{Extension, Router};
use futures::FutureExt as _;
use muniment_client::Client;
use muniment_core::tag::{TagKey, TagKeys, Year};
use muniment_core::{ActsFor, BureauNumber};
use muniment_io::{UsageError, now};
use tokio::net::UnixListener;
use tokio::sync::{Mutex, Semaphore};

use self::access::Entrance;
pub(crate) use self::access::Staff;
pub use self::actor::{Trace, who};
use self::pending::PendingWrites;
pub(crate) use self::pending::WriteEnding;
use self::prepare::route;
pub use self::settings::Settings;
pub use self::socket::ping;
use crate::api::{self, Api};
use crate::{Error, headers, random};

/// How the origin of each ledger of `munimentd dev` begins.
const DEVELOPMENT_ORIGIN: &str = "dev.anhui.example/ledger/";
/// How long a console that is told to stop waits for the calls that are under way.
const STOP_TIMEOUT: Duration = Duration::from_secs(25);

/// Who may use a console, and under which pseudonyms.
enum Login {
    /// The persons in a settings file, with its key directory.
    Proxy(PathBuf),
    /// One person with every role.
    Demo {
        /// The keys of that person's pseudonym, which last as long as the process.
        keys: TagKeys,
        subject_keys: Option<PathBuf>,
    },
}

/// The console as one call may use it.
#[derive(Clone)]
struct Console {
    api: Api,
    /// Calls only the bureau's own nodes. The other client keeps failing over to all members.
    private_client: Client,
    bureau: BureauNumber,
    login: Arc<Login>,
    exports: Arc<Semaphore>,
    /// Held from reading a pending write's state until its next state is stored.
    pending_turn: Arc<Mutex<()>>,
}

type Shared = Extension<Arc<Console>>;

impl Console {
    fn routes(api: Api, private_client: Client, login: Login) -> Result<Router, Error> {
        private_client.keep_to_own_bureau();

        let bureau = own_bureau(&api)?;
        let console = Self {
            api,
            private_client,
            bureau,
            login: Arc::new(login),
            exports: Arc::new(Semaphore::new(1)),
            pending_turn: Arc::default(),
        };

        let writes = Router::new()
            .merge(route::<follow_up::Reply>())
            .merge(route::<follow_up::ReplyAll>())
            .merge(route::<follow_up::OpenCase>())
            .merge(route::<follow_up::CloseCase>())
            .merge(route::<grants::Suspend>())
            .merge(route::<grants::Resume>())
            .merge(route::<grants::Revoke>())
            .merge(route::<grants::Give>())
            .merge(route::<grants::Amend>())
            .merge(route::<catalogue::Publish>())
            .merge(route::<catalogue::Update>())
            .merge(route::<catalogue::Withdraw>())
            .merge(route::<applications::Apply>())
            .merge(route::<applications::Withdraw>())
            .merge(route::<applications::Approve>())
            .merge(route::<applications::Refuse>())
            .merge(route::<requests::AnswerObjection>())
            .merge(route::<requests::ConfirmRecall>())
            .route("/api/offers", post(offers::offers))
            .route("/api/person", post(person::uses))
            .route("/api/confirm", post(confirm::confirm))
            .route("/api/export", post(export::export))
            .route("/api/pending", post(second_person::list))
            .route("/api/prepare/second-confirmation", post(second_person::review))
            .route("/api/discard", post(second_person::discard))
            .route("/api/dismiss", post(second_person::dismiss));

        let entrance = Arc::new(Entrance::new(console));
        Ok(api::routes()?.merge(writes).layer(from_fn_with_state(entrance, access::admit)))
    }

    /// The console of a narrower scope. `None` if the scope does not lie within this one's.
    fn narrowed_to(&self, acts_for: &ActsFor) -> Option<Self> {
        includes(self.acts_for(), Some(acts_for)).then(|| Self {
            api: self.api.narrowed_to(acts_for),
            private_client: self.private_client.narrowed_to(acts_for.clone()),
            ..self.clone()
        })
    }

    /// The person's scope, or else the certificate's.
    fn acts_for(&self) -> Option<&ActsFor> {
        self.api.client.acts_for()
    }

    /// What the file says now. The demonstration has none.
    fn settings(&self) -> Result<Option<Settings>, UsageError> {
        match &*self.login {
            Login::Proxy(file) => Settings::read(file).map(Some),
            Login::Demo { .. } => Ok(None),
        }
    }
}

/// As [`ActsFor::includes`], where no scope stands for the whole bureau.
fn includes(wider: Option<&ActsFor>, narrower: Option<&ActsFor>) -> bool {
    wider.is_none_or(|wider| narrower.is_some_and(|narrower| wider.includes(narrower)))
}

fn beyond_certificate(acts_for: &ActsFor) -> String {
    format!(
        "a person acts for {acts_for}, which the console's certificate does not: narrow `acts_for` in the console's \
         settings, or issue a certificate with a wider scope"
    )
}

fn own_bureau(api: &Api) -> Result<BureauNumber, UsageError> {
    let what = "the context has no bureau: run `muniment context set NAME --bureau NUMBER`";
    api.client.bureau().ok_or_else(|| UsageError(what.to_owned()))
}

/// The routes of a console without a login.
pub(crate) fn demo(api: Api, private_client: Client, subject_keys: Option<PathBuf>) -> Result<Router, Error> {
    let trust = api.client.trust();
    if !trust.origin.starts_with(DEVELOPMENT_ORIGIN) {
        let what = format!(
            "--demo has no login, so it works only with a ledger of `munimentd dev`, and {} is none: use --serve",
            trust.origin
        );
        return Err(UsageError(what).into());
    }

    let mut keys = TagKeys::new(&trust.origin, trust.suite, own_bureau(&api)?);
    let year = Year::of(now());
    for year in year.into_iter().chain(year.and_then(Year::next)) {
        keys.add(year, TagKey::new(random()?));
    }
    Console::routes(api, private_client, Login::Demo { keys, subject_keys })
}

/// A console behind a proxy.
pub struct Server {
    listener: UnixListener,
    routes: Router,
}

impl Server {
    /// Checks the keys, and creates the socket. `settings` is what `file` has now.
    ///
    /// `private_client` is for searches by person. It must be no clone of the API's, because it gets limited to the
    /// bureau's own nodes.
    ///
    /// # Errors
    /// If the keys are missing or another bureau's, a person's scope exceeds the certificate's, or the socket or the
    /// directory of pending writes cannot be created.
    pub fn bind(api: Api, private_client: Client, file: &Path, settings: &Settings) -> Result<Self, Error> {
        let keys = actor::keys(&api, settings)?;
        let year = Year::of(now()).ok_or_else(|| UsageError("this machine's clock is wrong".to_owned()))?;
        keys.key(year).map_err(|error| UsageError(format!("{}: {error}", settings.keys.display())))?;
        if year.next().is_none_or(|next| keys.key(next).is_err()) {
            tracing::warn!("there is no key for next year: add it with `muniment tag keys`");
        }

        let mut scopes = settings.staff.values().filter_map(|rights| rights.acts_for.as_ref());
        if let Some(wider) = scopes.find(|scope| !includes(api.client.acts_for(), Some(scope))) {
            return Err(UsageError(format!("{}: {}", file.display(), beyond_certificate(wider))).into());
        }
        if settings.second_person.is_some() {
            PendingWrites::of(settings).check_writable().map_err(|error| UsageError(error.to_string()))?;
        }

        let routes = Console::routes(api, private_client, Login::Proxy(file.to_owned()))?
            .layer(map_response(headers::add));
        Ok(Self { listener: socket::bind(&settings.socket)?, routes })
    }

    /// Serves until `stop`, and then lets the calls that are under way finish.
    pub async fn serve(self, stop: impl Future<Output = ()> + Send + 'static) -> std::io::Result<()> {
        let stop = stop.shared();
        tokio::select! {
            served = axum::serve(self.listener, self.routes).with_graceful_shutdown(stop.clone()) => served,
            () = stop.then(|()| tokio::time::sleep(STOP_TIMEOUT)) => Ok(()),
        }
    }
}
