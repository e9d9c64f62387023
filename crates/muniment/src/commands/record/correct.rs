//! `muniment record correct`.

use clap::Args;
use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_sharing::correction::{Correction, Request};
use muniment_sharing::typed::one_line;

use crate::commands::access::claimed_time;
use crate::commands::sharing::{Writing, open};
use crate::commands::view;
use crate::exit::Exit;
use muniment_reader::time_input::{validity_end, validity_start};

#[derive(Debug, Args)]
pub(crate) struct CorrectArguments {
    /// Leaf index of the wrong record.
    #[arg(value_name = "LEAF")]
    leaf: u64,
    /// The field, as `muniment record get` names it, such as rows, consumer, data-set or occurred-at.
    #[arg(value_name = "FIELD")]
    field: String,
    /// The right value, or all values of a list. Names may be plain, and times local. '' removes the value.
    ///
    /// For authorisation, `auto` finds the grant, and `none` cites none.
    #[arg(value_name = "VALUE", required = true)]
    values: Vec<String>,
    /// Why the record was wrong.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    reason: Option<String>,
    /// Accept a full SCHEME:VALUE that is on no party list, or whose catalogue entry is withheld.
    #[arg(long)]
    unlisted: bool,
    /// For occurred-at: take the value as the start of a span that is as long as the recorded one.
    #[arg(long)]
    keep_length: bool,
    #[command(flatten)]
    writing: Writing,
}

pub(super) async fn correct(client: &Client, arguments: CorrectArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, arguments.unlisted).await?;
    let request = Request {
        leaf: LeafIndex(arguments.leaf),
        field: arguments.field,
        values: arguments.values,
        reason: arguments.reason.unwrap_or_default(),
        read_start: validity_start,
        read_end: validity_end,
        read_span: claimed_time,
        keeps_length: arguments.keep_length,
    };
    let Correction { draft, original, field, old_value, new_value } =
        Box::pin(sharing.correct(&request)).await?;

    let kind = view::kind_name(original.stub.kind);
    let about = view::about(&original, &sharing.bureaus);
    let lines = vec![
        ("corrects", format!("leaf {}, {kind}: {about}", original.leaf)),
        ("field", field),
        ("old value", old_value),
        ("new value", new_value),
    ];
    arguments.writing.write(&sharing, "correction", draft, lines).await
}
