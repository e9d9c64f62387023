//! The persons of a row, which a record gets only as tags.
//!
//! Tags are added last, and are no part of a row's identity. A row whose persons cannot be tagged is
//! therefore still recognised if the ledger has it.

use std::collections::BTreeSet;

use muniment_core::limits::SUBJECT_TAGS_MAX;
use muniment_core::spelling::escape;
use muniment_core::tag::{Person, PersonError, Year};
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, UnixMillis};

use super::Mapping;
use super::source::{Fault, Notes, Origin, Rule, Source};
use super::template::Template;
use crate::error::RowFault;
use crate::event;
use crate::fields::{Fields, items, scalar_text};
use crate::rows::Import;
use crate::target::{HOLDER_TAG, PURPOSE, Slot};

/// A shorter identifier is not looked for in the record's texts, where it could occur by chance.
const SEARCHED_BYTES_MIN: usize = 8;

/// Separates a licence's joint holders, as in GB/T 36903.
const JOINER: char = '^';
/// The most identifiers in one value.
const JOINED_MAX: usize = 1_000;

/// What registries write for a holder without a credit code. All such holders would get one tag.
const NO_CODE: [&str; 2] = ["00000000000000000X", "000000000000000000"];

/// What the sources found in a row.
#[derive(Default)]
struct Found {
    persons: Vec<Person>,
    /// The values that the identifiers were made from, in upper case, and whether callers choose each.
    values: Vec<(String, bool)>,
    /// Whether an invalid identifier was left out.
    has_omitted: bool,
    /// Whether a value may have several identifiers, joined by [`JOINER`].
    may_be_joined: bool,
}

impl Mapping {
    /// Gives a record the tags of its row's persons. Returns whether an identifier was left out.
    pub(crate) fn tag(
        &self,
        fields: &Fields,
        import: &Import,
        record: &mut Record,
        notes: &mut Notes,
    ) -> Result<bool, Fault> {
        let Some(rule) = &self.persons else { return Ok(false) };
        let Slot::Tags(set) = rule.target.slot else { return Ok(false) };
        let mut found = Found::of(self.kind, rule, fields)?;
        let in_target = |fault| (Some(rule.target.path.to_owned()), fault);

        if let Some((field, _)) = self.exposing(&found, record) {
            return Err((Some(field.to_owned()), RowFault::ExposesPerson));
        }

        if self.kind == Kind::LicenceIssued {
            // Each joint holder needs a record of their own, which the importer makes.
            let first = found.persons.first().ok_or_else(|| in_target(RowFault::Required))?.clone();
            notes.holders = std::mem::replace(&mut found.persons, vec![first]);
        }

        let keys = import.tag_keys.as_ref().ok_or_else(|| in_target(RowFault::NoTagKeys))?;
        let time = UnixMillis(record.occurred_at.unwrap_or_default().from_ms);
        let mut tags = BTreeSet::new();
        let mut has_omitted = found.has_omitted;
        let are_chosen = found.values.iter().any(|(_, is_chosen)| *is_chosen);

        for person in &found.persons {
            let tag = Vec::from(keys.tag(person, time).map_err(|error| in_target(RowFault::TagKey(error)))?);
            if tags.len() < SUBJECT_TAGS_MAX || tags.contains(&tag) {
                let replaced = Year::of(time).filter(|year| keys.count(*year) > 1);
                let all = replaced.map_or(Ok(Vec::new()), |year| keys.tags_in(person, year));
                let all = all.map_err(|error| in_target(RowFault::TagKey(error)))?;
                notes.earlier_tags.extend(all.into_iter().map(|earlier| (tag.clone(), earlier)));
                tags.insert(tag);
            } else if are_chosen {
                has_omitted = true;
            } else {
                return Err(in_target(RowFault::TooManyPersons));
            }
        }

        set(record, tags.into_iter().collect());
        Ok(has_omitted)
    }

