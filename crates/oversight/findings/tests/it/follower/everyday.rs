//! Histories in which most exchanges are plain at first, until something disturbs them days later.

use muniment_core::{RulesVersion, UnixMillis};
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::periods::HOUR;
use crate::samples::*;
use crate::situations::granted_in;
use crate::traffic::Random;

const PORT: &str = DEPARTMENTS[2];
/// It has no owner at first.
pub(super) const COUNTY: &str = "org:county";
const X_ROAD: &str = "xroad:service";
const TYPES: [&str; 6] = ["missing", "missing", "differs", "outside-grant", "over-quota", "withdrawn"];

struct Everyday {
    model: Model,
    random: Random,
    /// Each grant, with its terms and the bureau that reports for its grantee.
    grants: Vec<(u64, Value, u32)>,
    /// What can be corrected, with its submitter and leaf.
    written: Vec<(u32, u64, Value)>,
    delayed: Vec<(u32, Value)>,
    cases: Vec<u64>,
    list_versions: [u32; 3],
    /// The position of the bureau that lists [`COUNTY`].
    county: Option<usize>,
}

pub(crate) fn played(seed: u64) -> Model {
    let mut random = Random(seed);
    let rules = random.pick(&[
        RulesVersion::NEWEST,
        RulesVersion::NEWEST,
        RulesVersion::FOLLOW_UP,
        RulesVersion::PARTIES,
    ]);
    let (mut model, first) = granted_in(Model::under(rules, NOW), json!({}));

    model.add(HEFEI, &published(NOW, X_ROAD, HEALTH));
    model.add(
        HEFEI,
        &licence("licence_issued", NOW, HEALTH, json!({"valid": {"from_ms": 1, "to_ms": NOW + 2 * DAY}})),
    );
    let mut grants = vec![(first, terms(json!({})), BOZHOU)];
    for (more, bureau) in [
        (json!({"data_sets": [X_ROAD], "quota_rows": 10}), BOZHOU),
        (json!({"grantee": PORT}), WUHU),
        (json!({"grantee": COUNTY}), random.pick(&[BOZHOU, WUHU])),
    ] {
        let terms = terms(more);
        grants.push((model.add(HEFEI, &record("authorisation_granted", NOW, terms.clone())), terms, bureau));
    }

    let mut history = Everyday {
        model,
        random,
        grants,
        written: Vec::new(),
        delayed: Vec::new(),
        cases: Vec::new(),
        list_versions: [1; 3],
        county: None,
    };
    for _ in 0..40 {
        history.step();
    }
    history.model
}

impl Everyday {
    fn step(&mut self) {
        self.model.now += self.random.pick(&[0, 0, 0, 1_000, HOUR, 7 * HOUR, DAY]);

        match self.random.below(20) {
            _ if self.written.len() < 4 => self.exchange(),
            0..=5 => self.exchange(),
            6 | 7 => self.delayed.pop().into_iter().for_each(|(bureau, report)| self.write(bureau, report)),
            8 => {
                let (bureau, _, record) = self.random.pick(&self.written);
                self.write(bureau, record);
            }
            9..=12 => self.correct(),
            13..=15 => self.follow_up(),
            16 => self.licence(),
            17 | 18 => self.paperwork(),
            _ => self.assign_county(),
        }
    }

    fn write(&mut self, bureau: u32, record: Value) {
        let record = if self.random.one_in(25) { confidential(record) } else { record };
        self.written.extend(self.model.submit(bureau, &record).map(|leaf| (bureau, leaf, record)));
    }

    fn time(&mut self) -> u64 {
        let now = self.model.now;
        self.random.pick(&[
            now,
            now,
            now + 5_000,
            now / DAY * DAY,
            now - DAY,
            now - 3 * DAY,
            NOW,
            NOW - 40 * DAY,
        ])
    }

    fn id(&mut self) -> String {
        format!("x-{}", self.random.below(16))
    }

    fn exchange(&mut self) {
        let (grant, terms, consumer) = self.random.pick(&self.grants);
        let at = self.time();
        let id = self.id();
        let is_delivery = self.random.one_in(5);
        let span = self.random.pick(&[0, 0, 0, 1_000, 2 * DAY]);

        let both = json!({"provider": HEALTH, "consumer": terms["grantee"], "exchange": id, "rows": 4});
        let mut used = with(with(both.clone(), cites(grant)), json!({"data_set": terms["data_sets"][0]}));
        if self.random.one_in(6) {
            used =
                with(used, self.random.pick(&[json!({"authorisation": null}), json!({"consumer": CLINIC})]));
        }

        for (side, bureau) in [("provider", HEFEI), ("consumer", consumer)] {
            let mistakes = [json!({"rows": 5}), json!({"exchange": self.id()}), json!({"consumer": COUNTY})];
            let mistake = if self.random.one_in(10) { self.random.pick(&mistakes) } else { json!({}) };
            let from_ms = at - span - self.random.pick(&[0, 0, 0, 0, 2_000, 2_000, 30 * HOUR]);

            let mut report = match (is_delivery, side) {
                (false, _) => access(side, &id, from_ms, with(used.clone(), mistake)),
                (true, "provider") => record("data_delivered", from_ms, with(used.clone(), mistake)),
                (true, _) => record("delivery_acknowledged", from_ms, with(both.clone(), mistake)),
            };
            report["historic"] = json!(!self.random.one_in(4));
            report["actor"] = json!({"system": "system:test", "certificate": "A".repeat(43) + "=", "terminal": format!("terminal:{side}")});
            if span > 0 {
                report["occurred_at"]["until_ms"] = json!(from_ms + span);
            }

            if self.random.one_in(5) {
                self.delayed.push((bureau, report))
            } else {
                self.write(bureau, report)
            }
        }
    }

