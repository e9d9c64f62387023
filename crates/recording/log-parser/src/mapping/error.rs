//! Errors in a mapping file.

use std::io;

use thiserror::Error;

/// Why a mapping file can't be used. Nothing was read from any data file.
#[derive(Debug, Error)]
pub enum MappingError {
    /// The file can't be read.
    #[error("mapping file {file}: can't be read: {source}")]
    Unreadable {
        /// Name of the file.
        file: String,
        /// The operating system's error.
        source: io::Error,
    },
    /// There is neither a file nor a built-in mapping of that name.
    #[error("mapping {given} is neither a file nor built in: name a file, or one of {names}")]
    Unknown {
        /// The name.
        given: String,
        /// The names of the built-in mappings.
        names: String,
    },
    /// The file's content is invalid.
    #[error("mapping file {file}, line {line}: {fault}")]
    Faulty {
        /// Name of the file.
        file: String,
        /// Line, from 1.
        line: usize,
        /// What is wrong there.
        fault: MappingFault,
    },
}

/// What is wrong at a line of a mapping file.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum MappingFault {
    /// The file is not valid TOML, or a regular expression is invalid.
    #[error("{0}")]
    Syntax(String),
    /// A key is not allowed here.
    #[error("unknown key `{key}`; known here: {known}")]
    UnknownKey {
        /// The key.
        key: String,
        /// The keys that are known at this place.
        known: String,
    },
    /// A required key is missing.
    #[error("`{key}` is missing")]
    MissingKey {
        /// The key.
        key: &'static str,
    },
    /// A value has the wrong type.
    #[error("`{key}` must be {expected}")]
    WrongType {
        /// The key.
        key: String,
        /// The expected type.
        expected: &'static str,
    },
    /// A value is not one of the allowed names.
    #[error("`{key}` can't be `{value}`; one of: {known}")]
    UnknownName {
        /// The key.
        key: String,
        /// The value.
        value: String,
        /// The values allowed.
        known: String,
    },
    /// Keys of one source that contradict each other.
    #[error("{0}")]
    Contradiction(String),
    /// A template that can't be read.
    #[error("template: {what} at character {column}")]
    Template {
        /// What is wrong.
        what: &'static str,
        /// Character, from 1.
        column: usize,
    },
}
