//! The Chinese and English names of kinds, fields, values and flags. They are those of the explorer.

use std::collections::HashMap;
use std::sync::LazyLock;

use muniment_core::{Flag, Kind};

use super::html::Html;

/// Lines of a category, a name in the schema, and its text. A flag's text is `Chinese|English`.
const NAMES: &str = include_str!("names.txt");

/// A field's or a value's Chinese and English name.
pub(super) fn of(category: &str, name: &str) -> (String, String) {
    let words = match name {
        "id" => "ID".to_owned(),
        "leaves" => "records".to_owned(),
        "side" => "reported by".to_owned(),
        _ => name.trim_end_matches("_ms").replace('_', " ").to_lowercase(),
    };
    let english = words.chars().take(1).flat_map(char::to_uppercase).chain(words.chars().skip(1)).collect();
    (look_up(category, name).unwrap_or(name).to_owned(), english)
}

pub(super) fn kind(number: u32) -> Html {
    let Some(kind) = u8::try_from(number).ok().and_then(Kind::from_number) else { return Html::text(number) };
    let (chinese, english) = of("kind", kind.row().name);
    Html::both(chinese, english)
}

pub(super) fn flag(flag: Flag) -> Html {
    let (chinese, english) =
        look_up("flag", flag.code()).and_then(|texts| texts.split_once('|')).unwrap_or_default();
    Html::text(flag.code()).warning().then(&Html::both(chinese, english))
}

/// An enumerated value's name without its type's: `ROLE_AUDITOR` of `Role` is `AUDITOR`.
pub(super) fn short_value<'a>(enumeration: &str, value: &'a str) -> &'a str {
    let words = enumeration.chars().filter(char::is_ascii_uppercase).count();
    value.splitn(words + 1, '_').last().unwrap_or(value)
}

fn look_up(category: &str, name: &str) -> Option<&'static str> {
    static TABLE: LazyLock<HashMap<String, &str>> = LazyLock::new(|| {
        let entry = |line: &'static str| {
            let (category, rest) = line.split_once(' ')?;
            rest.split_once(' ').map(|(name, text)| (format!("{category} {name}"), text))
        };
        NAMES.lines().filter_map(entry).collect()
    });
    TABLE.get(&format!("{category} {name}")).copied()
}

#[cfg(test)]
mod tests {
    use prost_reflect::{Kind as Type, MessageDescriptor};

    use super::super::fields::{QUESTION, RECORD, descriptor};
    use super::*;

    fn missing(message: &MessageDescriptor, found: &mut Vec<String>) {
        for field in message.fields() {
            let is_body = field.containing_oneof().is_some_and(|oneof| oneof.name() == "body");
            let mut needed = vec![(if is_body { "kind" } else { "field" }, field.name().to_owned())];
            match field.kind() {
                Type::Message(inner) if inner.name() != "Leaf" => missing(&inner, found),
                Type::Enum(values) => needed.extend(
                    values
                        .values()
                        .map(|value| ("value", short_value(values.name(), value.name()).to_owned())),
                ),
                _ => {}
            }
            found.extend(
                needed.into_iter().filter(|(of, name)| look_up(of, name).is_none()).map(|missing| missing.1),
            );
        }
    }

    #[test]
    fn everything_in_a_record_or_a_question_has_a_chinese_name() {
        let mut found = Vec::new();
        for name in [RECORD, QUESTION] {
            missing(&descriptor(name).unwrap(), &mut found);
        }
        assert_eq!(found, Vec::<String>::new(), "add these to names.txt");
        assert!(
            Flag::ALL
                .iter()
                .all(|flag| look_up("flag", flag.code()).is_some_and(|texts| texts.contains('|')))
        );
        assert!(Kind::TABLE.iter().all(|row| look_up("kind", row.name).is_some()));
    }

    #[test]
    fn kinds_and_flags_are_named_as_in_the_explorer() {
        let explorer = [
            include_str!("../../../../../explorer/src/text/schema.ts"),
            include_str!("../../../../../explorer/src/text/flags.ts"),
        ]
        .concat();
        for line in NAMES.lines().filter(|line| line.starts_with("kind ") || line.starts_with("flag ")) {
            let texts = line.splitn(3, ' ').last().unwrap();
            assert!(texts.split('|').all(|text| explorer.contains(&format!("\"{text}\""))), "{line}");
        }
    }
}
