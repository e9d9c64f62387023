//! Writing to a development ledger from within its own process.

use anyhow::{Context as _, bail};
use muniment_core::record::{self, NewRecord, SCHEMA_VERSION};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time};
use muniment_core::{Blind, LeafIndex, RequestId};
use muniment_raft::{Environment as _, Handle, Submission, SystemEnvironment, Wait};
use muniment_state_machine::Outcome;

use crate::secrets;

/// Submits a proposal's body in the name of a member's bureau.
pub(super) async fn approve(member: &Handle<SystemEnvironment>, body: Body) -> anyhow::Result<()> {
    let roster = member.roster();
    let record = Record {
        schema_version: SCHEMA_VERSION,
        ledger_id: roster.founding().ledger_id().0.to_vec(),
        submitter: roster.node(member.node_id()).context("the member's entry")?.number.0,
        occurred_at: Some(Time::at(SystemEnvironment.now())),
        body: Some(body),
        ..Record::default()
    };
    submit(member, &[record]).await.map(drop)
}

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

    let records = records.iter().map(new).collect::<Result<_, _>>()?;
    let random = secrets::random()?;
    let request_id = RequestId::new(SystemEnvironment.now(), std::array::from_fn(|at| random[at]));
    let submitted = member.submit_local(Submission { request_id, records, wait: Wait::Cosigned }).await?;

    let leaf = |outcome| match outcome {
        Outcome::Appended { leaf, .. } => Ok(leaf),
        other => bail!("a record was not appended: {other:?}"),
    };
    submitted.outcomes.into_iter().map(leaf).collect()
}
