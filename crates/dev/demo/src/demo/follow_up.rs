//! The end of scene 3: Hefei explains its flagged use, and Wuhu, as a supervisor, decides a case about it.

use anyhow::{Context as _, ensure};
use muniment_client::Client;
use muniment_core::follow_up::{Answer, CaseGround, FindingType, ReplyNote};
use muniment_core::v1::record::Body;
use muniment_core::v1::{BureauUpdated, CaseClosed, Leaf, Record, Role, Time};
use muniment_core::{LeafIndex, UnixMillis, v1};
use muniment_findings::{CaseState, Evaluator, Reason, View};
use muniment_io::now;
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use muniment_reader::{Ledger, Proof, Source as _};

use super::format_time;
use super::stage::Stage;

const HEFEI: usize = 0;
const BOZHOU: usize = 1;
const WUHU: usize = 2;
const ANSWER_WITHIN_MS: u64 = 14 * 24 * 60 * 60 * 1000;
const EXPLANATION: &str = "The court's counter had cached the grant";
const REMEDY: &str = "The counter now asks the ledger each time";

/// Fails unless Hefei reads the case and its outcome, and Bozhou only the reply to the record.
pub(super) async fn follow(stage: &mut Stage, used: LeafIndex) -> anyhow::Result<()> {
    ensure_reason(stage, used, None).await?;

    let kind = FindingType::OutsideGrant;
    let reply = |answer, text: &str| ReplyNote { answer, is_for_all: false, kind, text: text.to_owned() };
    let explanation = reply(Answer::Explain, EXPLANATION).about(used);
    let leaf = write(stage, HEFEI, explanation).await.context("explain the use")?;
    stage.narrator.say(format_args!("leaf {leaf}: Hefei explains the use"))?;
    ensure_reason(stage, used, Some(Reason::Explained)).await?;

    appoint(stage).await.context("make Wuhu a supervisor")?;
    let bureau = stage.processes.bureau(HEFEI);
    let answer_by = UnixMillis(now().0 + ANSWER_WITHIN_MS);
    let ground =
        CaseGround { bureau, kind, answer_by, text: "A licence was checked after the revocation".to_owned() };
    let case = write(stage, WUHU, ground.about(vec![used.0])).await.context("open the case")?;
    stage.narrator.say(format_args!(
        "leaf {case}: Wuhu, which a majority has made a supervisor, opens a case; the reply is due by {}",
        format_time(answer_by.0)
    ))?;

    let acceptance = reply(Answer::Accept, REMEDY).about(case);
    let leaf = write(stage, HEFEI, acceptance).await.context("answer the case")?;
    stage.narrator.say(format_args!("leaf {leaf}: Hefei accepts the case"))?;

    let finding = "One check, and the cause is fixed".to_owned();
    let closed =
        CaseClosed { case: Some(Leaf { index: case.0 }), result: v1::Result::Upheld.into(), finding };
    let leaf = write(stage, WUHU, Body::CaseClosed(closed)).await.context("close the case")?;
    ensure_reason(stage, used, Some(Reason::Upheld)).await?;
    stage.narrator.say(format_args!("leaf {leaf}: Wuhu upholds it. Beside leaf {used}, Hefei now reads:"))?;

    let (accused, lines) = Box::pin(view(&stage.client(HEFEI)?, used)).await?;
    lines.iter().try_for_each(|line| stage.narrator.say(format_args!("  {line}")))?;
    let (grantor, _) = Box::pin(view(&stage.client(BOZHOU)?, used)).await?;
    let seen =
        [accused, grantor].map(|shown| (shown.replies.len(), shown.cases.first().map(|case| case.state)));
    ensure!(
        seen == [(2, Some(CaseState::Closed)), (1, None)],
        "Hefei and Bozhou read these replies and cases: {seen:?}"
    );

    stage.narrator.tell(format_args!("Hefei explains: \"{EXPLANATION}.\""))?;
    stage.narrator.tell("Wuhu, the supervisor, opens a case.")?;
    stage.narrator.tell(format_args!("Hefei admits the fault: \"{REMEDY}.\""))?;
    stage.narrator.tell("Wuhu decides that it was a misuse. Only people can establish that.")
}

/// Fails unless Hefei reads one finding about a use, with this reason for its state. An open one has none.
pub(super) async fn ensure_reason(
    stage: &Stage,
    used: LeafIndex,
    reason: Option<Reason>,
) -> anyhow::Result<()> {
    let (view, lines) = Box::pin(view(&stage.client(HEFEI)?, used)).await?;

    let is_expected = matches!(&view.findings[..], [finding] if finding.reason() == reason);
    ensure!(is_expected, "leaf {used} has unexpected findings: {lines:?}");
    Ok(())
}

async fn write(stage: &Stage, bureau: usize, body: Body) -> anyhow::Result<LeafIndex> {
    let record = stage.record(bureau, "system:audit-desk", now(), body);
    Ok(stage.submit(bureau, record, Level::Cosigned).await?.0.leaf)
}

async fn appoint(stage: &Stage) -> anyhow::Result<()> {
    let founder = &stage.processes.founding.founders[WUHU];
    let number = founder.number.0;
    let name = stage.name(WUHU);
    let region = founder.region.clone();
    let updated = BureauUpdated {
        number,
        name,
        region,
        roles: vec![Role::Supervisor.into()],
        ..BureauUpdated::default()
    };

    for member in [HEFEI, BOZHOU] {
        let client = Client::new(&stage.processes.client_options(member, &[member], "admin"))?;
        let body = Some(Body::BureauUpdated(updated.clone()));
        let record =
            client.prepare(Record { body, occurred_at: Some(Time::at(now())), ..Record::default() })?;
        client.submit(&record, Level::Committed).await?;
    }

    Ok(())
}

/// A record's view for one bureau, also in words.
async fn view(client: &Client, leaf: LeafIndex) -> anyhow::Result<(View, Vec<String>)> {
    let ledger = Ledger { client, freshness: Freshness::Linearizable, proof: Proof::Quorum };
    let mut evaluator = Evaluator::open(&ledger, UnixMillis(0)).await?;
    let view = evaluator.views(&[ledger.get(leaf).await?]).await?.pop().context("a record has a view")?;
    let lines = view.in_words(&evaluator.bureaus);
    Ok((view, lines))
}
