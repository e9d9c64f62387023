//! The mapping language, which describes how a log row becomes a record (`docs/reference/mappings.md`).
//!
//! `[record]` fills the envelope, and `[body]` the body of the mapping's kind. A field uses the first of its
//! sources that applies. Stream and sequence number are never mapped: the importer assigns them.

mod condition;
mod error;
mod last_cell;
mod licence;
mod list;
mod misshown;
mod persons;
mod planned;
mod purpose;
mod reader;
mod source;
mod template;
pub(crate) mod time;
mod wrapped;
mod zeroed;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use encoding_rs::Encoding;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{Hash, Kind};
use regex::bytes::Regex;

use condition::Condition;
pub use error::{MappingError, MappingFault};
pub use list::List;
pub(crate) use source::{Fault, Notes};
use source::{Origin, Rule, Source};
use template::Template;

pub(crate) use self::zeroed::{Zeroed, has_zeroed_number};
use crate::container::Stream;
use crate::error::RowFault;
use crate::event;
use crate::fields::{Fields, scalar_text, whole_part};
use crate::quotes::Quotes;
use crate::rows::Import;
use crate::spelling;
use crate::target::{EXCHANGE, REASON, Slot, TERMINAL, empty_body};

/// The default size limit of a row. It exceeds the request limits of web servers, so that a caller cannot
/// evade the import with a long request.
pub(crate) const ROW_BYTES_MAX: usize = 1024 * 1024;

const FILE_BYTES_MAX: u64 = 1024 * 1024;

#[derive(Clone, Debug)]
pub(crate) enum Format {
    JsonLines,
    /// JSON objects in any layout.
    Json,
    /// RFC 4180 with a header.
    Csv,
    /// Lines that match this pattern. Its named groups are the fields.
    Text(Regex),
}

/// A mapping file, read and checked.
#[derive(Clone, Debug)]
pub struct Mapping {
    name: String,
    digest: Hash,
    pub(crate) format: Format,
    kind: Kind,
    historic: bool,
    needs_terminal: bool,
    pub(crate) row_bytes_max: usize,
    /// The encoding of files without a byte order mark. `None` means UTF-8.
    pub(crate) encoding: Option<&'static Encoding>,
    /// Whether invalid bytes are a fault of their row, and no sign of another encoding.
    pub(crate) encoding_is_certain: bool,
    /// Whether the log is a container log. If `None`, this is detected from its lines.
    pub(crate) container: Option<bool>,
    /// The container stream that has the rows. If `None`, lines that look like rows are read from both.
    pub(crate) stream: Option<Stream>,
    /// How quotes are escaped in CSV. If `None`, no quote may follow a backslash.
    pub(crate) quotes: Option<Quotes>,
    /// Matches lines that are not rows.
    pub(crate) remark: Option<Regex>,
    /// Matches lines that hold a partial row followed by another row.
    joined: Option<Regex>,
    /// Selects the rows to import: those that meet any of these conditions, or all if there are none.
    only: Vec<Condition>,
    /// The path of the list of rows in an object that is an envelope.
    pub(crate) rows: Option<String>,
    /// A list of which the mapping reads one item as the row, such as `Records` in `Records.0.time`.
    pub(crate) numbered_list: Option<String>,
    /// The path of a list whose items each give one record.
    pub(crate) each: Option<String>,
    rules: Vec<Rule>,
    /// The rules for the suspension and the revocation that the row of an issued licence may also give.
    ends: Vec<(Kind, Vec<Rule>)>,
    /// The rule for `subject_tags` or `holder_tag`, which is not among `rules`.
    persons: Option<Rule>,
    fields: Vec<String>,
    /// The lists that it reads instead of making records. A mapping file has none.
    lists: &'static [List],
    /// The default substitute for a text that the ledger refuses, if the source has none that it accepts.
    refused: Option<Template>,
    /// Whether the mapping's own texts in `equals` and `values` are the same in every release's spelling.
    pub(crate) compares_plain_texts: bool,
    /// The row's fields whose values the conditions of its sources compare.
    compared_fields: Vec<String>,
    /// The earlier versions of this mapping, one for each `former` table, newest first.
    pub(crate) former_versions: Vec<Self>,
    /// In a former mapping, the fields whose sources differ from those of the next newer one.
    changed: Vec<&'static str>,
    /// Whether it describes an access before it happens ([`Self::for_planned`]).
    is_planned: bool,
}

