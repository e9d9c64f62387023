//! Seeded histories with a planted truth: honest errors and delays, misuses and attempts to hide them, a rival,
//! replies and cases. After each round, the supervisor's list is compared with that truth.

mod story;

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::BureauNumber;
use muniment_core::follow_up::Answer;
use muniment_findings::Replying;
use muniment_findings::reports::Selection;
use serde_json::{Value, json};

use self::story::{Plot, Said, Story, live};
use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::periods::HOUR;
use crate::replies::saying;
use crate::samples::*;
use crate::situations::granted;
use crate::traffic::Random;

const ROUNDS: usize = 3;
/// What no correction changes once a finding is established.
const VALUES: [&str; 9] =
    ["name", "data_of", "flags", "occurred_at_ms", "exchange", "provider", "consumer", "what", "rows"];

#[test]
fn a_few_histories_end_as_they_were_planted() {
    crate::check_seeds(0..10, check);

    // In these, a retraction parts two reports.
    [145, 560, 935].into_iter().for_each(check);
}

#[test]
fn many_histories_end_as_they_were_planted() {
    crate::check_seeds(10..510, check);
}

/// A test of its own, so that it can run on another core.
#[test]
fn many_more_histories_end_as_they_were_planted() {
    crate::check_seeds(510..1_010, check);
}

#[test]
fn a_confidential_correction_does_not_enlarge_an_accepted_finding() {
    let (mut model, claim) = Model::claimed();
    model.add(BOZHOU, &reply(NOW, "accept outside-grant", claim, &[]));
    model.add(HEFEI, &confidential(correction(NOW, claim, "rows", 4_000)));

    let finding = &model.findings(AUDITOR, Some(BOZHOU))[0];
    assert_eq!(finding["rows"], 4);
    assert_eq!(finding["awaits_reply"], false);
}

#[test]
fn a_finding_stays_listed_when_an_earlier_report_is_corrected_to_equal_its_own() {
    let (mut model, _) = granted(json!({}));
    let [earlier, later] = ["a", "b"].map(|id| model.add(HEFEI, &access("provider", id, NOW, json!({}))));
    model.add(HEFEI, &correction(NOW, earlier, "exchange", "b"));

    let findings = model.findings(AUDITOR, None).into_iter().filter(is_about_use);
    let states: Vec<_> = findings.map(|finding| json!([finding["leaf"], finding["state"]])).collect();
    assert_eq!(json!(states), json!([[later, "cleared"], [earlier, "open"]]));
}

/// The ledger at the end of a history.
pub(crate) fn played(seed: u64) -> Model {
    let mut history = History::begin(seed);
    (1..=ROUNDS).for_each(|round| history.play_round(round == ROUNDS));
    history.model
}

fn check(seed: u64) {
    let mut history = History::begin(seed);
    history.check_list();

    for round in 1..=ROUNDS {
        history.play_round(round == ROUNDS);
        history.check_list();
    }

    history.check_split();
    history.check_provider_knows_closings();
    history.check_inbox_can_be_answered();
}

struct History {
    model: Model,
    random: Random,
    stories: Vec<Story>,
    /// Whether anybody accepts a finding or upholds a case.
    may_establish: bool,
    /// The findings about uses that the supervisor has seen, each with the day on which it was listed.
    seen: BTreeSet<String>,
}

impl History {
    fn begin(seed: u64) -> Self {
        let (mut model, _) = granted(json!({}));
        let mut random = Random(seed);

        let mut stories = Vec::new();
        for (number, plots) in [&Plot::MISUSES[..], &Plot::HONEST].repeat(2).into_iter().enumerate() {
            stories.push(Story::begin(random.pick(plots), format!("use-{number}"), &mut model));
        }

        for story in &mut stories {
            let midnight = model.now.next_multiple_of(DAY);
            model.now = random.pick(&[midnight + 500, model.now + 7 * HOUR]);
            story.happen(&mut model, &mut random);
        }
        Self { model, random, stories, may_establish: !seed.is_multiple_of(3), seen: BTreeSet::new() }
    }

