//! The persons of a row, which a record gets only as tags.
//!
//! Tags are added last, and are no part of a row's identity. A row whose persons cannot be tagged is
//! therefore still recognised if the ledger has it.

use std::collections::BTreeSet;

use muniment_core::UnixMillis;
use muniment_core::limits::SUBJECT_TAGS_MAX;
use muniment_core::tag::{Person, PersonError};
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;

use super::source::{Fault, Origin, Rule, Source};
use super::template::Template;
use crate::error::RowFault;
use crate::event;
use crate::fields::{Fields, items, scalar_text};
use crate::rows::Import;
use crate::target::{HOLDER_TAG, Slot};

/// A shorter identifier is not looked for in the record's texts, where it could occur by chance.
const SEARCHED_BYTES_MIN: usize = 8;

/// What the sources found in a row.
#[derive(Default)]
struct Found {
    persons: Vec<Person>,
    /// The values that the identifiers were made from, in upper case.
    values: Vec<String>,
    /// Whether an invalid identifier was left out.
    is_withheld: bool,
}

/// Gives a record the tags of its row's persons. Returns whether an invalid identifier was left out.
pub(super) fn tag(rule: &Rule, fields: &Fields, import: &Import, record: &mut Record) -> Result<bool, Fault> {
    let Slot::Tags(set) = rule.target.slot else { return Ok(false) };
    let mut found = Found::default();
    for source in rule.sources.iter().filter(|it| it.when.as_ref().is_none_or(|when| when.matches(fields))) {
        match found.add_source(source, fields) {
            Err((_, RowFault::Missing)) if source.optional => {}
            Ok(()) if rule.target.path == HOLDER_TAG => break,
            added => added?,
        }
    }
    let in_target = |fault| (Some(rule.target.path.to_owned()), fault);
    if let Some(field) = found.exposed_in(record) {
        return Err((Some(field.to_owned()), RowFault::ExposesPerson));
    }
    let keys = import.tag_keys.as_ref().ok_or_else(|| in_target(RowFault::NoTagKeys))?;
    let time = UnixMillis(record.occurred_at.unwrap_or_default().from_ms);
    let tags = found.persons.iter().map(|person| keys.tag(person, time).map(Vec::from));
    let tags: BTreeSet<_> =
        tags.collect::<Result<_, _>>().map_err(|error| in_target(RowFault::TagKey(error)))?;
    if tags.len() > SUBJECT_TAGS_MAX {
        return Err(in_target(RowFault::TooManyPersons));
    }
    set(record, tags.into_iter().collect());
    Ok(found.is_withheld)
}

impl Found {
    fn add_source(&mut self, source: &Source, fields: &Fields) -> Result<(), Fault> {
        let Some(list) = &source.each else { return self.add_person(source, fields) };
        let in_list = |fault| match fault {
            RowFault::OutOfRange { .. } => (Some(list.clone()), RowFault::TooManyPersons),
            other => (Some(list.clone()), other),
        };
        for item in fields.each(list).map_err(in_list)? {
            match self.add_person(source, &item) {
                // An optional source may name only some of the items, such as those with a passport.
                Err((_, RowFault::Missing)) if source.optional => {}
                added => added?,
            }
        }
        Ok(())
    }

    fn add_person(&mut self, source: &Source, fields: &Fields) -> Result<(), Fault> {
        let whole;
        let template = match &source.origin {
            Origin::Template(template) => template,
            Origin::Field(name) => {
                whole = Template::of_field(name);
                &whole
            }
            Origin::Constant(_) | Origin::Citation(_) | Origin::GrantedTo(_) => return Ok(()),
        };
        match self.person(template, fields) {
            Ok(person) => self.persons.push(person),
            // A wrong scheme is the mapping's fault, and would leave every row without tags.
            Err(
                fault
                @ (_, RowFault::Missing | RowFault::Person(PersonError::NoScheme | PersonError::Scheme)),
            ) => {
                return Err(fault);
            }
            Err(_) if source.refused.is_some() => self.is_withheld = true,
            Err(fault) => return Err(fault),
        }
        Ok(())
    }

    fn person(&mut self, template: &Template, fields: &Fields) -> Result<Person, Fault> {
        let mut last = None;
        let text = template.fill_with(&mut |name| {
            let in_field = |fault| (Some(name.to_owned()), fault);
            let Some(value) = fields.get(name) else { return Ok(None) };
            let text = match items(value) {
                Err(RowFault::Missing) => return Ok(None),
                _ => scalar_text(value),
            };
            let expected = "one identifier; read a list with `each`";
            let text = text.ok_or_else(|| in_field(RowFault::WrongType { expected }))?;
            let value = text.split_once(':').map_or(&*text, |(_, value)| value);
            // Spreadsheets mark a number as text with `'123` or `="123"`.
            let is_marked = |text: &str| text.trim_start().starts_with(['\'', '=', '"']);
            if value.contains("**") || event::is_rounded(value) || is_marked(&text) || is_marked(value) {
                return Err(in_field(RowFault::AlteredPerson));
            }
            if event::means_absent(value) {
                return Ok(None);
            }
            self.values.push(value.trim().to_ascii_uppercase());
            last = Some(name.to_owned());
            Ok(Some(text.into_owned()))
        })?;
        Person::parse(&text).map_err(|error| (last, RowFault::Person(error)))
    }

    /// The record's field that has an identifier as text. The ledger's own checks know only some schemes.
    fn exposed_in(&self, record: &Record) -> Option<&'static str> {
        let mut texts = vec![("region", &record.region)];
        if let Some(actor) = &record.actor {
            texts.extend([("actor.system", &actor.system), ("actor.terminal", &actor.terminal)]);
        }
        match &record.body {
            Some(Body::AccessExecuted(access)) => texts.extend([
                ("exchange", &access.exchange),
                ("provider", &access.provider),
                ("consumer", &access.consumer),
                ("data_set", &access.data_set),
                ("purpose", &access.purpose),
                ("matter", &access.matter),
            ]),
            Some(Body::LicenceUsed(used)) => texts.extend([
                ("licence", &used.licence),
                ("issuer", &used.issuer),
                ("relying", &used.relying),
                ("matter", &used.matter),
            ]),
            _ => {}
        }
        let searched = self.values.iter().filter(|value| value.len() >= SEARCHED_BYTES_MIN);
        // A template percent-encodes a value.
        let searched: Vec<_> =
            searched.flat_map(|value| [value.clone(), muniment_core::spelling::escape(value)]).collect();
        let exposes = |text: &str| searched.iter().any(|value| text.contains(value));
        texts.into_iter().find(|(_, text)| exposes(&text.to_ascii_uppercase())).map(|(field, _)| field)
    }
}