    fn correct(&mut self) {
        let (bureau, target, _) = self.random.pick(&self.written);
        let time = muniment_io::utc(UnixMillis(self.time()));
        let id = self.id();
        let grant = self.random.pick(&self.grants).0.to_string();

        let (field, value) = self.random.pick(&[
            ("occurred_at", &*time),
            ("occurred_at", &time),
            ("exchange", &id),
            ("exchange", &id),
            ("authorisation", &grant),
            ("rows", "1"),
            ("rows", "40"),
            ("purpose", "marketing"),
            ("outcome", "failed"),
            ("side", "consumer"),
            ("consumer", CLINIC),
            ("consumer", COUNTY),
            ("value", "4"),
        ]);
        self.write(bureau, correction(self.model.now, target, field, value));
    }

    fn follow_up(&mut self) {
        let now = self.model.now;
        let (submitter, target, _) = self.random.pick(&self.written);
        let accused = if submitter == HEFEI {
            self.random.pick(&[BOZHOU, BOZHOU, WUHU])
        } else {
            self.random.pick(&[HEFEI, submitter])
        };
        let kind = self.random.pick(&TYPES);
        let answer = self.random.pick(&["accept", "accept", "deny", "deny-all"]);

        match (self.random.below(6), self.cases.last().copied()) {
            (0 | 1, Some(case)) => {
                self.model
                    .submit(AUDITOR, &closing(now, case, self.random.pick(&["upheld", "dismissed"]), &[]));
                self.cases.pop();
            }
            (2, Some(case)) => self.write(accused, reply(now, &format!("{answer} {kind}"), case, &[])),
            (0..=2, None) => {
                self.cases.extend(self.model.submit(AUDITOR, &case(now, accused, kind, &[target])))
            }
            _ => self.write(accused, reply(now, &format!("{answer} {kind}"), target, &[])),
        }
    }

    fn licence(&mut self) {
        let at = self.time();
        let (grant, terms, bureau) = self.random.pick(&self.grants);
        let renewal = json!({"valid": {"from_ms": 1}, "digest": "A".repeat(43) + "="});

        if self.random.one_in(3) {
            self.write(HEFEI, licence("licence_changed", self.model.now, HEALTH, renewal));
        } else {
            self.write(
                bureau,
                licence("licence_used", at, HEALTH, with(cites(grant), json!({"relying": terms["grantee"]}))),
            );
        }
    }

    fn paperwork(&mut self) {
        let now = self.model.now;
        let from_ms = self.time();
        let (grant, terms, _) = self.random.pick(&self.grants);
        let more = self.random.pick(&[
            json!({"processor": CLINIC}),
            json!({"processor": COUNTY}),
            json!({"quota_rows": 100}),
            json!({"purposes": ["care", "marketing"], "valid": {"from_ms": from_ms}}),
        ]);
        let change = with(cites(grant), json!({"effective_ms": from_ms}));

        let decision = match self.random.below(8) {
            0..=2 => record("authorisation_amended", now, with(change, json!({"terms": with(terms, more)}))),
            3 | 4 => record("authorisation_granted", now, with(terms, more)),
            5 => record("authorisation_suspended", now, change),
            6 => record("catalogue_withdrawn", now, json!({"data_set": X_ROAD})),
            _ => correction(now, grant, "quota_rows", 100),
        };
        self.write(HEFEI, decision);
    }

    /// A bureau adds the county to its list, or the one that has it removes it.
    fn assign_county(&mut self) {
        let position = self.county.unwrap_or_else(|| self.random.pick(&[1, 2]));
        self.county = self.county.is_none().then_some(position);
        self.list_versions[position] += 1;

        let mut names =
            Vec::from_iter(self.county.map(|_| COUNTY).into_iter().chain([DEPARTMENTS[position]]));
        names.sort_unstable();
        let bureau = [HEFEI, BOZHOU, WUHU][position];
        self.model.adopt(&party_list(self.model.now, bureau, self.list_versions[position], &names));
    }
}
