//! Scene 1: starts three member processes, each with certificates from its own bureau's CA.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context as _, bail};
use muniment_client::Client;
use muniment_core::Suite;
use muniment_core::v1::record::Body;
use muniment_core::v1::{BureauUpdated, Record, Role, Time};
use muniment_io::now;
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;

use super::stage::Stage;

/// Starts the members and shows who they are. Fails if a member does not respond over mutual TLS, two share a
/// process or a CA, or one bureau alone can adopt a proposal.
pub(super) async fn introduce(stage: &mut Stage) -> anyhow::Result<()> {
    let founding = &stage.processes.founding;
    let line = format!("ledger {} ({}), suite {}", founding.ledger_id(), founding.origin, founding.suite);
    stage.narrator.say(line)?;
    stage.start_all().await?;

    let (mut processes, mut authorities) = (BTreeSet::new(), BTreeSet::new());
    for member in 0..stage.processes.len() {
        let file = stage.processes.bureau_dir(member).join("ca.pem");
        let certificate = fs::read(&file).with_context(|| format!("read {}", file.display()))?;
        let digest = Suite::Sha256.hash(&[&certificate]).to_string();
        let pid = stage.processes.pid(member).context("the member is not running")?;
        let contact = &stage.processes.founding.founders[member].contact;
        let line = format!(
            "{:<7} process {pid}, {}, CA of {} ({}), responds over mutual TLS",
            stage.name(member),
            contact.client_address,
            contact.trust_domain,
            &digest[..12],
        );
        stage.narrator.say(line)?;
        processes.insert(pid);
        authorities.insert(digest);
    }
    let (processes, authorities) = (processes.len(), authorities.len());
    if processes != stage.processes.len() || authorities != stage.processes.len() {
        bail!("{processes} processes and {authorities} CAs of {} members", stage.processes.len());
    }

    let members: Vec<usize> = (0..stage.processes.len()).collect();
    let leader = stage.processes.leader(&members, super::stage::TIMEOUT).await?;
    let line = format!("{processes} processes, {authorities} CAs; {} is the leader", stage.name(leader));
    stage.narrator.say(line)?;
    stage.narrator.tell("Hefei, Bozhou and Wuhu each run their own server, with their own copy.")?;

    appoint(stage).await.context("make Wuhu a supervisor")?;
    stage.narrator.tell("No bureau rules alone: it takes two votes to make Wuhu the supervisor.")
}

/// Shows that a proposal takes effect only once a majority of the members' bureaus have submitted it.
async fn appoint(stage: &mut Stage) -> anyhow::Result<()> {
    const PROPOSER: usize = 0;
    const APPROVER: usize = 1;
    const APPOINTED: usize = 2;

    let founder = &stage.processes.founding.founders[APPOINTED];
    let body = Body::BureauUpdated(BureauUpdated {
        number: founder.number.0,
        name: format!("{} Data Bureau", stage.name(APPOINTED)),
        region: founder.region.clone(),
        level: 2,
        roles: vec![Role::Supervisor.into()],
    });

    for (bureau, takes_effect) in [(PROPOSER, false), (APPROVER, true)] {
        let members: Vec<usize> = (0..stage.processes.len()).collect();
        let client = Client::new(&stage.processes.client_options(bureau, &members, "admin"))?;
        let record =
            Record { body: Some(body.clone()), occurred_at: Some(Time::at(now())), ..Record::default() };
        let submitted = client.submit(&client.prepare(record)?, Level::Committed).await?;
        let leaf = submitted.place.context("the response has no leaf index")?.leaf;

        let known = client.proposals(Freshness::Linearizable).await?;
        let adopted = known.proposals.iter().any(|proposal| proposal.adopted_leaf_index == Some(leaf.0));
        if adopted != takes_effect {
            bail!("leaf {leaf} took effect: {adopted}, expected: {takes_effect}");
        }

        let outcome = if adopted { "in effect" } else { "pending a second approval" };
        let (name, appointed) = (stage.name(bureau), stage.name(APPOINTED));
        stage
            .narrator
            .say(format_args!("leaf {leaf}: {name} votes to make {appointed} a supervisor: {outcome}"))?;
    }

    Ok(())
}
