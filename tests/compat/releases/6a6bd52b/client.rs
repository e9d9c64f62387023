//! A program written against the Rust client of 6a6bd52b. Never edit it: it must build and pass with every later
//! client. It uses what that release and the one before added.
//!
//! `client_6a6bd52b LEDGER_DIR` calls the ledger of this release's fixture as Bozhou's and Hefei's services.

use std::error::Error;
use std::path::PathBuf;

use muniment_client::{
    CheckedAccess, Client, DossierPage, FoundAuthorisation, LicenceCheck, LicenceCheckOptions, LicenceStatus,
    Permit, PermitError,
};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Reason, TreeSize, UnixMillis, v1};
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use muniment_proto::v1::{Kind, ListDossiersRequest};

type Failure = Box<dyn Error>;

/// 2025-03-01, between the two terms of the licence `sold`.
const BETWEEN_TERMS_MS: u64 = 1_740_787_200_000;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let dir = PathBuf::from(std::env::args().nth(1).ok_or("usage: LEDGER_DIR")?);
    let client = Client::from_context(&dir.join("moved.toml"), Some("bozhou"))?;

    require(!client.has_short_receipts(), "receipts are whole by default")?;
    client.request_short_receipts();
    require(client.has_short_receipts(), "short receipts can be requested")?;
    require(client.keep_to_trusted_bureau(), "a member's bureau has nodes of its own")?;

    Box::pin(check_accesses(&client)).await?;
    Box::pin(check_licences(&client)).await?;
    Box::pin(search_catalogue(&client)).await?;
    Box::pin(permit_licences(&client)).await?;
    Box::pin(read_retention(&client)).await?;

    let provider = Client::from_context(&dir.join("moved.toml"), Some("hefei"))?;
    Box::pin(permit_accesses(&provider)).await?;
    Box::pin(grant_on_condition(&provider)).await?;
    provider.finish_corrections().await;
    Ok(())
}

fn require(condition: bool, what: &str) -> Result<(), Failure> {
    if condition { Ok(()) } else { Err(format!("expected: {what}").into()) }
}

fn planned(body: Body) -> v1::Record {
    let actor = v1::Actor { system: "system:rust".into(), ..Default::default() };
    v1::Record { actor: Some(actor), body: Some(body), ..Default::default() }
}

fn access(purpose: &str, grant: Option<u64>) -> v1::Record {
    planned(Body::AccessExecuted(v1::AccessExecuted {
        side: v1::Side::Consumer.into(),
        exchange: "rust-planned".into(),
        authorisation: grant.map(|index| v1::Leaf { index }),
        provider: "bureau:hefei".into(),
        consumer: "bureau:bozhou".into(),
        data_set: "dataset:births".into(),
        purpose: purpose.into(),
        items: vec!["date".into()],
        rows: 1,
        ..Default::default()
    }))
}

async fn check_accesses(client: &Client) -> Result<(), Failure> {
    let found: FoundAuthorisation =
        client.find_authorisation(&access("benefits", None), Freshness::Linearizable).await?;
    let grant = found.leaf.map(|leaf| leaf.0);
    require(grant.is_some() && found.unconfirmed.is_none(), "the stored approval is found")?;

    let checked: CheckedAccess = client.check_and_date(access("benefits", grant)).await?;
    require(checked.is_allowed() && !checked.is_purpose_missing, "it covers its purpose")?;
    require(checked.verdict == found.verdict, "the search and the check agree")?;
    require(checked.record.occurred_at.is_some(), "the check dates the record")?;

    let other = client.check_and_date(access("marketing", grant)).await?;
    require(!other.is_allowed(), "it covers no other purpose")?;

    let unstated = client.check_and_date(access("", grant)).await?;
    require(unstated.is_purpose_missing, "a missing purpose is noticed")
}

fn licence_use(number: &str) -> v1::Record {
    planned(Body::LicenceUsed(v1::LicenceUsed {
        licence: format!("licence:{number}"),
        issuer: "bureau:hefei".into(),
        relying: "bureau:bozhou".into(),
        mode: v1::LicenceUse::Shown.into(),
        ..Default::default()
    }))
}

async fn check_licences(client: &Client) -> Result<(), Failure> {
    let options = LicenceCheckOptions { record: false, ..Default::default() };

    let valid: LicenceCheck = client.check_licence(licence_use("joint"), options).await?;
    require(valid.is_allowed() && valid.status.name() == "valid", "a valid licence is allowed")?;
    require(valid.record.is_some() && valid.submitted.is_none(), "its use is dated, but not written")?;

    let guarded = client.check_licence(licence_use("guarded"), options).await?;
    require(guarded.is_consent_missing && guarded.record.is_none(), "missing consent is noticed")?;

    for (number, status) in [("closed", LicenceStatus::Revoked), ("forged", LicenceStatus::Unknown)] {
        let checked = client.check_licence(licence_use(number), options).await?;
        require(checked.status == status && !checked.is_allowed(), status.name())?;
    }

    let occurred_at = Some(v1::Time { from_ms: BETWEEN_TERMS_MS, ..Default::default() });
    let earlier = client.check_licence(v1::Record { occurred_at, ..licence_use("sold") }, options).await?;
    require(!earlier.is_allowed() && earlier.judged_at.0 == BETWEEN_TERMS_MS, "no term covers that time")
}

