//! Seeded histories of licences. As each bureau, every output gives the state that a model gives, and a licence is
//! shown as usable exactly when the check allows it. `MUNIMENT_FIRST_SEED` chooses other histories.

use harness::random::Random;
use serde_json::{Value, json};

use super::server::Console;
use crate::bureaus::{Bureaus, FOUNDERS};
use crate::ledger::{json, now_ms};
use crate::licences::submit;
use crate::samples::{self, DAY, with};

const HOLDER: &str = "cn-id:11010519491231002X";
const DIGEST: &str = "AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI=";

/// What the issuer has done. Each seed has every one of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    ConsentRuleChanged,
    Suspended,
    Resumed,
    SuspensionScheduled,
    RevocationScheduled,
    Revoked,
    /// The check does not follow the correction of its last day.
    ExpiredAndCorrected,
    NotBegun,
    NeverIssued,
}

const FATES: [Fate; 9] = [
    Fate::ConsentRuleChanged,
    Fate::Suspended,
    Fate::Resumed,
    Fate::SuspensionScheduled,
    Fate::RevocationScheduled,
    Fate::Revoked,
    Fate::ExpiredAndCorrected,
    Fate::NotBegun,
    Fate::NeverIssued,
];

#[derive(Debug)]
struct Licence {
    number: String,
    fate: Fate,
    needs_consent: bool,
}

impl Licence {
    /// Its name in JSON, and how a table starts to say it.
    const fn state(&self) -> (&'static str, &'static str) {
        match self.fate {
            Fate::Suspended => ("suspended", "not valid: suspended"),
            Fate::Revoked => ("revoked", "not valid: revoked"),
            Fate::ExpiredAndCorrected => ("expired", "not valid: expired"),
            Fate::NotBegun => ("not_yet_valid", "not valid: its validity has not begun"),
            Fate::NeverIssued => ("unknown", "unknown: the ledger has no such licence from this issuer"),
            _ if self.needs_consent => ("consent_missing", "valid, but consent is missing"),
            _ => ("valid", "valid"),
        }
    }
}

/// One of Bozhou's reports, after its corrections.
#[derive(Debug)]
struct Use {
    leaf: u64,
    number: String,
    is_check: bool,
    consent: Option<&'static str>,
}

impl Use {
    fn meaning(&self) -> Value {
        json!([self.leaf, if self.is_check { "checked" } else { "relied" }, self.consent])
    }
}

/// Hefei issues the licences, Bozhou uses them, and Wuhu supervises.
struct History {
    bureaus: Bureaus,
    random: Random,
    tag: String,
    licences: Vec<Licence>,
    uses: Vec<Use>,
}

impl History {
    fn new(seed: u64) -> Self {
        let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
        for code in ["hefei", "bozhou"] {
            submit(&bureaus, code, samples::roles(0, 3, &["ROLE_SUPERVISOR"]));
        }

        let script = format!(
            "muniment tag keys tag-keys --from 2026 >&2\necho {HOLDER} | muniment tag --keys tag-keys"
        );
        let tag = bureaus.admin("hefei", &script).expect_code(0).stdout.trim().to_owned();
        let mut history =
            Self { bureaus, random: Random::new(seed), tag, licences: Vec::new(), uses: Vec::new() };

        // Of the licences that are in force, some need consent and some do not.
        let parity = history.random.below(2);
        for (fate, position) in FATES.into_iter().zip(0..) {
            let needs_consent = position % 2 == parity && fate != Fate::NeverIssued;
            let licence = Licence { number: format!("licence:L-{position}"), fate, needs_consent };

            history.decide(&licence);
            history.report_use(&licence);
            history.report_use(&licence);
            history.licences.push(licence);
        }

        // Each licence keeps its first use.
        for position in (1..history.uses.len()).step_by(2) {
            history.correct_use(position);
        }
        history
    }

    fn record(&self, code: &str, kind: &str, body: &Value) -> u64 {
        submit(&self.bureaus, code, json!({kind: body})).as_u64().unwrap()
    }

    fn correct(&self, code: &str, leaf: u64, field: &str, value: &str) {
        self.record(code, "corrected", &json!({"target": {"index": leaf}, "field": field, "value": value}));
    }

