//! Counts the uses that each grantor or issuer covered afterwards, so that no misuse is legalised unseen.

use std::collections::BTreeMap;

use muniment_core::BureauNumber;
use muniment_reader::Bureaus;
use muniment_reader::words::delay;
use serde::Serialize;

use super::{Section, Table, is_counted};
use crate::finding::Finding;
use crate::sum::{Sign, Sum};
use crate::{packed, summed};

#[derive(Clone, Copy, Debug, Default, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(super) struct Late {
    pub(super) findings: usize,
    pub(super) delay_max_ms: u64,
}

packed!(Late { findings, delay_max_ms });

impl Sum for Late {
    fn merge(&mut self, other: Self, sign: Sign) {
        self.findings.merge(other.findings, sign);
        self.delay_max_ms = self.delay_max_ms.max(other.delay_max_ms);
    }

    fn is_zero(&self) -> bool {
        self.findings == 0
    }
}

#[derive(Debug, Default)]
pub(super) struct Paperwork(BTreeMap<u32, Late>);

summed!(Paperwork { 0 });

impl Paperwork {
    /// The paperwork was late whatever people have decided about the use.
    pub(super) fn add(&mut self, finding: &Finding) {
        let Some(paperwork) = finding.delayed_paperwork().filter(|_| is_counted(finding)) else { return };

        let late = Late { findings: 1, delay_max_ms: paperwork.delay_ms };
        self.0.entry(paperwork.bureau).or_default().merge(late, Sign::Plus);
    }

    pub(super) fn of(&self, bureau: Option<u32>) -> Late {
        bureau.and_then(|bureau| self.0.get(&bureau)).copied().unwrap_or_default()
    }

    pub(super) fn json(&self, bureaus: &Bureaus) -> Vec<LateBureauJson> {
        let rows = self.0.iter().map(|(&bureau, &late)| LateBureauJson {
            bureau,
            bureau_name: bureaus.name(BureauNumber(bureau)),
            late,
        });
        rows.collect()
    }

    pub(super) fn section(&self, bureaus: &Bureaus) -> Section {
        let rows = self.0.iter().map(|(bureau, late)| {
            vec![bureaus.name(BureauNumber(*bureau)), late.findings.to_string(), delay(late.delay_max_ms)]
        });

        Section {
            title: "Late paperwork: uses that a grantor or issuer covered afterwards.",
            table: Table { columns: vec!["bureau", "findings", "longest_delay"], rows: rows.collect() },
            keys: 1,
        }
    }

    pub(super) fn in_words(&self, bureaus: &Bureaus) -> impl Iterator<Item = String> {
        self.0.iter().map(|(bureau, late)| {
            let name = bureaus.label(*bureau);
            let longest = delay(late.delay_max_ms);
            format!("late paperwork by {name}: {} covered afterwards; longest delay {longest}", late.findings)
        })
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(super) struct LateBureauJson {
    bureau: u32,
    bureau_name: String,
    #[serde(flatten)]
    late: Late,
}
