//! Parses a mapping file. Every error names its line, and an unknown key is an error.

use chrono::FixedOffset;
use encoding_rs::Encoding;
use muniment_core::{Kind, Nature, Suite, spelling};
use regex::bytes::Regex;
use serde_json::Value as Json;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::condition::{Condition, Test};
use super::error::{MappingError, MappingFault};
use super::licence;
use super::source::{Conversion, Origin, Rule, Source};
use super::template::{EMPTY, Template};
use super::time::{Precision, TimeRule, Zone};
use super::{Format, Mapping, ROW_BYTES_MAX};
use crate::container::Stream;
use crate::fields::scalar_text;
use crate::quotes::Quotes;
use crate::target::{self, Slot, Target};

/// Highest `row_bytes_max`.
const ROW_BYTES_LIMIT: usize = 16 * 1024 * 1024;
const KEYS: &[&str] = &[
    "name",
    "format",
    "row",
    "rows",
    "remark",
    "encoding",
    "encoding_is_certain",
    "only",
    "each",
    "quotes",
    "container",
    "stream",
    "joined",
    "kind",
    "historic",
    "needs_terminal",
    "row_bytes_max",
    "refused",
    "record",
    "body",
    "former",
];
/// The further tables of a mapping for issued licences, with the kinds of record that they fill.
const ENDS: [(&str, Kind); 2] = [("suspended", Kind::LicenceSuspended), ("revoked", Kind::LicenceRevoked)];
const TIME_KEYS: &[&str] = &["unit", "pattern", "precision", "offset", "unlikely"];
const SOURCE_KEYS: &[&str] = &[
    "constant",
    "field",
    "template",
    "cite",
    "granted_to",
    "each",
    "optional",
    "refused",
    "when",
    "values",
    "decode",
    "lowercase",
    "free_text",
];
const PRECISIONS: &[(&str, Precision)] = &[
    ("millisecond", Precision::Millisecond),
    ("second", Precision::Second),
    ("minute", Precision::Minute),
    ("day", Precision::Day),
    ("month", Precision::Month),
];
const QUOTES: &[(&str, Quotes)] = &[("doubled", Quotes::Doubled), ("escaped", Quotes::Escaped)];
const STREAMS: &[(&str, Stream)] = &[("stdout", Stream::Stdout), ("stderr", Stream::Stderr)];
const UNITS: &[(&str, u64)] = &[("s", 1_000_000_000), ("ms", 1_000_000), ("us", 1_000), ("ns", 1)];

type Value<'text> = Spanned<DeValue<'text>>;
/// A result whose error has the byte offset of the fault.
type Located<T> = Result<T, (usize, MappingFault)>;

/// Reads a mapping file's text. `file` is for errors.
pub(super) fn read(file: &str, text: &str) -> Result<Mapping, MappingError> {
    let faulty = |offset: usize, fault| {
        let line = 1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count();
        MappingError::Faulty { file: file.to_owned(), line, fault }
    };
    let document = DeTable::parse(text).map_err(|error| {
        let offset = error.span().map_or(0, |span| span.start);
        faulty(offset, MappingFault::Syntax(error.message().to_owned()))
    })?;
    mapping(document.get_ref(), text).map_err(|(offset, fault)| faulty(offset, fault))
}