impl Mapping {
    /// Parses a mapping file's text. `file` names it in errors.
    ///
    /// # Errors
    /// [`MappingError::Faulty`], with the line, for anything invalid or unknown.
    pub fn parse(file: &str, text: &str) -> Result<Self, MappingError> {
        reader::read(file, text)
    }

    /// Reads a mapping file.
    ///
    /// # Errors
    /// [`MappingError::Unreadable`] when there is no such text file, else as [`Mapping::parse`].
    pub fn read(path: &Path) -> Result<Self, MappingError> {
        let file = path.display().to_string();
        let mut bytes = Vec::new();
        let read =
            File::open(path).and_then(|opened| opened.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
        let text = read.and_then(|length| match length as u64 {
            ..=FILE_BYTES_MAX => io::read_to_string(bytes.as_slice()),
            _ => Err(io::Error::other("it is over 1 MiB, so it is no mapping; is it the log?")),
        });
        match text {
            Ok(text) => Self::parse(&file, &text),
            Err(source) => Err(MappingError::Unreadable { file, source }),
        }
    }

    /// Computes the fields that are derived from the rules.
    fn completed(mut self) -> Self {
        let sources = self.rules.iter().flat_map(|rule| &rule.sources);
        let conditions = sources.clone().flat_map(|source| &source.when).flat_map(Condition::parts);
        let compared = conditions
            .filter(|condition| !condition.compared().is_empty())
            .map(|condition| condition.field.clone());
        self.compared_fields = compared.collect::<BTreeSet<_>>().into_iter().collect();

        let of_only = self.only.iter().flat_map(Condition::parts).flat_map(Condition::compared);
        self.compares_plain_texts =
            of_only.chain(sources.flat_map(Source::compared)).all(|text| spelling::is_plain(text));

        self.numbered_list = self.time_fields().iter().find_map(|time| {
            let (at, position) =
                time.split('.').enumerate().find(|(_, step)| step.parse::<usize>().is_ok())?;
            let list = time.split('.').take(at).collect::<Vec<_>>().join(".");
            let item = format!("{list}.{position}.");
            self.fields.iter().any(|other| other != time && other.starts_with(&item)).then_some(list)
        });
        self
    }

    pub(crate) fn time_fields(&self) -> Vec<String> {
        let rules = self.rules.iter().filter(|rule| rule.target.path == "occurred_at");
        rules.flat_map(|rule| &rule.sources).filter_map(Source::field).collect()
    }

    /// The digest of the mapping's file.
    #[must_use]
    pub const fn digest(&self) -> Hash {
        self.digest
    }

    /// Whether a line matches `remark`, and so is not a row.
    pub(crate) fn is_remark(&self, line: &[u8]) -> bool {
        self.remark.as_ref().is_some_and(|remark| remark.is_match(line))
    }

    /// Whether a line holds an unfinished row followed by the next one.
    pub(crate) fn is_joined(&self, line: &[u8]) -> bool {
        self.joined.as_ref().is_some_and(|joined| joined.is_match(line))
    }

    /// Returns the mapping for one server's logs. Every record gets `name` as its `actor.terminal`.
    #[must_use]
    pub fn with_terminal(mut self, name: &str) -> Self {
        self.rules.retain(|rule| rule.target.path != TERMINAL.path);
        self.rules.push(Rule::constant(TERMINAL, name));
        self.needs_terminal = false;
        self.former_versions =
            self.former_versions.into_iter().map(|former| former.with_terminal(name)).collect();
        self
    }

    /// Whether the log does not identify its server, so that the user must name it ([`Self::with_terminal`]).
    #[must_use]
    pub const fn needs_terminal(&self) -> bool {
        self.needs_terminal
    }

    /// The mapping's own name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Kind of the records that it makes.
    #[must_use]
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// Names of the leaves that it cites, ascending.
    #[must_use]
    pub fn citations(&self) -> BTreeSet<&str> {
        let sources = self.rules.iter().flat_map(|rule| &rule.sources);
        sources
            .filter_map(|source| match &source.origin {
                Origin::Citation(name) => Some(name.as_str()),
                Origin::Constant(_) | Origin::Field(_) | Origin::Template(_) | Origin::GrantedTo(_) => None,
            })
            .collect()
    }

    /// Whether it looks up authorisations by their grantee, and so needs [`Import::grants`].
    #[must_use]
    pub fn needs_grants(&self) -> bool {
        let mut sources = self.rules.iter().flat_map(|rule| &rule.sources);
        sources.any(|source| matches!(source.origin, Origin::GrantedTo(_)) || source.free_text.is_some())
    }

    /// Whether it reads the result of a gateway's check.
    #[must_use]
    pub fn reads_checks(&self) -> bool {
        self.rules.iter().any(|rule| matches!(rule.target.slot, Slot::Check))
    }

    /// Whether it joins the parts of a container's lines in any input.
    #[must_use]
    pub fn reads_container_log(&self) -> bool {
        self.container == Some(true)
    }

    /// Whether it tags persons, and so needs [`Import::tag_keys`].
    #[must_use]
    pub const fn needs_tag_keys(&self) -> bool {
        self.persons.is_some()
    }

    /// Whether it reads CSV.
    #[must_use]
    pub const fn reads_csv(&self) -> bool {
        matches!(self.format, Format::Csv)
    }

    /// Whether it reads CSV without saying how quotes are escaped.
    pub(crate) const fn lacks_quotes(&self) -> bool {
        self.reads_csv() && self.quotes.is_none()
    }

    /// Whether its rows are JSON objects.
    #[must_use]
    pub const fn reads_json(&self) -> bool {
        matches!(self.format, Format::JsonLines | Format::Json)
    }

    /// Whether it takes exchange IDs from rows.
    #[must_use]
    pub fn reads_exchange_ids(&self) -> bool {
        let rules = self.rules.iter().filter(|rule| rule.target.path == EXCHANGE);
        rules.flat_map(|rule| &rule.sources).any(|source| match &source.origin {
            Origin::Template(template) => template.has_field(),
            origin => matches!(origin, Origin::Field(_)),
        })
    }

    /// Whether its records are catalogue entries or authorisations.
    #[must_use]
    pub const fn is_sheet(&self) -> bool {
        matches!(self.kind, Kind::CataloguePublished | Kind::AuthorisationGranted)
    }

    /// Whether its rows state what is so now, and not what has happened.
    #[must_use]
    pub const fn is_register(&self) -> bool {
        self.is_sheet() || self.is_for_licences()
    }

    /// Whether it has a source for a field, such as `valid.to`.
    #[must_use]
    pub fn fills(&self, path: &str) -> bool {
        self.rules.iter().any(|rule| rule.target.path == path)
    }

    /// Whether a register must have a column, given those that it has. In a sheet, another source's column will do.
    pub(crate) fn needs_column(&self, name: &String, present: &[String]) -> bool {
        let is_fed = |source: &Source| {
            let columns = source.reads();
            !columns.is_empty() && columns.iter().all(|column| present.contains(column))
        };
        let depends_on_it = |rule: &Rule| {
            let reads_it = rule.sources.iter().any(|source| source.reads().contains(name));
            reads_it && rule.target.path != REASON && !rule.sources.iter().any(is_fed)
        };

        if self.reads_list() {
            return !self.lists.iter().any(|list| list.optional.contains(&name.as_str()));
        }
        self.is_for_licences() || self.is_sheet() && self.rules.iter().any(depends_on_it)
    }

    /// Whether this former mapping certainly gives a row the same values as `newer`, the next version, in the
    /// fields whose sources changed, and in every spelling. This is much cheaper than building the record.
    pub(crate) fn agrees_with(&self, newer: &Self, fields: &Fields, import: &Import) -> bool {
        let changed_part = |mapping: &Self| {
            let mut record = Record { body: empty_body(self.kind), ..Record::default() };
            let mut notes = Notes::default();
            for rule in mapping.rules.iter().filter(|rule| self.changed.contains(&rule.target.path)) {
                // A citation depends on the rest of the record.
                if matches!(rule.target.slot, Slot::Leaf(_)) {
                    return None;
                }
                rule.apply(fields, import, None, &mut record, &mut notes).ok()?;

                let depends_on_rest = notes.checked.is_some();
                if notes.is_respelled || depends_on_rest {
                    return None;
                }
            }
            Some(record)
        };
        self.each.is_none() && changed_part(newer).is_some_and(|part| changed_part(self) == Some(part))
    }

    /// The citations that must be given before a file can be read.
    pub fn required_citations(&self) -> impl Iterator<Item = &str> {
        let sources = self.rules.iter().flat_map(|rule| &rule.sources).filter(|source| !source.optional);
        sources.filter_map(
            |source| if let Origin::Citation(name) = &source.origin { Some(&**name) } else { None },
        )
    }

    /// The constant text that the mapping puts in every record, by field. It distinguishes the logs of two
    /// servers whose rows are equal. Stored rows depend on it, so it is taken from the oldest sources.
    #[must_use]
    pub fn constants(&self) -> BTreeMap<&'static str, String> {
        let of_rule = |rule: &Rule| {
            let source = rule.sources.first().filter(|source| source.when.is_none())?;
            let constant = match &source.origin {
                Origin::Constant(value) => value.to_string(),
                Origin::Template(template) => template.literals(),
                Origin::Field(_) | Origin::Citation(_) | Origin::GrantedTo(_) => return None,
            };
            Some((rule.target.path, constant))
        };
        self.former_versions.last().unwrap_or(self).rules.iter().filter_map(of_rule).collect()
    }