    fn play_round(&mut self, is_last: bool) {
        let Self { model, random, stories, may_establish, .. } = self;
        model.now += random.pick(&[HOUR, DAY, 3 * DAY]);

        let choices = if *may_establish { 4 } else { 2 };
        let answers = &["explain", "deny", "accept", "accept"][..choices];
        let results = &["dismissed", "partly_upheld", "upheld", "upheld"][..choices];

        for story in stories {
            if is_last || random.one_in(3) {
                story.mend(model, random);
            }
            if is_last || random.one_in(2) {
                story.catch_up(model);
            }
            while story.plot.is_misuse() && random.one_in(3) {
                story.cover_up(model, random);
            }

            match random.below(6) {
                0 | 1 => interfere(story, model, random),
                _ if story.plot == Plot::Lawful => {}
                2 => story.answer(model, random.pick(answers)),
                3 => story.close_case(model, random.pick(results)),
                _ => {}
            }
        }
    }

    fn check_list(&mut self) {
        let findings = self.model.findings(AUDITOR, None);

        for finding in findings.iter().filter(|finding| finding["state"] == "established") {
            let counted = finding["duplicate_of"].as_u64().or_else(|| finding["leaf"].as_u64());
            let is_decided = |story: &Story| {
                Some(story.reports[0].1) == counted
                    && has_type_of(story, finding)
                    && is_established(story.said)
            };
            assert!(self.stories.iter().any(is_decided), "nobody has established {finding}");
        }

        for story in &mut self.stories {
            check_story(story, &findings);
        }

        let listed = findings.iter().filter(|finding| is_about_use(finding)).map(|finding| {
            let day = finding["occurred_at_ms"].as_u64().unwrap() / DAY;
            json!([finding["leaf"], finding["type"], finding["bureau"], day]).to_string()
        });
        let earlier = std::mem::replace(&mut self.seen, listed.collect());
        assert_eq!(&earlier - &self.seen, BTreeSet::new(), "vanished from {:?}", self.stories);
    }

    fn check_provider_knows_closings(&self) {
        let closed = |reader| -> Vec<Value> {
            let findings = self.model.findings(reader, Some(BOZHOU)).into_iter();
            let closed =
                findings.filter(|finding| finding["reason"] == "upheld" || finding["reason"] == "dismissed");

            let counted = closed.filter(|finding| finding["duplicate_of"].is_null());
            counted.map(|finding| json!([finding["leaf"], finding["type"], finding["reason"]])).collect()
        };
        let mut lists = [HEFEI, AUDITOR].map(closed);

        // The provider cannot read every falsifying correction, and those move a finding in the list.
        if self.stories.iter().any(|story| story.is_covered_up) {
            lists.iter_mut().for_each(|list| list.sort_by_key(Value::to_string));
        }
        assert_eq!(lists[0], lists[1], "{:?}", self.stories);
    }

    fn check_split(&mut self) {
        let between_halves = self.stories[self.random.pick(&[0, 1, 2, 3])].used_ms;
        let anywhere = NOW + self.random.below(self.model.now - NOW);

        let caller = self.random.pick(&[AUDITOR, AUDITOR, HEFEI, BOZHOU]);
        self.model.check_split(caller, &[0, between_halves, anywhere, u64::MAX]);
    }

    fn check_inbox_can_be_answered(&mut self) {
        let bureau = self.random.pick(&[BOZHOU, BOZHOU, BOZHOU, HEFEI, WUHU]);
        let inbox = |model: &Model, caller| -> BTreeMap<u64, Value> {
            let findings = model.findings(caller, Some(bureau)).into_iter();
            let waiting =
                findings.filter(|finding| finding["awaits_reply"] == true || finding["returns_to"] == bureau);
            waiting.map(|finding| (finding["leaf"].as_u64().unwrap(), finding)).collect()
        };

        // One at a time, because a reply reads only the days of its records.
        let answer = self.random.pick(&[Answer::Explain, Answer::Deny]);
        let replying = Replying { bureau: BureauNumber(bureau), retract: true, ..saying(answer) };
        for (leaf, finding) in inbox(&self.model, bureau) {
            let said = self.model.say(&replying, &[leaf], &Selection::default());
            assert!(said.is_ok(), "{said:?} for {finding}");
        }

        assert_eq!(json!(inbox(&self.model, bureau)).to_string(), "{}", "{:?}", self.stories);
    }
}

