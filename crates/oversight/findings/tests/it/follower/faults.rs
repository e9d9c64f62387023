//! A store on disk: restarts, damage, changed rights, and results that are behind.

use std::fs;
use std::path::{Path, PathBuf};

use muniment_core::{BureauNumber, RulesVersion, UnixMillis};
use muniment_findings::reports::{Selection, Shown};
use muniment_findings_cache::{Cause, WithStore};
use serde_json::json;
use tempfile::TempDir;

use super::everyday;
use super::following::{ALWAYS, Following, cases, difference, inbox, results};
use crate::NOW;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted, granted_in};
use crate::traffic::Random;

impl Following {
    pub(super) fn filled(bureau: u32, model: &Model) -> Self {
        let mut following = Self::on_disk(bureau, TempDir::new().unwrap());
        following.round(model).unwrap();
        following
    }

    /// Stops the follower, and starts one for `bureau` after `meanwhile`.
    fn restarted(self, bureau: u32, meanwhile: impl FnOnce(&Path)) -> Self {
        drop(self.follower);
        meanwhile(self.dir.path());
        Self::on_disk(bureau, self.dir)
    }

    /// Checks that a read is right without a round, and returns why it did not use the store.
    fn notices_of_read(&self, model: &Model) -> String {
        assert_eq!(
            difference(
                "",
                &results(&self.source(model), 0),
                &results(&WithStore::direct(model.caller(self.bureau)), 0)
            ),
            None
        );
        std::mem::take(&mut *self.notices.lock().unwrap()).join("\n")
    }

    pub(super) fn check_round(&mut self, model: &Model) {
        assert_eq!(self.difference_after_round(model, &mut Random(0)), None);
    }
}

fn files_in(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut files =
        Vec::from_iter(entries.flat_map(|path| if path.is_dir() { files_in(&path) } else { vec![path] }));
    files.sort();
    files
}

/// A plain exchange, and a report without its other half. Returns the grant and that report.
fn small_ledger() -> (Model, u64, u64) {
    let (mut model, grant) = granted(json!({}));
    model.exchange("plain", &cites(grant));
    let single = model.add(HEFEI, &access("provider", "single", THEN, cites(grant)));
    (model, grant, single)
}

#[test]
fn a_restarted_follower_reads_and_judges_only_what_is_new() {
    let history = everyday::played(2);
    let mut model = Model::under(history.rules, NOW);
    let mut following = Following::filled(AUDITOR, &model);

    for records in history.submitted[model.submitted.len()..].chunks(16) {
        for (now, record) in records {
            model.now = *now;
            model.append(record.submitter, record.clone());
        }

        following = following.restarted(AUDITOR, |_| {});
        assert_eq!(following.round(&model).unwrap().records_read, records.len() as u64);
        assert_eq!(following.notices_of_read(&model), "");
    }

    let idle = following.restarted(AUDITOR, |_| {}).round(&model).unwrap();
    assert_eq!([idle.records_read, idle.days_judged], [0, 0]);
}

#[test]
fn a_reply_makes_only_its_own_day_and_its_records_dirty() {
    let (mut model, grant, single) = small_ledger();
    for day in 1..20 {
        model.add(HEFEI, &access("provider", &format!("x-{day}"), THEN - day * DAY, cites(grant)));
    }
    let mut following = Following::filled(BOZHOU, &model);

    model.add(BOZHOU, &reply(NOW, "deny missing", single, &[]));
    let lag = following.source(&model).store.as_ref().unwrap().lag();
    assert_eq!((lag.records_behind, lag.own_records_behind, lag.current), (1, 1, false));

    assert_eq!(following.round(&model).unwrap().days_judged, 2);
    assert!(following.source(&model).store.as_ref().unwrap().lag().current);
}

#[test]
fn stored_cases_fall_due_without_a_round_and_never_lack_an_own_reply() {
    let (mut model, _, single) = small_ledger();
    let opened = model.add(AUDITOR, &case(NOW, BOZHOU, "missing", &[single]));
    let following = Following::filled(BOZHOU, &model);
    let state = |model: &Model| cases(&following.source(model))["list"][0]["state"].clone();
    assert_eq!(state(&model), "open");

    model.later = 9 * DAY;
    assert_eq!(state(&model), "overdue");
    assert_eq!(*following.notices.lock().unwrap(), [""; 0]);

    model.add(BOZHOU, &reply(NOW, "deny missing", opened, &[]));
    assert_eq!(state(&model), "answered");
}

#[test]
fn no_damaged_file_gives_a_wrong_result() {
    let (model, _, single) = small_ledger();
    let mut later = model.clone();
    later.add(HEFEI, &correction(NOW, single - 2, "rows", 2));

    let mut random = Random(1);
    let mut rebuilds = 0;
    let count = files_in(Following::filled(BOZHOU, &model).dir.path()).len();

    for (position, is_removed) in (0..count).flat_map(|position| [(position, false), (position, true)]) {
        let mut following = Following::filled(BOZHOU, &model).restarted(BOZHOU, |dir| {
            let Some(file) = files_in(dir).into_iter().nth(position) else { return };
            let length = file.metadata().unwrap().len().min(4_096);

            if is_removed {
                fs::remove_file(file).unwrap();
            } else {
                let file = fs::File::options().write(true).open(file).unwrap();
                std::os::unix::fs::FileExt::write_all_at(&file, b"damage", random.below(length.max(1)))
                    .unwrap();
            }
        });

        following.notices_of_read(&model);
        following.check_round(&later);
        rebuilds += following.rebuilds.len();
    }
    assert!(rebuilds > 0);
}

