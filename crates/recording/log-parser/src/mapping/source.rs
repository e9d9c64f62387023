//! The sources of a record's fields, and the conversion of their values.

use std::borrow::Cow;
use std::collections::BTreeSet;

use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time};
use muniment_core::{LeafIndex, cells, record};
use serde_json::Value;

use super::condition::Condition;
use super::template::{EMPTY, Template};
use super::time::TimeRule;
use crate::checked::{Checked, Decision};
use crate::error::RowFault;
use crate::fields::{Fields, items, scalar_text, whole_part, with_ascii_digits};
use crate::grant::{Allowance, Fit, Grant};
use crate::rows::Import;
use crate::spelling::decode_path;
use crate::target::{AMBIGUOUS, EXCHANGE, QUOTA, REASON, STATUSES, Slot, TRUTHS, Target};

/// One field of the record with its sources; the first one that applies gives the value.
#[derive(Clone, Debug)]
pub(super) struct Rule {
    pub(super) target: Target,
    pub(super) sources: Vec<Source>,
}

#[derive(Clone, Debug)]
pub(super) struct Source {
    /// The source applies only to rows that meet this condition.
    pub(super) when: Option<Condition>,
    /// Whether the source is skipped if its field is absent.
    pub(super) optional: bool,
    /// The path of a list whose items each give one value.
    pub(super) each: Option<String>,
    pub(super) origin: Origin,
    pub(super) conversion: Conversion,
    /// The substitute for a value that the ledger refuses.
    pub(super) refused: Option<Template>,
    /// The substitute for a purpose that is neither a code nor named by a grant.
    pub(super) free_text: Option<String>,
    /// Whether the row's values are percent-decoded.
    pub(super) decodes: bool,
    /// Whether the row's values are put into lower case.
    pub(super) lowercases: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Origin {
    Constant(Value),
    Field(String),
    Template(Template),
    Citation(String),
    /// The leaf of an authorisation that has this grantee.
    GrantedTo(Template),
}

#[derive(Clone, Debug)]
pub(super) enum Conversion {
    /// According to the type of the record's field.
    Plain,
    /// By the table `values`.
    Values(Vec<(String, i32)>),
    Time(TimeRule),
}

/// What applying rules showed about a row, besides its record.
#[derive(Clone, Debug, Default)]
pub(crate) struct Notes {
    /// Whether a field took a constant because the row lacks its optional source.
    pub(crate) is_fallback: bool,
    /// Whether an earlier release would have spelled a field differently.
    pub(crate) is_respelled: bool,
    /// Whether `granted_to` found an authorisation that covers the row.
    pub(crate) is_covered: bool,
    /// As [`crate::Row::allowances`].
    pub(crate) allowances: Vec<Allowance>,
    /// As [`crate::Row::earlier_tags`].
    pub(crate) earlier_tags: crate::EarlierTags,
    /// As [`crate::Row::checked`].
    pub(crate) checked: Option<Checked>,
    /// As [`crate::Row::logged_at`].
    pub(crate) logged_at: Option<Time>,
    /// The `free_text` of the source that gave the purpose.
    pub(super) free_text: Option<String>,
    /// The purpose that the record would have under other grants: the caller's text, or its substitute.
    pub(crate) other_purpose: Option<String>,
    /// One of [`STATUSES`].
    pub(crate) status: Option<i32>,
    /// As [`crate::Row::reason`].
    pub(crate) reason: String,
    /// Whether a reason was left out. It is only a remark, and must not hold back a revocation.
    pub(crate) has_lost_reason: bool,
    /// As [`crate::Row::holders`].
    pub(crate) holders: Vec<muniment_core::tag::Person>,
}

/// Test values for a template's fields. If the ledger accepts any value there, it accepts one of these: one
/// for ordinary schemes, one each for `catalogue`, `gbt2260` and `uscc`, and a whole identifier.
const PROBE_VALUES: [&str; 5] = ["a", "1", "340100", "91350100M000100Y43", "aa:a"];

/// Which field of the row is at fault, and how.
pub(crate) type Fault = (Option<String>, RowFault);

impl Rule {
    pub(super) fn constant(target: Target, text: &str) -> Self {
        let origin = Origin::Constant(Value::from(text));
        Self {
            target,
            sources: vec![Source {
                when: None,
                optional: false,
                each: None,
                origin,
                conversion: Conversion::Plain,
                refused: None,
                free_text: None,
                decodes: false,
                lowercases: false,
            }],
        }
    }

