//! Parses the values that people type, in a command's option or a sheet's cell. An error says what to give.

use muniment_core::v1::Item;
use muniment_core::{cells, spelling};

/// A text for a record, which cannot have line breaks.
pub fn one_line(text: &str) -> Result<String, String> {
    Some(cells::one_line(text)).filter(|line| !line.is_empty()).ok_or_else(|| "it is empty".to_owned())
}

/// A code such as a purpose. A list in one value would become one code that nothing ever matches.
pub fn one_code(text: &str) -> Result<String, String> {
    let code = one_line(text)?;
    if code.contains(cells::SEPARATORS) {
        return Err("give one value, and repeat the option for each further one".to_owned());
    }
    Ok(code)
}

/// An item of a catalogue entry, as `CODE` or `CODE=NAME`.
pub fn item(text: &str) -> Result<Item, String> {
    let (code, name) = text.split_once(['=', '＝']).unwrap_or((text, ""));
    if name.contains(['=', '＝']) {
        return Err("give one item, and repeat the option for each further one".to_owned());
    }

    Ok(Item {
        code: one_code(&spelling::text(code))?,
        name: spelling::text(name).into_owned(),
        sensitivity: 0,
    })
}

/// A grant's quota. A record would take 0 for no limit.
pub fn quota(text: &str) -> Result<u64, String> {
    match cells::whole_number(text) {
        Some(0) => Err("give at least 1, or suspend the grant to allow nothing".to_owned()),
        Some(rows) => Ok(rows),
        None => Err("give a whole number, such as 10000".to_owned()),
    }
}