    /// The row fields that the mapping reads. No other field is decoded.
    pub(crate) fn fields(&self) -> &[String] {
        &self.fields
    }

    /// Whether rows are objects with a `log` string, like the lines of a Docker log.
    pub(crate) fn have_log(&self) -> bool {
        matches!(self.format, Format::JsonLines | Format::Json)
            && self.fields.iter().any(|field| field == "log")
    }

    /// Whether `only` selects a row.
    pub(crate) fn selects(&self, fields: &Fields) -> bool {
        self.only.is_empty() || self.only.iter().any(|only| only.matches(fields))
    }

    /// Whether a source's condition tests a whole number that the row writes with a decimal point.
    pub(crate) fn compares_decimal(&self, fields: &Fields) -> bool {
        let mut values = self.compared_fields.iter().filter_map(|field| scalar_text(fields.get(field)?));
        values.any(|value| whole_part(&value).is_some())
    }

    /// Whether the values that `only` compares contain no U+FFFD.
    pub(crate) fn selectors_are_intact(&self, fields: &Fields) -> bool {
        let mut comparing =
            self.only.iter().flat_map(Condition::parts).filter(|only| !only.compared().is_empty());
        comparing.all(|only| fields.are_intact(std::slice::from_ref(&only.field)))
    }

    /// Whether a row has the field that the first `only` condition tests.
    pub(crate) fn has_selector(&self, fields: &Fields) -> bool {
        self.only.first().is_none_or(|only| fields.get(&only.field).is_some())
    }