    /// Whether the rule fills `field`, a path as the ledger's checks report it.
    pub(super) fn fills(&self, field: &str) -> bool {
        let before = field.strip_suffix(self.target.path);
        before.is_some_and(|before| before.is_empty() || before.ends_with('.'))
    }

    /// Whether one of its sources takes its value from this field of the row.
    pub(super) fn reads(&self, name: &str) -> bool {
        self.sources.iter().any(|source| match &source.origin {
            Origin::Field(field) => field == name,
            Origin::Template(template) | Origin::GrantedTo(template) => {
                template.fields().any(|field| field == name)
            }
            Origin::Constant(_) | Origin::Citation(_) => false,
        })
    }

    /// The number of entries in `refused` that name the rule's field.
    pub(super) fn refusals(&self, refused: &[String]) -> usize {
        refused.iter().filter(|field| self.fills(field)).count()
    }

    /// The most substitutes that any source can try for a refused value.
    pub(super) fn substitutes(&self, default: Option<&Template>) -> usize {
        let of_source = |source: &Source| source.substitutes(self.target, default).count();
        self.sources.iter().map(of_source).max().unwrap_or_default()
    }

    /// Whether a text is one of the rule's constants or fixed substitutes, and so not a row's.
    pub(super) fn is_fixed(&self, text: &str, default: Option<&Template>) -> bool {
        self.sources.iter().any(|source| {
            matches!(&source.origin, Origin::Constant(constant) if constant == text)
                || source.free_text.as_deref() == Some(text)
                || source
                    .substitutes(self.target, default)
                    .any(|substitute| !substitute.has_field() && substitute.literals() == text)
        })
    }

    /// Whether the mapping's own text makes the ledger refuse `field` of `record`, whatever the row's values.
    pub(super) fn is_always_refused(
        &self,
        fields: &Fields,
        import: &Import,
        record: &Record,
        field: &str,
    ) -> bool {
        let applies = |source: &&Source| {
            let is_skipped =
                || source.optional && matches!(source.value(fields, import), Err((_, RowFault::Missing)));
            source.when.as_ref().is_none_or(|condition| condition.matches(fields)) && !is_skipped()
        };

        let is_refused = |source: &Source, template: &Template, probe: &str| {
            let present = template.fields().filter(|name| fields.get(name).is_some());
            let row = present.map(|name| (name.to_owned(), Value::from(probe))).collect();
            let mut record = record.clone();
            let is_set = filled(template, &row).is_ok_and(|text| {
                source.set(self.target, &text, (fields, import), &mut record, &mut Notes::default()).is_ok()
            });
            !is_set || record::check(&record, None).is_err_and(|error| error.field == field)
        };

        self.sources.iter().find(applies).is_some_and(|source| match &source.origin {
            Origin::Constant(_) => true,
            Origin::Template(template) => {
                PROBE_VALUES.iter().all(|probe| is_refused(source, template, probe))
            }
            Origin::Field(_) | Origin::Citation(_) | Origin::GrantedTo(_) => false,
        })
    }

    /// Fills the rule's field of `record`, unless every source is skipped. If the ledger refused the value,
    /// `substitute` has the index of the substitute to use, and the mapping's default substitute.
    pub(super) fn apply(
        &self,
        fields: &Fields,
        import: &Import,
        substitute: Option<(usize, Option<&Template>)>,
        record: &mut Record,
        notes: &mut Notes,
    ) -> Result<(), Fault> {
        let is_remark = self.target.path == REASON;
        let mut was_absent = false;
        for source in &self.sources {
            if source.when.as_ref().is_some_and(|condition| !condition.matches(fields)) {
                continue;
            }

            let instead =
                substitute.and_then(|(number, default)| source.substitutes(self.target, default).nth(number));
            let value = match source.value(fields, import) {
                Err((Some(field), RowFault::Missing)) if !source.optional && fields.is_blank(&field) => {
                    Err((Some(field), RowFault::Blank))
                }
                value => value,
            };
            let value = match (value, instead) {
                (missing @ Err((_, RowFault::Missing)), _) => missing,
                (_, Some(template)) => filled(template, fields).map(Cow::Owned),
                (value, None) => value,
            };

            match value {
                Ok(value) => match source.set(self.target, &value, (fields, import), record, notes) {
                    Err(RowFault::NoGrant) if source.optional => was_absent = true,
                    Err(_) if is_remark => notes.has_lost_reason = true,
                    set => {
                        notes.is_fallback |= was_absent && matches!(source.origin, Origin::Constant(_));
                        return set.map_err(|fault| (source.field(), fault));
                    }
                },
                Err((_, RowFault::Missing)) if source.optional || is_remark => was_absent = true,
                Err(_) if is_remark => notes.has_lost_reason = true,
                Err(fault) => return Err(fault),
            }
        }
        Ok(())
    }

