//! What a reply changes, who reads it, and which records the commands write.

use futures::executor::block_on;
use muniment_core::follow_up::Answer;
use muniment_core::v1::{Record, Time};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_findings::reports::Selection;
use muniment_findings::{Draft, Evaluator, Replying, Waiting};
use serde_json::json;

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted};
use crate::summary::progress;

pub(crate) fn saying(answer: Answer) -> Replying {
    Replying { bureau: BureauNumber(BOZHOU), answer, text: "Why".to_owned(), retract: false, seen: None }
}

fn check_references(record: &Record) {
    assert!(record.references.len() <= 64 && record.references.is_sorted());
}

impl Model {
    /// A ledger on which no half is missing yet, and Hefei's claim that Bozhou got 4 rows without a grant.
    pub(crate) fn claimed() -> (Self, u64) {
        let (mut model, _) = granted(json!({}));
        model.later = 0;
        let claim = model.add(HEFEI, &access("provider", "a", THEN, json!({"rows": 4})));
        (model, claim)
    }

    /// Writes the replies to some leaves, or else to all unanswered findings. Returns how many each answers.
    pub(crate) fn say(
        &mut self,
        replying: &Replying,
        leaves: &[u64],
        selection: &Selection,
    ) -> Result<Vec<usize>, String> {
        let source = self.caller(replying.bureau.0);
        let mut evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
        let drafts = if leaves.is_empty() {
            block_on(replying.to_unanswered(
                &mut evaluator,
                &(UnixMillis(1)..UnixMillis(u64::MAX)),
                selection,
            ))
        } else {
            block_on(replying.to_leaves(
                &mut evaluator,
                &leaves.iter().copied().map(LeafIndex).collect(),
                selection,
            ))
        };
        let write = |Draft { leaves, record, .. }| {
            check_references(&record);
            self.append(
                replying.bureau.0,
                Record { occurred_at: Some(Time::at(UnixMillis(self.now))), ..record },
            )
            .unwrap();
            leaves.len()
        };
        Ok(drafts.map_err(|it| it.to_string())?.into_iter().map(write).collect())
    }

    /// Bozhou's findings as a caller sees them, each as its type, source, progress, answer and rows.
    pub(crate) fn inbox(&self, caller: u32) -> Vec<String> {
        let line = |finding: &serde_json::Value| {
            let [kind, source, answer, rows] =
                ["type", "source", "answer", "rows"].map(|name| &finding[name]);
            format!("{kind} {source} {}, answer {answer}, rows {rows}", progress(finding)).replace('"', "")
        };
        self.findings(caller, Some(BOZHOU)).iter().map(line).collect()
    }
}

#[test]
fn each_provider_can_read_the_reply_about_its_own_data() {
    let (mut model, _) = granted(json!({}));
    model.later = 0;
    for (id, provider) in [("a", DEPARTMENTS[2]), ("b", HEALTH), ("c", HEALTH)] {
        model.add(BOZHOU, &access("consumer", id, THEN, json!({"provider": provider})));
    }

    assert_eq!(model.say(&saying(Answer::Explain), &[], &Selection::default()), Ok(vec![2, 1]));
    for (provider, count) in [(HEFEI, 2), (WUHU, 1)] {
        let findings = model.findings(provider, Some(BOZHOU));
        let states = Vec::from_iter(findings.iter().map(|finding| finding["state"].as_str().unwrap()));
        assert_eq!(states, vec!["answered"; count]);
    }
}

#[test]
fn only_the_concerned_bureau_s_latest_reply_counts() {
    let (mut model, claim) = Model::claimed();
    [HEFEI, WUHU]
        .into_iter()
        .for_each(|other| _ = model.add(other, &reply(NOW, "accept outside-grant", claim, &[])));
    model.add(BOZHOU, &reply(NOW, "deny attempt", claim, &[]));
    assert_eq!(
        model.meaning(AUDITOR, claim),
        "outside-grant concerning bozhou, in hefei's record: open; this use cites no grant"
    );
    model.add(BOZHOU, &reply(NOW, "deny outside-grant", claim, &[]));
    let last = model.add(BOZHOU, &reply(NOW, "explain outside-grant", claim, &[]));
    let meaning = model.meaning(HEFEI, claim);
    assert!(
        meaning.starts_with(&format!(
            "outside-grant concerning bozhou, in hefei's record: answered; this use cites no grant; explained in leaf {last} |"
        )),
        "{meaning}"
    );
    assert!(
        meaning.ends_with(&format!("bozhou explained outside-grant in leaf {last}: \"Why\"")),
        "{meaning}"
    );
    assert_eq!(model.summary(), ["1 outside-grant against bozhou, claimed by hefei: explained"]);
}

