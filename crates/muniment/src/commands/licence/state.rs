//! A licence's present state, in words.

use std::collections::BTreeSet;

use muniment_client::Client;
use muniment_io::console;
use muniment_sharing::licence::{Licence, LicenceState, Terms, stated};

use crate::commands::sharing::{Lines, open, words};
use crate::exit::Exit;
use crate::failure;
use crate::rows::print_lines;

/// Issuers and numbers, as records spell them. Several issuers can use one number.
pub(super) type Names = BTreeSet<(String, String)>;

pub(super) async fn print(client: &Client, names: &Names) -> anyhow::Result<()> {
    match Box::pin(states(client, names)).await {
        Ok(lines) => print_lines(&lines),
        Err(error) if Exit::of(&error) == Exit::Tampered => Err(error),
        // The history needs fewer calls and rights, so it is still shown.
        Err(error) => {
            Ok(console::note(format_args!("cannot tell the present state: {}", failure::message(&error)))?)
        }
    }
}

async fn states(client: &Client, names: &Names) -> anyhow::Result<Lines> {
    let sharing = open(client, false).await?;
    let distinct: BTreeSet<_> = names
        .iter()
        .map(|(issuer, number)| (sharing.parties.names_of(issuer).first().unwrap_or(issuer), number))
        .collect();

    let mut lines = Lines::new();
    for (issuer, number) in distinct {
        let LicenceState { checked, terms } =
            sharing.licence_state(issuer, std::slice::from_ref(number)).await?;

        lines.push(("state", checked.state.to_string()));
        lines.push(("licence", number.clone()));
        lines.push(("issuer", sharing.label(issuer)));
        if !checked.has_owner {
            lines.push((
                "note",
                "no bureau owns this name, so its licences are unknown until it is on a party list"
                    .to_owned(),
            ));
        }

        match terms {
            Terms::None => {}
            Terms::Withheld => {
                lines.push(("terms", "your bureau cannot see them, nor any scheduled change".to_owned()));
            }
            Terms::Readable(licence) => lines.extend(term_lines(&licence)),
        }
        lines.push(("", String::new()));
    }
    Ok(lines)
}

fn term_lines(licence: &Licence) -> Lines {
    let mut lines = Lines::new();

    for term in licence.terms() {
        let name = if lines.is_empty() { "term" } else { "next term" };
        lines.push((name, words::period(Some(stated(&term.valid)))));
        lines.push(("type", term.r#type.clone()));
        lines.push(("holders", term.holders.len().to_string()));
        lines.push(("consent", consent(term.consent_required)));

        lines.extend(
            licence.suspensions(term).map(|period| ("suspended", words::period(Some(stated(period))))),
        );
        lines.extend(term.revoked_from.map(|from| ("revoked", format!("from {}", words::start(from.0)))));
    }
    lines
}

pub(super) fn consent(is_required: bool) -> String {
    if is_required { "required for each use" } else { "not required" }.to_owned()
}
