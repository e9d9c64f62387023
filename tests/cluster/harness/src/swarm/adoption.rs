//! Has a ledger that was founded with the previous rules adopt the newest, while clients write and faults are injected.

use std::time::Duration;

use muniment_core::v1::record::Body;
use muniment_core::v1::{MemberCapabilities, Record, RuleSetAdopted, Time};
use muniment_core::{NodeId, RulesVersion, record};

use crate::random::Random;
use crate::swarm::machine::sleep;
use crate::swarm::workload::{Sender, client_time, make};

/// After a random part of `within`, every bureau does what `muniment cluster upgrade` does.
pub(crate) async fn run(sender: Sender, mut random: Random, within: Duration) {
    let within_ms = u64::try_from(within.as_millis()).unwrap_or(u64::MAX);
    sleep(Duration::from_millis(random.below(within_ms))).await;

    let rules = RulesVersion::NEWEST.0.into();
    let founders = &sender.cluster.bureaus.founding.founders;

    for founder in founders {
        let known = MemberCapabilities { node_id: founder.node_id.0, rules_max: rules, build: String::new() };
        submit(&sender, &mut random, founder.node_id, Body::MemberCapabilities(known)).await;
    }
    for founder in founders {
        submit(&sender, &mut random, founder.node_id, Body::RuleSetAdopted(RuleSetAdopted { rules })).await;
    }
}

async fn submit(sender: &Sender, random: &mut Random, node: NodeId, body: Body) {
    let bureaus = &sender.cluster.bureaus;
    let bureau = bureaus.bureau_of(node);
    let record = Record {
        schema_version: record::SCHEMA_VERSION,
        ledger_id: bureaus.founding.ledger_id().0.to_vec(),
        submitter: bureau.0,
        occurred_at: Some(Time::at(client_time())),
        body: Some(body),
        ..Record::default()
    };

    let id = make(sender, random, bureau, vec![record]);
    sender.send_with_retries(id, bureau).await;
}