#[test]
fn a_reply_that_the_claimant_cannot_read_is_not_called_missing() {
    let (mut model, claim) = Model::claimed();
    model.add(BOZHOU, &confidential(reply(NOW, "deny outside-grant", claim, &[])));
    assert_eq!(
        model.meaning(HEFEI, claim),
        "outside-grant concerning bozhou, in hefei's record: open; this use cites no grant; as far as you may read"
    );
    assert_eq!(model.inbox(AUDITOR), ["outside_grant other denied, answer denied, rows 4"]);
    assert_eq!(model.finding(HEFEI, claim)["reply_withheld"], true);
    let states = &model.reconcile(HEFEI, &(0..u64::MAX))["states"][0];
    assert_eq!([&states["open"], &states["uncertain"]], [1, 1]);
}

#[test]
fn an_acceptance_covers_no_later_correction_and_is_retracted_only_on_purpose() {
    let ((mut model, claim), all) = (Model::claimed(), Selection::default());
    model.say(&saying(Answer::Accept), &[claim], &all).unwrap();
    assert_eq!(model.inbox(HEFEI), ["outside_grant other accepted, answer accepted, rows 4"]);
    assert!(model.say(&saying(Answer::Explain), &[claim], &all).unwrap_err().contains("add --retract"));
    let corrected = model.add(HEFEI, &correction(NOW, claim, "rows", 50_000));
    assert_eq!(model.inbox(BOZHOU), ["outside_grant other accepted, answer accepted, rows 4"]);
    assert_eq!(model.state(BOZHOU, claim), "established accepted, changed, returns to 2");
    assert_eq!(model.finding(AUDITOR, claim)["awaits_reply"], true);
    let unseen = model.say(&saying(Answer::Accept), &[claim], &all).unwrap_err();
    assert!(unseen.ends_with(&format!("--corrections-until {corrected} to include that")), "{unseen}");
    model.say(&saying(Answer::Deny), &[], &all).unwrap();
    assert_eq!(model.inbox(AUDITOR), ["outside_grant other accepted, answer accepted, rows 4"]);
    assert_eq!(model.finding(AUDITOR, claim)["awaits_reply"], false);
    assert_eq!(model.state(AUDITOR, claim), "established accepted, changed");
    model.say(&Replying { retract: true, ..saying(Answer::Deny) }, &[claim], &all).unwrap();
    assert_eq!(model.summary(), ["1 outside-grant against bozhou, claimed by hefei: denied"]);
    model
        .say(&Replying { seen: Some(LeafIndex(corrected)), ..saying(Answer::Accept) }, &[claim], &all)
        .unwrap();
    assert_eq!(model.inbox(AUDITOR), ["outside_grant other accepted, answer accepted, rows 50000"]);
}

#[test]
fn an_accepted_claim_returns_to_its_bureau_if_its_claimant_withdraws_it() {
    let (mut model, claim) = Model::claimed();
    model.add(BOZHOU, &reply(NOW, "accept outside-grant", claim, &[]));
    model.add(HEFEI, &correction(NOW, claim, "authorisation", claim - 1));
    assert_eq!(model.state(AUDITOR, claim), "established accepted, changed, returns to 2");
}

#[test]
fn an_accepted_missing_half_stays_established_when_it_arrives() {
    let (mut model, grant) = granted(json!({}));
    let claim = model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
    model.say(&saying(Answer::Accept), &[claim], &Selection::default()).unwrap();
    assert_eq!(model.inbox(AUDITOR), ["missing other accepted, answer accepted, rows 1"]);
    model.add(BOZHOU, &access("consumer", "a", THEN, with(cites(grant), json!({"rows": 2}))));
    assert_eq!(
        model.inbox(AUDITOR),
        ["missing other accepted, answer accepted, rows 1", "differs other open, answer null, rows 1"]
    );
}

#[test]
fn a_reply_to_what_does_not_concern_the_bureau_is_refused() {
    let ((mut model, claim), all) = (Model::claimed(), Selection::default());
    let by_wuhu = Replying { bureau: BureauNumber(WUHU), ..saying(Answer::Deny) };
    assert!(model.say(&by_wuhu, &[claim], &all).unwrap_err().contains("has no finding that concerns wuhu"));
    assert!(model.say(&saying(Answer::Deny), &[claim, claim - 1], &all).is_err());
    model.later = 2 * DAY;
    assert!(
        model.say(&saying(Answer::Accept), &[claim], &all).unwrap_err().contains("outside-grant and missing")
    );
}

#[test]
fn a_flood_gets_one_reply_unless_that_would_cover_more() {
    let (mut model, first) = Model::claimed();
    (0..70).for_each(|at| _ = model.add(HEFEI, &access("provider", &format!("f{at}"), THEN, json!({}))));
    let source = model.caller(BOZHOU);
    let mut evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
    let without_first = UnixMillis(model.now - 69)..UnixMillis(u64::MAX);
    let drafts =
        block_on(saying(Answer::Deny).to_unanswered(&mut evaluator, &without_first, &Selection::default()));
    assert_eq!(Vec::from_iter(drafts.unwrap().iter().map(|it| it.leaves.len())), [65, 5]);
    model.add(BOZHOU, &reply(NOW, "explain outside-grant", first, &[]));
    assert_eq!(model.say(&saying(Answer::Deny), &[], &Selection::default()), Ok(vec![70]));
    model.add(HEFEI, &correction(NOW, first + 1, "rows", 9));
    model.add(HEFEI, &access("provider", "later", THEN, json!({})));
    let said = "outside-grant against bozhou, claimed by hefei";
    assert_eq!(
        model.summary(),
        [(69, "denied"), (1, "explained"), (2, "open")]
            .map(|(count, progress)| format!("{count} {said}: {progress}"))
    );
}