    /// Returns a required field that every row would lack if rows had only these fields.
    pub(crate) fn missing(&self, fields: &Fields, import: &Import) -> Option<String> {
        self.rules.iter().chain(&self.persons).find_map(|rule| rule.missing(fields, import))
    }

    /// Whether a row has a time, whatever else is wrong with it. A sheet's row has none if that is a constant.
    pub(crate) fn has_time(&self, fields: &Fields, import: &Import) -> bool {
        if self.is_sheet() && self.time_fields().is_empty() {
            return false;
        }

        let mut times = self.rules.iter().filter(|rule| rule.target.path == "occurred_at");
        times.all(|rule| {
            rule.apply(fields, import, None, &mut Record::default(), &mut Notes::default()).is_ok()
        })
    }

    /// Whether there is another substitute for a field that the ledger refused in `record`. `refused` lists
    /// the earlier refusals. There is none if the mapping's own text causes the refusal, because the value of
    /// every row would then be replaced.
    pub(crate) fn has_substitute(
        &self,
        field: &str,
        refused: &[String],
        record: &Record,
        (fields, import): (&Fields, &Import),
    ) -> bool {
        let of_rule = |rule: &&Rule| rule.fills(field);
        self.rules.iter().find(of_rule).is_some_and(|rule| {
            let before = rule.refusals(refused);
            before < rule.substitutes(self.refused.as_ref())
                && (before > 0 || !rule.is_always_refused(fields, import, record, field))
        })
    }

