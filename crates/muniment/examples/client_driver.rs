//! Calls the Rust client's public API, with its default settings, for the scenarios in
//! `tests/integrations/retries`. `driver.py` there describes the commands that it reads and the lines that it
//! prints.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs;
use std::io::{self, Write as _};
use std::path::PathBuf;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use futures::future::{join_all, try_join_all};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::{
    Authority, Class, Client, Error, IdentityFiles, Options, PermitError, StreamOptions, Submitted,
};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, LeafIndex, Reason, UnixMillis, v1};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use serde::Deserialize;
use tokio::time::{Instant, sleep_until, timeout};

/// The part of a contexts file that the runner writes. Its paths are absolute.
#[derive(Deserialize)]
struct Contexts {
    contexts: BTreeMap<String, Context>,
}

#[derive(Deserialize)]
struct Context {
    bureau: u32,
    endpoints: Vec<String>,
    certificate: PathBuf,
    key: PathBuf,
    authorities: Vec<Ca>,
    trust: PathBuf,
    state: PathBuf,
    admission_key: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Ca {
    ca: PathBuf,
    trust_domain: Option<String>,
}

#[derive(Clone)]
struct Command {
    client: Client,
    tag: String,
    number: u32,
    rate: u32,
}

fn main() -> Result<()> {
    let runtime = tokio::runtime::Runtime::new()?;
    let _entered = runtime.enter();
    let mut clients = BTreeMap::new();
    for line in io::stdin().lines() {
        let line = line?;
        let [tag, contexts, action, number, rate] = line.split(' ').collect::<Vec<_>>()[..] else {
            bail!("not a command: {line}");
        };
        let client = clients.remove(contexts).map_or_else(|| open(contexts), Ok)?;
        if action != "close" {
            clients.insert(contexts.to_owned(), client.clone());
        }
        let command = Command { client, tag: tag.to_owned(), number: number.parse()?, rate: rate.parse()? };
        let action = action.to_owned();
        runtime.spawn(async move { command.print(&result_line(Box::pin(command.run(&action)).await)) });
    }
    Ok(())
}

fn open(file: &str) -> Result<Client> {
    let mut file: Contexts = toml::from_str(&fs::read_to_string(file)?)?;
    let (_, context) = file.contexts.pop_first().context("the file has no context")?;
    let identity = IdentityFiles { certificate: context.certificate, key: context.key };
    let authorities =
        context.authorities.into_iter().map(|Ca { ca, trust_domain }| Authority { trust_domain, ca });
    let options = Options {
        bureau: Some(BureauNumber(context.bureau)),
        state_dir: Some(context.state),
        ..Options::new(context.endpoints, identity, authorities.collect(), context.trust)
    };
    Ok(match context.admission_key {
        Some(key) => Client::with_admission_key(&options, &key)?,
        None => Client::new(&options)?,
    })
}

impl Command {
    async fn run(&self, action: &str) -> Result<()> {
        let (client, leaf) = (&self.client, LeafIndex(self.number.into()));
        match action {
            "single" => self.submit(self.access(0)).await,
            "crowd" => self.crowd().await,
            "permits" => try_join_all((0..self.number).map(|caller| self.permits(caller))).await.map(drop),
            "revoke" => self.submit(revocation(leaf)).await,
            "batch" => self.batch().await,
            "stream" | "numbered" => self.stream(action == "numbered").await,
            "read" => {
                let record = client.get(RecordName::Leaf(leaf), Freshness::default()).await?;
                self.print(&format!("leaf {}", record.leaf.0))
            }
            "close" => Ok(()),
            _ => bail!("unknown verb {action}"),
        }
    }

    async fn submit(&self, record: v1::Record) -> Result<()> {
        self.report(&self.write(record).await?)
    }

    async fn write(&self, record: v1::Record) -> Result<Submitted, Error> {
        Box::pin(self.client.submit(&self.client.prepare(record)?, Level::Cosigned)).await
    }

    async fn crowd(&self) -> Result<()> {
        let writers = join_all((0..self.number).map(|index| self.write(self.access(index))));
        let cancelled = timeout(Duration::from_millis(1), self.write(self.access("cancelled")));
        let (results, refused, _) =
            tokio::join!(writers, self.write(revocation(LeafIndex(1 << 40))), cancelled);

        let (written, mut failed): (Vec<_>, Vec<_>) = results.into_iter().partition(Result::is_ok);
        failed.sort_by_key(|result| result.as_ref().is_err_and(|error| class(error) != "unknown"));
        for result in failed.into_iter().chain(written) {
            self.report(&result?)?;
        }

        let ending = refused.as_ref().map_or_else(class, |_| "ok".to_owned());
        ensure!(
            ["DECISION_REFUSED", "unknown", "unavailable"].contains(&&*ending),
            "the revocation ended as {ending}"
        );
        Ok(())
    }

