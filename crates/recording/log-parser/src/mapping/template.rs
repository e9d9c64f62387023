//! Templates: `xroad:{instance}/{class}[/{subsystem}]`.
//!
//! A field's value replaces `{field}`; `[...]` is left out if a field within is absent. In values `%`, `/`
//! and spaces become `%25`, `%2F` and `%20`, as in X-Road's REST paths, so different parts never collide.

use muniment_core::spelling;

use super::error::MappingFault;
use super::source::Fault;
use crate::error::RowFault;
use crate::fields::{Fields, scalar_text};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Template {
    parts: Vec<Part>,
}

pub(crate) static EMPTY: Template = Template { parts: Vec::new() };

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    Literal(String),
    Field(String),
    Optional(Vec<Part>),
}

/// Returns a field's text, or `None` if it is absent.
pub(crate) type ValueOf<'a> = dyn FnMut(&str) -> Result<Option<String>, Fault> + 'a;

impl Template {
    /// Fails with [`MappingFault::Template`] for unbalanced or nested brackets and empty names.
    pub(crate) fn parse(text: &str) -> Result<Self, MappingFault> {
        let mut parser = Parser { parts: Vec::new(), literal: String::new(), group: None };
        let mut characters = text.chars().enumerate();
        while let Some((position, character)) = characters.next() {
            let fault = |what| MappingFault::Template { what, column: position + 1 };
            match character {
                '{' => {
                    let mut name = String::new();
                    loop {
                        match characters.next() {
                            Some((_, '}')) => break,
                            Some((_, next)) if !"{[]".contains(next) => name.push(next),
                            _ => return Err(fault("`{` without its `}`")),
                        }
                    }
                    if name.is_empty() {
                        return Err(fault("`{}` names no field"));
                    }
                    parser.push(Part::Field(name));
                }
                '}' => return Err(fault("`}` without its `{`")),
                '[' => parser.open().map_err(fault)?,
                ']' => parser.close().map_err(fault)?,
                other => parser.literal.push(other),
            }
        }

        parser.finish().map_err(|what| MappingFault::Template { what, column: text.chars().count() })
    }

    /// The template that is just one field.
    pub(crate) fn of_field(name: &str) -> Self {
        Self { parts: vec![Part::Field(name.to_owned())] }
    }

    pub(crate) fn has_field(&self) -> bool {
        self.parts.iter().any(|part| !matches!(part, Part::Literal(_)))
    }

    /// The field's name, if the template consists of just that field.
    pub(crate) fn only_field(&self) -> Option<&str> {
        if let [Part::Field(name)] = &self.parts[..] { Some(name) } else { None }
    }

    /// The literal text outside optional parts.
    pub(crate) fn literals(&self) -> String {
        let literals = self.parts.iter().filter_map(|part| match part {
            Part::Literal(text) => Some(text.as_str()),
            Part::Field(_) | Part::Optional(_) => None,
        });
        literals.collect()
    }

    pub(crate) fn fields(&self) -> impl Iterator<Item = &str> {
        let within = self.parts.iter().flat_map(|part| match part {
            Part::Optional(group) => group.as_slice(),
            part => std::slice::from_ref(part),
        });
        within.filter_map(|part| match part {
            Part::Field(name) => Some(name.as_str()),
            Part::Literal(_) | Part::Optional(_) => None,
        })
    }

    /// Fails with the first field outside `[...]` that is absent, or any field that is not a scalar.
    pub(crate) fn fill(&self, fields: &Fields) -> Result<String, Fault> {
        self.fill_with(&mut |field| {
            let expected = "text, a number, true or false";
            let unusable = || (Some(field.to_owned()), RowFault::WrongType { expected });
            let value = fields.get(field).map(|value| scalar_text(value).ok_or_else(unusable)).transpose()?;
            // Fields have their spelling already, so this gives `spelling::part` of the log's text.
            Ok(value.map(|value| spelling::escape(&value)))
        })
    }

