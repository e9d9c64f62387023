//! The names for which a bureau stands in a search.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::parties::Entry;
use muniment_core::terms::{Field, terms_of};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Question, Side};
use muniment_core::{BureauNumber, Kind, record};
use muniment_io::UsageError;
use serde::Serialize;

use crate::corrections::spelled;
use crate::reads::{days, earliest_acceptance, of_kinds};
use crate::{Parties, Result, Source};

/// The exact names that stand for a bureau as provider or consumer.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct BureauNames {
    /// Its own names, those on its party list, and those under its prefixes that occur in the period.
    pub(super) names: Vec<String>,
    /// The prefixes on its party list.
    pub(super) prefixes: Vec<String>,
    /// With prefixes, later leaves than this tree size may have further names.
    pub(super) tree_size: Option<u64>,
}

impl BureauNames {
    /// Finds the names. Prefixes have no index, so for those it scans the period of `within`, and only takes
    /// its times, kinds, flags and submitters into account.
    ///
    /// # Errors
    /// If a call fails, or a prefix needs a period that has a start.
    pub async fn read(
        source: &dyn Source,
        parties: &Parties,
        (bureau, side): (BureauNumber, Side),
        within: &Question,
    ) -> Result<Self> {
        let Some(known) = parties.of(bureau) else { return Ok(Self::default()) };
        let (prefixes, listed): (Vec<_>, Vec<_>) = known
            .parties
            .iter()
            .map(|word| word.code.clone())
            .partition(|entry| Entry(entry).prefix().is_some());
        let names = [known.own_names.clone(), listed].concat();

        let Some(prefix) = prefixes.first() else { return Ok(Self { names, prefixes, tree_size: None }) };
        if within.occurred.or(within.accepted).is_none_or(|period| period.from_ms == 0) {
            let why = format!(
                "the bureau's party list has the prefix {prefix}, which is found by reading a whole period: add --since"
            );
            return Err(UsageError(why).into());
        }

        let field = if side == Side::Consumer { Field::Consumer } else { Field::Provider };
        let mut found_names = BTreeSet::new();
        let mut visit = |found: &LedgerRecord| {
            let Some(record) = &found.record else { return Ok(()) };
            let terms = record::kind(record).map(|kind| terms_of(record, kind)).unwrap_or_default();
            let stated = terms
                .iter()
                .filter(|term| term.field == field)
                .map(|term| String::from_utf8_lossy(term.value()).into_owned());

            let corrected = if let Some(Body::Corrected(correction)) = &record.body {
                Some(spelled("provider", &correction.value))
            } else {
                None
            };

            let is_covered = |name: &String| {
                prefixes.iter().any(|entry| Entry(entry).covers(name))
                    && (known.is_suspended || parties.owner(name) == Some(bureau))
            };
            found_names.extend(
                stated
                    .chain(corrected)
                    .filter(|name| muniment_core::identifier::Identifier::parse(name).is_ok())
                    .filter(is_covered),
            );
            Ok(())
        };

        let occurred = within
            .occurred
            .and_then(|period| days(period.from_ms, if period.to_ms == 0 { u64::MAX } else { period.to_ms }));
        let Question { flags_any, kinds, submitters, accepted, .. } = within.clone();
        let basis = source
            .scan(
                Question { flags_any, kinds, submitters, accepted, occurred, ..Question::default() },
                &mut visit,
            )
            .await?;

        let accepted = Some(muniment_core::v1::Period { from_ms: earliest_acceptance(within), to_ms: 0 });
        source.scan(Question { accepted, ..of_kinds(&[Kind::Corrected]) }, &mut visit).await?;

        found_names.retain(|name| !names.contains(name));
        Ok(Self {
            names: names.into_iter().chain(found_names).collect(),
            prefixes,
            tree_size: basis.end.map(|end| end.0),
        })
    }
}
