//! One bureau's follower of a model, and the comparison of its results with direct reads.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use futures::executor::block_on;
use muniment_client::LedgerRecord;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_findings::reports::{Cases, Inbox, Listed, ReviewOptions, Selection, Shown};
use muniment_findings::{State, Waiting};
use muniment_findings_cache::{Cause, Follower, Need, Progress, Round, WithStore};
use muniment_reader::{Source, words};
use prost::Message as _;
use prost_reflect::DynamicMessage;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::NOW;
use crate::model::{Caller, Model, RECORD};
use crate::periods::HOUR;
use crate::samples::*;
use crate::traffic::Random;

pub(super) const ALWAYS: Range<UnixMillis> = UnixMillis(0)..UnixMillis(u64::MAX);

pub(super) struct Following {
    pub(super) bureau: u32,
    /// Empty for the whole bureau.
    pub(super) scope: Vec<&'static str>,
    pub(super) follower: Follower,
    /// Why it has rebuilt the store.
    pub(super) rebuilds: Vec<String>,
    /// Why readers have not used the store.
    pub(super) notices: Arc<Mutex<Vec<String>>>,
    pub(super) dir: TempDir,
}

impl Following {
    pub(super) fn on_disk(bureau: u32, dir: TempDir) -> Self {
        Self {
            bureau,
            scope: Vec::new(),
            follower: Follower::open(dir.path()).unwrap(),
            rebuilds: Vec::new(),
            notices: Arc::default(),
            dir,
        }
    }

    pub(super) fn in_memory(bureau: u32, ignored: Option<Cause>) -> Self {
        let following = Self::on_disk(bureau, TempDir::new().unwrap());
        Self { follower: following.follower.in_memory(ignored), ..following }
    }

    pub(super) fn round(&mut self, model: &Model) -> muniment_reader::Result<Round> {
        block_on(self.follower.catch_up(&model.acting_for(self.bureau, &self.scope), &mut |progress| {
            if let Progress::Rebuilding(reason) = progress {
                self.rebuilds.push(reason);
            }
        }))
    }

    pub(super) fn source<'a>(&self, model: &'a Model) -> WithStore<Caller<'a>> {
        let notices = Arc::clone(&self.notices);
        let notify = Arc::new(move |notice: &str| notices.lock().unwrap().push(notice.to_owned()));

        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        runtime
            .block_on(WithStore::open(
                model.acting_for(self.bureau, &self.scope),
                Some(self.dir.path()),
                Need::Recent,
                notify,
            ))
            .unwrap()
    }

    /// The first place at which the stored results are wrong, after the follower has caught up.
    pub(super) fn difference_after_round(&mut self, model: &Model, random: &mut Random) -> Option<String> {
        self.round(model).unwrap();

        let seed = random.below(u64::MAX);
        let mut stored = results(&self.source(model), seed);
        assert_eq!(*self.notices.lock().unwrap(), [""; 0]);

        let mut direct = results(&WithStore::direct(model.acting_for(self.bureau, &self.scope)), seed);

        if !self.scope.is_empty() {
            remove_bases(&mut stored);
            remove_bases(&mut direct);
        }
        difference("", &stored, &direct)
    }
}

/// A department's direct read does not count the stubs of others, and its store does.
fn remove_bases(results: &mut Value) {
    for result in results.as_object_mut().unwrap().values_mut().filter_map(Value::as_object_mut) {
        result.remove("basis");
    }
}

/// All findings and unmatched exchanges, and one further result.
pub(super) fn results(source: &WithStore<Caller<'_>>, seed: u64) -> Value {
    let all = Listed { matched: false, involving: None, count: usize::MAX };

    json!({
        "findings": block_on(source.findings(&ALWAYS, &Selection::default(), usize::MAX)).unwrap(),
        "reconciliation": block_on(source.reconciliation(&ALWAYS, all)).unwrap(),
        "cases": cases(source),
        "some": some_result(source, &mut Random(seed)),
    })
}

pub(super) fn cases(source: &WithStore<Caller<'_>>) -> Value {
    let Cases { list, has_withheld, bureaus, .. } = block_on(source.cases()).unwrap();
    let list: Value = list.iter().map(|case| case.to_json(&bureaus)).collect();
    json!({"list": list, "has_withheld": has_withheld})
}