    fn decide(&self, Licence { number, fate, needs_consent }: &Licence) {
        let named = json!({"licence": number, "issuer": "bureau:hefei"});
        let valid = match fate {
            Fate::NeverIssued => return,
            Fate::ExpiredAndCorrected => json!({"from_ms": 1000, "to_ms": 2000}),
            Fate::NotBegun => json!({"from_ms": now_ms() + DAY}),
            _ => json!({"from_ms": 1000}),
        };
        let terms = json!({
            "type": "trade", "holder_tag": self.tag, "digest": DIGEST, "valid": valid,
            "consent_required": *needs_consent != (*fate == Fate::ConsentRuleChanged),
        });
        let issue = self.record("hefei", "licence_issued", &with(named.clone(), terms));

        let run = |command: &str, options: &str| {
            self.bureaus
                .admin("hefei", &format!("muniment licence {command} {number} {options}"))
                .expect_code(0);
        };
        match fate {
            Fate::ConsentRuleChanged => {
                let change = json!({"valid": valid, "consent_required": needs_consent, "digest": DIGEST});
                self.record("hefei", "licence_changed", &with(named, change));
            }
            Fate::Suspended => run("suspend", ""),
            Fate::Resumed => {
                run("suspend", "");
                run("resume", "");
            }
            Fate::SuspensionScheduled => run("suspend", "--at 2099-01-01"),
            Fate::RevocationScheduled => run("revoke", "--at 2099-01-01"),
            Fate::Revoked => run("revoke", ""),
            Fate::ExpiredAndCorrected => self.correct("hefei", issue, "valid.to_ms", "2099-01-01T00:00:00Z"),
            Fate::NotBegun | Fate::NeverIssued => {}
        }
    }

    fn report_use(&mut self, licence: &Licence) {
        let is_check = self.random.chance(40);
        let has_consent = self.random.chance(40);
        let used = json!({
            "licence": licence.number, "issuer": "bureau:hefei", "relying": "bureau:bozhou",
            "mode": if is_check { "LICENCE_USE_CHECKED" } else { "LICENCE_USE_SHOWN" },
            "consent_digest": if has_consent { DIGEST } else { "" },
        });

        let consent = if has_consent { Some("given") } else { licence.needs_consent.then_some("missing") };
        let leaf = self.record("bozhou", "licence_used", &used);
        self.uses.push(Use { leaf, number: licence.number.clone(), is_check, consent });
    }

    fn correct_use(&mut self, position: usize) {
        let other = self.random.pick(&self.licences).unwrap().number.clone();
        let used = &mut self.uses[position];

        let (field, value) = match self.random.below(3) {
            0 if other != used.number => {
                used.consent = used.consent.filter(|consent| *consent == "given");
                used.number.clone_from(&other);
                ("licence", other.as_str())
            }
            1 => {
                used.consent = Some("given");
                ("consent_digest", DIGEST)
            }
            _ => {
                used.is_check = !used.is_check;
                ("mode", if used.is_check { "checked" } else { "shown" })
            }
        };
        let leaf = used.leaf;
        self.correct("bozhou", leaf, field, value);
    }

    fn assert_state(&self, code: &str, console: &Console, licence: &Licence) {
        let what = format!("{code}: {licence:?}");
        let (name, words) = licence.state();
        let check = format!("muniment licence check {} --issuer hefei", licence.number);

        let checked = self.bureaus.admin(code, &format!("{check} -o json"));
        assert_eq!(checked.code == 0, name == "valid", "{what}");
        assert_eq!(json(&checked)["allowed"], name == "valid", "{what}");
        assert_eq!(json(&checked)["state"], name, "{what}");

        for command in [check, format!("muniment licence show {}", licence.number)] {
            let table = self.bureaus.admin(code, &command).stdout;
            let said = table.lines().next().and_then(|line| line.split_once(' '));
            assert_eq!(said.map(|(_, state)| state.trim()), Some(words), "{what}: {command}");
        }

        let shown =
            console.call("reader", "licence", &json!({"issuer": "hefei", "number": licence.number})).ok();
        let is_withheld = code == "bozhou" && licence.fate != Fate::NeverIssued;
        assert_eq!(shown["state"], name, "{what}");
        assert_eq!(shown["terms"].is_null(), is_withheld, "{what}");

        if let Some(term) = shown["terms"].get(0) {
            let is_suspended = matches!(licence.fate, Fate::Suspended | Fate::SuspensionScheduled);
            let is_revoked = matches!(licence.fate, Fate::Revoked | Fate::RevocationScheduled);
            assert_eq!(term["consent_required"], licence.needs_consent, "{what}");
            assert_eq!(term["suspensions"] != json!([]), is_suspended, "{what}");
            assert_eq!(!term["revoked_from_ms"].is_null(), is_revoked, "{what}");
        }
    }

