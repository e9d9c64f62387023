//! Prints a command's result as text or as JSON.

use clap::{Args, ValueEnum};
use serde::Serialize;
use serde_json::Value;

use crate::print_line;

/// The option `-o`, which has the same values as in `muniment`.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Output {
    /// Output format: table for human-readable text, or json.
    #[arg(short, long, global = true, value_enum, value_name = "FORMAT", default_value_t = Format::Table)]
    output: Format,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    Table,
    Json,
}

/// A command's result in both formats.
pub(crate) struct Outcome {
    pub(crate) text: String,
    pub(crate) json: Value,
}

impl Outcome {
    /// A result whose JSON has `fields`, sorted by name.
    pub(crate) fn new(text: String, fields: impl Serialize) -> Self {
        Self { text, json: serde_json::to_value(fields).expect("the keys are strings") }
    }

    /// A result whose text tells the operator what to do next. The JSON adds it to `fields` as `message`.
    /// Pass `()` if there are no other fields.
    pub(crate) fn with_message(text: String, fields: impl Serialize) -> Self {
        let mut outcome = Self::new(text, fields);
        outcome.json["message"] = Value::from(outcome.text.as_str());
        outcome
    }
}

impl Output {
    pub(crate) fn is_json(self) -> bool {
        self.output == Format::Json
    }

    /// Prints one JSON document, or the text unless it is empty.
    pub(crate) fn print(self, Outcome { text, json }: Outcome) -> anyhow::Result<()> {
        match self.output {
            Format::Json => print_line(&format!("{json:#}")),
            Format::Table if text.is_empty() => Ok(()),
            Format::Table => print_line(&text),
        }
    }
}
