//! `muniment explore`: arguments and output. `muniment-console` does the work.
//!
//! No node serves the page, because a dishonest node could serve a dishonest verifier.

mod own_follower;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand};
use muniment_admin::{Certificate, Role};
use muniment_client::Client;
use muniment_console::console::{Server, Settings, Trace, ping, who};
use muniment_console::{Api, Local};
use muniment_io::{UsageError, console};
use tokio::signal::unix::{SignalKind, signal};

use super::stale;
use super::store::StoreArguments;
use super::waiting::DeadlineArguments;
use crate::cli::Connection;
use crate::contexts::{self, Chosen};
use crate::exit::{Exit, Missing};

const STORE_HELP: &str = "The directory for findings and totals, which this command keeps current unless another does. \
    Default: the context's store; or else, without --serve, one in its state directory once the ledger is large";

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, mut_arg("store", |store| store.help(STORE_HELP)))]
pub(crate) struct ExploreArguments {
    #[command(subcommand)]
    command: Option<ExploreCommand>,
    /// Port on 127.0.0.1. Default: any free port.
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,
    /// Serve the console to a bureau's staff, behind a proxy that signs them in. FILE has its settings.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["port", "demo"])]
    serve: Option<PathBuf>,
    /// Show the console without a login, and with every role. Only for a ledger of `munimentd dev`.
    #[arg(long)]
    demo: bool,
    /// The bureau's tag keys, with which --demo answers a person's request.
    #[arg(long, value_name = "DIR", requires = "demo")]
    tag_keys: Option<PathBuf>,
    #[command(flatten)]
    store: StoreArguments,
    /// The address for the metrics of the console's store, such as 127.0.0.1:9467.
    #[arg(long, value_name = "ADDRESS", requires = "serve")]
    metrics: Option<SocketAddr>,
    #[command(flatten)]
    deadlines: DeadlineArguments,
}

#[derive(Debug, Subcommand)]
enum ExploreCommand {
    /// Print the subject of the person who wrote a record in the console.
    ///
    /// If a second person confirmed the record, that subject is on a second line.
    Who {
        /// The record, or a tag from the console's log.
        #[arg(value_name = "LEAF")]
        trace: Trace,
        /// The console's settings.
        #[arg(long, value_name = "FILE")]
        settings: PathBuf,
    },
    /// Check that a console on this machine responds, for a probe. It calls no member.
    Ping {
        /// The console's settings.
        #[arg(long, value_name = "FILE")]
        settings: PathBuf,
    },
}

impl ExploreArguments {
    pub(super) const fn can_write(&self) -> bool {
        self.demo || self.serve.is_some()
    }

    /// The command line's connection, with the context that a settings file names.
    pub(super) fn connection(&self, given: &Connection) -> Result<Connection, UsageError> {
        let named = self
            .command
            .as_ref()
            .map(|(ExploreCommand::Who { settings, .. } | ExploreCommand::Ping { settings })| settings);
        let Some(file) = named.or(self.serve.as_ref()) else { return Ok(given.clone()) };

        let Settings { contexts, context, .. } = Settings::read(file)?;
        let given = given.clone();
        Ok(Connection { config: contexts.or(given.config), context: context.or(given.context), ..given })
    }
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    arguments: &ExploreArguments,
) -> anyhow::Result<Exit> {
    let context = Chosen::read(connection)?.name;
    let port = arguments.port.unwrap_or(0);
    let api = Api {
        client: client.clone(),
        context: context.clone(),
        freshness: stale::freshness(),
        deadlines: arguments.deadlines.into(),
        store: None,
        certificate_role: None,
    };

    if let Some(ExploreCommand::Who { trace, settings }) = &arguments.command {
        let what = format!(
            "{} lacks a person who acted: list former staff there, without roles",
            settings.display()
        );
        let subjects = Box::pin(who(&api, &Settings::read(settings)?, *trace)).await?;

        subjects.iter().flatten().try_for_each(console::result)?;
        if subjects.contains(&None) {
            bail!(Missing(what));
        }
        return Ok(Exit::Ok);
    }
    if let Some(ExploreCommand::Ping { settings }) = &arguments.command {
        let socket = Settings::read(settings)?.socket;
        ping(&socket).with_context(|| format!("no console responds on {}", socket.display()))?;
        return Ok(Exit::Ok);
    }

    let api = Api { store: own_follower::start(connection, client, arguments).await?, ..api };
    if let Some(file) = &arguments.serve {
        return serve(connection, api, file).await;
    }
    let (local, rights) = if arguments.demo {
        let api = Api { certificate_role: Some(check_certificate(connection)?.role_name), ..api };
        let (private_client, _) = contexts::client(connection)?;
        (Local::demo(api, private_client, arguments.tag_keys.clone(), port).await?, "reads and writes")
    } else {
        (Local::explorer(api, port).await?, "reads")
    };

    console::result(&local.address)?;
    console::note(format_args!(
        "open this address in a browser, and keep it private: it {rights} as context {context}. Ctrl-C ends it"
    ))?;
    local.serve().await?;
    Ok(Exit::Ok)
}

async fn serve(connection: &Connection, api: Api, file: &Path) -> anyhow::Result<Exit> {
    super::start_logging()?;

    let certificate = check_certificate(connection)?;
    if certificate.role() == Role::Client {
        console::note(
            "this certificate may do more than the console needs: issue one with the role `console` or `clerk`",
        )?;
    }

    let settings = Settings::read(file)?;
    let mut terminated = signal(SignalKind::terminate())?;
    let (private_client, _) = contexts::client(connection)?;
    let api = Api { certificate_role: Some(certificate.role_name), ..api };
    let server = Server::bind(api, private_client, file, &settings)?;

    console::result(format_args!("listening on {}", settings.socket.display()))?;
    server.serve(async move { terminated.recv().await.unwrap_or_default() }).await?;
    Ok(Exit::Ok)
}

/// Returns the console's certificate. An administrator's would put the bureau's vote behind a login.
fn check_certificate(connection: &Connection) -> anyhow::Result<Certificate> {
    let file = contexts::certificate(connection)?;
    let certificate = Certificate::read(&file)?;

    if !matches!(certificate.role(), Role::Staff | Role::Client | Role::Outside) {
        let remedy =
            "issue one with `munimentd setup issue DIR --client console --role console --whole-bureau`";
        let role = certificate.role_name;
        bail!(UsageError(format!(
            "{} has the role `{role}`, which the console does not accept: {remedy}",
            file.display()
        )));
    }
    Ok(certificate)
}
