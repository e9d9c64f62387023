//! Serving on loopback, which every local user and every page in the browser can reach.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::middleware::{Next, from_fn_with_state, map_response};
use axum::response::{IntoResponse as _, Response};
use axum::{Extension, Router};
use muniment_client::Client;
use muniment_core::{Hash, Suite};
use tokio::net::TcpListener;

use crate::api::{self, Api};
use crate::{Error, console, headers, random};

const TOKEN: &str = "x-muniment-token";

/// A port on 127.0.0.1, for the browser that has the token.
pub struct Local {
    listener: TcpListener,
    routes: Router,
    /// The address to open. The token is in its fragment, which browsers never send to any server.
    pub address: String,
}

impl Local {
    /// The explorer, which only reads. Port 0 is any free port.
    pub async fn explorer(api: Api, port: u16) -> Result<Self, Error> {
        Self::bind(api::routes()?.layer(Extension(Arc::new(api))), port).await
    }

    /// The console without a login, whose one user has every role. `private_client` is as for
    /// [`console::Server::bind`], and `subject_keys` has the keys of citizens' tags.
    ///
    /// # Errors
    /// If the ledger is no development ledger, or the port is taken.
    pub async fn demo(
        api: Api,
        private_client: Client,
        subject_keys: Option<PathBuf>,
        port: u16,
    ) -> Result<Self, Error> {
        Self::bind(console::demo(api, private_client, subject_keys)?, port).await
    }

    async fn bind(routes: Router, port: u16) -> Result<Self, Error> {
        let refused = |error| Error::Listen(port, error);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await.map_err(refused)?;
        let address = listener.local_addr().map_err(refused)?;

        let token = Hash(random()?).to_string();
        let guard = Arc::new(Guard::new(address.port(), &token));
        let routes = routes.layer(from_fn_with_state(guard, admit)).layer(map_response(headers::add));
        Ok(Self { listener, routes, address: format!("http://{address}/#token={token}") })
    }

    /// Serves until it is dropped.
    pub async fn serve(self) -> std::io::Result<()> {
        axum::serve(self.listener, self.routes).await
    }
}

/// The host names and token that a request must present.
struct Guard {
    /// Any other name for this address may belong to a site that has pointed its DNS here.
    hosts: [String; 2],
    /// Hashes are compared, so that the time of a comparison says nothing about the token.
    token: Hash,
}

impl Guard {
    fn new(port: u16, token: &str) -> Self {
        // Browsers leave out HTTP's default port.
        let port = if port == 80 { String::new() } else { format!(":{port}") };
        let hosts = ["127.0.0.1", "localhost"].map(|host| format!("{host}{port}"));
        Self { hosts, token: Suite::Blake3.hash(&[token.as_bytes()]) }
    }

    fn check(&self, path: &str, headers: &HeaderMap) -> Result<(), (StatusCode, &'static str)> {
        let value = |name: &str| headers.get(name).map(HeaderValue::as_bytes);
        let Some(host) = self.hosts.iter().find(|host| value("host") == Some(host.as_bytes())) else {
            return Err((
                StatusCode::FORBIDDEN,
                "wrong host: open the address that muniment explore printed\n",
            ));
        };

        if value("origin").is_some_and(|origin| origin != format!("http://{host}").as_bytes()) {
            return Err((StatusCode::FORBIDDEN, "wrong origin: other pages may not use the explorer\n"));
        }

        if path.starts_with("/api/") && Suite::Blake3.hash(&[value(TOKEN).unwrap_or_default()]) != self.token
        {
            return Err((
                StatusCode::UNAUTHORIZED,
                "wrong token: open the address that muniment explore printed\n",
            ));
        }
        Ok(())
    }
}

async fn admit(State(guard): State<Arc<Guard>>, request: Request, next: Next) -> Response {
    match guard.check(request.uri().path(), request.headers()) {
        Ok(()) => next.run(request).await,
        Err(refusal) => refusal.into_response(),
    }
}