fn mapping(table: &DeTable<'_>, text: &str) -> Located<Mapping> {
    let is_issue = table.get("kind").and_then(|kind| kind.get_ref().as_str()) == Some("licence_issued");
    let end_keys = ENDS.map(|(key, _)| key);
    only_keys(table, &[KEYS, if is_issue { &end_keys } else { &[] }].concat())?;

    let needed = |key| table.get(key).ok_or((text.len(), MappingFault::MissingKey { key }));
    let kinds: Vec<_> = target::KINDS.iter().map(|kind| (kind.row().name, *kind)).collect();
    let kind: Kind = name_of("kind", needed("kind")?, &kinds)?;

    let rules = rules_of(table, kind, false)?;
    let ends = ends_of(table, kind, (needed("body")?, &rules))?;
    let former_rules = table.get("former").map_or(Ok(Vec::new()), |value| former_rules_of(value, kind))?;
    let only = table.get("only").map_or(Ok(Vec::new()), conditions)?;

    let all =
        rules.iter().chain(former_rules.iter().flatten()).chain(ends.iter().flat_map(|(_, rules)| rules));
    let mut fields: Vec<String> = all.flat_map(|rule| &rule.sources).flat_map(Source::reads).collect();
    fields.extend(only.iter().flat_map(Condition::parts).map(|condition| condition.field.clone()));
    let each = table.get("each").map(|value| each(value, kind)).transpose()?;
    fields.extend(each.clone());
    fields.sort_unstable();
    fields.dedup();

    let stream = table.get("stream");
    let container = table.get("container");
    if let Some(stream) = stream
        && (container.is_some_and(|value| boolean_of("container", value) == Ok(false))
            || table.get("format").is_some_and(|format| text_of("format", format) == Ok("csv")))
    {
        let what =
            "`stream` is where a container writes its rows, and this mapping is for no container's log"
                .to_owned();
        return Err((stream.span().start, MappingFault::Contradiction(what)));
    }

    let mapping = Mapping {
        name: text_of("name", needed("name")?)?.to_owned(),
        digest: Suite::Blake3.hash(&[text.as_bytes()]),
        format: format(needed("format")?, table.get("row"))?,
        rows: table.get("rows").map(|value| rows(value, needed("format")?)).transpose()?,
        remark: table.get("remark").map(|remark| whole_lines("remark", remark)).transpose()?,
        joined: table.get("joined").map(|joined| whole_lines("joined", joined)).transpose()?,
        quotes: table.get("quotes").map(|value| name_of("quotes", value, QUOTES)).transpose()?,
        container: container.map(|value| boolean_of("container", value)).transpose()?,
        stream: stream.map(|value| name_of("stream", value, STREAMS)).transpose()?,
        encoding: table.get("encoding").map(encoding).transpose()?,
        encoding_is_certain: table
            .get("encoding_is_certain")
            .map_or(Ok(false), |value| boolean_of("encoding_is_certain", value))?,
        kind,
        historic: table.get("historic").map_or(Ok(false), |value| boolean_of("historic", value))?,
        needs_terminal: table
            .get("needs_terminal")
            .map_or(Ok(false), |value| boolean_of("needs_terminal", value))?,
        row_bytes_max: table.get("row_bytes_max").map_or(Ok(ROW_BYTES_MAX), row_bytes_max)?,
        refused: table.get("refused").map(refused).transpose()?,
        only,
        each,
        rules,
        ends,
        persons: None,
        fields,
        lists: &[],
        numbered_list: None,
        compares_plain_texts: false,
        compared_fields: Vec::new(),
        former_versions: Vec::new(),
        changed: Vec::new(),
        is_planned: false,
    };
    Ok(with_former_versions(mapping, former_rules))
}

