//! An export of schema version 1, with synthetic records. If a new Parquet library fails here, so do users' exports.

use std::path::Path;

use muniment_core::trust::TrustFile;
use muniment_export::{Observer, Verifier};

struct Silent;

impl Observer for Silent {
    fn progress(&self, _: &'static str, _: u64, _: u64) {}

    fn warning(&self, _: &str) {}
}

#[test]
fn a_stored_export_verifies() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/stored/export");
    let trust = TrustFile::from_json(include_bytes!("stored/trust.json")).unwrap();

    let verified = Verifier::open(&dir, &Silent).unwrap().offline(&trust).unwrap();
    assert_eq!(verified.tree_size, 5_202);
}
