//! Who used one person's data and licences.
//!
//! The identifier comes in a request's body, and is turned into tags at once. No error quotes it. The response has
//! all that the letter says, because further calls about these records could go to another bureau's member.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use axum::Extension;
use axum::response::Response;
use bytes::Bytes;
use muniment_core::identifier::Identifier;
use muniment_core::tag::{Person, TagKeys};
use muniment_findings::citizen::{Counts, Lookup, RESIDENT_SCHEME, Use};
use muniment_findings::json::FindingJson;
use muniment_findings::{Finding, RefusalCode};
use muniment_io::{now, tag_keys};
use muniment_reader::act::Consent;
use muniment_reader::words::kind_name;
use muniment_reader::{Ledger, Proof};
use muniment_sharing::Sharing;
use serde::{Deserialize, Serialize};

use super::access::Staff;
use super::actor::actor;
use super::settings::{Role, Settings};
use super::{Console, Login, Shared};
use crate::Error;
use crate::api::respond_sorted;
use crate::failure::{Code, Failure, invalid};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    identifier: String,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct UsageJson<'a> {
    years: BTreeSet<u16>,
    counts: Counts,
    uses: Vec<UseJson<'a>>,
    scheme_doubtful: bool,
    not_covered: BTreeSet<&'static str>,
    may_lack_decisions: bool,
}

pub(super) async fn uses(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    staff.need(Role::Enquirer)?;
    let request: Request = serde_json::from_slice(&body).map_err(|_| invalid("it needs an identifier"))?;
    let person = person(&request.identifier)?;

    let keys = console
        .subject_keys()
        .map_err(|error| Failure::refused(RefusalCode::NoSubjectKeys, error.to_string()))?;
    let tags = keys
        .tags(&person)
        .map_err(|error| Failure::refused(RefusalCode::NoSubjectKeys, error.to_string()))?;
    let years: BTreeSet<u16> = tags.iter().map(|(year, _)| year.get()).collect();

    let at = now();
    let actor = actor(console.tag_for_record(&staff.subject, at)?);
    let lookup = Lookup { keys: &keys, person: &person, actor, at };

    tracing::info!(tag = %console.logged(&staff.subject), "looked up a person");
    let ledger =
        Ledger { client: &console.private_client, freshness: console.api.freshness, proof: Proof::OwnBureau };
    let usage = Box::pin(lookup.record_and_search(&ledger)).await?;

    let sharing = Box::pin(Sharing::open(ledger.client, ledger.freshness)).await?;
    let titles = titles(&sharing, &usage.uses).await?;
    let uses = usage.uses.iter().map(|used| UseJson::of(used, titles.get(&used.current.what), &sharing));
    respond_sorted(&UsageJson {
        years,
        counts: usage.counts(),
        uses: uses.collect(),
        scheme_doubtful: usage.is_scheme_doubtful(&person),
        not_covered: usage.not_covered.iter().map(|(code, _)| *code).collect(),
        may_lack_decisions: usage.may_lack_decisions,
    })
}

fn person(typed: &str) -> Result<Person, Failure> {
    let qualified =
        if typed.contains(':') { typed.to_owned() } else { format!("{RESIDENT_SCHEME}:{}", typed.trim()) };

    let person = Person::parse(&qualified).ok().filter(|person| person.check().is_ok());
    person.ok_or_else(|| Failure::refused(Code::InvalidPerson, "the identifier is incomplete or mistyped"))
}

async fn titles(sharing: &Sharing<'_>, uses: &[Use]) -> Result<BTreeMap<String, String>, Failure> {
    let named = uses.iter().map(|used| used.current.what.clone());
    let codes: BTreeSet<String> = named.filter(|code| Identifier::parse(code).is_ok()).collect();

    let entries = sharing.entries_of(&Vec::from_iter(codes)).await?;
    Ok(entries.into_iter().map(|entry| (entry.current.data_set, entry.current.title)).collect())
}

/// Its values are those after corrections.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "PersonUse"))]
struct UseJson<'a> {
    leaf: u64,
    kind: &'static str,
    reporter: u32,
    from_ms: u64,
    /// There is none if another bureau reported it in a name that it does not answer for.
    used_by: Option<&'a str>,
    source: &'a str,
    /// The data set or the licence.
    what: &'a str,
    title: Option<&'a String>,
    purpose: &'a str,
    matter: &'a str,
    outcome: &'a str,
    consent: Option<Consent>,
    corrected: bool,
    findings: Vec<FindingJson<'a>>,
    /// Whether a record that the bureau may not read could give one of the findings another state.
    may_be_decided: bool,
}

impl<'a> UseJson<'a> {
    fn of(used: &'a Use, title: Option<&'a String>, sharing: &Sharing<'_>) -> Self {
        let current = &used.current;
        let reporter = used.record.stub.submitter;

        // Any bureau can report a licence's use, in any name and with any text. The letter bears this bureau's seal,
        // so it repeats another's words only if that bureau answers for the name.
        let is_own = sharing.client.bureau() == Some(reporter);
        let is_vouched = is_own || sharing.parties.owner(&current.used_by) == Some(reporter);
        let vouched = |text: &'a str| is_vouched.then_some(text);

        Self {
            leaf: used.record.leaf.0,
            kind: kind_name(used.record.stub.kind),
            reporter: reporter.0,
            from_ms: current.from_ms,
            used_by: vouched(&current.used_by),
            source: &current.source,
            what: &current.what,
            title,
            purpose: vouched(&current.purpose).unwrap_or_default(),
            matter: vouched(&current.matter).unwrap_or_default(),
            outcome: &current.outcome,
            consent: used.view.consent,
            corrected: !used.view.corrections.is_empty(),
            findings: used.findings().map(|finding| finding.json(&sharing.bureaus)).collect(),
            may_be_decided: used.findings().any(Finding::is_uncertain),
        }
    }
}

impl Console {
    /// The keys are read each time, so that a new or a destroyed one needs no restart.
    fn subject_keys(&self) -> Result<TagKeys, Error> {
        let dir: Option<PathBuf> = match &*self.login {
            Login::Proxy(file) => Settings::read(file)?.subject_keys,
            Login::Demo { subject_keys, .. } => subject_keys.clone(),
        };
        let missing = || Error::of_keys("the console has no keys of citizens' tags: set `subject_keys`");

        let keys = tag_keys::load(&dir.ok_or_else(missing)?).map_err(Error::of_keys)?;
        keys.check_owner(self.api.client.trust(), self.bureau).map_err(Error::of_keys)?;
        Ok(keys)
    }
}
