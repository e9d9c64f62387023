//! Resolves `--mapping`, whose value is a file or the name of a built-in mapping.

use std::path::Path;

use muniment_intake::{BUILT_IN, Mapping};

use crate::console;
use crate::exit::UsageError;

/// The placeholder provider that mappings use when a log names none.
const EXAMPLE_PROVIDER: &str = "org:example";

/// Whether a value of `--mapping` is a name and not a file. A file of that name wins; a directory, such as
/// `nginx` in `/var/log`, does not.
pub fn is_name(given: &Path) -> bool {
    let is_word = given.to_str().is_some_and(|text| !text.contains(['/', '.']));
    is_word && (!given.exists() || given.is_dir())
}

/// Reads the mapping that `--mapping` names.
///
/// # Errors
/// If there is no such mapping, or the file is faulty.
pub fn read(given: &Path) -> anyhow::Result<Mapping> {
    if is_name(given) { built_in(given) } else { Ok(Mapping::read(given)?) }
}

/// Reads a built-in mapping, even if a file has the same name.
///
/// # Errors
/// If there is none of that name.
pub fn built_in(name: &Path) -> anyhow::Result<Mapping> {
    Ok(Mapping::parse(&format!("{} (built in)", name.display()), text_of(name)?)?)
}

/// Warns that a built-in mapping's placeholder would be recorded as the provider.
///
/// # Errors
/// If stderr is closed.
pub fn warn_of_placeholder(given: &Path) -> anyhow::Result<()> {
    if is_name(given) && text_of(given)?.contains(EXAMPLE_PROVIDER) {
        let name = given.display();
        console::note(format_args!(
            "the built-in mapping {name} records {EXAMPLE_PROVIDER} as the provider. To name your own, edit a copy: \
             muniment mapping show {name} > {name}.toml"
        ))?;
    }
    Ok(())
}

/// The text of a built-in mapping.
///
/// # Errors
/// If there is none of that name.
pub fn text_of(given: &Path) -> Result<&'static str, UsageError> {
    let found = BUILT_IN.iter().find(|(name, _)| given == Path::new(name));
    found.map(|(_, text)| *text).ok_or_else(|| {
        let names: Vec<&str> = BUILT_IN.iter().map(|(name, _)| *name).collect();
        let (given, names) = (given.display(), names.join(", "));
        UsageError(format!("mapping {given} is neither a file nor built in: name a file, or one of {names}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shipped_mapping_is_built_in_under_its_name() {
        let dir = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../mappings")).expect("listed");
        let paths = dir.map(|entry| entry.expect("listed").path());
        let files: Vec<_> = paths.filter(|path| path.extension().is_some_and(|end| end == "toml")).collect();
        assert_eq!(files.len(), BUILT_IN.len());
        for file in files {
            let name = Path::new(file.file_stem().expect("a name"));
            assert_eq!(text_of(name).expect("built in"), std::fs::read_to_string(&file).expect("read"));
            read(name).expect("it is valid");
        }
    }
}
