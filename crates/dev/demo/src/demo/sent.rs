//! Rereads the source to find which records must be in the ledger, without relying on the import's counts.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, LedgerId, UnixMillis};
use muniment_io::now;
use muniment_log_parser::{Import, IntakeError, Mapping, Rows};
use muniment_synthetic::generator::Case;

use super::figures::Expected;
use super::scenario::{Source, importer, mapping, stream, traffic};

/// The contents of the source.
pub(super) struct Sent {
    /// The number of rows in the files, or of synthetic accesses.
    pub(super) rows: u64,
    pub(super) bad_rows: u64,
    /// The records that must be in the ledger.
    pub(super) expected: Vec<Expected>,
}

pub(super) fn sent(source: &Source, ledger_id: LedgerId) -> anyhow::Result<Sent> {
    match source {
        Source::Files { inputs, mapping } => sent_files(inputs, mapping.as_deref(), ledger_id),
        Source::Generated { seed, until_ms } => Ok(sent_traffic(*seed, UnixMillis(*until_ms), ledger_id)),
    }
}

/// Placeholder leaves for the names that a mapping cites. They do not affect which rows are valid.
pub(super) fn any_citations(mapping: &Mapping) -> BTreeMap<String, LeafIndex> {
    mapping.citations().into_iter().map(|name| (name.to_owned(), LeafIndex(0))).collect()
}

fn sent_files(inputs: &[PathBuf], mapping_file: Option<&Path>, ledger_id: LedgerId) -> anyhow::Result<Sent> {
    let mapping = mapping(mapping_file)?;
    let mut sent = Sent { rows: 0, bad_rows: 0, expected: Vec::new() };

    for (position, input) in inputs.iter().enumerate() {
        let submitter = importer(position);
        let citations = any_citations(&mapping);
        let rows = Rows::open(input, &mapping, Import::new(ledger_id, submitter, citations, now))?;
        let stream = stream(position);

        for row in rows {
            sent.rows += 1;
            match row {
                Ok(row) => {
                    let place = (submitter, stream.clone(), row.number - 1);
                    sent.expected.push(Expected { position: place, exchange: None, verdict: None });
                }
                Err(IntakeError::Row(_)) => sent.bad_rows += 1,
                Err(IntakeError::File(error)) => return Err(error.into()),
            }
        }
    }

    Ok(sent)
}

fn sent_traffic(seed: u64, until: UnixMillis, ledger_id: LedgerId) -> Sent {
    let traffic = traffic(ledger_id, seed, until);
    let injected: BTreeMap<_, _> = traffic
        .injected()
        .iter()
        .map(|injected| {
            let key = (injected.stream.clone(), injected.sequence, injected.exchange.clone());
            (key, injected.violation.verdict())
        })
        .collect();

    let mut expected = Vec::new();
    for submission in traffic.accesses(&[]) {
        let (Some(Body::AccessExecuted(access)), Some(stream)) =
            (submission.record.body, submission.record.stream)
        else {
            continue;
        };

        let key = (stream.id, stream.sequence, access.exchange);
        let verdict = injected.get(&key).copied().unwrap_or_default();
        let (stream, sequence, exchange) = key;
        let place = (submission.bureau, stream, sequence);
        expected.push(Expected { position: place, exchange: Some(exchange), verdict: Some(verdict) });
    }

    for Case { submission, verdict } in traffic.cases(&[]) {
        let stream = submission.record.stream.unwrap_or_default();
        let place = (submission.bureau, stream.id, stream.sequence);
        expected.push(Expected { position: place, exchange: None, verdict: Some(verdict) });
    }

    let rows = u64::try_from(expected.len()).unwrap_or(u64::MAX);
    Sent { rows, bad_rows: 0, expected }
}
