//! Recognises a trust file that only another build can read, whatever else is wrong with it.
//!
//! Values stay raw until they are needed: serde_json refuses some valid JSON, such as `1e999`, half a
//! surrogate pair, and deep nesting.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::{FORMAT, TrustError, shortened};
use crate::members::MEMBERS_MAX;
use crate::{Suite, format_8001};

/// Fails unless the bytes are a JSON object without a sign of another format.
pub(super) fn check(bytes: &[u8]) -> Result<(), TrustError> {
    let file: Fields<'_> = serde_json::from_slice(bytes)?;
    if let Some(format) = file.text("format").filter(|format| format != FORMAT) {
        return Err(TrustError::Format(shortened(&format)));
    }
    if let Some(suite) = file.text("suite").filter(|suite| Suite::from_name(suite).is_none()) {
        return Err(TrustError::Suite(shortened(&suite)));
    }
    if file.get::<[String; 3]>("bureaus_recomputed").is_some_and(|list| list == format_8001::RECOMPUTED) {
        return Err(TrustError::Format8001);
    }

    let epochs: Vec<&RawValue> = file.get("epochs").unwrap_or_default();
    let members = |epoch| parse::<Fields<'_>>(epoch)?.get::<Vec<IgnoredAny>>("members");
    match epochs.into_iter().filter_map(members).find(|members| members.len() > MEMBERS_MAX) {
        Some(members) => Err(TrustError::TooManyMembers(members.len())),
        None => Ok(()),
    }
}

/// The fields of a JSON object. Of a repeated field, the last counts.
struct Fields<'a>(BTreeMap<String, &'a RawValue>);

impl<'a> Fields<'a> {
    fn get<T: Deserialize<'a>>(&self, name: &str) -> Option<T> {
        parse(self.0.get(name)?)
    }

    /// A field that is a string. One with half a surrogate pair is returned as it was written.
    fn text(&self, name: &str) -> Option<String> {
        let raw = self.0.get(name)?.get();
        raw.starts_with('"').then(|| self.get(name).unwrap_or_else(|| raw.to_owned()))
    }
}

fn parse<'a, T: Deserialize<'a>>(raw: &'a RawValue) -> Option<T> {
    serde_json::from_str(raw.get()).ok()
}

impl<'de> Deserialize<'de> for Fields<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self(BTreeMap::new()))
    }
}

impl<'de> Visitor<'de> for Fields<'de> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((name, value)) = map.next_entry()? {
            self.0.extend(parse(name).map(|name| (name, value)));
        }
        Ok(self)
    }
}
