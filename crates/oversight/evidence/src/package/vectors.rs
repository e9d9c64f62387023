//! `tests/vectors/meaning.json`, which the offline verifier's TypeScript must also pass.

use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::v1::Record;
use muniment_core::{
    Blind, BureauNumber, Flag, Hash, LeafIndex, RulesVersion, Stub, UnixMillis, Verdict, record,
};
use muniment_proto::FILE_DESCRIPTOR_SET;
use muniment_reader::Corrections;
use muniment_reader::act::{Act, Consent};
use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage};
use serde_json::{Value, json};

use super::follow_up::FollowUp;
use super::licences::LicenceDecisions;

fn record_of(json: &Value) -> Record {
    let pool = DescriptorPool::decode(FILE_DESCRIPTOR_SET).unwrap();
    let descriptor = pool.get_message_by_name("muniment.v1.Record").unwrap();
    DynamicMessage::deserialize(descriptor, json).unwrap().transcode_to().unwrap()
}

fn found(leaf: u64, vector: &Value, accepted_at: UnixMillis) -> LedgerRecord {
    let record = record_of(&vector["record"]);
    let accepted_at = vector["accepted_at_ms"].as_u64().map_or(accepted_at, UnixMillis);
    let is_raised =
        |flag: &Flag| vector["flags"].as_array().is_some_and(|all| all.contains(&json!(flag.code())));

    let stub = Stub {
        kind: record::kind(&record).unwrap().number(),
        rules: RulesVersion::NEWEST,
        class: muniment_core::RetentionClass::Permanent,
        historic: false,
        confidential: false,
        imprecise: false,
        submitter: BureauNumber(record.submitter),
        accepted_at,
        verdict: Flag::ALL.iter().copied().filter(is_raised).fold(Verdict::NONE, Verdict::with),
        occurred_at: UnixMillis(record.occurred_at.unwrap_or_default().from_ms),
        content: Hash([0; 32]),
    };
    LedgerRecord {
        leaf: LeafIndex(leaf),
        stub,
        content: Content::Open { blind: Blind([0; 16]), record: record.encode_to_vec() },
        record: Some(record),
        record_digest: Hash([0; 32]),
        included_in: None,
    }
}

#[test]
fn the_shared_vectors_hold() {
    let vectors: Value =
        serde_json::from_str(include_str!("../../../../../tests/vectors/meaning.json")).unwrap();
    let accepted_at = UnixMillis(vectors["accepted_at_ms"].as_u64().unwrap());

    for case in vectors["cases"].as_array().unwrap() {
        let leaves = case["leaves"].as_array().unwrap();
        let records: Vec<_> =
            (0..).zip(leaves).map(|(leaf, vector)| found(leaf, vector, accepted_at)).collect();

        let mut corrections = Corrections::default();
        let mut follow_up = FollowUp::default();
        let mut licences = LicenceDecisions::default();
        for (position, found) in records.iter().enumerate() {
            let submitter_of = |leaf| {
                let earlier = records[..position].iter().find(|earlier| earlier.leaf == leaf);
                earlier.map(|earlier| earlier.stub.submitter)
            };
            corrections.add(found);
            licences.add(found.leaf, &found.stub, found.record.as_ref().unwrap());
            follow_up.add(found.leaf, &found.stub, found.record.as_ref().unwrap(), submitter_of);
        }
        for found in &records {
            corrections.add_target(found);
        }

        for (found, vector) in records.iter().zip(leaves) {
            let what = format!("{}, leaf {}", case["what"], found.leaf);
            let stated = found.record.as_ref().unwrap();
            let in_effect = corrections.in_effect(found).into_owned().record.unwrap();
            assert_eq!(in_effect, record_of(vector.get("in_effect").unwrap_or(&vector["record"])), "{what}");

            assert_eq!(json!(Act::of(&found.stub, &in_effect)), vector["act"], "{what}");
            assert_eq!(json!(Consent::of(&found.stub, stated, &in_effect)), vector["consent"], "{what}");

            let used = licences.of_use(found.leaf, &found.stub, &in_effect, |one, other| one == other);
            let covered_by = used.and_then(|used| used.covered_by).map(|renewal| renewal.0);
            assert_eq!(json!(covered_by), vector["covered_by"], "{what}");

            let beside = |(leaf, _): (LeafIndex, _)| {
                let mut all = corrections.of(found).map(|correction| correction.leaf);
                let uncovered = all.find(|correction| !follow_up.covers(leaf, *correction));
                json!({"leaf": leaf.0, "uncovered": uncovered.map(|correction| correction.0)})
            };
            let follow_ups: Value =
                follow_up.about(found.leaf, &found.stub).into_iter().map(beside).collect();
            assert_eq!(&follow_ups, vector.get("follow_ups").unwrap_or(&json!([])), "{what}");
        }
    }
}