fn some_result(source: &WithStore<Caller<'_>>, random: &mut Random) -> Value {
    let now = source.ledger.now().0;
    let start = NOW - 6 * DAY + random.below(now + 6 * DAY - NOW) / HOUR * HOUR;
    let period = UnixMillis(start)..UnixMillis(start + HOUR * (1 + random.below(120)));
    let count = random.pick(&[1, 2, 200]);

    let bureau = source.ledger.caller().filter(|_| random.one_in(2)).or(Some(BureauNumber(BOZHOU)));
    let selection = random.pick(&[
        Selection { inbox_of: bureau, ..Selection::default() },
        Selection { data_of: Some(BureauNumber(HEFEI)), ..Selection::default() },
        Selection { bureau, unanswered: true, ..Selection::default() },
        Selection { states: vec![State::Open, State::Cleared], ..Selection::default() },
        Selection { claimant: Some(BureauNumber(HEFEI)), ..Selection::default() },
        Selection { late_by: Some(BureauNumber(HEFEI)), once: true, ..Selection::default() },
    ]);

    let involving = Listed { matched: false, involving: Some("2"), count };
    match random.below(9) {
        0 => json!(unless_expired(block_on(source.findings(&period, &selection, count)))),
        1 => json!(unless_expired(block_on(source.reconciliation(&period, involving)))),
        2 | 3 => {
            let report = unless_expired(block_on(source.effectiveness([period, ALWAYS], 1)));
            json!(report.map(|report| report.to_json()))
        }
        4 | 5 => {
            let at_ms = random.pick(&[now, now, start + 1]);
            let options = ReviewOptions { at_ms, unused_days: random.pick(&[1, 3, 90]), expiring_days: 30 };
            // It is refused if its time reaches a floor.
            json!(block_on(source.review(options)).map_err(|error| error.to_string()))
        }
        6 => {
            let waiting = block_on(source.waiting(source.ledger.caller().unwrap())).unwrap();
            json!(format!("{:?}", Waiting { cursor: UnixMillis(0), ..waiting }))
        }
        choice => {
            let shown = if choice == 7 { Shown::Lines } else { Shown::Latest(count) };
            inbox(source, &random.pick(&[ALWAYS, period]), &selection, shown)
        }
    }
}

/// `None` if the result is refused because its period lies before the floor.
fn unless_expired<T>(result: muniment_reader::Result<T>) -> Option<T> {
    (!matches!(result, Err(muniment_reader::Error::Expired(_)))).then(|| result.unwrap())
}

pub(super) fn inbox(
    source: &WithStore<Caller<'_>>,
    accepted: &Range<UnixMillis>,
    selection: &Selection,
    shown: Shown,
) -> Value {
    let inbox = unless_expired(block_on(source.inbox(accepted, |_| Ok(selection.clone()), shown)));
    let Some(Inbox { findings, cases, .. }) = inbox else { return Value::Null };
    let notes = format!("{:?} {:?} {cases:?}", findings.summary(), findings.attention);

    let mut lines = Vec::new();
    if let Shown::Latest(count) = shown {
        // A direct read counts the records that it has had to look at.
        return with(findings.inbox(count).unwrap(), json!({"basis": null, "notes": notes}));
    }
    let mut add = |line| {
        lines.push(line);
        anyhow::Ok(())
    };
    findings.each_line(&mut add).unwrap();
    findings.by_age().unwrap().each_line(&mut add).unwrap();
    json!({"lines": lines, "notes": notes})
}

/// It overlooks where a result says that it comes from.
pub(super) fn difference(path: &str, stored: &Value, direct: &Value) -> Option<String> {
    match (stored, direct) {
        _ if stored == direct || path.ends_with("/basis/extent") || path.ends_with("/basis/store") => None,
        (Value::Object(one), Value::Object(other)) => one
            .keys()
            .chain(other.keys())
            .find_map(|key| difference(&format!("{path}/{key}"), &stored[key], &direct[key])),
        (Value::Array(one), Value::Array(other)) => {
            let index = (0..one.len().max(other.len())).find(|index| stored[index] != direct[index])?;
            Some(format!("{path}/{index}:\nstored {}\ndirect {}", stored[index], direct[index]))
        }
        _ => Some(format!("{path}:\nstored {stored}\ndirect {direct}")),
    }
}

pub(super) fn in_words(found: &LedgerRecord, is_withheld: bool) -> String {
    let bytes = found.record.as_ref().unwrap().encode_to_vec();
    let record = json!(DynamicMessage::decode(RECORD.clone(), &bytes[..]).unwrap());
    let record = with(record, json!({"actor": null, "schemaVersion": null}));

    let flags = words::flags(found.stub.verdict).join(" ");
    let withheld = if is_withheld { "withheld " } else { "" };
    format!("{} at {} {withheld}[{flags}] {record}", found.leaf, found.stub.accepted_at)
}
