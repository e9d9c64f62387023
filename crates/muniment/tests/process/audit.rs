//! `muniment audit run`, over the network and on data directories.

mod resumed;

use std::fs;
use std::path::Path;
use std::sync::Arc;

use muniment_core::digest::content_digest;
use muniment_core::leaf::leaf_terms_digest;
use muniment_core::{LeafIndex, Stub, Verdict, record};
use muniment_storage::ledger::{
    AppendBatch, AppendLeaf, RecoveryPoint, RecoveryPointMeta, StateDump, View, open, open_closed,
    open_to_read,
};
use muniment_storage::{FileDisk, Identity};
use serde_json::{Value, json};

use crate::bureaus::{Bureaus, FOUNDERS};
use crate::ledger::{json, now_ms};
use crate::muniment::{copy_dir, demo_dir, muniment};
use crate::queries::{audited, report, run};

#[test]
fn a_network_audit_is_complete_for_an_auditor_and_reports_what_others_cannot_recompute() {
    let ledger = audited();
    report(&ledger, "hefei", ("a", now_ms()), &json!({}));
    report(&ledger, "hefei", ("b", now_ms()), &json!({"consumer": "org:other"}));
    run(&ledger, "auditor", "query --exchange b --save answer").expect_code(0);
    let audit = |context| run(&ledger, context, "audit run --answer answer -o json");
    let whole = json(&audit("auditor").expect_code(0));
    assert_eq!([&whole["leaves"], &whole["cosigned"], &whole["verdicts"], &whole["answers"]], [4, 4, 4, 1]);
    assert!(whole["not_recomputed"].to_string().contains("submitters' signatures"));
    let part = json(&audit("bozhou").expect_code(5));
    assert!(part["not_recomputed"][0].as_str().unwrap().contains("from leaf 3 on: it is withheld"), "{part}");
    let running = run(&ledger, "auditor", "audit run --dir hefei/data --founding founding").expect_code(2);
    assert!(running.stderr.contains("is in use"), "{}", running.stderr);
}

#[test]
fn an_audit_reads_a_corrected_small_access_again() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS[..1], "");
    let submit = |kind: &str, body: Value| {
        let record =
            json!({"actor": {"system": "system:t"}, "occurred_at": {"from_ms": now_ms()}, kind: body});
        fs::write(bureaus.at("record.json"), record.to_string()).unwrap();
        json(&bureaus.decide("hefei", "muniment record submit record.json -o json").expect_code(0))
    };

    bureaus.decide("hefei", "muniment catalogue publish a --title A").expect_code(0);
    let terms = json!({"grantor": "bureau:hefei", "grantee": "org:clinic", "data_sets": ["dataset:a"],
        "valid": {"from_ms": 1}, "quota_rows": 10_000});
    let grant = submit("authorisation_granted", terms);
    let access = |exchange: &str| {
        json!({"side": "SIDE_PROVIDER", "exchange": exchange, "provider": "bureau:hefei", "consumer": "org:clinic",
            "data_set": "dataset:a", "authorisation": {"index": grant["leaf"]}, "rows": 2})
    };

    let first = submit("access_executed", access("a"));
    submit("corrected", json!({"target": {"index": first["leaf"]}, "field": "rows", "value": "9999"}));
    let second = submit("access_executed", access("b"));
    assert!(second.to_string().contains("A09"), "{second}");

    let online = json(&bureaus.decide("hefei", "muniment audit run -o json").expect_code(0));
    bureaus.stop("hefei");
    let offline =
        bureaus.run("hefei", "muniment audit run --dir hefei/data --founding hefei/founding -o json");
    for audit in [online, json(&offline.expect_code(0))] {
        assert_eq!(audit["verdicts"], second["leaf"].as_u64().unwrap() + 1);
    }
}

