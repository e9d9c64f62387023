//! What differs for the imports of a department, which reads only a part of its bureau's records.
//!
//! Nodes decide which rows it may write. It can read every record that it could have written, so it still
//! recognises each of its own rows, whoever imported it.

use muniment_client::{Client, Error};
use muniment_core::acts_for::import_stream_prefix;
use muniment_core::parties::Entry;
use muniment_core::{BureauNumber, Reason};
use muniment_proto::header::Freshness;
use muniment_reader::Parties;

/// A client with a scoped certificate.
#[derive(Clone)]
pub(crate) struct Department {
    pub(crate) stream_prefix: String,
    /// Differs whenever the names differ under which it reads: its scope, and its part of the party list.
    pub(crate) view: Vec<u8>,
}

impl Department {
    /// `None` for a client that acts for its whole bureau.
    pub(crate) async fn read(client: &Client, bureau: BureauNumber) -> Result<Option<Self>, Error> {
        let Some((name, scope)) = client.department_name().zip(client.acts_for()) else { return Ok(None) };
        let parties = Parties::of_list(client.parties(Freshness::Linearizable).await?);

        let overlaps = |listed: &String| {
            scope.covers(listed) || scope.entries().iter().any(|own| Entry(listed).covers(own))
        };
        let listed = Vec::from_iter(parties.owners.entries_of(bureau).filter(overlaps));

        let view = format!("{}\0{}", scope.encode(), listed.join("\0")).into_bytes();
        Ok(Some(Self { stream_prefix: import_stream_prefix(name), view }))
    }
}

/// Whether a node has refused a record because it is not the department's own. Other rows can still be written.
#[must_use]
pub fn is_out_of_scope(error: &Error) -> bool {
    let Error::Refused(refusal) = error else { return false };
    refusal.report.reason == Reason::NotPermitted
        && refusal.report.message.contains(muniment_core::acts_for::REFUSAL)
}
