//! A person's pseudonym in records and in the log, and the way back to the subject.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::acts_for::CONSOLE_SYSTEM;
use muniment_core::leaf::Content;
use muniment_core::tag::{Person, TagKeys, Year};
use muniment_core::v1::{Actor, AuthenticationMethod};
use muniment_core::{Blind, LeafIndex, Suite, UnixMillis};
use muniment_io::{UsageError, tag_keys};
use muniment_reader::Source as _;

use super::settings::Settings;
use super::{Console, Login, own_bureau};
use crate::Error;
use crate::api::Api;
use crate::failure::{Code, Failure};

/// So many bytes of a blind say that there was a second person. The others say who.
const MARK_BYTES: usize = 6;

/// Identifiers are put in upper case before they are tagged, so the subject's digest keeps its letter case.
fn person(subject: &str) -> Result<Person, Error> {
    Person::parse(&format!("staff:{}", Suite::Sha256.hash(&[subject.as_bytes()]))).map_err(Error::of_keys)
}

/// A person as the second to confirm one record. No subject is empty, so that one stands for anybody.
fn confirmer(subject: &str, record: &[u8]) -> Result<Person, Error> {
    let digest = Suite::Sha256.hash(&[&Suite::Sha256.hash(&[subject.as_bytes()]).0, record]);
    Person::parse(&format!("console-second:{digest}")).map_err(Error::of_keys)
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
        Ok(match &*self.login {
            Login::Proxy(file) => keys(&self.api, &Settings::read(file)?)?,
            Login::Demo { keys, .. } => keys.clone(),
        })
    }

    fn tag(&self, subject: &str, at: UnixMillis) -> Result<[u8; 32], Error> {
        self.keys()?.tag(&person(subject)?, at).map_err(Error::of_keys)
    }

    pub(super) fn tag_for_record(&self, subject: &str, at: UnixMillis) -> Result<[u8; 32], Failure> {
        self.tag(subject, at).map_err(|error| Failure::refused(Code::NoKey, error.to_string()))
    }

    /// The blind of a record that a second person confirms.
    ///
    /// A record has room for one person. So the second is in its blind, which the leaf commits to as well. Without
    /// the console's keys, it looks like any other.
    pub(super) fn second_blind(&self, subject: &str, record: &[u8], at: UnixMillis) -> Result<Blind, Error> {
        let keys = self.keys()?;
        let tag = |subject| keys.tag(&confirmer(subject, record)?, at).map_err(Error::of_keys);

        let mut blind = [0; 16];
        blind[..MARK_BYTES].copy_from_slice(&tag("")?[..MARK_BYTES]);
        blind[MARK_BYTES..].copy_from_slice(&tag(subject)?[MARK_BYTES..16]);
        Ok(Blind(blind))
    }

    /// The person's name in the log: the tag, as the JSON of a record has it.
    pub(super) fn logged(&self, subject: &str) -> String {
        self.tag(subject, muniment_io::now())
            .map_or_else(|_| "unknown".to_owned(), |tag| STANDARD.encode(tag))
    }
}

pub(super) fn actor(tag: [u8; 32]) -> Actor {
    let authentication = AuthenticationMethod::Federated.into();
    Actor { system: CONSOLE_SYSTEM.to_owned(), tag: tag.to_vec(), authentication, ..Actor::default() }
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

/// The subject of the person who acted, and then that of the second person, if one confirmed the record. Each is `None`
/// if the settings do not list that person.
///
/// # Errors
/// If the record is not from this bureau's console, its year's key is gone, or a call fails.
pub async fn who(api: &Api, settings: &Settings, trace: Trace) -> Result<Vec<Option<String>>, Error> {
    let keys = keys(api, settings)?;
    let leaf = match trace {
        Trace::Leaf(leaf) => leaf,
        Trace::Tag(tag) => {
            let years = Vec::from_iter(keys.years().filter(|year| keys.keys(*year).is_ok()));
            let search = StaffSearch { settings, keys: &keys, years };
            return Ok(vec![search.find(person, |known| *known == tag)?]);
        }
    };
    let found = api.ledger(false).get(leaf).await?;

    // Another bureau can copy a tag into a record of its own.
    let is_own = found.stub.submitter == keys.bureau();
    let actor =
        found.record.and_then(|record| record.actor).filter(|actor| is_own && actor.system == CONSOLE_SYSTEM);
    let (Some(actor), Content::Open { blind, record }) = (actor, found.content) else {
        return Err(UsageError(format!("leaf {leaf} was not written by this bureau's console")).into());
    };

    let years = Vec::from_iter(Year::of(found.stub.occurred_at));
    let search = StaffSearch { settings, keys: &keys, years };
    let mut subjects = vec![search.find(person, |known| known[..] == actor.tag)?];

    let (mark, second) = blind.0.split_at(MARK_BYTES);
    if search.has_tag(&confirmer("", &record)?, |known| known.starts_with(mark))? {
        let is_second = |known: &[u8; 32]| known[MARK_BYTES..].starts_with(second);
        subjects.push(search.find(|subject| confirmer(subject, &record), is_second)?);
    }
    Ok(subjects)
}

/// Tries the listed persons under the keys of some years.
struct StaffSearch<'a> {
    settings: &'a Settings,
    keys: &'a TagKeys,
    years: Vec<Year>,
}

impl StaffSearch<'_> {
    fn find(
        &self,
        tagged: impl Fn(&str) -> Result<Person, Error>,
        is_sought: impl Fn(&[u8; 32]) -> bool,
    ) -> Result<Option<String>, Error> {
        for subject in self.settings.staff.keys() {
            if self.has_tag(&tagged(subject)?, &is_sought)? {
                return Ok(Some(subject.clone()));
            }
        }
        Ok(None)
    }

    fn has_tag(&self, tagged: &Person, is_sought: impl Fn(&[u8; 32]) -> bool) -> Result<bool, Error> {
        for year in &self.years {
            if self.keys.tags_in(tagged, *year).map_err(Error::of_keys)?.iter().any(&is_sought) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
