//! `muniment licence permit`: records a licence's use before it is relied on, if the licence is valid.

use clap::Args;
use muniment_client::Client;
use muniment_core::spelling;
use muniment_core::v1::LicenceUsed;
use muniment_reader::search::Spellings;

use super::{CheckArguments, Mode, check};
use crate::commands::licence::sought_number;
use crate::commands::licence::unquoted::Unquoted;
use crate::commands::{permit, query};
use crate::exit::Exit;
use crate::options::OutputFormat;

#[derive(Debug, Args)]
pub(crate) struct PermitArguments {
    /// The licence's number, such as F-17, or its full SCHEME:VALUE.
    #[arg(value_name = "LICENCE", value_parser = Unquoted(sought_number))]
    licence: Spellings,
    /// Its issuer, as SCHEME:VALUE, a bureau's name or a party's title.
    #[arg(long, value_name = "CODE")]
    issuer: String,
    /// System that relies on the licence, as SCHEME:VALUE.
    #[arg(long, value_name = "CODE", value_parser = spelling::identifier)]
    system: String,
    /// Salted digest of the holder's consent, in hexadecimal or base64.
    #[arg(long, value_name = "DIGEST", value_parser = query::digest)]
    consent: Option<[u8; 32]>,
    /// Party that relies on the licence, as SCHEME:VALUE or a bureau's name. Default: your bureau.
    #[arg(long, value_name = "CODE")]
    relying: Option<String>,
    /// Matter that the licence serves.
    #[arg(long, value_name = "CODE")]
    matter: Option<String>,
    /// How the licence is used.
    #[arg(long, value_enum, default_value_t = Mode::Shown)]
    mode: Mode,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(in crate::commands) async fn run(client: &Client, arguments: PermitArguments) -> anyhow::Result<Exit> {
    let PermitArguments { licence, issuer, system, consent, relying, matter, mode, output } = arguments;
    let system = Some(system);
    let arguments = CheckArguments {
        licence,
        issuer,
        at: None,
        consent,
        record: true,
        system,
        relying,
        matter,
        mode,
        receipt: None,
        output,
    };

    // The check finds the spellings under which the licence was issued.
    let (checked, relying) = Box::pin(check(client, &arguments)).await?;
    let named = LicenceUsed { licence: checked.number, issuer: checked.issuer, ..LicenceUsed::default() };

    permit::request(client, arguments.planned(named, &relying), output).await
}
