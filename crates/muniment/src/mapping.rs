//! `muniment mapping`.

use std::path::Path;

use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use muniment_console::{Exit, console, mappings};
use muniment_intake::BUILT_IN;

/// Commands of `muniment mapping`.
#[derive(Debug, Subcommand)]
pub(crate) enum MappingCommand {
    /// Print a built-in mapping, to save and edit it.
    Show {
        /// The mapping's name.
        #[arg(value_parser = PossibleValuesParser::new(BUILT_IN.iter().map(|(name, _)| *name)))]
        name: String,
    },
}

pub(crate) fn run(MappingCommand::Show { name }: &MappingCommand) -> anyhow::Result<Exit> {
    console::result(mappings::text_of(Path::new(name))?.trim_end())?;
    Ok(Exit::Ok)
}
