//! A short ledger with plain exchanges, findings and their follow-up, before and after some further records.

use serde_json::{Value, json};

use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::{
    AUDITOR, BOZHOU, DATA_SET, DAY, DEPARTMENTS, HEALTH, HEFEI, WUHU, access, case, cites, closing,
    correction, licence, party_list, published, record, reply, terms, with,
};

/// 2026-12-20T00:00:00Z.
const NOW: u64 = 1_797_724_800_000;
/// The claimed time of all uses.
pub(crate) const THEN: u64 = NOW - 3 * DAY;

pub(crate) struct History {
    pub(crate) earlier: Model,
    /// Its further records complete, correct or decide earlier ones.
    pub(crate) later: Model,
}

impl History {
    pub(crate) fn new() -> Self {
        let mut model = Model::new(NOW);
        for (bureau, name) in (1..).zip(DEPARTMENTS) {
            model.adopt(&party_list(NOW, bureau, 1, &[name]));
        }
        let mut add = |bureau, record| submit(&mut model, bureau, &record);

        add(HEFEI, published(NOW, DATA_SET, HEALTH));
        add(HEFEI, licence("licence_issued", THEN - DAY, HEALTH, json!({})));
        let grant = add(HEFEI, record("authorisation_granted", NOW, terms(json!({"quota_rows": 50}))));
        let granted = |side, id| access(side, id, THEN, cites(grant));

        let plain = add(HEFEI, granted("provider", "plain"));
        add(BOZHOU, granted("consumer", "plain"));

        // Like findings share a node in the store's tree.
        add(HEFEI, granted("provider", "single"));
        add(HEFEI, granted("provider", "late"));

        let differing = add(HEFEI, granted("provider", "differing"));
        add(BOZHOU, access("consumer", "differing", THEN, with(cites(grant), json!({"rows": 2}))));
        add(HEFEI, correction(NOW, differing, "rows", 3));

        let misuse = add(BOZHOU, access("consumer", "misuse", THEN, json!({})));
        let opened = add(AUDITOR, case(NOW, BOZHOU, "outside-grant", &[misuse]));
        add(BOZHOU, reply(NOW, "deny outside-grant", opened, &[]));

        add(BOZHOU, licence("licence_used", THEN, HEALTH, json!({})));
        add(WUHU, access("consumer", "withheld", THEN, json!({"consumer": DEPARTMENTS[2]})));

        let earlier = model.clone();
        let mut add = |bureau, record| submit(&mut model, bureau, &record);

        add(BOZHOU, granted("consumer", "late"));
        add(HEFEI, correction(NOW, plain, "rows", 60));
        add(AUDITOR, closing(NOW, opened, "upheld", &[]));
        add(HEFEI, record("authorisation_granted", NOW, terms(json!({}))));
        add(HEFEI, granted("provider", "new"));
        add(BOZHOU, granted("consumer", "new"));
        Self { earlier, later: model }
    }
}

fn submit(model: &mut Model, bureau: u32, record: &Value) -> u64 {
    model.submit(bureau, record).unwrap_or_else(|| panic!("it is refused: {record}"))
}