/// Checks a mapping for licences, and reads the rules of its tables `suspended` and `revoked`.
fn ends_of(
    table: &DeTable<'_>,
    kind: Kind,
    (body, rules): (&Value<'_>, &[Rule]),
) -> Located<Vec<(Kind, Vec<Rule>)>> {
    let mut ends = Vec::new();
    if !licence::is_decision(kind) {
        return Ok(ends);
    }

    for key in ["refused", "each", "former"] {
        if let Some(value) = table.get(key) {
            let what = format!("`{key}` does not apply to licences: remove it");
            return Err((value.span().start, MappingFault::Contradiction(what)));
        }
    }
    licence::check_rules(target::body_targets(kind), rules).map_err(|fault| (body.span().start, fault))?;

    for (key, kind) in ENDS {
        let Some(value) = table.get(key) else { continue };
        let targets = target::end_targets(kind);
        let mut rules = Vec::new();
        rules_below(key, value, "", (targets, false), &mut rules)?;
        licence::check_rules(targets, &rules).map_err(|fault| (value.span().start, fault))?;
        ends.push((kind, rules));
    }
    Ok(ends)
}

/// The path of the list of rows in an envelope.
fn rows(value: &Value<'_>, format: &Value<'_>) -> Located<String> {
    if !text_of("format", format)?.starts_with("json") {
        let what = "`rows` names a list in JSON: use it with format `json` or `json-lines`".to_owned();
        return Err((value.span().start, MappingFault::Contradiction(what)));
    }
    text_of("rows", value).map(str::to_owned)
}

/// Reads the path of the list whose items each give one record. Rows without IDs are recognised by their
/// position in the file, which items would share, so this is only for kinds recognised by their content.
fn each(value: &Value<'_>, kind: Kind) -> Located<String> {
    if kind.row().nature != Nature::Decision {
        let what = "`each` at the top of a mapping is for catalogue entries and authorisations".to_owned();
        return Err((value.span().start, MappingFault::Contradiction(what)));
    }
    text_of("each", value).map(str::to_owned)
}

/// The rules of the tables `record` and `body` in a table. A former field may have had no source.
fn rules_of(table: &DeTable<'_>, kind: Kind, is_former: bool) -> Located<Vec<Rule>> {
    let mut rules = Vec::new();
    for (key, targets) in [("record", target::ENVELOPE), ("body", target::body_targets(kind))] {
        if let Some(value) = table.get(key) {
            rules_below(key, value, "", (targets, is_former), &mut rules)?;
        }
    }
    Ok(rules)
}

/// Reads the rules of one table `former`, or of each in a list.
fn former_rules_of(value: &Value<'_>, kind: Kind) -> Located<Vec<Vec<Rule>>> {
    let former = |value| {
        let table = table_of("former", value)?;
        only_keys(table, &["record", "body"]).and_then(|()| rules_of(table, kind, true))
    };
    value
        .get_ref()
        .as_array()
        .map_or(std::slice::from_ref(value), |list| &**list)
        .iter()
        .map(former)
        .collect()
}

/// Builds a mapping's earlier versions. Each `former` table overrides fields of the next newer version.
fn with_former_versions(mut mapping: Mapping, former_rules: Vec<Vec<Rule>>) -> Mapping {
    // Tags do not identify a row, so their sources are kept apart, and their former ones do not matter.
    let has_tags = |rule: &Rule| matches!(rule.target.slot, Slot::Tags(_));
    mapping.persons = mapping.rules.iter().position(has_tags).map(|at| mapping.rules.remove(at));

    let mut earlier = mapping.clone();
    let undo = |mut rules: Vec<Rule>| {
        rules.retain(|rule| !has_tags(rule));
        earlier.rules.retain(|kept| rules.iter().all(|rule| rule.target.path != kept.target.path));
        earlier.changed = rules.iter().map(|rule| rule.target.path).collect();
        earlier.rules.extend(rules);
        earlier.clone().completed()
    };
    Mapping { former_versions: former_rules.into_iter().map(undo).collect(), ..mapping }.completed()
}

fn format(value: &Value<'_>, row: Option<&Value<'_>>) -> Located<Format> {
    let formats = [("json-lines", 0), ("json", 1), ("csv", 2), ("text", 3)];
    match (name_of("format", value, &formats)?, row) {
        (0, None) => Ok(Format::JsonLines),
        (1, None) => Ok(Format::Json),
        (2, None) => Ok(Format::Csv),
        (3, Some(row)) => {
            // Match whole lines, because an unmatched remainder might be another row.
            whole_lines("row", row).map(Format::Text)
        }
        _ => {
            let what = "`row` describes the lines of format `text`, and of no other".to_owned();
            Err((value.span().start, MappingFault::Contradiction(what)))
        }
    }
}

/// Compiles a regular expression that must match a whole line.
fn whole_lines(key: &'static str, value: &Value<'_>) -> Located<Regex> {
    let text = text_of(key, value)?;
    let whole = Regex::new(text).and_then(|_| Regex::new(&format!("^(?:{text})$")));
    whole.map_err(|error| (value.span().start, MappingFault::Syntax(error.to_string())))
}

fn encoding(value: &Value<'_>) -> Located<&'static Encoding> {
    let expected = "the name of an encoding, such as \"gb18030\", \"gbk\", \"utf-16le\" or \"windows-1252\"";
    let text = text_of("encoding", value)?;
    Encoding::for_label(text.as_bytes()).ok_or_else(|| wrong_type("encoding", value, expected))
}

fn row_bytes_max(value: &Value<'_>) -> Located<usize> {
    let expected = "a number from 1 to 16777216";
    let number = value
        .get_ref()
        .as_integer()
        .and_then(|number| usize::from_str_radix(number.as_str(), number.radix()).ok());
    match number {
        Some(bytes @ 1..=ROW_BYTES_LIMIT) => Ok(bytes),
        _ => Err(wrong_type("row_bytes_max", value, expected)),
    }
}

/// Reads the rules of a table, whose nested tables are parts of a path.
fn rules_below(
    key: &str,
    value: &Value<'_>,
    prefix: &str,
    (targets, is_former): (&'static [Target], bool),
    rules: &mut Vec<Rule>,
) -> Located<()> {
    let table = table_of(key, value)?;
    for (name, value) in table {
        let path = format!("{prefix}{}", name.get_ref());
        if let Some(target) = targets.iter().find(|target| target.path == path) {
            rules.push(Rule { target: *target, sources: sources(target, value, is_former)? });
        } else if targets.iter().any(|target| target.path.starts_with(&format!("{path}."))) {
            rules_below(&path, value, &format!("{path}."), (targets, is_former), rules)?;
        } else {
            let known = targets.iter().map(|target| target.path).collect::<Vec<_>>().join(", ");
            return Err((name.span().start, MappingFault::UnknownKey { key: path, known }));
        }
    }
    Ok(())
}

/// One source, or a list of them.
fn sources(target: &Target, value: &Value<'_>, may_be_none: bool) -> Located<Vec<Source>> {
    match value.get_ref() {
        DeValue::Array(list) if may_be_none || !list.is_empty() => {
            list.iter().map(|value| source(target, value)).collect()
        }
        DeValue::Table(_) => Ok(vec![source(target, value)?]),
        _ => Err(wrong_type(
            target.path,
            value,
            "a table such as { field = \"name\" } or a list of such tables",
        )),
    }
}

fn source(target: &Target, value: &Value<'_>) -> Located<Source> {
    let table = table_of(target.path, value)?;
    let end_keys: &[&str] = if matches!(target.slot, Slot::End(_)) { &["no_end"] } else { &[] };
    only_keys(table, &[SOURCE_KEYS, TIME_KEYS, end_keys].concat())?;

    let at = value.span().start;
    let origin = origin(target, table, at)?;
    let conversion = conversion(target, table, at)?;

    if let (Some(names), Origin::Constant(_), Some(constant)) =
        (target.slot.names(), &origin, table.get("constant"))
    {
        name_of("constant", constant, names)?;
    }
    if let (Origin::Constant(Json::String(text)), true) = (&origin, target.is_identifier())
        && let Err(error) = spelling::identifier(text)
    {
        let what = format!("`{}`: the ledger never takes `{text}`: {error}", target.path);
        return Err((at, MappingFault::Contradiction(what)));
    }

    let refused = table.get("refused").map(refused).transpose()?;
    let has_tags = matches!(target.slot, Slot::Tags(_));
    if has_tags
        && (matches!(origin, Origin::Constant(_))
            || refused.as_ref().is_some_and(|template| *template != EMPTY))
    {
        let what = format!("`{}`: use `field` or `template`, and no `refused` other than \"\"", target.path);
        return Err((at, MappingFault::Contradiction(what)));
    }
    if refused.is_some() && !has_tags && !matches!(target.slot, Slot::Text(_)) {
        let what = format!("`{}`: `refused` belongs to texts", target.path);
        return Err((at, MappingFault::Contradiction(what)));
    }

    let each = table.get("each").map(|value| text_of("each", value)).transpose()?;
    let is_list = matches!(target.slot, Slot::Texts(_)) || has_tags && target.path != target::HOLDER_TAG;
    if each.is_some() && !is_list {
        let what = format!("`{}`: `each` belongs to lists", target.path);
        return Err((at, MappingFault::Contradiction(what)));
    }

    let free_text = table.get("free_text").map(|value| text_of("free_text", value)).transpose()?;
    if free_text.is_some() && target.path != target::PURPOSE {
        let what = format!("`{}`: `free_text` belongs to `purpose`", target.path);
        return Err((at, MappingFault::Contradiction(what)));
    }

    let is_set = |key| table.get(key).map_or(Ok(false), |value| boolean_of(key, value));
    Ok(Source {
        free_text: free_text.map(str::to_owned),
        decodes: is_set("decode")?,
        lowercases: is_set("lowercase")?,
        each: each.map(str::to_owned),
        refused,
        when: table.get("when").map(condition).transpose()?,
        optional: is_set("optional")?,
        origin,
        conversion,
    })
}

/// Reads the substitute for a text that the ledger refuses. It may be empty.
fn refused(value: &Value<'_>) -> Located<Template> {
    let text = value.get_ref().as_str().ok_or_else(|| wrong_type("refused", value, "text"))?;
    Template::parse(text).map_err(|fault| (value.span().start, fault))
}

fn origin(target: &Target, table: &DeTable<'_>, at: usize) -> Located<Origin> {
    let mut origins = Vec::new();

    if let Some(value) = table.get("constant") {
        origins.push(Origin::Constant(constant(value)?));
    }
    if let Some(value) = table.get("field") {
        origins.push(Origin::Field(text_of("field", value)?.to_owned()));
    }
    if let Some(value) = table.get("template") {
        let template = template("template", value)?;
        if !template.has_field() {
            let what = "a template without a field; say `constant`".to_owned();
            return Err((value.span().start, MappingFault::Contradiction(what)));
        }
        origins.push(Origin::Template(template));
    }
    if let Some(value) = table.get("granted_to") {
        origins.push(Origin::GrantedTo(template("granted_to", value)?));
    }
    if let Some(value) = table.get("cite") {
        origins.push(Origin::Citation(text_of("cite", value)?.to_owned()));
    }

    let cites = matches!(origins.first(), Some(Origin::Citation(_) | Origin::GrantedTo(_)));
    match origins.pop() {
        Some(origin) if origins.is_empty() && cites == matches!(target.slot, Slot::Leaf(_)) => Ok(origin),
        Some(_) if origins.is_empty() => {
            let what = format!(
                "`{}`: `cite` gives a leaf, and a leaf comes from `cite` or `granted_to` only",
                target.path
            );
            Err((at, MappingFault::Contradiction(what)))
        }
        _ => {
            let what =
                format!("`{}` needs exactly one of constant, field, template, cite, granted_to", target.path);
            Err((at, MappingFault::Contradiction(what)))
        }
    }
}

fn template(key: &str, value: &Value<'_>) -> Located<Template> {
    Template::parse(text_of(key, value)?).map_err(|fault| (value.span().start, fault))
}

fn conversion(target: &Target, table: &DeTable<'_>, at: usize) -> Located<Conversion> {
    let timed = TIME_KEYS.iter().any(|key| table.contains_key(*key));
    match (target.slot, target.slot.names(), table.get("values"), timed) {
        (_, Some(names), Some(values), false) => {
            let mut listed = Vec::new();
            for (value, name) in table_of("values", values)? {
                listed.push((value.get_ref().clone().into_owned(), name_of("values", name, names)?));
            }
            Ok(Conversion::Values(listed))
        }
        (Slot::Time(_) | Slot::Start(_) | Slot::End(_), _, None, _) => {
            let unit = table.get("unit").map(|value| name_of("unit", value, UNITS));
            let precision = table.get("precision").map(|value| name_of("precision", value, PRECISIONS));
            let rule = TimeRule {
                unit_ns: unit.transpose()?,
                pattern: table.get("pattern").map(pattern).transpose()?,
                precision: precision.transpose()?,
                zone: table.get("offset").map(zone_of).transpose()?,
                unlikely: table.get("unlikely").map_or(Ok(false), |value| boolean_of("unlikely", value))?,
                no_end: table.get("no_end").map_or(Ok(Vec::new()), no_end)?,
            };
            if let (Some(value), Some(expected)) = (table.get("pattern"), rule.pattern_fault()) {
                return Err(wrong_type("pattern", value, expected));
            }
            Ok(Conversion::Time(rule))
        }
        (_, _, None, false) => Ok(Conversion::Plain),
        _ => {
            let what = format!(
                "`{}`: `values` belongs to fields with names to choose from; {} to times",
                target.path,
                TIME_KEYS.join(", ")
            );
            Err((at, MappingFault::Contradiction(what)))
        }
    }
}

/// Reads one text or a list of them.
fn no_end(value: &Value<'_>) -> Located<Vec<String>> {
    let list = value.get_ref().as_array().map_or(std::slice::from_ref(value), |list| &**list);
    list.iter().map(|value| Ok(spelling::text(text_of("no_end", value)?).into_owned())).collect()
}

fn pattern(value: &Value<'_>) -> Located<String> {
    let text = text_of("pattern", value)?;
    // Many programs omit an offset's minutes if they are zero.
    Ok(if text.contains("%%") { text.to_owned() } else { text.replace("%z", "%#z") })
}

/// Reads one condition or a list of them.
fn conditions(value: &Value<'_>) -> Located<Vec<Condition>> {
    let list = value.get_ref().as_array().map_or(std::slice::from_ref(value), |list| &**list);
    list.iter().map(condition).collect()
}

fn condition(value: &Value<'_>) -> Located<Condition> {
    let table = table_of("when", value)?;
    only_keys(table, &["field", "equals", "present", "and"])?;
    let needed = |key| table.get(key).ok_or((value.span().start, MappingFault::MissingKey { key }));

    let field = text_of("field", needed("field")?)?.to_owned();
    let and = table.get("and").map(condition).transpose()?.map(Box::new);

    if let Some(present) = table.get("present") {
        if table.contains_key("equals") {
            let what = "a condition has either `equals` or `present`".to_owned();
            return Err((value.span().start, MappingFault::Contradiction(what)));
        }
        return Ok(Condition { field, and, test: Test::Present(boolean_of("present", present)?) });
    }

    let equals = needed("equals")?;
    let one = std::slice::from_ref(equals);
    let equals = equals.get_ref().as_array().map_or(one, |list| &**list).iter();
    let equals = equals.map(|value| {
        let constant = constant(value)?;
        let text = scalar_text(&constant)
            .ok_or_else(|| wrong_type("equals", value, "a plain value or a list of such"))?;
        Ok(text.into_owned())
    });
    Ok(Condition { field, and, test: Test::Equals(equals.collect::<Located<_>>()?) })
}

fn constant(value: &Value<'_>) -> Located<Json> {
    let constant = match value.get_ref() {
        DeValue::String(text) => Some(Json::from(text.as_ref())),
        DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix()).ok().map(Json::from),
        DeValue::Boolean(truth) => Some(Json::from(*truth)),
        DeValue::Float(_) | DeValue::Datetime(_) | DeValue::Array(_) | DeValue::Table(_) => None,
    };
    constant.ok_or_else(|| wrong_type("constant", value, "text, a whole number, true or false"))
}

fn only_keys(table: &DeTable<'_>, known: &[&str]) -> Located<()> {
    match table.keys().find(|key| !known.contains(&key.get_ref().as_ref())) {
        None => Ok(()),
        Some(key) => {
            let fault = MappingFault::UnknownKey { key: key.get_ref().to_string(), known: known.join(", ") };
            Err((key.span().start, fault))
        }
    }
}

fn table_of<'a, 'text>(key: &str, value: &'a Value<'text>) -> Located<&'a DeTable<'text>> {
    value.get_ref().as_table().ok_or_else(|| wrong_type(key, value, "a table"))
}

fn text_of<'a>(key: &str, value: &'a Value<'_>) -> Located<&'a str> {
    match value.get_ref().as_str() {
        Some(text) if !text.is_empty() => Ok(text),
        _ => Err(wrong_type(key, value, "text")),
    }
}

fn boolean_of(key: &str, value: &Value<'_>) -> Located<bool> {
    value.get_ref().as_bool().ok_or_else(|| wrong_type(key, value, "true or false"))
}

/// An offset from UTC as ISO 8601 has it, or a zone's name in the IANA database.
fn zone_of(value: &Value<'_>) -> Located<Zone> {
    let part = |text: &str| (text.len() == 2).then(|| text.parse::<i32>().ok()).flatten();
    let text = text_of("offset", value)?;

    let (sign, rest) = if let Some(rest) = text.strip_prefix('-') { (-1, rest) } else { (1, text) };
    let parts = rest.strip_prefix('+').unwrap_or(rest).split_once(':');
    let parts = parts.and_then(|(hours, minutes)| Some((part(hours)?, part(minutes)?)));
    let parts = parts.filter(|(_, minutes)| *minutes < 60);
    let offset = parts.and_then(|(hours, minutes)| FixedOffset::east_opt(sign * (hours * 60 + minutes) * 60));

    let zone = offset.map(Zone::Offset).or_else(|| Zone::named(text));
    let expected = "an offset from UTC such as \"+08:00\", or a zone such as \"Europe/Tallinn\" where clocks are changed for summer";
    zone.ok_or_else(|| wrong_type("offset", value, expected))
}

fn name_of<T: Copy>(key: &str, value: &Value<'_>, names: &[(&str, T)]) -> Located<T> {
    let text = text_of(key, value)?;
    names.iter().find(|(name, _)| *name == text).map(|(_, value)| *value).ok_or_else(|| {
        let known = names.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
        (value.span().start, MappingFault::UnknownName { key: key.to_owned(), value: text.to_owned(), known })
    })
}

fn wrong_type(key: &str, value: &Value<'_>, expected: &'static str) -> (usize, MappingFault) {
    (value.span().start, MappingFault::WrongType { key: key.to_owned(), expected })
}
