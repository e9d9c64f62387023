//! A person's pseudonym in records and in the log, and the way back to the subject.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::tag::{Person, TagKeys, Year};
use muniment_core::v1::{Actor, AuthenticationMethod};
use muniment_core::{LeafIndex, Suite, UnixMillis};
use muniment_io::{UsageError, tag_keys};
use muniment_reader::Source as _;

use super::settings::Settings;
use super::{Console, Login, own_bureau};
use crate::Error;
use crate::api::Api;

const SYSTEM: &str = "system:console";

/// Identifiers are put in upper case before they are tagged, so the subject's digest keeps its letter case.
fn person(subject: &str) -> Result<Person, Error> {
    Person::parse(&format!("staff:{}", Suite::Sha256.hash(&[subject.as_bytes()]))).map_err(Error::of_keys)
}

pub(super) fn keys(api: &Api, settings: &Settings) -> Result<TagKeys, UsageError> {
    let dir = settings.keys.display();
    let keys = tag_keys::load(&settings.keys).map_err(|error| {
        let remedy = format!(
            "restore the console's keys, or create its first with `muniment tag keys {dir} --from YEAR`"
        );
        UsageError(format!("{error}; {remedy}"))
    })?;
    keys.check_owner(api.client.trust(), own_bureau(api)?)
        .map_err(|error| UsageError(format!("{dir}: {error}")))?;
    Ok(keys)
}

impl Console {
    /// The keys are read each time, so that a new year's needs no restart.
    pub(super) fn keys(&self) -> Result<TagKeys, Error> {
        Ok(match &self.login {
            Login::Proxy(file) => keys(&self.api, &Settings::read(file)?)?,
            Login::Demo { keys, .. } => keys.clone(),
        })
    }

    pub(super) fn tag(&self, subject: &str, at: UnixMillis) -> Result<[u8; 32], Error> {
        self.keys()?.tag(&person(subject)?, at).map_err(Error::of_keys)
    }

    /// The person's name in the log: the tag, as the JSON of a record has it.
    pub(super) fn logged(&self, subject: &str) -> String {
        self.tag(subject, muniment_io::now())
            .map_or_else(|_| "unknown".to_owned(), |tag| STANDARD.encode(tag))
    }
}

pub(super) fn actor(tag: [u8; 32]) -> Actor {
    let authentication = AuthenticationMethod::Federated.into();
    Actor { system: SYSTEM.to_owned(), tag: tag.to_vec(), authentication, ..Actor::default() }
}

/// What a person has left behind.
#[derive(Clone, Copy, Debug)]
pub enum Trace {
    /// A record that the console wrote.
    Leaf(LeafIndex),
    /// A tag in its log.
    Tag([u8; 32]),
}

impl std::str::FromStr for Trace {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let tag = || Some(Self::Tag(STANDARD.decode(text).ok()?.try_into().ok()?));
        let leaf = text.parse().ok().map(|leaf| Self::Leaf(LeafIndex(leaf)));
        leaf.or_else(tag).ok_or("expected a leaf, or a tag of 44 characters from the console's log")
    }
}

/// The subject of the person who acted. `None` if the settings list nobody with that tag.
///
/// # Errors
/// If the record is not from this bureau's console, its year's key is gone, or a call fails.
pub async fn who(api: &Api, settings: &Settings, trace: Trace) -> Result<Option<String>, Error> {
    let keys = keys(api, settings)?;
    let (tag, years) = match trace {
        Trace::Tag(tag) => {
            (tag.to_vec(), Vec::from_iter(keys.years().filter(|year| keys.keys(*year).is_ok())))
        }
        Trace::Leaf(leaf) => {
            let found = api.ledger(false).get(leaf).await?;

            // Another bureau can copy a tag into a record of its own.
            let is_own = found.stub.submitter == keys.bureau();
            let actor =
                found.record.and_then(|record| record.actor).filter(|actor| is_own && actor.system == SYSTEM);

            let other = || UsageError(format!("leaf {leaf} was not written by this bureau's console"));
            (actor.ok_or_else(other)?.tag, Vec::from_iter(Year::of(found.stub.occurred_at)))
        }
    };

    for subject in settings.staff.keys() {
        for year in &years {
            let tags = keys.tags_in(&person(subject)?, *year).map_err(Error::of_keys)?;
            if tags.iter().any(|known| known[..] == tag) {
                return Ok(Some(subject.clone()));
            }
        }
    }
    Ok(None)
}
