//! The provider and the grant of a report, which follow from its other values.

use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, DataDelivered, Record};
use muniment_core::{Flag, LeafIndex, Verdict};
use muniment_io::shell::quote;
use muniment_proto::v1::CheckAccessRequest;
use muniment_proto::v1::check_access_request::Access;
use muniment_reader::{Ledger, Proof, Source as _};

use crate::RefusalKind::{Invalid, Unknown};
use crate::access::if_offered;
use crate::{Result, Sharing};

/// The fields by which a grant is chosen.
const DECIDING: &[&str] = &["data_set", "provider", "consumer", "purpose", "items", "occurred_at"];

impl Sharing<'_> {
    /// The grant that `auto` stands for.
    pub(super) async fn automatic_citation(&self, record: &Record) -> Result<LeafIndex> {
        let remedy = "no grant of this data is between the record's provider and consumer: correct those first, \
                      give the number of the grant under which the provider passed it on, or give `none`";
        self.best_grant(record).await?.ok_or_else(|| Unknown.because(remedy))
    }

    /// Says which commands remain once `field` is corrected as in `record`. Each correction is a record of its own.
    pub(super) async fn remaining_steps(&self, leaf: LeafIndex, field: &str, record: &Record) -> Vec<String> {
        if !DECIDING.contains(&field) {
            return Vec::new();
        }

        // A fault in another field must not prevent this correction.
        match if_offered(Box::pin(self.dependent_corrections(leaf, field, record.clone())).await) {
            Ok(steps) => steps.unwrap_or_default(),
            Err(error) => vec![format!("its provider and grant could not be checked: {error}")],
        }
    }

    async fn dependent_corrections(
        &self,
        leaf: LeafIndex,
        field: &str,
        mut record: Record,
    ) -> Result<Vec<String>> {
        let unchanged = record.clone();
        let Some(
            Body::AccessExecuted(AccessExecuted { provider, data_set, authorisation, .. })
            | Body::DataDelivered(DataDelivered { provider, data_set, authorisation, .. }),
        ) = &mut record.body
        else {
            return Ok(Vec::new());
        };

        let cited = authorisation.map(|grant| LeafIndex(grant.index));
        let command = format!("muniment record correct {leaf}");
        let mut best = self.best_grant(&unchanged).await?;
        let mut steps = Vec::new();

        // With a grant, the provider may be passing on another's data.
        if field == "data_set"
            && best.is_none()
            && let Some(listed) = self.default_provider(data_set).await?
            && !self.is_same_party(&listed, provider)
        {
            let option = if self.parties.owner(&listed).is_none() { " --unlisted" } else { "" };
            steps.push(format!(
                "{provider} does not provide {data_set}: also run `{command} provider {}{option}`",
                quote(&listed)
            ));
            *provider = listed;
            best = self.best_grant(&record).await?;
        }

        if best != cited {
            let value = best.map_or_else(|| "none".to_owned(), |grant| grant.to_string());
            steps.push(format!(
                "the citation does not fit the corrected values: also run `{command} authorisation {value}`"
            ));
        }
        Ok(steps)
    }

    /// The grant that covers a report, or else the closest. The cited one stays unless it is worse.
    async fn best_grant(&self, record: &Record) -> Result<Option<LeafIndex>> {
        let (cited, access) = match record.body.clone() {
            Some(Body::AccessExecuted(body)) => (body.authorisation, Access::AccessExecuted(body)),
            Some(Body::DataDelivered(body)) => (body.authorisation, Access::DataDelivered(body)),
            _ => {
                return Err(Invalid.because("`auto` is for accesses and deliveries: give the grant's number"));
            }
        };

        let found = Box::pin(self.client.find_authorisation(record, self.freshness)).await?;
        let Some(cited) = cited else { return Ok(found.leaf) };

        let request = CheckAccessRequest {
            access: Some(access),
            occurred_at: record.occurred_at,
            actor: record.actor.clone(),
            ..CheckAccessRequest::default()
        };
        let ledger = Ledger { client: self.client, freshness: self.freshness, proof: Proof::List };
        let checked = ledger.check(request).await?;

        // The recipient of passed-on data may not read the grant that it cites.
        let Some(checked) = checked else { return Ok(found.leaf.or(Some(LeafIndex(cited.index)))) };
        let verdict = Verdict(checked.verdict.map_or(0, |verdict| verdict.bits));

        // The check counts the report's rows a second time, so its A09 means nothing.
        let tolerated = found.verdict.with(Flag::A09);
        let is_as_good = verdict.flags().all(|flag| tolerated.has(flag));
        Ok(if is_as_good { Some(LeafIndex(cited.index)) } else { found.leaf })
    }
}
