//! Writing to a development ledger from within its own process.

use anyhow::bail;
use muniment_core::record::{self, NewRecord};
use muniment_core::v1::Record;
use muniment_core::{Blind, LeafIndex, RequestId};
use muniment_ledger::Outcome;
use muniment_raft::{Environment as _, Handle, Submission, SystemEnvironment, Wait};

use crate::secrets;

/// Appends records through their submitter's member, and returns their leaves.
pub(super) async fn submit(
    member: &Handle<SystemEnvironment>,
    records: &[Record],
) -> anyhow::Result<Vec<LeafIndex>> {
    let new = |record| {
        let blind = secrets::random()?;
        anyhow::Ok(NewRecord {
            blind: Blind(std::array::from_fn(|at| blind[at])),
            bytes: record::encode(record)?.into(),
        })
    };
    let (records, random) = (records.iter().map(new).collect::<Result<_, _>>()?, secrets::random()?);
    let request_id = RequestId::new(SystemEnvironment.now(), std::array::from_fn(|at| random[at]));
    let submitted = member.submit_local(Submission { request_id, records, wait: Wait::Cosigned }).await?;
    let leaf = |outcome| match outcome {
        Outcome::Appended { leaf, .. } => Ok(leaf),
        other => bail!("a record was not appended: {other:?}"),
    };
    submitted.outcomes.into_iter().map(leaf).collect()
}