    /// Returns the row's exchange ID if the ledger refused it. If the ID cannot be read, returns the whole
    /// row, which then distinguishes the exchange.
    pub(crate) fn refused_id(
        &self,
        refused: &[String],
        (fields, import): (&Fields, &Import),
        row: &[u8],
    ) -> Option<Vec<u8>> {
        let rule =
            self.rules.iter().find(|rule| rule.target.path == EXCHANGE && rule.refusals(refused) > 0)?;
        let mut record = Record { body: empty_body(self.kind), ..Record::default() };
        match rule.apply(fields, import, None, &mut record, &mut Notes::default()) {
            Ok(()) => event::exchange(&mut record).map(|id| id.clone().into_bytes()),
            Err(_) => Some(row.to_vec()),
        }
    }

    /// The number of fields whose values were replaced, given these refusals.
    pub(crate) fn count_replaced(&self, refused: &[String]) -> u64 {
        self.rules.iter().map(|rule| u64::from(rule.refusals(refused) > 0)).sum()
    }

    /// Gives a row's record its citation, which depends on the rest of it.
    pub(crate) fn cite(
        &self,
        fields: &Fields,
        import: &Import,
        record: &mut Record,
        notes: &mut Notes,
    ) -> Result<(), Fault> {
        let mut rules = self.rules.iter().filter(|rule| matches!(rule.target.slot, Slot::Leaf(_)));
        let cited = rules.try_for_each(|rule| rule.apply(fields, import, None, record, notes));

        let Some(checked) = &notes.checked else { return cited };
        let grants = match &record.body {
            Some(Body::AccessExecuted(access)) => import.grants.get(&access.consumer),
            _ => None,
        };
        if !checked.cite(record, grants) {
            return cited;
        }

        // The check cannot count requests that are not recorded yet, so the quota of its grant may be spent.
        // Put that grant first, and keep the others as alternatives.
        let first = notes.allowances.iter().position(|allowance| Some(allowance.leaf) == checked.grant);
        match first.filter(|&first| notes.allowances[first].taken_rows > 0) {
            Some(first) => notes.allowances[..=first].rotate_right(1),
            None => notes.allowances.clear(),
        }
        Ok(())
    }

    /// Builds a row's record, without its tags, citation, ledger, submitter and stream. `refused` names a
    /// field once for each time that the ledger refused its value, and fields that it would refuse are
    /// added. `is_garbled` means that a caller sent bytes that could not be decoded.
    pub(crate) fn record(
        &self,
        fields: &Fields,
        import: &Import,
        refused: &mut Vec<String>,
        is_garbled: bool,
    ) -> Result<(Record, Notes), Fault> {
        let mut record = Record {
            schema_version: 1,
            historic: self.historic,
            body: empty_body(self.kind),
            ..Record::default()
        };
        if self.is_planned {
            planned::complete(&mut record, fields, import);
        }

        // In JSON, a caller can send a value that is not a string, or half a character. Such values get the
        // same substitute as refused texts.
        let is_sent = is_garbled || matches!(self.format, Format::JsonLines | Format::Json);
        let default = self.refused.as_ref();
        let mut notes = Notes::default();

        for rule in self.rules.iter().filter(|rule| !matches!(rule.target.slot, Slot::Leaf(_))) {
            loop {
                let refusals = rule.refusals(refused);
                let substitute = refusals.checked_sub(1).map(|before| (before, default));
                match rule.apply(fields, import, substitute, &mut record, &mut notes) {
                    Err((
                        _,
                        fault @ (RowFault::Blank | RowFault::LostCharacter | RowFault::WrongType { .. }),
                    )) if (is_sent || fault == RowFault::Blank) && refusals < rule.substitutes(default) => {
                        refused.push(rule.target.path.to_owned());
                    }
                    Err((field, RowFault::Missing)) if rule.target.path == "occurred_at" => {
                        return Err((field, RowFault::MissingTime));
                    }
                    applied => break applied?,
                }
            }
        }

        if let Some(checked) = &mut notes.checked {
            notes.logged_at = record.occurred_at;
            checked.set_time(&mut record);
        }
        if let Some(substitute) = &notes.free_text {
            notes.other_purpose = purpose::restrict(&mut record, substitute, import);
        }

        Ok((record, notes))
    }
}
