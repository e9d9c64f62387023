//! The calls that give the page the present state of things, as `muniment-sharing` computes it.

mod json;
mod rows;
mod waiting;

use axum::response::Response;
use axum::routing::post;
use axum::{Extension, Router};
use bytes::Bytes;
use muniment_core::identifier::Identifier;
use muniment_core::{BureauNumber, LeafIndex};
use muniment_reader::grant::PresentGrant;
use muniment_sharing::Sharing;
use muniment_sharing::application::{Application, ApplicationFilter};
use muniment_sharing::catalogue::Search;
use muniment_sharing::grant::{Grant, GrantFilter};
use muniment_sharing::licence::{LicenceState, Number, Terms};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use self::json::{ApplicationJson, EntryJson, EventJson, GrantJson, LicenceTermJson};
use self::rows::Rows;
#[cfg(test)]
pub(crate) use self::waiting::Waiting;
use crate::api::{Api, Shared, respond, respond_sorted};
use crate::failure::{Code, Failure, invalid};

/// A search of the catalogue gives so many entries.
const ENTRIES_MAX: usize = 100;
const CODES_MAX: usize = 1_000;

pub(crate) fn routes() -> Router {
    Router::new()
        .route("/api/catalogue", post(catalogue))
        .route("/api/titles", post(titles))
        .route("/api/data-set", post(data_set))
        .route("/api/applications", post(applications))
        .route("/api/grants", post(grants))
        .route("/api/waiting", post(waiting::waiting))
        .route("/api/replies", post(waiting::replies))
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

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct CatalogueJson<'a> {
    entries: Vec<EntryJson<'a>>,
    has_more: bool,
    /// Whether the rules in force let every bureau read the others' entries.
    is_common: bool,
    incomplete: bool,
}

async fn catalogue(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let search = Search {
        text: request.text,
        provider: request.provider.map(|number| BureauNumber(number).into()),
        with_withdrawn: request.with_closed,
    };

    let mut entries = Vec::new();
    let add = |entry| {
        entries.push(entry);
        Ok(())
    };
    sharing.each_entry::<Failure>(search, ENTRIES_MAX + 1, add).await?;

    let is_common = sharing.is_catalogue_common();
    respond_sorted(&CatalogueJson {
        entries: entries.iter().take(ENTRIES_MAX).map(EntryJson::of).collect(),
        has_more: entries.len() > ENTRIES_MAX,
        is_common,
        incomplete: sharing.caveat().is_some(),
    })
}

/// The titles of those of some data sets whose entries the bureau may read.
async fn titles(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (mut request, sharing) = open(&api, &body).await?;

    // A correction can give a record any text as its data set, and a member would refuse the whole list.
    request.data_sets.retain(|code| Identifier::parse(code).is_ok());
    let entries = sharing.entries_of(&request.data_sets).await?;

    let pairs = entries.iter().map(|entry| (&entry.current.data_set, &entry.current.title));
    respond(&pairs.collect::<Vec<_>>())
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct DataSetJson<'a> {
    #[serde(flatten)]
    entry: EntryJson<'a>,
    history: Vec<EventJson<'a>>,
}

/// An entry with its history. It is `null` if there is none that the bureau may read.
async fn data_set(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let code = request.data_set.ok_or_else(|| invalid("it needs a data set"))?;

    let Some(entry) = sharing.entries_of(&[code]).await?.pop() else { return respond(&()) };
    let history = sharing.entry_history(&entry).await?;
    respond_sorted(&DataSetJson {
        entry: EntryJson::of(&entry),
        history: history.iter().map(EventJson::of).collect(),
    })
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Applications {
    incomplete: bool,
    #[cfg_attr(test, ts(as = "Vec<ApplicationJson<'static>>"))]
    applications: Vec<Box<RawValue>>,
}

async fn applications(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let filter = ApplicationFilter {
        leaf: request.leaf.map(LeafIndex),
        provider_bureau: request.provider.map(BureauNumber),
        applicant_bureau: request.consumer.map(BureauNumber),
        data_set: request.data_set,
        waiting_only: !request.with_closed,
        ..ApplicationFilter::default()
    };

    let mut rows = Rows::new(&sharing);
    let add = |application: Application| {
        rows.push(
            (),
            application.dossier.first.stub.submitter,
            "application",
            &ApplicationJson::of(&application),
        )
    };
    Box::pin(sharing.each_application(filter, add)).await?;

    respond(&Applications { incomplete: rows.is_incomplete(&sharing), applications: rows.sorted() })
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Grants {
    incomplete: bool,
    #[cfg_attr(test, ts(as = "Vec<GrantJson<'static>>"))]
    grants: Vec<Box<RawValue>>,
}

/// A grant that is asked for by its number has its rows used, even without a quota.
async fn grants(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let filter = GrantFilter {
        leaf: request.leaf.map(LeafIndex),
        grantor_bureau: request.provider.map(BureauNumber),
        holder_bureau: request.consumer.map(BureauNumber),
        data_set: request.data_set,
        ..GrantFilter::default()
    };

    let mut rows = Rows::new(&sharing);
    let mut add = |grant: &Grant, present: &PresentGrant| {
        rows.push((), grant.dossier.first.stub.submitter, "grant", &GrantJson::of(grant, present))
    };

    if filter.leaf.is_none() {
        Box::pin(sharing.each_present_grant(filter, add)).await?;
    } else if let Some(grant) = sharing.grants(filter).await?.pop() {
        add(&grant, &sharing.present(&grant).await?)?;
    }
    respond(&Grants { incomplete: rows.is_incomplete(&sharing), grants: rows.sorted() })
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct LicenceStateJson<'a> {
    /// As records spell it.
    number: &'a str,
    issuer: &'a str,
    has_owner: bool,
    #[cfg_attr(test, ts(type = "LicenceStateName"))]
    state: &'static str,
    /// The current term and the future ones. `null` if the bureau may not read them.
    terms: Option<Vec<LicenceTermJson>>,
}

/// A licence's present state, by its typed issuer and number.
async fn licence(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, sharing) = open(&api, &body).await?;
    let issuer = sharing.sought_party(&request.issuer)?;
    let number: Number = request.number.parse().map_err(|why| Failure::refused(Code::InvalidNumber, why))?;

    let LicenceState { checked, terms } =
        Box::pin(sharing.licence_state(&issuer, number.spellings())).await?;
    respond_sorted(&LicenceStateJson {
        number: &checked.number,
        issuer: &checked.issuer,
        has_owner: checked.has_owner,
        state: checked.state.name(),
        terms: match terms {
            Terms::None => Some(Vec::new()),
            Terms::Withheld => None,
            Terms::Readable(licence) => Some(LicenceTermJson::all_of(&licence)),
        },
    })
}