#[test]
fn reading_from_the_cursor_gives_what_reading_everything_does() {
    let (mut model, grant) = granted(json!({}));
    let mut cursor = UnixMillis(0);
    let mut step = |model: &mut Model, days: u64| {
        (model.now, model.later) = (model.now + days * DAY, 0);
        model.add(
            WUHU,
            &record("annotated", model.now, json!({"target": {"index": 0}, "note": "Time passes"})),
        );
        let read = |from| block_on(Waiting::read(&model.caller(BOZHOU), BureauNumber(BOZHOU), from)).unwrap();
        let waiting = read(cursor);
        assert_eq!(waiting, read(UnixMillis(0)));
        cursor = waiting.cursor;
        (waiting.findings.values().sum::<usize>(), cursor.0 == model.now)
    };
    assert_eq!(step(&mut model, 0), (0, true));
    let month = json!({"occurred_at": {"from_ms": NOW, "until_ms": NOW + 30 * DAY}});
    let claim = model.add(HEFEI, &with(access("provider", "a", NOW, cites(grant)), month));
    assert_eq!(
        [3, 3, 26, 3].map(|days| step(&mut model, days)),
        [(0, false), (0, false), (1, false), (1, false)]
    );
    model.add(BOZHOU, &reply(model.now, "deny missing", claim, &[]));
    assert_eq!([3, 3].map(|days| step(&mut model, days)), [(0, true); 2]);
    model.add(HEFEI, &correction(model.now, claim, "purpose", "marketing"));
    assert_eq!([0, 3].map(|days| step(&mut model, days)), [(1, false), (2, false)]);
    model.later = 0;
    model.say(&saying(Answer::Deny), &[], &Selection::default()).unwrap();
    assert_eq!(step(&mut model, 3), (0, true));
    model.add(HEFEI, &correction(model.now, claim, "no_such_field", 1));
    assert_eq!(step(&mut model, 0), (2, false));
    model.say(&saying(Answer::Deny), &[], &Selection::default()).unwrap();
    let half = model.exchange("b", &cites(grant));
    assert_eq!(step(&mut model, 3), (0, true));
    model.add(BOZHOU, &correction(model.now, half, "exchange", "c"));
    assert_eq!([0, 3].map(|days| step(&mut model, days)), [(1, false); 2], "an old report has lost its half");
}

#[test]
fn an_acceptance_names_every_corrected_record_before_one_leaf_covers_them() {
    let (mut model, first) = Model::claimed();
    let second = model.add(HEFEI, &access("provider", "b", THEN, json!({"rows": 4})));
    let hidden = model.add(HEFEI, &correction(NOW, second, "rows", 40_000));
    let last = model.add(HEFEI, &correction(NOW, first, "rows", 5));
    for leaves in [&[first, second][..], &[]] {
        let refused = model.say(&saying(Answer::Accept), leaves, &Selection::default()).unwrap_err();
        assert!(refused.contains(&format!("leaf {second} was corrected by leaf {hidden}")), "{refused}");
        assert!(refused.contains(&format!("--corrections-until {last} ")), "{refused}");
    }
}

#[test]
fn a_reply_does_not_answer_a_correction_that_came_after_it_was_written() {
    for what in ["explain outside-grant", "explain-all outside-grant"] {
        let (mut model, claim) = Model::claimed();
        let written = reply(model.now - 1, what, claim, &[]);
        model.add(HEFEI, &correction(NOW, claim, "rows", 40_000));
        model.add(BOZHOU, &written);
        assert_eq!(model.inbox(BOZHOU), ["outside_grant other open, answer null, rows 40000"]);
        model.add(BOZHOU, &reply(model.now, what, claim, &[]));
        assert_eq!(model.inbox(BOZHOU), ["outside_grant other explained, answer explained, rows 40000"]);
    }
}

#[test]
fn a_reply_to_the_shown_findings_leaves_out_an_older_record_that_has_become_one() {
    let (mut model, older) = Model::claimed();
    let shown = model.add(HEFEI, &access("provider", "b", THEN, json!({"rows": 5})));
    let selection = Selection { leaves: [shown].into(), ..Selection::default() };
    assert_eq!(model.say(&saying(Answer::Accept), &[], &selection), Ok(vec![1]));
    assert_eq!(model.state(AUDITOR, older), "open");
}
