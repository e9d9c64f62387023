//! The calls that give the page the present state of things, as `muniment-sharing` computes it.

mod json;

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use bytes::Bytes;
use muniment_client::LicenceStatus;
use muniment_core::identifier::Identifier;
use muniment_core::{BureauNumber, LeafIndex};
use muniment_sharing::Sharing;
use muniment_sharing::application::ApplicationFilter;
use muniment_sharing::catalogue::Search;
use muniment_sharing::grant::GrantFilter;
use muniment_sharing::licence::Number;
use serde::Deserialize;
use serde_json::{Value, json};

pub(crate) use self::json::last_leaf;
use crate::api::{Api, Shared, respond};
use crate::failure::{Failure, invalid};

/// A search of the catalogue gives so many entries.
const ENTRIES_MAX: usize = 100;
const CODES_MAX: usize = 1_000;

pub(crate) fn routes() -> Router<Arc<Api>> {
    Router::new()
        .route("/api/catalogue", post(catalogue))
        .route("/api/titles", post(titles))
        .route("/api/data-set", post(data_set))
        .route("/api/applications", post(applications))
        .route("/api/grants", post(grants))
        .route("/api/waiting", post(waiting))
        .route("/api/licence", post(licence))
}

/// The fields of all requests. Each call uses some of them.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Request {
    leaf: Option<u64>,
    /// The numbers of the bureaus that act for each side.
    provider: Option<u32>,
    consumer: Option<u32>,
    data_set: Option<String>,
    data_sets: Vec<String>,
    text: String,
    with_closed: bool,
    issuer: String,
    number: String,
}

async fn open<'a>(api: &'a Api, body: &[u8]) -> Result<(Request, Sharing<'a>), Failure> {
    let request: Request = serde_json::from_slice(body).map_err(invalid)?;
    if request.data_sets.len() > CODES_MAX {
        return Err(invalid(format_args!("it has over {CODES_MAX} data sets")).into());
    }

    Ok((request, api.sharing().await?))
}

/// Adds whether a member has said that its list lacks something.
fn with_caveat(sharing: &Sharing<'_>, mut result: Value) -> Result<Response, Failure> {
    result["incomplete"] = sharing.caveat().is_some().into();
    respond(&result)
}

async fn catalogue(State(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let search = Search {
        text: request.text,
        provider: request.provider.map(BureauNumber),
        with_withdrawn: request.with_closed,
    };

    let entries = sharing.catalogue(search, ENTRIES_MAX + 1).await?;
    let result = json!({
        "entries": entries.iter().take(ENTRIES_MAX).map(json::entry).collect::<Value>(),
        "has_more": entries.len() > ENTRIES_MAX,
        "is_common": sharing.is_catalogue_common().await?,
    });
    with_caveat(&sharing, result)
}

/// The titles of those of some data sets whose entries the bureau may read.
async fn titles(State(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (mut request, sharing) = open(&api, &body).await?;

    // A correction can give a record any text as its data set, and a member would refuse the whole list.
    request.data_sets.retain(|code| Identifier::parse(code).is_ok());
    let entries = sharing.entries_of(&request.data_sets).await?;

    let pairs = entries.iter().map(|entry| json!([entry.current.data_set, entry.current.title]));
    respond(&pairs.collect::<Value>())
}

/// An entry with its history. It is `null` if there is none that the bureau may read.
async fn data_set(State(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let code = request.data_set.ok_or_else(|| invalid("it needs a data set"))?;

    let Some(entry) = sharing.entries_of(&[code]).await?.pop() else { return respond(&Value::Null) };
    let mut result = json::entry(&entry);
    result["history"] = json::history(&sharing.entry_history(&entry).await?);
    respond(&result)
}

async fn applications(State(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let filter = ApplicationFilter {
        leaf: request.leaf.map(LeafIndex),
        provider_bureau: request.provider.map(BureauNumber),
        applicant_bureau: request.consumer.map(BureauNumber),
        data_set: request.data_set,
        waiting_only: !request.with_closed,
        ..ApplicationFilter::default()
    };

    let applications = sharing.applications(filter).await?;
    with_caveat(
        &sharing,
        json!({"applications": applications.iter().map(json::application).collect::<Value>()}),
    )
}

/// For one grant, it also names the data sets that are no longer shared.
async fn grants(State(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let filter = GrantFilter {
        leaf: request.leaf.map(LeafIndex),
        grantor_bureau: request.provider.map(BureauNumber),
        holder_bureau: request.consumer.map(BureauNumber),
        data_set: request.data_set,
        ..GrantFilter::default()
    };

    let grants = sharing.grants(filter).await?;
    let mut result = json!({"grants": grants.iter().map(json::grant).collect::<Value>()});

    if let Some(grant) = grants.first().filter(|_| request.leaf.is_some()) {
        result["unshared"] = sharing.unshared_data_sets(grant).await?.into();
    }
    with_caveat(&sharing, result)
}

/// What `muniment waiting` lists.
async fn waiting(State(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (_, sharing) = open(&api, &body).await?;
    let agenda = Box::pin(sharing.waiting(api.deadlines)).await?;

    let result = json!({
        "tasks": agenda.tasks.iter().map(|task| json::task(task, sharing.now)).collect::<Value>(),
        "changes": agenda.changes.iter().map(json::change).collect::<Value>(),
        "calendars": agenda.calendars,
    });
    with_caveat(&sharing, result)
}

/// A licence's present state, by its typed issuer and number.
async fn licence(State(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let issuer = sharing.sought_party(&request.issuer)?;
    let number: Number = request.number.parse().map_err(|why| Failure::refused("invalid_number", why))?;

    let mut result =
        json!({"number": number.preferred(), "status": LicenceStatus::Unknown.name(), "terms": []});
    for spelled in number.spellings() {
        let state = Box::pin(sharing.licence_state(&issuer, spelled)).await?;
        if state.status != LicenceStatus::Unknown {
            result = json::licence(spelled, &state);
            break;
        }
    }

    result["has_owner"] = sharing.parties.owner(&issuer).is_some().into();
    result["issuer"] = issuer.into();
    respond(&result)
}
