//! A program written against the Rust client of 023e893e. Never edit it: it must build and pass with every later
//! client.
//!
//! `client_023e893e LEDGER_DIR ENDPOINT...` calls the ledger of this release's fixture as Hefei's service.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::{StreamExt as _, TryStreamExt as _};
use muniment_client::{
    Answered, Authority, Class, Client, IdentityFiles, LedgerRecord, ListOptions, Options, QueryOptions,
    RawRead, RetryPolicy, StreamOptions, Submitted, WatchOptions, Watched,
};
use muniment_core::answer::file::{FileVerifier, head_lines, page_line};
use muniment_core::invitation::JoinRequest;
use muniment_core::trust::TrustFile;
use muniment_core::verify::{Outcome, verify};
use muniment_core::{Blind, BureauNumber, LeafIndex, Reason, TreeSize, v1};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::v1::{CheckAccessRequest, check_access_request};

type Failure = Box<dyn Error>;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let mut arguments = std::env::args().skip(1);
    let dir = PathBuf::from(arguments.next().ok_or("usage: LEDGER_DIR ENDPOINT...")?);
    let endpoints: Vec<String> = arguments.collect();
    let client = Client::new(&options(&dir, "hefei/client", 1, &endpoints))?;
    let trust = TrustFile::from_json(&std::fs::read(dir.join("trust.json"))?)?;
    let first = write(&client, &trust).await?;
    read(&client, first).await?;
    inspect(&client).await?;
    query(&client, &trust).await?;
    let stored = std::fs::read_to_string(dir.join("../hefei.answer"))?;
    require(matches(&stored, &trust)? > 0, "the stored answer verifies")?;
    let join = JoinRequest::decode(&std::fs::read(dir.join("../join-request"))?)?;
    administer(&Client::new(&options(&dir, "hefei/admin", 1, &endpoints))?, &join).await?;

    // Wuhu writes through Hefei's member, with the key that the release bound.
    let wuhu = options(&dir, "wuhu/client", 3, &endpoints[..1]);
    let signing = Client::with_admission_key(&wuhu, &dir.join("wuhu/admission.key"))?;
    let prepared = signing.prepare_with(record("signed")?, Blind([7; 16]))?;
    require(signing.submit(&prepared, Level::Cosigned).await?.receipt.is_some(), "the client signs")
}

fn options(dir: &Path, name: &str, bureau: u32, endpoints: &[String]) -> Options {
    let identity =
        IdentityFiles { certificate: dir.join(format!("{name}.pem")), key: dir.join(format!("{name}.key")) };
    let authorities = ["hefei", "bozhou", "wuhu"].map(|code| Authority {
        trust_domain: Some(format!("{code}.dev.anhui.example")),
        ca: dir.join(code).join("ca.pem"),
    });
    Options {
        bureau: Some(BureauNumber(bureau)),
        state_dir: Some(dir.join("state/hefei")),
        deadline: Duration::from_secs(60),
        retry: RetryPolicy { attempts: 10, ..RetryPolicy::default() },
        ..Options::new(endpoints.to_vec(), identity, authorities.into(), dir.join("trust.json"))
    }
}

/// An access that cites no authorisation.
fn access(exchange: &str) -> v1::AccessExecuted {
    v1::AccessExecuted {
        side: v1::Side::Provider.into(),
        exchange: exchange.to_owned(),
        provider: "org:example-health".to_owned(),
        consumer: "org:example-clinic".to_owned(),
        data_set: "dataset:example-vaccinations".to_owned(),
        ..v1::AccessExecuted::default()
    }
}

fn record(exchange: &str) -> Result<v1::Record, Failure> {
    let from_ms = u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())?;
    Ok(v1::Record {
        actor: Some(v1::Actor { system: "system:compat".to_owned(), ..v1::Actor::default() }),
        occurred_at: Some(v1::Time { from_ms, ..v1::Time::default() }),
        body: Some(v1::record::Body::AccessExecuted(access(exchange))),
        ..v1::Record::default()
    })
}

fn leaf(submitted: &Submitted) -> Result<LeafIndex, Failure> {
    Ok(submitted.place.ok_or("no leaf")?.leaf)
}

fn require(condition: bool, what: &str) -> Result<(), Failure> {
    if condition { Ok(()) } else { Err(format!("expected: {what}").into()) }
}

/// Appends five records by the three ways to submit, and returns the first one's leaf.
async fn write(client: &Client, trust: &TrustFile) -> Result<LeafIndex, Failure> {
    let prepared = client.prepare(record("single")?)?;
    let submitted = client.submit(&prepared, Level::Cosigned).await?;
    let receipt = submitted.receipt.as_ref().ok_or("no receipt")?;
    require(verify(&receipt.text, trust).outcome == Outcome::Verified, "the receipt verifies")?;
    require(receipt.proven.record_digest == prepared.digest, "the receipt is of the record")?;
    let again = client.submit(&prepared, Level::Committed).await?;
    require(again.duplicate && leaf(&again)? == leaf(&submitted)?, "a retry is not written twice")?;

    let batch = client.prepare_batch([record("batch-a")?, record("batch-b")?])?;
    for result in client.submit_batch(&batch, Level::Committed).await? {
        result?;
    }
    let items = [client.prepare(record("stream-a")?)?, client.prepare(record("stream-b")?)?];
    let options = StreamOptions { wait_for: Level::Cosigned, ..StreamOptions::default() };
    let answers: Vec<Answered> =
        client.submit_stream(futures::stream::iter(items), options).try_collect().await?;
    require(answers.iter().filter(|answer| answer.result.is_ok()).count() == 2, "the stream is answered")?;
    leaf(&submitted)
}

