//! The shipped mappings, built in so that an installation needs no other files.

use std::borrow::Cow;
use std::path::Path;

use crate::mapping::{Mapping, MappingError};

macro_rules! built_in {
    ($($name:literal),*) => { &[$(($name, include_str!(concat!("../../../../mappings/", $name, ".toml")))),*] };
}

/// Name and text of every file in `mappings/`.
pub const BUILT_IN: &[(&str, &str)] = built_in!(
    "apisix",
    "cloudevents",
    "cn-permits",
    "fhir-audit-event",
    "kong",
    "kubernetes-audit",
    "nginx",
    "nginx-central",
    "nginx-consumer",
    "nginx-json",
    "nhs-agreements",
    "nhs-catalogue",
    "nhs-register",
    "nhs-releases",
    "traefik",
    "xroad-opmon"
);

/// The variants of `cn-permits`, with their meanings of the status codes 0, 1 and 2.
const PERMIT_CODINGS: [(&str, [&str; 3]); 2] = [
    ("cn-permits-0-valid", ["valid", "revoked", "valid"]),
    ("cn-permits-1-valid", ["ambiguous", "valid", "revoked"]),
];

/// Whether a value of `--mapping` is a name and not a file. A file of that name wins; a directory, such as
/// `nginx` in `/var/log`, does not.
pub fn is_name(given: &Path) -> bool {
    let is_word = given.to_str().is_some_and(|text| !text.contains(['/', '.']));
    is_word && (!given.exists() || given.is_dir())
}

/// Reads the mapping that `--mapping` names: a file, or a built-in mapping.
///
/// # Errors
/// If there is no such mapping, or the file is faulty.
pub fn file_or_named(given: &Path) -> Result<Mapping, MappingError> {
    if is_name(given) { parse(given) } else { Mapping::read(given) }
}

/// Reads a built-in mapping, even if a file has the same name.
pub fn parse(name: &Path) -> Result<Mapping, MappingError> {
    Mapping::parse(&format!("{} (built in)", name.display()), &text_of(name)?)
}

/// The text of a built-in mapping.
pub fn text_of(given: &Path) -> Result<Cow<'static, str>, MappingError> {
    if let Some((_, statuses)) = PERMIT_CODINGS.iter().find(|(name, _)| given == Path::new(name)) {
        let mut text = text_of(Path::new("cn-permits"))?.into_owned();
        for (code, status) in statuses.iter().enumerate() {
            text = text.replace(&format!(r#""{code}" = "ambiguous""#), &format!(r#""{code}" = "{status}""#));
        }
        return Ok(text.into());
    }

    let found = BUILT_IN.iter().find(|(name, _)| given == Path::new(name));
    found.map(|(_, text)| Cow::Borrowed(*text)).ok_or_else(|| {
        let names: Vec<&str> = BUILT_IN.iter().map(|(name, _)| *name).collect();
        MappingError::Unknown { given: given.display().to_string(), names: names.join(", ") }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shipped_mapping_is_built_in_under_its_name() {
        let dir =
            std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../mappings")).expect("listed");
        let paths = dir.map(|entry| entry.expect("listed").path());
        let files: Vec<_> = paths.filter(|path| path.extension().is_some_and(|end| end == "toml")).collect();
        assert_eq!(files.len(), BUILT_IN.len());
        for file in files {
            let name = Path::new(file.file_stem().expect("a name"));
            assert_eq!(text_of(name).expect("built in"), std::fs::read_to_string(&file).expect("read"));
            file_or_named(name).expect("it is valid");
        }
    }
}
