//! Seeded traffic: Hefei and Bozhou report honestly but make mistakes, and Wuhu submits anything. All
//! reply at random, and the supervisor decides at random.

use muniment_synthetic::specimen::{Draw, submitted_kinds};
use prost::Message as _;
use prost_reflect::{DynamicMessage, SerializeOptions};
use serde_json::{Value, json};

use crate::invariants::Run;
use crate::model::RECORD;
use crate::samples::*;

const UNOWNED: &str = "org:nobody";
const UNCATALOGUED: &str = "dataset:uncatalogued";
const NAMES: [&str; 6] = [HEALTH, CLINIC, DEPARTMENTS[2], UNOWNED, "bureau:bozhou", "bureau:wuhu"];
const OUTCOMES: [&str; 4] = ["OUTCOME_SUCCEEDED", "OUTCOME_SUCCEEDED", "OUTCOME_REFUSED", "OUTCOME_FAILED"];
/// Claimed times lie this many days back, or less.
pub(crate) const DAYS: u64 = 6;

/// SplitMix64.
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ mixed >> 31) % bound
    }

    pub(crate) fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    pub(crate) fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[usize::try_from(self.below(all.len() as u64)).unwrap()].clone()
    }
}

/// One side's records. Its choices never depend on the other side's.
pub(crate) struct Traffic {
    random: Random,
    now: u64,
    /// An open grant, one with a quota, one by Wuhu, and a leaf that is no grant.
    grants: [u64; 4],
    /// A grant to Wuhu, with a quota.
    to_wuhu: u64,
    /// Its records so far, with their submitters.
    leaves: Vec<(u32, u64)>,
    /// Those of them that are corrections.
    corrections: Vec<u64>,
}

/// Adopts the party lists, and returns the honest bureaus' traffic and the rival's.
pub(crate) fn set_up(run: &mut impl Run, seed: u64, now: u64) -> [Traffic; 2] {
    for (bureau, name) in (1..).zip(DEPARTMENTS) {
        for approver in 1..=3 {
            run.submit(approver, &party_list(now, bureau, 1, &[name])).unwrap();
        }
    }
    let other = run.submit(HEFEI, &published(now, DATA_SET, HEALTH)).unwrap();
    run.submit(WUHU, &published(now, "dataset:cargo", DEPARTMENTS[2])).unwrap();
    let by_wuhu = json!({"grantor": DEPARTMENTS[2], "data_sets": ["dataset:cargo"], "processor": "bureau:wuhu", "quota_rows": 90});
    let [open, limited, cargo] = [(HEFEI, json!({})), (HEFEI, json!({"quota_rows": 60})), (WUHU, by_wuhu)]
        .map(|(grantor, more)| {
            run.submit(grantor, &record("authorisation_granted", now, terms(more))).unwrap()
        });
    let to_wuhu = terms(json!({"grantee": DEPARTMENTS[2], "quota_rows": 60}));
    let to_wuhu = run.submit(HEFEI, &record("authorisation_granted", now, to_wuhu)).unwrap();
    [seed, !seed].map(|state| Traffic {
        random: Random(state),
        now,
        grants: [open, limited, cargo, other],
        to_wuhu,
        leaves: Vec::new(),
        corrections: Vec::new(),
    })
}

impl Traffic {
    fn submit(&mut self, run: &mut impl Run, bureau: u32, record: &Value) {
        let leaf = run.submit(bureau, record);
        self.leaves.extend(leaf.map(|leaf| (bureau, leaf)));
        self.corrections.extend(leaf.filter(|_| record["corrected"].is_object()));
    }

