//! Checks JSON that a person wrote for mistakes that ProtoJSON would accept, and reads its times.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{Deserialize, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

use muniment_reader::time_input::exact_time;

/// Returns `text` with every time in milliseconds, or unchanged if no time changes, so that later errors have
/// the right position. Fails if a key is duplicated, or a time is missing or in another unit.
pub(super) fn normalised(text: &str) -> Result<String, String> {
    serde_json::from_str::<UniqueKeys>(text).map_err(|error| error.to_string())?;
    let given: Value = serde_json::from_str(text).map_err(|error| error.to_string())?;
    let mut read = given.clone();
    read_times(&mut read, "")?;
    Ok(if read == given { text.to_owned() } else { read.to_string() })
}

/// `path` is empty, or ends in a dot.
fn read_times(value: &mut Value, path: &str) -> Result<(), String> {
    let Value::Object(fields) = value else {
        return value.as_array_mut().into_iter().flatten().try_for_each(|item| read_times(item, path));
    };

    for (name, value) in fields {
        if (name.ends_with("_ms") || name.ends_with("Ms")) && !value.is_null() {
            // ProtoJSON allows a number in a string, and with an exponent.
            let whole = value.as_f64().filter(|number| value.is_f64() && number.fract() == 0.0);
            let text = whole.map_or_else(|| value.to_string(), |number| format!("{number:.0}"));
            let time =
                exact_time(value.as_str().unwrap_or(&text)).map_err(|why| format!("{path}{name}: {why}"))?;
            *value = time.0.into();
        }

        read_times(value, &format!("{path}{name}."))?;
        let starts =
            |time: &Value| [&time["from_ms"], &time["fromMs"]].iter().any(|from| from.as_u64() > Some(0));
        if folded(name) == "occurredat" && value.is_object() && !starts(value) {
            return Err(format!("{path}{name}.from_ms is missing, null or 0; say when the event occurred"));
        }
    }
    Ok(())
}

/// Normalises a key, so that `data_set` and `dataSet` are equal.
fn folded(name: &str) -> String {
    name.replace('_', "").to_lowercase()
}

/// Any JSON in which no object has a key twice.
struct UniqueKeys;

impl<'de> Deserialize<'de> for UniqueKeys {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self)
    }
}

macro_rules! accept {
    ($($method:ident($($kind:ty)?)),*) => {
        $(fn $method<E>(self $(, _: $kind)?) -> Result<Self, E> { Ok(self) })*
    };
}

impl<'de> Visitor<'de> for UniqueKeys {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    accept!(visit_unit(), visit_bool(bool), visit_i64(i64), visit_u64(u64), visit_f64(f64), visit_str(&str));

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self, A::Error> {
        while items.next_element::<Self>()?.is_some() {}
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Self, A::Error> {
        let mut seen = BTreeSet::new();
        while let Some((name, Self)) = fields.next_entry::<String, Self>()? {
            if !seen.insert(folded(&name)) {
                return Err(A::Error::custom(format!("the key {name:?} is there twice; remove one")));
            }
        }
        Ok(self)
    }
}
