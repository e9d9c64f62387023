//! `muniment mapping`.

use std::path::Path;

use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use muniment_io::console;
use muniment_log_parser::built_in::{self, BUILT_IN};

use crate::exit::Exit;

/// The placeholder provider that mappings use when a log names none.
const EXAMPLE_PROVIDER: &str = "org:example";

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
    console::result(built_in::text_of(Path::new(name))?.trim_end())?;
    Ok(Exit::Ok)
}

/// Warns that a built-in mapping's placeholder would be recorded as the provider.
pub(crate) fn warn_of_placeholder(given: &Path) -> anyhow::Result<()> {
    if built_in::is_name(given) && built_in::text_of(given)?.contains(EXAMPLE_PROVIDER) {
        let name = given.display();
        console::note(format_args!(
            "the built-in mapping {name} records {EXAMPLE_PROVIDER} as the provider. To name your own, edit a copy: \
             muniment mapping show {name} > {name}.toml"
        ))?;
    }
    Ok(())
}