#[test]
fn every_verdict_of_the_demo_is_recomputed_from_a_directory() {
    let dir = demo_dir();
    let mut found = fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().path()).collect::<Vec<_>>();
    found.extend(
        found.clone().iter().filter_map(|it| fs::read_dir(it).ok()).flatten().map(|it| it.unwrap().path()),
    );
    let home = found.iter().find(|path| path.join("founding").is_file()).unwrap_or(&dir);
    let (data, founding) = (home.join("hefei/data"), home.join("founding"));
    let copy = tempfile::tempdir().unwrap();
    copy_dir(&data, copy.path());
    let options = ["--dir".as_ref(), copy.path().as_os_str(), "--founding".as_ref(), founding.as_os_str()];
    let audited =
        json(&muniment(["audit", "run", "-ojson"].map(AsRef::as_ref).iter().chain(&options)).expect_code(0));
    assert!(
        audited["verdicts"].as_u64() > Some(3_070) && audited["verdicts"] == audited["leaves"],
        "{audited}"
    );
}

/// Writes a directory's evidence again, with every checksum and hash to match. It can clear one leaf's flags, and
/// add a state dump.
fn rewrite(data: &Path, cleared: Option<u64>, dump: impl Fn(&View, &RecoveryPoint) -> Option<Vec<u8>>) {
    let identity = Identity::load(&FileDisk, data).unwrap().unwrap();
    let (suite, dir, honest) = (identity.suite, data.join("ledger"), data.join("honest"));
    fs::rename(&dir, &honest).unwrap();
    let (files, _) = open_to_read(&honest, &identity).unwrap();
    let mut writer = open(Arc::new(FileDisk), &dir, &identity).unwrap().writer;
    for leaf in (0..files.size().0).map(LeafIndex) {
        let (mut stub, (blind, bytes)) =
            (Stub::decode(&files.stub(leaf).unwrap()).unwrap(), files.record(leaf).unwrap());
        let record_digest = files.leaf_address(leaf).unwrap().record_digest;
        if Some(leaf.0) == cleared {
            stub.verdict = Verdict::NONE;
            let terms = leaf_terms_digest(suite, &stub, &blind, Some(&record::decode(&bytes, None).unwrap()));
            stub.content = content_digest(suite, &record_digest, &terms.unwrap());
        }
        let (stub, class, kept) =
            (stub.encode(), stub.class, files.admission(leaf).unwrap().unwrap().kept.encode());
        let leaf =
            AppendLeaf { stub, class, blind, record: &bytes, record_digest, admission: Some(0), position: 0 };
        writer.append(&AppendBatch { admissions: &[&kept], leaves: &[leaf] }).unwrap();
    }
    let point = open_closed(Arc::new(FileDisk), &honest, &identity).unwrap().point;
    let dump = dump(&files, &point).map(|bytes| -> StateDump { Box::new(move |write| write(&bytes)) });
    let meta = RecoveryPointMeta { position: point.position.unwrap(), membership: point.membership };
    writer.prepare_recovery_point(meta, dump).unwrap().run().unwrap();
    fs::remove_dir_all(honest).unwrap();
}

#[test]
fn a_changed_verdict_is_reported_although_all_checksums_were_repaired() {
    let mut bureaus = Bureaus::bootstrap(&FOUNDERS[..1], "");
    (0..3).for_each(|_| bureaus.write_receipt("hefei", "receipt"));
    bureaus.stop("hefei");
    let audit = |options: &str| {
        bureaus
            .run("hefei", &format!("muniment audit run --dir hefei/data --founding hefei/founding {options}"))
    };
    let honest = json(&audit("--checkpoint receipt -o json").expect_code(0));
    assert_eq!([&honest["cosigned"], &honest["admissions"], &honest["deviation_count"]], [3, 3, 0]);
    rewrite(&bureaus.at("hefei/data"), Some(1), |_, _| None);
    bureaus.run("hefei", "munimentd fsck hefei/data").expect_code(0);
    let found = audit("").expect_code(3).stdout;
    assert!(found.contains("leaf 1: its flags are [], but the rules give [A01]"), "{found}");
    assert!(found.contains("cosignatures from leaf 0 on: no checkpoint matches"), "{found}");
    let found: Value = json(&audit("--checkpoint receipt -o json").expect_code(3));
    assert_eq!(found["deviations"][1], "receipt: the first 3 leaves do not give its cosigned root");
}
