//! Thirty nightly exports of a seeded registry. `MUNIMENT_SEED` selects another registry.

use std::collections::BTreeSet;
use std::fs;

use super::model::{DAY_MS, EVENTS, Event, HEADER, Licence, PERSONS, Random};
use super::{command, report_use, resident, start, status, uses_of};
use crate::ledger::{Ledger, json, now_ms};
use crate::muniment::{Ended, ended};

const NIGHTS: usize = 30;
const FIRST_LICENCES: usize = 6;

/// Times are in milliseconds, so that a night need not take longer than its commands.
const MAPPING: &str = r#"
name = "nights"
format = "csv"
kind = "licence_issued"
historic = true

[record]
occurred_at = { field = "issued", offset = "+08:00" }
actor.system = { constant = "system:registry" }

[body]
licence = { template = "licence:{number}" }
issuer = { constant = "bureau:hefei" }
type = { field = "type" }
holder_tag = { template = "cn-id:{holder}" }
digest = { field = "document" }
valid.from = { field = "from", unit = "ms" }
valid.to = { field = "to", unit = "ms", precision = "millisecond", optional = true }
status = { field = "status" }

[suspended]
period.from = { field = "status_from", unit = "ms" }
period.to = { constant = "none", no_end = ["none"] }

[revoked]
effective = { field = "status_from", unit = "ms" }
"#;

struct Export {
    at_ms: u64,
    text: String,
}

struct Scene {
    ledger: Ledger,
    random: Random,
    licences: Vec<Licence>,
    /// For each person, the leaves of the uses in their time.
    uses: [Vec<u64>; PERSONS],
    events: BTreeSet<Event>,
}

impl Scene {
    #[expect(clippy::print_stdout, reason = "the test runner captures it")]
    fn change_registry(&mut self, night: usize) {
        let now = now_ms();

        for licence in &mut self.licences {
            let possible: Vec<Event> =
                EVENTS.into_iter().filter(|event| licence.allows(*event, now)).collect();
            if let Some(event) = possible.get(self.random.below(possible.len() + 2)) {
                println!("night {night}: {event:?} of {}", licence.number);
                licence.apply(*event, now, &mut self.random);
                self.events.insert(*event);
            }
        }

        for serial in self.licences.len()..FIRST_LICENCES + night / 5 {
            self.licences.push(Licence::new(serial, now, &mut self.random));
        }
    }

    fn export(&mut self, at_ms: u64) -> Export {
        let mut rows: Vec<String> =
            self.licences.iter().flat_map(|licence| licence.rows(&mut self.random)).collect();
        self.random.shuffle(&mut rows);

        Export { at_ms, text: HEADER.to_owned() + &rows.concat() }
    }

    fn import(&self, export: &Export) -> Ended {
        fs::write(self.ledger.dir.join("night.csv"), &export.text).unwrap();
        ended(command(&self.ledger, MAPPING, "night.csv").arg(format!("--exported={}", export.at_ms)))
    }

    fn check_licences(&self) {
        for licence in &self.licences {
            let now = now_ms();
            let later = now + 101 * DAY_MS;

            for (at, term) in
                [(now, &licence.current), (later, licence.next.as_ref().unwrap_or(&licence.current))]
            {
                assert_eq!(
                    status(&self.ledger, &licence.number, at),
                    term.status(at),
                    "at {at}: {licence:#?}"
                );
            }
        }

        let unissued = format!("n-{}", self.licences.len());
        assert_eq!(status(&self.ledger, &unissued, now_ms()), "unknown");
    }

    fn check_holders(&mut self) {
        for licence in &self.licences {
            let leaf = report_use(&self.ledger, &licence.number, now_ms());
            for holder in &licence.current.holders {
                self.uses[*holder].push(leaf);
            }
        }

        for (person, uses) in self.uses.iter().enumerate() {
            assert_eq!(&uses_of(&self.ledger, &resident(person)), uses, "person {person}");
        }
    }
}

#[test]
fn checks_and_holders_lists_agree_with_the_registry_after_each_export() {
    let seed = std::env::var("MUNIMENT_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut scene = Scene {
        ledger: start("1"),
        random: Random(seed),
        licences: Vec::new(),
        uses: Default::default(),
        events: BTreeSet::new(),
    };
    let mut exports: Vec<Export> = Vec::new();

    for night in 0..NIGHTS {
        scene.change_registry(night);
        let export = scene.export(now_ms());
        scene.import(&export).expect_code(0);

        if night > 0 {
            let older = &exports[scene.random.below(night)];
            assert!(scene.import(older).expect_code(2).stderr.contains("import that or a newer one"));

            // Without the state directory, only the ledger shows that it is older.
            if night % 3 == 0 {
                fs::remove_dir_all(scene.ledger.dir.join("state/hefei")).unwrap();
                assert_eq!(json(&scene.import(older))["records"], 0);
            }
        }

        let reshuffled = scene.export(export.at_ms);
        assert_eq!(json(&scene.import(&reshuffled).expect_code(0))["records"], 0);
        exports.push(export);

        scene.check_licences();
        scene.check_holders();
    }

    assert_eq!(scene.events, BTreeSet::from(EVENTS));
}
