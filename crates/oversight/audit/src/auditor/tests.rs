//! Only a floor excuses a missing body.

use muniment_core::RetentionClass;
use muniment_object_store::SPILL_BYTES;

use super::*;

const FOUNDING: &[u8] =
    include_bytes!("../../../../../tests/compat/releases/023e893e/receipts/blake3/founding");
const RECEIPT: &[u8] =
    include_bytes!("../../../../../tests/compat/releases/023e893e/receipts/blake3/open.txt");

#[test]
fn a_leaf_that_is_called_deleted_without_a_floor_is_a_deviation() {
    let options = Options {
        checkpoints: &[],
        answers: &[],
        work_dir: None,
        spill_bytes: SPILL_BYTES,
        build: "test",
        on_progress: &|_, _| {},
    };
    let stub = Stub::decode(&Receipt::decode(RECEIPT).unwrap().leaf.stub).unwrap();

    for (class, reason) in [
        (RetentionClass::ThreeYears, "no adopted floor covers it"),
        (RetentionClass::Permanent, "only reports can expire"),
    ] {
        let mut auditor =
            Auditor::new(Roster::decode(FOUNDING).unwrap(), TreeSize(1), options, None).unwrap();
        auditor.leaf(&Stub { class, ..stub }, &Content::DELETED, None, &Hash([0; 32]), None);
        auditor.check_floor();

        let report = auditor.finish();
        assert_eq!(report.outcome, Outcome::Deviation);
        assert_eq!(report.deviations, [format!("leaf 0: it is called deleted, but {reason}")]);
    }
}