#[test]
fn a_store_without_its_lock_files_is_continued() {
    let (model, ..) = small_ledger();
    let mut following = Following::filled(BOZHOU, &model).restarted(BOZHOU, |dir| {
        for lock in ["follower.lock", "readers.lock"] {
            fs::remove_file(dir.join(lock)).unwrap();
        }
    });

    assert_eq!(following.round(&model).unwrap().records_read, 0);
}

#[test]
fn a_cut_file_of_results_is_written_again() {
    let (model, ..) = small_ledger();
    let mut following = Following::filled(BOZHOU, &model);
    fs::write(&files_in(&following.dir.path().join("days"))[0], "cut").unwrap();

    assert!(following.notices_of_read(&model).contains("is damaged, and the follower will write it again"));
    following.check_round(&model);
}

#[test]
fn the_store_of_another_bureau_or_ledger_is_not_read_but_rebuilt() {
    let (model, ..) = small_ledger();
    let (other_ledger, _) = granted_in(Model::under(RulesVersion::FOLLOW_UP, NOW), json!({}));

    for (bureau, read) in [(WUHU, &model), (AUDITOR, &other_ledger)] {
        let mut following = Following::filled(AUDITOR, &model).restarted(bureau, |_| {});
        assert!(following.notices_of_read(read).contains("was made for \"bureau 4 of ledger model-6"));

        following.check_round(read);
        assert_eq!(following.rebuilds.len(), 1);
    }
}

#[test]
fn a_ledger_that_contradicts_the_store_is_not_followed() {
    let (model, grant, _) = small_ledger();
    let mut following = Following::filled(BOZHOU, &model);

    let (mut fork, _) = granted(json!({}));
    for id in ["one", "other"] {
        fork.exchange(id, &cites(grant));
    }
    assert!(format!("{:#}", following.round(&fork).unwrap_err()).contains("the ledger has forked"));
    assert_eq!(following.round(&model).unwrap().records_read, 0);
}

#[test]
fn after_a_lost_right_nothing_is_served_until_the_store_is_rebuilt() {
    let losses = [(BOZHOU, party_list(NOW, BOZHOU, 2, &["org:other"])), (AUDITOR, roles(NOW, AUDITOR, &[]))];

    for (bureau, loss) in losses {
        let (mut model, ..) = small_ledger();
        let mut following = Following::filled(bureau, &model);

        model.adopt(&loss);
        assert!(following.notices_of_read(&model).contains("right to read has changed"));
        following.check_round(&model);
        assert_eq!(following.rebuilds.len(), 1);
    }
}

#[test]
fn a_wrongly_withheld_half_is_detected_and_makes_no_finding() {
    for bureau in [HEFEI, BOZHOU, AUDITOR] {
        let (mut model, grant, _) = small_ledger();
        let mut following = Following::filled(bureau, &model);

        let half = model.exchange("hidden", &cites(grant));
        model.hidden = Some(half);
        let Err(muniment_reader::Error::WronglyWithheld(leaf)) = following.round(&model) else {
            panic!("it was not noticed")
        };
        assert_eq!(leaf.0, half);

        model.hidden = None;
        following.check_round(&model);
    }
}

#[test]
fn a_recheck_finds_a_day_that_was_overlooked() {
    let (mut model, _, single) = small_ledger();

    let mut followers = [None, Some(Cause::Named)].map(|ignored| Following::in_memory(BOZHOU, ignored));
    followers.iter_mut().for_each(|following| following.check_round(&model));
    model.add(BOZHOU, &reply(NOW, "deny missing", single, &[]));

    let differences = followers.map(|mut following| {
        following.follower.recheck_a_day();
        let round = following.round(&model).unwrap();
        assert_eq!(following.notices_of_read(&model), "");
        round.found_difference
    });
    assert_eq!(differences, [false, true]);
}

#[test]
fn a_flood_is_listed_as_a_direct_read_lists_it() {
    let (mut model, grant) = granted(json!({}));
    let mut random = Random(1);
    for number in 0..400 {
        model.add(
            HEFEI,
            &access("provider", &format!("x-{number}"), THEN - random.below(2 * DAY), cites(grant)),
        );
    }
    let following = Following::filled(BOZHOU, &model);
    let selection = Selection { inbox_of: Some(BureauNumber(BOZHOU)), ..Selection::default() };

    for accepted in
        [ALWAYS, UnixMillis(NOW + DAY + 100)..UnixMillis(u64::MAX), UnixMillis(0)..UnixMillis(NOW + 300)]
    {
        for shown in [Shown::Latest(70), Shown::Lines] {
            let stored = inbox(&following.source(&model), &accepted, &selection, shown);
            assert_eq!(
                difference(
                    "",
                    &stored,
                    &inbox(&WithStore::direct(model.caller(BOZHOU)), &accepted, &selection, shown)
                ),
                None
            );
        }
    }
    assert_eq!(following.notices_of_read(&model), "");
}
