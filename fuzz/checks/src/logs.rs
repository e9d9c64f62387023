//! Sample logs with their mappings, and what must hold for the rows of any log.

use std::path::Path;
use std::sync::Arc;

use muniment_core::tag::{TagKey, TagKeys, Year};
use muniment_core::{BureauNumber, LeafIndex, LedgerId, Suite, UnixMillis, record};
use muniment_log_parser::{Import, IntakeError, Mapping, Rows};

use crate::fixtures::{literals, read, text};

/// The name of each built-in mapping, with a log.
const BUILT_IN: [(&str, &str); 14] = [
    ("nginx-json", "tests/support/synthetic/nginx-json.jsonl"),
    ("kubernetes-audit", "tests/compat/logs/kubernetes-audit.log"),
    ("cloudevents", "crates/recording/log-parser/tests/samples/cloudevents.json"),
    ("nginx", "crates/recording/log-parser/tests/samples/nginx.log"),
    ("apisix", "tests/support/synthetic/apisix.jsonl"),
    ("fhir-audit-event", "tests/support/synthetic/fhir-audit-events.json"),
    ("kong", "tests/support/synthetic/kong.jsonl"),
    ("nginx-consumer", "tests/support/synthetic/nginx-consumer.jsonl"),
    ("nhs-agreements", "tests/support/synthetic/nhs-register.jsonl"),
    ("nhs-catalogue", "tests/support/synthetic/nhs-register.jsonl"),
    ("nhs-register", "tests/support/synthetic/nhs-register.jsonl"),
    ("nhs-releases", "tests/support/synthetic/nhs-register.jsonl"),
    ("traefik", "tests/support/synthetic/traefik.jsonl"),
    ("xroad-opmon", "tests/compat/logs/xroad-opmon.log"),
];
/// Positions in [`samples`].
pub(crate) const NGINX_JSON: usize = 0;
pub(crate) const KUBERNETES: usize = 1;
pub(crate) const CLOUDEVENTS: usize = 2;
pub(crate) const NGINX: usize = 3;
pub(crate) const CSV: usize = BUILT_IN.len();
/// Starts the body of a mapping for accesses.
const PERSONS: &str = r#"[body]
subject_tags = [
    { template = "ee:{user}", optional = true, refused = "" },
    { each = "items", field = "items.id", optional = true },
]
"#;

pub(crate) struct Sample {
    pub(crate) text: String,
    pub(crate) mapping: Arc<Mapping>,
    pub(crate) log: Vec<u8>,
}

pub(crate) fn samples() -> Vec<Sample> {
    let built_in = BUILT_IN.map(|(name, log)| (text(&format!("mappings/{name}.toml")), log));
    let csv = text("tests/compat/logs/gateway.toml");
    let others = [
        (csv.clone(), "tests/compat/logs/with-ids.csv"),
        (format!("encoding = \"gbk\"\n{csv}"), "tests/compat/logs/without-ids.csv"),
        (built_in[NGINX_JSON].0.replacen("[body]\n", PERSONS, 1), BUILT_IN[NGINX_JSON].1),
    ];
    let sample = |(text, log): (String, &str)| {
        let mapping = Mapping::parse("mapping.toml", &text).expect("the mapping is valid");
        Sample { mapping: Arc::new(mapping.with_terminal("server")), text, log: read(log) }
    };
    built_in.into_iter().chain(others).map(sample).collect()
}

pub(crate) fn words() -> Vec<String> {
    let special =
        ["\r\n", "\0", "\u{feff}", "\\u0000", "\\ud800", "1e999", "-0", "合肥", "e\u{301}", "[[", "{}"];
    [literals(Path::new("crates/recording/log-parser/src")), special.map(str::to_owned).into()].concat()
}

pub(crate) fn import(mapping: &Mapping) -> Import {
    let citations = mapping.citations().into_iter().map(|name| (name.to_owned(), LeafIndex(3))).collect();
    let mut keys = TagKeys::new("a.example/1", Suite::Blake3, BureauNumber(2));
    keys.add(Year::new(2026).expect("it is a year"), TagKey::new([7; 32]));
    let import = Import::new(LedgerId([9; 32]), BureauNumber(2), citations, || UnixMillis(1_800_000_000_000));
    Import { tag_keys: Some(Arc::new(keys)), ..import }
}

/// Reads all rows, and returns whether any became a record.
pub(crate) fn check(mut rows: Rows) -> bool {
    let mut has_record = false;
    while let Some(row) = rows.next() {
        std::hint::black_box(rows.for_rejects());
        match row {
            Ok(row) if row.unwritable.is_some() || row.refused_id.is_some() => {}
            Ok(row) => {
                // Otherwise the importer would stop, and the bridge would refuse the body forever.
                let encoded = record::encode(&row.record);
                assert!(encoded.is_ok(), "the ledger refuses {row:?}: {encoded:?}");
                has_record = true;
            }
            Err(error) => {
                assert!(!error.to_string().is_empty());
                assert!(
                    matches!(error, IntakeError::Row(_)) || rows.next().is_none(),
                    "rows follow: {error}"
                );
            }
        }
    }
    drop(rows.warnings());
    has_record
}