    /// One caller, who asks until it is denied.
    async fn permits(&self, caller: u32) -> Result<()> {
        for serial in (caller..).step_by(self.number.try_into()?) {
            let mut planned = v1::Record { occurred_at: None, ..self.access(serial) };
            if let Some(Body::AccessExecuted(access)) = &mut planned.body {
                access.data_set = format!("dataset:permits-{}", self.rate);
                access.rows = 1;
            }

            let exchange = format!("{}-{serial}", self.tag);
            match Box::pin(self.client.permit(planned, Level::Cosigned)).await {
                Ok(permit) => self.print(&format!("served {exchange} {}", permit.leaf))?,
                Err(PermitError::Failed(error)) => {
                    self.print(&format!("failed {exchange} {}", class(&error)))?
                }
                Err(PermitError::Denied(denial)) => {
                    let flags = Vec::from_iter(denial.verdict.flags().map(Flag::code));
                    return self.print(&format!("denied {exchange} {}", flags.join(",")));
                }
            }
        }
        Ok(())
    }

    async fn stream(&self, is_numbered: bool) -> Result<()> {
        let (command, start) = (self.clone(), Instant::now());
        let records = stream::iter(0..self.number).then(move |index| {
            let command = command.clone();
            async move {
                let due = Duration::from_secs(index.into()).checked_div(command.rate);
                if let Some(due) = due.filter(|due| *due > start.elapsed()) {
                    sleep_until(start + due).await;
                }
                let position = v1::Stream { id: command.tag.clone(), sequence: index.into() };
                let record = v1::Record { stream: is_numbered.then_some(position), ..command.access(index) };
                command.client.prepare(record).expect("the record is valid")
            }
        });
        let mut responses = pin!(self.client.submit_stream_with_receipts(records, StreamOptions::default()));
        while let Some(response) = responses.try_next().await? {
            self.report(&response.result?)?;
        }
        Ok(())
    }

    /// A batch's results come without receipts.
    async fn batch(&self) -> Result<()> {
        let batch = self.client.prepare_batch((0..self.number).map(|index| self.access(index)))?;
        for result in self.client.submit_batch(&batch, Level::Cosigned).await? {
            let submitted = result?;
            let leaf = submitted.place.context("a result has no leaf")?.leaf;
            self.report(&Submitted { receipt: Some(self.client.receipt(leaf).await?), ..submitted })?;
        }
        Ok(())
    }

    fn report(&self, submitted: &Submitted) -> Result<()> {
        ensure!(submitted.receipt.is_some(), "a result has no receipt");
        self.print(&format!("leaf {}", submitted.place.context("a result has no leaf")?.leaf.0))
    }

    fn access(&self, index: impl Display) -> v1::Record {
        record_of(Body::AccessExecuted(v1::AccessExecuted {
            side: v1::Side::Provider.into(),
            exchange: format!("{}-{index}", self.tag),
            provider: "org:provider".to_owned(),
            consumer: "org:consumer".to_owned(),
            data_set: "dataset:scenarios".to_owned(),
            ..Default::default()
        }))
    }

    fn print(&self, text: &str) -> Result<()> {
        Ok(writeln!(io::stdout(), "{} {text}", self.tag)?)
    }
}

fn revocation(grant: LeafIndex) -> v1::Record {
    let authorisation = Some(v1::Leaf { index: grant.0 });
    let body = v1::AuthorisationRevoked { authorisation, effective_ms: now().0, ..Default::default() };
    record_of(Body::AuthorisationRevoked(body))
}

fn record_of(body: Body) -> v1::Record {
    v1::Record {
        actor: Some(v1::Actor { system: "system:driver".to_owned(), ..Default::default() }),
        occurred_at: Some(v1::Time::at(now())),
        body: Some(body),
        ..Default::default()
    }
}

fn now() -> UnixMillis {
    UnixMillis(muniment_io::now().0 / 1_000 * 1_000)
}

fn result_line(result: Result<()>) -> String {
    let Err(error) = result else { return "ok".to_owned() };
    let class = error.downcast_ref().map_or_else(|| "other".to_owned(), class);
    format!("{class} {:?}", error.to_string())
}

fn class(error: &Error) -> String {
    match error {
        _ if error.reason() == Some(Reason::OutcomeUnknown) => "unknown".to_owned(),
        Error::CertificateRefused { .. } => "certificate".to_owned(),
        _ if error.class() == Class::Unavailable => "unavailable".to_owned(),
        Error::Refused(refusal) => refusal.report.reason.to_string(),
        _ => "other".to_owned(),
    }
}