    /// A reply by one of some bureaus, or a case against it, about one of this side's records or `other`.
    fn follow_up(&mut self, run: &mut impl Run, bureaus: &[u32], other: Option<u64>) {
        let leaves: Vec<u64> = self.leaves.iter().map(|(_, leaf)| *leaf).chain(other).collect();
        if leaves.is_empty() {
            return;
        }
        let (bureau, mut target) = (self.random.pick(bureaus), self.random.pick(&leaves));
        let kind = self.random.pick(&[
            "outside-grant",
            "outside-grant",
            "missing",
            "differs",
            "over-quota",
            "attempt",
        ]);
        let case = self
            .random
            .one_in(3)
            .then(|| run.submit(AUDITOR, &case(self.now, bureau, kind, &[target])).unwrap());
        target = case.unwrap_or(target);
        for _ in 0..self.random.pick(&[1, 1, 2]) {
            let word = self.random.pick(&["accept", "accept", "accept", "deny", "explain", "deny-all"]);
            let seen = self.random.pick(&[&self.corrections[..], &[]]);
            let record = reply(self.now, &format!("{word} {kind}"), target, seen);
            run.submit(bureau, &if self.random.one_in(9) { confidential(record) } else { record }).unwrap();
        }
        if let Some(case) = case {
            let result = self.random.pick(&["upheld", "upheld", "partly_upheld", "dismissed"]);
            run.submit(
                AUDITOR,
                &closing(self.now, case, result, self.random.pick(&[&self.corrections[..], &[]])),
            )
            .unwrap();
        }
    }

    fn time(&mut self) -> u64 {
        self.now - DAY * (1 + self.random.below(DAYS - 1)) - self.random.below(3) * 1_000
    }

    /// An exchange, the use of a licence, or a correction.
    pub(crate) fn honest(&mut self, run: &mut impl Run, step: u64) {
        if step % 2 == 1 {
            self.follow_up(run, &[HEFEI, BOZHOU, BOZHOU], None);
        }
        let (at, id) = (self.time(), format!("x-{step}"));
        match self.random.below(8) {
            0 | 1 if !self.leaves.is_empty() => {
                let (bureau, target) = self.random.pick(&self.leaves);
                let corrected = self.correction(target, &[HEALTH, CLINIC, "bureau:bozhou"]);
                self.submit(run, bureau, &corrected);
            }
            2 => {
                let cited = cites(self.random.pick(&self.grants));
                let used = licence("licence_used", at, self.random.pick(&[HEALTH, UNOWNED]), cited);
                self.submit(run, BOZHOU, &used);
            }
            _ => {
                let [open, limited, cargo, other] = self.grants;
                let more = self.random.pick(&[
                    cites(open),
                    cites(limited),
                    cites(limited),
                    cites(other),
                    json!({"data_set": UNCATALOGUED}),
                    with(cites(open), json!({"purpose": "marketing"})),
                    with(cites(open), json!({"consumer": "bureau:hefei"})),
                    with(cites(cargo), json!({"provider": DEPARTMENTS[2], "data_set": "dataset:cargo"})),
                ]);
                let outcome = self.random.pick(&OUTCOMES);
                for (side, bureau) in [
                    ("provider", HEFEI),
                    ("consumer", if more["consumer"].is_null() { BOZHOU } else { HEFEI }),
                ] {
                    let more = with(
                        more.clone(),
                        json!({"outcome": outcome, "rows": self.random.pick(&[40, 40, 40, 4])}),
                    );
                    let report =
                        with(access(side, &id, at, more), json!({"historic": self.random.below(6) > 0}));
                    let is_wuhu =
                        report["access_executed"]["provider"] == DEPARTMENTS[2] && side == "provider";
                    for _ in 0..self.random.pick(&[0, 1, 1, 1, 1, 2]) * u8::from(!is_wuhu) {
                        self.submit(run, bureau, &report);
                    }
                }
            }
        }
    }