    /// Returns a required field that every row would lack if rows had only these fields. Returns `None` if
    /// that depends on the row's values.
    pub(super) fn missing(&self, fields: &Fields, import: &Import) -> Option<String> {
        let applies = |condition: &Condition| fields.get(&condition.field).is_some();
        for source in self.sources.iter().filter(|source| source.when.as_ref().is_none_or(applies)) {
            match source.value(fields, import) {
                Err((field, RowFault::Missing)) if source.when.is_none() && !source.optional => return field,
                Err((_, RowFault::Missing)) if source.optional => {}
                _ => return None,
            }
        }
        None
    }
}

impl Source {
    /// The substitutes for a refused value, in order: the source's own, then the mapping's.
    fn substitutes<'a>(
        &'a self,
        target: Target,
        default: Option<&'a Template>,
    ) -> impl Iterator<Item = &'a Template> {
        let default = default.filter(|_| matches!(target.slot, Slot::Text(_)));
        // A shared substitute ID would merge many exchanges into one.
        let default = default.map(|default| if target.path == EXCHANGE { &EMPTY } else { default });
        self.refused.iter().chain(default)
    }

    /// The row's field that gives the value, if it is one.
    pub(super) fn field(&self) -> Option<String> {
        match &self.origin {
            Origin::Field(field) => Some(field.clone()),
            Origin::GrantedTo(template) => template.fields().next().map(str::to_owned),
            Origin::Constant(_) | Origin::Template(_) | Origin::Citation(_) => None,
        }
    }

    /// The texts that it compares a row's values with.
    pub(super) fn compared(&self) -> impl Iterator<Item = &String> {
        let values = if let Conversion::Values(values) = &self.conversion { &values[..] } else { &[] };
        self.when
            .iter()
            .flat_map(Condition::parts)
            .flat_map(Condition::compared)
            .chain(values.iter().map(|(text, _)| text))
    }

    /// The row's fields that it reads.
    pub(super) fn reads(&self) -> Vec<String> {
        let condition = self.when.iter().flat_map(Condition::parts).map(|condition| condition.field.clone());
        let origin: Vec<String> = match &self.origin {
            Origin::Field(field) => vec![field.clone()],
            Origin::Template(template) | Origin::GrantedTo(template) => {
                template.fields().map(str::to_owned).collect()
            }
            Origin::Constant(_) | Origin::Citation(_) => Vec::new(),
        };
        let refused = self.refused.iter().flat_map(Template::fields).map(str::to_owned);
        condition.chain(origin).chain(refused).chain(self.each.clone()).collect()
    }

    /// The row's values that this source reads, as it reads them. `None` if it reads them as they are.
    pub(super) fn converted(&self, fields: &Fields) -> Option<Fields> {
        let convert = |raw: &str| {
            // Form encoders write a space as `+`. Every encoder escapes a real one.
            let spaced = raw.replace('+', "%20");
            let is_encoded = self.decodes && decode_path(raw) != raw;
            let text = if is_encoded { decode_path(&spaced) } else { raw.into() };
            if self.lowercases { text.to_lowercase() } else { text.into_owned() }
        };
        (self.decodes || self.lowercases).then(|| fields.only(&self.reads()).changed(&convert))
    }

    fn value<'a>(&'a self, fields: &'a Fields, import: &Import) -> Result<Cow<'a, Value>, Fault> {
        match self.converted(fields) {
            Some(fields) => self.unconverted(&fields, import).map(|value| Cow::Owned(value.into_owned())),
            None => self.unconverted(fields, import),
        }
    }

    fn unconverted<'a>(&'a self, fields: &'a Fields, import: &Import) -> Result<Cow<'a, Value>, Fault> {
        let Some(list) = &self.each else { return self.single(fields, import) };
        let items = fields.each(list).map_err(|fault| (Some(list.clone()), fault))?;
        // Skipping an optional list for one bad item would widen an authorisation: no items means all items.
        let value = |item| match self.single(&item, import) {
            Err((field, RowFault::Missing)) => {
                Err((field, RowFault::WrongType { expected: "in every item" }))
            }
            value => value.map(Cow::into_owned),
        };
        items.map(value).collect::<Result<_, _>>().map(Cow::Owned)
    }

    fn single<'a>(&'a self, fields: &'a Fields, import: &Import) -> Result<Cow<'a, Value>, Fault> {
        match &self.origin {
            Origin::Constant(value) => Ok(Cow::Borrowed(value)),
            Origin::Field(field) => {
                let value = fields.get(field).ok_or_else(|| (Some(field.clone()), RowFault::Missing))?;
                Ok(Cow::Borrowed(value))
            }
            Origin::Template(template) => filled(template, fields).map(Cow::Owned),
            Origin::Citation(name) => {
                let leaf = import.citations.get(name).ok_or((None, RowFault::Missing))?;
                Ok(Cow::Owned(Value::from(leaf.0)))
            }
            Origin::GrantedTo(template) => {
                let filled = filled(template, fields)?;
                // A template that is just one field holds the whole identifier.
                let whole = template.only_field().and_then(|name| fields.get(name));
                let names = whole.into_iter().chain([&filled]).filter_map(Value::as_str);
                // The grantee's possible spellings. The rest of the record decides which has a grant.
                let names = names.flat_map(|name| [fields.spelling.field(name, true), name.into()]);
                Ok(Cow::Owned(names.collect()))
            }
        }
    }

    fn set(
        &self,
        target: Target,
        value: &Value,
        (fields, import): (&Fields, &Import),
        record: &mut Record,
        notes: &mut Notes,
    ) -> Result<(), RowFault> {
        let mut spelled = |value: &Value| {
            let raw = text(value)?;
            let text = fields.spelling.field(&raw, target.holds_identifier());
            notes.is_respelled |= text != raw;

            let has_layout = target.is_prose() && text.contains(char::is_control);
            Ok(if has_layout { cells::one_line(&text) } else { text.into_owned() })
        };
        let is_grant = matches!(record.body, Some(Body::AuthorisationGranted(_)));
        let value = &*with_plain_digits(target, value);

        match target.slot {
            Slot::Text(set) => {
                set(record, spelled(value)?);
                notes.free_text = self.free_text.clone().or(notes.free_text.take());
            }
            // An unreadable check result counts as `unchecked`, because the access must still be recorded.
            Slot::Check => {
                let unchecked = || Checked::without_verdict(Decision::Unchecked, "");
                notes.checked = Some(value.as_str().and_then(Checked::parse).unwrap_or_else(unchecked));
            }
            Slot::Texts(set) => {
                let value = &*self.split(target, value);
                let items = if value.as_array().is_some_and(Vec::is_empty) { &[] } else { items(value)? };
                let texts: BTreeSet<_> = items.iter().map(spelled).collect::<Result<_, RowFault>>()?;
                set(record, texts.into_iter().collect());
            }
            Slot::Number(set) if target.path == QUOTA && self.field().is_some() => set(record, quota(value)?),
            Slot::Number(set) => set(record, number(value)?),
            Slot::Leaf(set) if matches!(self.origin, Origin::GrantedTo(_)) => {
                // The provider's grants were too many to load. One of them may fit better, and citing another
                // would flag the row.
                if Grant::is_provided_by_any(record, &import.unlisted_grantors) {
                    return Err(RowFault::TooManyGrants);
                }
                let grants = items(value)?.iter().filter_map(|name| import.grants.get(name.as_str()?));
                let mut cited = grants.map(|grants| (grants, grants.cited_by(record)));
                let found = cited.find(|(_, cited)| *cited != Err(RowFault::NoGrant));
                if !matches!(found, Some((_, Ok((Fit::Covered, _))))) {
                    let mut names = items(value)?.iter().filter_map(Value::as_str);
                    if let Some(leaf) = names.find_map(|name| Grant::ownerless(record, name, import)) {
                        return Err(RowFault::NoOwner { leaf });
                    }
                }

                let (grants, cited) = found.ok_or(RowFault::NoGrant)?;
                let (fit, leaf) = cited?;
                notes.is_covered = fit >= Fit::Backdated;
                notes.allowances = grants.allowances(record, import.rules);
                set(record, leaf);
            }
            Slot::Leaf(set) => set(record, LeafIndex(number(value)?)),
            // `persons::tag` fills these, when the rest of the record is known.
            Slot::Tags(_) => {}
            Slot::Time(set) if is_grant || matches!(record.body, Some(Body::LicenceIssued(_))) => {
                set(record, self.time_rule().read_issue(value, (import.now)())?);
            }
            Slot::Time(set) => set(record, self.time_rule().read(value, (import.now)())?),
            Slot::Start(_) | Slot::End(_) if !is_grant && self.time_rule().lacks_zone() => {
                return Err(RowFault::NoZone);
            }
            Slot::Start(set) => set(record, self.time_rule().read_start(value, (import.now)())?),
            Slot::End(set) => set(record, self.time_rule().read_end(value, is_grant)?),
            Slot::Choice(names, set) => set(record, self.choice(names, value, fields)?),
            Slot::Status => {
                let status = self.choice(STATUSES, value, fields).map_err(|_| RowFault::UnknownStatus)?;
                if is_grant && status == AMBIGUOUS {
                    return Err(RowFault::UnknownStatus);
                }
                notes.status = Some(status);
            }
            Slot::Reason => notes.reason = cells::one_line(&text(value)?),
        }
        Ok(())
    }

    /// The list in a cell. A text that only has separators is left to the record's checks.
    fn split<'a>(&self, target: Target, value: &'a Value) -> Cow<'a, Value> {
        let is_cell = matches!(self.origin, Origin::Field(_));
        let parts = Vec::from_iter(value.as_str().filter(|_| is_cell).into_iter().flat_map(cells::list));

        // A comma may be part of an identifier.
        let are_whole = !target.is_identifier() || parts.iter().all(|part| part.contains(':'));
        if are_whole && !parts.is_empty() { Cow::Owned(parts.into()) } else { Cow::Borrowed(value) }
    }

    fn time_rule(&self) -> Cow<'_, TimeRule> {
        match &self.conversion {
            Conversion::Time(rule) => Cow::Borrowed(rule),
            Conversion::Plain | Conversion::Values(_) => Cow::Owned(TimeRule::default()),
        }
    }

    fn choice(&self, names: &[(&str, i32)], value: &Value, fields: &Fields) -> Result<i32, RowFault> {
        let text = text(value)?;
        let found = match &self.conversion {
            Conversion::Values(values) => {
                let exact = values.iter().find(|(value, _)| fields.spelling.equals(&text, value));
                let found = exact.or_else(|| values.iter().find(|(value, _)| fields.equals(&text, value)));
                found.map(|(_, number)| *number)
            }
            Conversion::Plain | Conversion::Time(_) if names == TRUTHS => cells::truth(&text).map(i32::from),
            Conversion::Plain | Conversion::Time(_) => {
                names.iter().find(|(name, _)| name.eq_ignore_ascii_case(&text)).map(|(_, number)| *number)
            }
        };
        found.ok_or(RowFault::NotListed)
    }
}