    fn assert_history(&self, code: &str, console: &Console, licence: &Licence) {
        let what = format!("{code}: {licence:?}");
        let show = |format| {
            let command = format!("muniment licence show {} -o {format}", licence.number);
            self.bureaus.admin(code, &command).expect_code(0)
        };
        let uses: Vec<&Use> = self.uses.iter().filter(|used| used.number == licence.number).collect();
        let expected: Vec<Value> = uses.iter().map(|used| used.meaning()).collect();

        let records = json(&show("json"));
        let views: Vec<&Value> = records.as_array().unwrap().iter().map(|record| &record["view"]).collect();
        let counted = views.iter().copied().filter(|view| !view["counts_as"].is_null());
        assert_eq!(Vec::from_iter(counted.map(meaning)), expected, "{what}");

        let leaves = Vec::from_iter(views.iter().map(|view| &view["leaf"]));
        let of_console = console.call("reader", "views", &json!({"leaves": leaves})).ok();
        assert_eq!(of_console["views"], json!(views), "{what}");

        let sheet = show("csv").stdout;
        for used in uses {
            let line = sheet.lines().find(|line| line.starts_with(&format!("{},", used.leaf))).unwrap();
            assert_eq!(line.contains("only checked: "), used.is_check, "{what}: {line}");
            assert_eq!(
                line.contains("with the holder's consent"),
                used.consent == Some("given"),
                "{what}: {line}"
            );
        }

        let resumptions = usize::from(licence.fate == Fate::Resumed && code != "bozhou");
        assert_eq!(views.iter().filter(|view| view["act"] == "resumed").count(), resumptions, "{what}");
        assert_eq!(sheet.matches("resumed: ").count(), resumptions, "{what}");
    }

    fn assert_letter(&self, console: &Console) {
        let refused = json!({
            "provider": "bureau:hefei", "consumer": "bureau:bozhou", "subject_tags": [self.tag],
            "outcome": "OUTCOME_REFUSED",
        });
        submit(&self.bureaus, "hefei", samples::access("provider", "e", 0, refused));

        let invented =
            &self.licences.iter().find(|licence| licence.fate == Fate::NeverIssued).unwrap().number;
        let held: Vec<&Use> = self.uses.iter().filter(|used| used.number != *invented).collect();
        let checks = held.iter().filter(|used| used.is_check).count();
        let counts = json!({"uses": held.len() - checks, "checks": checks, "attempts": 1});

        let usage = |person: &str, options: &str| {
            let command = format!("echo {person} | muniment tag usage --keys tag-keys {options}");
            self.bureaus.admin("hefei", &command).expect_code(0)
        };
        let table = usage(HOLDER, "");
        let listed = json(&usage(HOLDER, "-o json"));
        console.edit("[staff]", "subject_keys = '../../tag-keys'\n[staff]");
        let letter = |person: &str| console.call("enquirer", "person", &json!({"identifier": person})).ok();
        let sent = letter(HOLDER);

        assert_eq!([&listed["counts"], &sent["counts"]], [&counts; 2]);
        assert_eq!(sent["uses"].as_array().unwrap().len(), held.len() + 1);
        assert!(table.stdout.contains(&format!("\n{} use", counts["uses"])), "{}", table.stdout);

        for (position, used) in held.into_iter().enumerate() {
            let row = &sent["uses"][position];
            let view = &listed["uses"][position]["view"];
            assert_eq!(meaning(view), used.meaning());
            assert_eq!([&row["leaf"], &row["what"]], [&json!(used.leaf), &json!(used.number)]);
            assert_eq!(
                [&row["consent"], &row["findings"]],
                [&view["consent"], &view["findings"]],
                "{used:?}"
            );
            assert_eq!(row["outcome"] == "checked", used.is_check, "{used:?}");

            let line = table.stdout.lines().nth(position + 1).unwrap();
            assert_eq!(line.contains("with the holder's consent"), used.consent == Some("given"), "{line}");
            assert_eq!(
                line.contains("without the required consent"),
                used.consent == Some("missing"),
                "{line}"
            );
        }

        let mistyped = HOLDER.replace("cn-id", "cnid");
        assert!(
            usage(&mistyped, "").stderr.contains("may be mistyped") && !table.stderr.contains("mistyped")
        );
        assert_eq!([&letter(&mistyped)["scheme_doubtful"], &sent["scheme_doubtful"]], [true, false]);
    }
}

fn meaning(view: &Value) -> Value {
    json!([view["leaf"], view["act"], view["consent"]])
}

#[test]
fn every_output_gives_a_licence_and_its_uses_the_same_state() {
    let seed = std::env::var("MUNIMENT_FIRST_SEED").map_or(0, |seed| seed.parse().unwrap());
    let history = History::new(seed);
    let consoles = FOUNDERS.map(|code| Console::start(&history.bureaus, code));

    std::thread::scope(|scope| {
        for (code, console) in FOUNDERS.into_iter().zip(&consoles) {
            let history = &history;
            scope.spawn(move || {
                for licence in &history.licences {
                    history.assert_state(code, console, licence);
                    history.assert_history(code, console, licence);
                }
            });
        }
    });
    history.assert_letter(&consoles[0]);
}