async fn search_catalogue(client: &Client) -> Result<(), Failure> {
    let request = ListDossiersRequest {
        kind: Kind::CataloguePublished.into(),
        data_sets: vec!["dataset:births".into()],
        ..Default::default()
    };
    let page: DossierPage = client.dossiers(request).await?;
    require(page.next.is_none() && page.incomplete_bureaus.is_empty(), "one page has all")?;

    let [entry] = page.dossiers.as_slice() else { return Err("expected: one entry".into()) };
    require(entry.provider_bureau == Some(BureauNumber(1)), "another bureau's entry is read")?;
    require(!entry.is_closed && !entry.later.is_empty(), "it has its update")
}

async fn permit_licences(client: &Client) -> Result<(), Failure> {
    let permit = client.permit(licence_use("joint"), Level::Committed).await?;
    require(permit.record.occurred_at.is_some(), "a valid licence's use is dated and recorded")?;

    match client.permit(licence_use("closed"), Level::Committed).await {
        Err(PermitError::Denied(denial)) => {
            require(denial.licence_status == Some(LicenceStatus::Revoked), "the denial has the status")
        }
        _ => Err("expected: a revoked licence is denied".into()),
    }
}

async fn read_retention(client: &Client) -> Result<(), Failure> {
    require(client.retention(Freshness::Linearizable).await?.floor.is_none(), "the ledger has no floor")?;
    require(client.floor(Freshness::Linearizable).await? == UnixMillis(0), "no report has expired")?;

    let found = client.find_authorisation(&access("benefits", None), Freshness::Linearizable).await?;
    let grant = found.leaf.ok_or("expected: the approval is found")?;
    let read = client.get_with_expired(grant, Freshness::Linearizable).await?;
    require(!read.is_deleted(), "the approval is not deleted")
}

fn served(exchange: &str, purpose: &str) -> v1::Record {
    let mut record = access(purpose, None);
    if let Some(Body::AccessExecuted(body)) = &mut record.body {
        body.side = v1::Side::Provider.into();
        exchange.clone_into(&mut body.exchange);
    }
    record
}

async fn permit_accesses(client: &Client) -> Result<(), Failure> {
    let permit: Permit = client.permit(served("rust-permitted", "benefits"), Level::Cosigned).await?;
    require(permit.submitted.receipt.is_some(), "a permit has a receipt")?;

    let correction = client.not_served(permit.leaf, "the database is down").await?;
    require(correction.place.is_some_and(|place| place.leaf > permit.leaf), "it is corrected")?;

    match client.permit(served("rust-denied", "marketing"), Level::Committed).await {
        Err(PermitError::Denied(denial)) => {
            require(denial.grant.is_some() && denial.attempt.is_some(), "the attempt is recorded")
        }
        _ => Err("expected: another purpose is denied".into()),
    }
}

async fn grant_on_condition(client: &Client) -> Result<(), Failure> {
    let grant = planned(Body::AuthorisationGranted(v1::AuthorisationGranted {
        grantor: "bureau:hefei".into(),
        grantee: "bureau:bozhou".into(),
        data_sets: vec!["dataset:marriages".into()],
        valid: Some(v1::Period { from_ms: BETWEEN_TERMS_MS, ..Default::default() }),
        ..Default::default()
    }));
    let now_ms = u64::try_from(std::time::UNIX_EPOCH.elapsed()?.as_millis())?;
    let grant = v1::Record { occurred_at: Some(v1::Time::at(UnixMillis(now_ms))), ..grant };

    let found = client.find_authorisation(&access("benefits", None), Freshness::Linearizable).await?;
    let before_approval = TreeSize(found.leaf.ok_or("expected: the approval is found")?.0);
    let stale = client.prepare(grant.clone())?.if_unchanged_since(before_approval);
    let refusal = client.submit(&stale, Level::Committed).await.err().and_then(|error| error.reason());
    require(refusal == Some(Reason::ConditionFailed), "the stored grants count as changes")?;

    let members = client.progress().await;
    let sizes = members.iter().filter_map(|(_, progress)| Some(progress.as_ref().ok()?.0.size));
    let size = sizes.max().ok_or("expected: a member responds")?;
    let current = client.prepare(grant)?.if_unchanged_since(size);
    require(client.submit(&current, Level::Committed).await?.place.is_some(), "nothing has changed since")
}