/// A value for a target. Only numbers and times may be respelled: a licence's number can have full-width digits.
fn with_plain_digits(target: Target, value: &Value) -> Cow<'_, Value> {
    let is_numeric = matches!(target.slot, Slot::Number(_) | Slot::Time(_) | Slot::Start(_) | Slot::End(_));

    match value.as_str().filter(|_| is_numeric).map(with_ascii_digits) {
        Some(Cow::Owned(text)) => Cow::Owned(text.into()),
        _ => Cow::Borrowed(value),
    }
}

fn filled(template: &Template, fields: &Fields) -> Result<Value, Fault> {
    template.fill(fields).map(Value::from)
}

fn text(value: &Value) -> Result<Cow<'_, str>, RowFault> {
    let text = scalar_text(value).ok_or(RowFault::WrongType { expected: "text, a number, true or false" })?;
    let has_lost_character = !text.is_ascii() && text.contains('\u{fffd}');
    if has_lost_character { Err(RowFault::LostCharacter) } else { Ok(text) }
}

fn quota(value: &Value) -> Result<u64, RowFault> {
    match cells::whole_number(&text(value)?) {
        Some(0) => Err(RowFault::ZeroQuota),
        Some(rows) => Ok(rows),
        None => Err(RowFault::WrongType { expected: "a whole number" }),
    }
}

fn number(value: &Value) -> Result<u64, RowFault> {
    let text = scalar_text(value).ok_or(RowFault::WrongType { expected: "a whole number" })?;
    let text = whole_part(&text).unwrap_or(&text);
    let digits = text.strip_prefix('-').unwrap_or(text);
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        // `0,250` has a decimal comma.
        let grouped = cells::whole_number(text).filter(|_| !text.starts_with('0'));
        return grouped.ok_or(RowFault::WrongType { expected: "a whole number" });
    }
    text.parse().map_err(|_| RowFault::OutOfRange { expected: "0 to 18446744073709551615" })
}