    /// As [`Self::fill`], with the texts that `value` returns. They are not percent-encoded.
    pub(crate) fn fill_with(&self, value: &mut ValueOf<'_>) -> Result<String, Fault> {
        fill(&self.parts, value)
    }
}

struct Parser {
    parts: Vec<Part>,
    literal: String,
    /// Parts of the open `[`.
    group: Option<Vec<Part>>,
}

impl Parser {
    fn push(&mut self, part: Part) {
        let literal = std::mem::take(&mut self.literal);
        let parts = self.group.as_mut().unwrap_or(&mut self.parts);
        if !literal.is_empty() {
            parts.push(Part::Literal(literal));
        }
        parts.push(part);
    }

    fn flush(&mut self) {
        let literal = std::mem::take(&mut self.literal);
        if !literal.is_empty() {
            self.group.as_mut().unwrap_or(&mut self.parts).push(Part::Literal(literal));
        }
    }

    fn open(&mut self) -> Result<(), &'static str> {
        self.flush();
        if self.group.replace(Vec::new()).is_some() {
            return Err("`[` within `[...]`");
        }
        Ok(())
    }

    fn close(&mut self) -> Result<(), &'static str> {
        self.flush();
        let group = self.group.take().ok_or("`]` without its `[`")?;
        if !group.iter().any(|part| matches!(part, Part::Field(_))) {
            return Err("`[...]` without a field");
        }
        self.parts.push(Part::Optional(group));
        Ok(())
    }

    fn finish(mut self) -> Result<Template, &'static str> {
        self.flush();
        match self.group {
            Some(_) => Err("`[` without its `]`"),
            None => Ok(Template { parts: self.parts }),
        }
    }
}

fn fill(parts: &[Part], value: &mut ValueOf<'_>) -> Result<String, Fault> {
    let mut text = String::new();
    for part in parts {
        match part {
            Part::Literal(literal) => text.push_str(literal),
            Part::Field(field) => {
                text.push_str(&value(field)?.ok_or_else(|| (Some(field.clone()), RowFault::Missing))?);
            }
            Part::Optional(group) => match fill(group, value) {
                Ok(filled) => text.push_str(&filled),
                Err((_, RowFault::Missing)) => {}
                Err(unusable) => return Err(unusable),
            },
        }
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn row(fields: &[(&str, Value)]) -> Fields {
        fields.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect()
    }

    #[test]
    fn an_optional_part_is_left_out_with_its_field() {
        let template = Template::parse("x:{a}[/{b}]/{c}").unwrap();
        let (a, b) = (("a", Value::from("A")), ("b", Value::from(2)));
        let c = ("c", Value::from(true));
        assert_eq!(template.fill(&row(&[a.clone(), b, c.clone()])), Ok("x:A/2/true".into()));
        assert_eq!(template.fill(&row(&[a.clone(), c])), Ok("x:A/true".into()));
        assert_eq!(template.fill(&row(&[a])), Err((Some("c".into()), RowFault::Missing)));
    }

    #[test]
    fn parts_that_hold_a_slash_are_kept_apart() {
        let template = Template::parse("{a}/{b}").unwrap();
        let fill =
            |a: &str, b: &str| template.fill(&row(&[("a", Value::from(a)), ("b", Value::from(b))])).unwrap();
        assert_eq!(fill("1/2", "3"), "1%2F2/3");
        assert_ne!(fill("1/2", "3"), fill("1", "2/3"));
        assert_ne!(fill("1/2", "3"), fill("1%2F2", "3"));
        assert_eq!(fill("two words", "3"), "two%20words/3");
    }

    #[test]
    fn an_invalid_template_is_refused_with_its_column() {
        for (text, column) in [
            ("{a", 1),
            ("a}", 2),
            ("{}", 1),
            ("[a]", 3),
            ("[{a}", 4),
            ("a]", 2),
            ("[{a}[{b}]]", 5),
            ("{a[b}", 1),
        ] {
            let fault = Template::parse(text).unwrap_err();
            assert!(
                matches!(fault, MappingFault::Template { column: found, .. } if found == column),
                "{text}: {fault:?}"
            );
        }
    }
}