    /// The record's field, such as `purpose`, in which a caller has repeated a person's identifier. Its value
    /// is then replaced like one that the ledger refuses. If callers control neither the identifier nor the
    /// field, the mapping is at fault and this returns `None`.
    pub(crate) fn repeats_person(&self, fields: &Fields, record: &Record) -> Option<&'static str> {
        let found = Found::of(self.kind, self.persons.as_ref()?, fields).ok()?;
        let (field, is_chosen) = self.exposing(&found, record)?;
        (is_chosen || [PURPOSE, "matter"].contains(&field)).then_some(field)
    }

    pub(super) fn persons_in(&self, fields: &Fields) -> Result<Vec<Person>, Fault> {
        let Some(rule) = &self.persons else { return Ok(Vec::new()) };
        Found::of(self.kind, rule, fields).map(|found| found.persons)
    }

    /// Whether a text contains the identifier of one of the row's persons.
    pub(super) fn names_person(&self, fields: &Fields, text: &str) -> bool {
        let found = self
            .persons
            .as_ref()
            .and_then(|rule| Found::of(self.kind, rule, fields).ok())
            .unwrap_or_default();
        let upper = text.to_ascii_uppercase();
        found.values.iter().any(|(value, _)| value.len() >= SEARCHED_BYTES_MIN && upper.contains(value))
    }

    /// The first field of the record that contains a person's identifier in plain text, and whether callers
    /// choose that identifier. The ledger's own checks detect only some identifier schemes.
    fn exposing(&self, found: &Found, record: &Record) -> Option<(&'static str, bool)> {
        let searched = found.values.iter().filter(|(value, _)| value.len() >= SEARCHED_BYTES_MIN);
        // A template percent-encodes a value.
        let searched: Vec<_> =
            searched.map(|(value, is_chosen)| ([value.clone(), escape(value)], *is_chosen)).collect();

        let is_fixed = |field: &str, text: &str| {
            let mut rules = self.rules.iter().filter(|rule| rule.target.path == field);
            rules.all(|rule| rule.is_fixed(text, self.refused.as_ref()))
        };

        texts(record).into_iter().find_map(|(field, text)| {
            let upper = text.to_ascii_uppercase();
            let exposed =
                searched.iter().filter(|(values, _)| values.iter().any(|value| upper.contains(value)));
            let is_chosen = exposed.map(|(_, is_chosen)| *is_chosen).min()?;
            (!is_fixed(field, text)).then_some((field, is_chosen))
        })
    }
}

impl Found {
    fn of(kind: Kind, rule: &Rule, fields: &Fields) -> Result<Self, Fault> {
        let mut found = Self { may_be_joined: kind == Kind::LicenceIssued, ..Self::default() };
        for source in
            rule.sources.iter().filter(|source| source.when.as_ref().is_none_or(|when| when.matches(fields)))
        {
            match found.add_source(source, source.converted(fields).as_ref().unwrap_or(fields)) {
                Err((_, RowFault::Missing)) if source.optional => {}
                Err((_, RowFault::TooManyPersons)) if source.refused.is_some() => found.has_omitted = true,
                Ok(()) if rule.target.path == HOLDER_TAG => break,
                added => added?,
            }
        }
        Ok(found)
    }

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

        if self.may_be_joined {
            return self.add_joined(template, fields);
        }

        match self.person(template, fields, source.refused.is_some()) {
            Ok(person) => self.persons.push(person),
            // A wrong scheme is the mapping's fault, and would leave every row without tags.
            Err(
                fault
                @ (_, RowFault::Missing | RowFault::Person(PersonError::NoScheme | PersonError::Scheme)),
            ) => {
                return Err(fault);
            }
            Err(_) if source.refused.is_some() => self.has_omitted = true,
            Err(fault) => return Err(fault),
        }
        Ok(())
    }

    /// Adds a person for each of the joined values. A field with a single value applies to all.
    fn add_joined(&mut self, template: &Template, fields: &Fields) -> Result<(), Fault> {
        let count = |name| Some((scalar_text(fields.get(name)?)?.split(JOINER).count(), name));
        let Some((count @ 2.., name)) = template.fields().filter_map(count).max() else {
            let person = self.person(template, fields, false)?;
            self.persons.push(person);
            return Ok(());
        };

        let expected = "up to 1000 identifiers that are joined by `^`, none of them empty";
        let malformed = || (Some(name.to_owned()), RowFault::WrongType { expected });
        if count > JOINED_MAX {
            return Err(malformed());
        }

        for position in 0..count {
            let own_part = |text: &str| {
                let part = if text.contains(JOINER) { text.split(JOINER).nth(position) } else { Some(text) };
                part.unwrap_or_default().to_owned()
            };

            match self.person(template, &fields.changed(&own_part), false) {
                Err((_, RowFault::Missing)) => return Err(malformed()),
                person => self.persons.push(person?),
            }
        }
        Ok(())
    }

    fn person(&mut self, template: &Template, fields: &Fields, is_chosen: bool) -> Result<Person, Fault> {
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
            if event::means_absent(value) || self.may_be_joined && NO_CODE.contains(&value) {
                return Ok(None);
            }

            self.values.push((value.trim().to_ascii_uppercase(), is_chosen));
            last = Some(name.to_owned());
            Ok(Some(text.into_owned()))
        })?;

        let person = Person::parse(&text).map_err(|error| (last.clone(), RowFault::Person(error)))?;
        person.check().map(|()| person).map_err(|damage| (last, RowFault::DamagedPerson(damage)))
    }
}

/// The texts of a record that a mapping fills, each with its field.
fn texts(record: &Record) -> Vec<(&'static str, &String)> {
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
        Some(Body::LicenceIssued(issued)) => {
            texts.extend([
                ("licence", &issued.licence),
                ("issuer", &issued.issuer),
                ("type", &issued.r#type),
            ]);
        }
        _ => {}
    }
    texts
}
