//! The part of a mapping that describes an access before it happens.

use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Outcome, Record, Time};
use muniment_core::{Kind, UnixMillis};

use super::source::{Origin, Rule};
use super::{Format, Mapping};
use crate::fields::Fields;
use crate::rows::Import;

/// The record's fields that decide whether an access is covered.
const DECISIVE: [&str; 5] = ["provider", "consumer", "data_set", "purpose", "authorisation"];
/// Further fields that are known before the access.
const KNOWN: [&str; 2] = ["side", "visibility"];

impl Mapping {
    /// The field of a planned access's row that has its time, in milliseconds. Without it, that is now.
    pub const PLANNED_AT: &str = "muniment:planned_at";

    /// Returns the mapping for a planned access, whose row is a JSON object with only these fields. It
    /// derives the parties, data set, purpose and citation as this one does. The record states one
    /// row, so that a spent quota shows.
    ///
    /// # Errors
    /// If the check could judge a request differently from its logged row, for example because `fields` lacks
    /// the source of the consumer. The message has the remedy.
    pub fn for_planned(&self, fields: &[&str]) -> Result<Self, String> {
        if self.kind != Kind::AccessExecuted {
            return Err("only a mapping of the kind access_executed can be checked".to_owned());
        }
        if let Some(unknown) = fields.iter().find(|field| !self.fields.iter().any(|read| read == *field)) {
            return Err(format!(
                "the mapping reads no field {unknown:?}; it reads {}",
                self.fields.join(", ")
            ));
        }

        let is_decisive = |rule: &Rule| DECISIVE.contains(&rule.target.path);
        for rule in self.rules.iter().filter(|rule| is_decisive(rule)) {
            let read = fields_of(rule);
            if !read.is_empty() && !read.iter().any(|field| fields.contains(field)) {
                let target = rule.target.path;
                let read = read.join(", ");
                return Err(format!(
                    "the mapping takes `{target}` from {read}: fill that from a header or the route"
                ));
            }
        }

        let mut planned = Self { format: Format::JsonLines, is_planned: true, ..self.clone() };
        planned.rules.retain(|rule| is_decisive(rule) || KNOWN.contains(&rule.target.path));
        (planned.only, planned.former_versions) = (Vec::new(), Vec::new());
        (planned.rows, planned.numbered_list, planned.remark, planned.joined) = (None, None, None, None);
        (planned.encoding, planned.container, planned.stream) = (None, None, None);
        (planned.historic, planned.persons) = (false, None);

        planned.fields.push(Self::PLANNED_AT.to_owned());
        Ok(planned)
    }
}

/// The row's fields whose values a rule uses, and the conditions of its constants.
fn fields_of(rule: &Rule) -> Vec<&str> {
    let mut fields = Vec::new();
    for source in &rule.sources {
        match &source.origin {
            Origin::Field(field) => fields.push(field.as_str()),
            Origin::Template(template) | Origin::GrantedTo(template) => fields.extend(template.fields()),
            Origin::Constant(_) | Origin::Citation(_) => {}
        }
    }

    if fields.is_empty() {
        fields.extend(rule.sources.iter().flat_map(|source| &source.when).map(|when| when.field.as_str()));
    }
    fields.dedup();
    fields
}

/// Fills what a record requires and a planned access does not have yet.
pub(super) fn complete(record: &mut Record, fields: &Fields, import: &Import) {
    let at = fields.get(Mapping::PLANNED_AT).and_then(|at| at.as_str()?.parse().ok());
    record.occurred_at = Some(Time::at(at.map_or_else(import.now, UnixMillis)));
    record.actor = Some(Actor { system: "system:planned".to_owned(), ..Actor::default() });
    if let Some(Body::AccessExecuted(access)) = &mut record.body {
        (access.exchange, access.rows) = ("planned".to_owned(), 1);
        access.set_outcome(Outcome::Succeeded);
    }
}