    /// Any record in any name, except a change of Wuhu's grant that is in use.
    pub(crate) fn rival(&mut self, run: &mut impl Run, step: u64) {
        let (at, id, cited) =
            (self.time(), format!("x-{}", self.random.below(step + 2)), self.random.pick(&self.grants));
        let parties = json!({"provider": self.random.pick(&NAMES), "consumer": self.random.pick(&NAMES)});
        let stated = with(parties.clone(), json!({"exchange": id, "rows": self.random.pick(&[4, 40, 400])}));
        let cited = self.random.pick(&[json!({}), cites(cited), cites(cited)]);
        let latest = self.leaves.last().map_or(0, |(_, leaf)| *leaf);
        if self.random.one_in(4) {
            let any = self.random.below(latest + 1);
            self.follow_up(run, &[WUHU], Some(any));
        }
        let record = match self.random.below(16) {
            0 | 1 => {
                let own =
                    with(cites(self.to_wuhu), json!({"consumer": DEPARTMENTS[2], "rows": stated["rows"]}));
                let report = access("consumer", &id, at, own);
                self.submit(run, WUHU, &report);
                report
            }
            2..=5 => {
                let more = with(with(stated, cited), json!({"outcome": self.random.pick(&OUTCOMES)}));
                access(self.random.pick(&["provider", "consumer"]), &id, at, more)
            }
            6 => record("data_delivered", at, with(with(stated, cited), json!({"data_set": DATA_SET}))),
            7 => licence(
                "licence_used",
                at,
                self.random.pick(&NAMES),
                with(cited, json!({"relying": parties["consumer"]})),
            ),
            8 => {
                self.submit(
                    run,
                    WUHU,
                    &licence("licence_issued", at, UNOWNED, json!({"consent_required": true})),
                );
                self.submit(run, WUHU, &published(at, UNCATALOGUED, UNOWNED));
                record("catalogue_withdrawn", at, json!({"data_set": UNCATALOGUED}))
            }
            9..=12 if latest > 0 => {
                let (own, any) = (self.random.pick(&self.leaves).1, self.random.below(latest));
                let target = self.random.pick(&[own, own, latest, any]);
                self.correction(target, &NAMES)
            }
            _ => self.specimen(at),
        };
        self.submit(run, WUHU, &record);
    }

    fn correction(&mut self, target: u64, names: &[&str]) -> Value {
        let (time, grant, name) = (self.time(), self.random.pick(&self.grants), self.random.pick(names));
        let (field, value) = self.random.pick(&[
            ("rows", "4".to_owned()),
            ("rows", "400".to_owned()),
            ("purpose", "care".to_owned()),
            ("purpose", "marketing".to_owned()),
            ("authorisation", grant.to_string()),
            ("authorisation", "see the letter".to_owned()),
            // A running ledger refuses one number of milliseconds in ten as a bank card's.
            ("occurred_at", muniment_io::utc(muniment_core::UnixMillis(time))),
            ("occurred_at", "2020-01-01T00:00:00Z".to_owned()),
            ("outcome", "refused".to_owned()),
            ("side", "consumer".to_owned()),
            ("exchange", "x-1".to_owned()),
            ("consumer", name.to_owned()),
            ("provider", name.to_owned()),
            ("matter", "m".to_owned()),
            ("value", "40".to_owned()),
        ]);
        let corrected = correction(self.now, target, field, value);
        if self.random.one_in(5) { confidential(corrected) } else { corrected }
    }

    /// Over all seeds, every kind is drawn.
    fn specimen(&mut self, at_ms: u64) -> Value {
        let kind = self.random.pick(&submitted_kinds());
        let specimen =
            Draw::new((0..200).map(|_| u8::try_from(self.random.below(256)).unwrap()).collect()).record(kind);
        let message = DynamicMessage::decode(RECORD.clone(), &specimen.encode_to_vec()[..]).unwrap();
        let options = SerializeOptions::new().use_proto_field_name(true);
        let json = message.serialize_with_options(serde_json::value::Serializer, &options).unwrap();
        let name = kind.row().name;
        record(name, at_ms, json[name].clone())
    }
}