async fn read(client: &Client, first: LeafIndex) -> Result<(), Failure> {
    let all: Vec<LedgerRecord> = client.list(ListOptions::default()).try_collect().await?;
    require(all.len() as u64 == first.0 + 5, "the list has the old records and the five new ones")?;
    let old = client.get(RecordName::Leaf(LeafIndex(0)), Freshness::Linearizable).await?;
    require(!old.is_withheld() && old.record.is_some(), "an old record is read")?;
    require(client.receipt(old.leaf).await?.proven.record_digest == old.record_digest, "it has a receipt")?;
    let missing = client.get(RecordName::Leaf(LeafIndex(1_000_000)), Freshness::Linearizable).await;
    require(missing.is_err_and(|error| error.class() == Class::NotFound), "a missing leaf is NotFound")?;

    let checkpoint = client.checkpoint(Some(TreeSize(first.0 + 5))).await?;
    require(checkpoint.body.origin == client.trust().origin, "the checkpoint is of this ledger")?;
    require(client.pinned()?.is_some(), "a checkpoint is pinned")?;
    client.statistics(Freshness::StaleOk { max_lag: None }).await?;

    let access = Some(check_access_request::Access::AccessExecuted(access("check")));
    let checked = client.check_access(CheckAccessRequest { access, ..CheckAccessRequest::default() }).await?;
    require(checked.verdict.is_some_and(|verdict| !verdict.flags.is_empty()), "the access is flagged")?;

    let mut watch = std::pin::pin!(client.watch(WatchOptions { from: first, ..WatchOptions::default() }));
    loop {
        if let Watched::Record(record) = watch.next().await.ok_or("the watch ended")?? {
            return require(record.leaf == first, "the watch starts at the leaf that was named");
        }
    }
}

/// The reads that have no proof, and the membership.
async fn inspect(client: &Client) -> Result<(), Failure> {
    let roster = client.roster().await?;
    require(roster.epoch() == 3 && roster.nodes().count() == 5, "the roster has the changes")?;
    require(client.current_trust().epochs.len() > client.trust().epochs.len(), "the client follows them")?;
    let grant = client.authorisation(LeafIndex(2), Freshness::Linearizable).await?;
    require(!grant.versions.is_empty(), "an old grant is read")?;
    client.bureau_state(BureauNumber(3), Freshness::Linearizable).await?;
    client.proposals(Freshness::Linearizable).await?;
    let raw =
        client.read_raw(RawRead::named("GetStatistics").ok_or("no such read")?, Vec::new().into()).await?;
    require(!raw.is_empty(), "a raw read is answered")?;
    let compared = client.compare_checkpoints().await;
    require(compared.iter().all(|member| member.checkpoint.is_ok()), "the members agree")?;
    let missing = client.get(RecordName::Leaf(LeafIndex(1_000_000)), Freshness::Linearizable).await;
    require(missing.is_err_and(|error| error.reason() == Some(Reason::NotFound)), "an error has its reason")
}

async fn query(client: &Client, trust: &TrustFile) -> Result<(), Failure> {
    let exchanges = vec!["batch-a".to_owned(), "batch-b".to_owned()];
    let question = v1::Question { submitters: vec![1], exchanges, ..v1::Question::default() };
    let options = QueryOptions { question, page_size: Some(1), ..QueryOptions::default() };
    let mut answer = client.query(options.clone()).await?;
    let (mut saved, mut records) = (head_lines(&answer.head().await?), Vec::new());
    while let Some(page) = answer.next_page().await? {
        saved += &page_line(&page.evidence);
        records.extend(page.records);
    }
    require(records.len() == 2 && answer.verified().signers().count() >= 3, "a quorum signs both matches")?;
    require(matches(&saved, trust)? == 2, "the saved answer verifies")?;

    let question = v1::Question { providers: vec!["org:other".to_owned()], ..v1::Question::default() };
    let refused = client.query(QueryOptions { question, unproven: true, ..options }).await;
    require(refused.is_err_and(|error| error.class() == Class::NotPermitted), "others' records are refused")
}

/// Verifies a saved answer, and counts its records.
fn matches(saved: &str, trust: &TrustFile) -> Result<usize, Failure> {
    let (mut verifier, mut count) = (FileVerifier::new(trust), 0);
    for line in saved.lines() {
        count += verifier.line(line.as_bytes())?.len();
    }
    verifier.finish()?;
    Ok(count)
}

async fn administer(admin: &Client, join: &JoinRequest) -> Result<(), Failure> {
    for (_, status) in admin.status().await {
        status?;
    }
    for (_, members) in admin.list_members().await {
        members?;
    }
    let invitation = admin.draft_invitation(join).await?;
    require(invitation.node().number == BureauNumber(6), "an invitation has the next number")
}