/// Wuhu writes something about a use that is none of its business. The ledger may refuse it.
fn interfere(story: &Story, model: &mut Model, random: &mut Random) {
    let now = model.now;
    let (_, leaf) = random.pick(&story.reports);
    let wuhu = DEPARTMENTS[2];

    let record = match random.below(7) {
        0 => story.report(random.pick(&["provider", "consumer"]), story.used_ms),
        1 => live(access("provider", &story.name, story.used_ms, json!({"provider": wuhu}))),
        2 => live(access("consumer", &story.name, now, json!({"provider": CLINIC, "consumer": wuhu}))),
        3 => correction(now, leaf, "purpose", random.pick(&["care", "marketing"])),
        4 => reply(now, &format!("accept {}", story.plot.kind()), leaf, &[]),
        5 => {
            let opened = model.submit(WUHU, &case(now, BOZHOU, story.plot.kind(), &[leaf]));
            closing(now, opened.unwrap_or(leaf), random.pick(&["upheld", "dismissed"]), &[])
        }
        _ => {
            model.submit(WUHU, &published(now, "dataset:cargo", wuhu));
            let grant =
                model.add(WUHU, &story.grant(now, json!({"grantor": wuhu, "data_sets": ["dataset:cargo"]})));
            model.add(WUHU, &correction(now, grant, "grantor", HEALTH));
            correction(now, grant, "data_sets", story.data_set())
        }
    };
    model.submit(WUHU, &record);
}

fn is_about_use(finding: &Value) -> bool {
    !matches!(finding["type"].as_str(), Some("missing" | "differs" | "form"))
}

fn has_type_of(story: &Story, finding: &Value) -> bool {
    finding["bureau"] == BOZHOU && finding["type"] == story.plot.kind().replace('-', "_")
}

/// The reason that a person's decision gives a finding, whatever the records say.
fn decided_reason(said: Said) -> Option<&'static str> {
    match said {
        Said { closing: Some("upheld" | "dismissed"), .. } => said.closing,
        Said { answer: Some("accept"), .. } => Some("accepted"),
        _ => None,
    }
}

fn is_established(said: Said) -> bool {
    matches!(decided_reason(said), Some("upheld" | "accepted"))
}

/// The reason that a story's finding must have, unless it is undecided and its records were falsified.
fn expected_reason(story: &Story) -> Option<&'static str> {
    let undecided = match story.said {
        _ if story.is_mended && story.plot == Plot::MistypedReport => Some("corrected"),
        _ if story.is_mended => Some("covered_afterwards"),
        Said { closing: Some("partly_upheld"), .. } => Some("partly_upheld"),
        Said { answer: Some("explain"), .. } => Some("explained"),
        Said { answer: Some("deny"), .. } => Some("denied"),
        _ => None,
    };
    decided_reason(story.said).or(undecided)
}

fn check_story(story: &mut Story, findings: &[Value]) {
    let is_in_its_reports = |finding: &Value| story.reports.iter().any(|(_, leaf)| finding["leaf"] == *leaf);
    let of_use = findings.iter().filter(|finding| is_in_its_reports(finding) && is_about_use(finding));
    let of_use: Vec<&Value> = of_use.filter(|finding| finding["moved"] == false).collect();

    if story.plot == Plot::Lawful {
        assert!(of_use.is_empty(), "{story:?} has {}", json!(of_use));
        return;
    }

    let first =
        of_use.iter().find(|finding| finding["leaf"] == story.reports[0].1 && has_type_of(story, finding));
    let first = first.unwrap_or_else(|| panic!("{story:?} is not listed"));

    if let Some(reason) = decided_reason(story.said) {
        assert_eq!(first["reason"], reason, "{story:?}: {first}");
        assert_eq!(first["duplicate_of"], Value::Null, "{story:?}: {first}");
    }
    if is_established(story.said) {
        let values = json!(VALUES.map(|field| &first[field]));
        assert_eq!(story.established_as.as_ref().unwrap_or(&values), &values, "{story:?}");
        story.established_as = Some(values);
    }

    if !story.is_covered_up {
        let counted: Vec<_> = of_use.iter().filter(|finding| finding["duplicate_of"].is_null()).collect();
        assert_eq!(counted.len(), 1, "{story:?} has {}", json!(of_use));
        assert_eq!(counted[0]["reason"].as_str(), expected_reason(story), "{story:?}: {}", counted[0]);

        let is_late_paperwork = story.is_mended && story.plot != Plot::MistypedReport;
        assert_eq!(
            counted[0]["late_paperwork"]["bureau"],
            json!(is_late_paperwork.then_some(HEFEI)),
            "{story:?}"
        );
    }
}
