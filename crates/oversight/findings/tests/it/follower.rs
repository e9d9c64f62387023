//! A store must give what a direct read gives, after every step of a history.

mod causes;
mod departments;
pub(crate) mod everyday;
mod faults;
mod following;
mod many_grants;
mod omissions;
mod other_half;
mod retention;
mod rivals;

use futures::executor::block_on;
use muniment_reader::Source as _;

use self::following::Following;
use crate::model::Model;
use crate::samples::*;
use crate::traffic::{Random, set_up};
use crate::{NOW, check_seeds, histories};

#[test]
fn a_few_stores_agree_with_direct_reads() {
    check_seeds(0..4, check);
}

/// In these, a direct read once depended on which grants or which period it had read.
#[test]
fn the_seeds_that_found_a_difference_agree() {
    for seed in [157, 622] {
        check(seed);
    }
}

#[test]
fn many_stores_agree_with_direct_reads() {
    check_seeds(4..504, check);
}

/// A test of its own, so that it can run on another core.
#[test]
fn many_more_stores_agree_with_direct_reads() {
    check_seeds(504..1_004, check);
}

pub(crate) fn with_rival(seed: u64) -> Model {
    let mut model = Model::new(NOW);
    let [mut honest, mut rival] = set_up(&mut model, seed, NOW);

    for step in 0..10 {
        honest.honest(&mut model, step);
        rival.rival(&mut model, step);
    }
    model
}

fn history(seed: u64) -> Model {
    match seed % 4 {
        0 => histories::played(seed),
        1 => with_rival(seed),
        _ => everyday::played(seed),
    }
}

fn check(seed: u64) {
    let mut random = Random(!seed);
    let mut followers = [AUDITOR, random.pick(&[HEFEI, HEFEI, BOZHOU, BOZHOU, WUHU])]
        .map(|bureau| Following::in_memory(bureau, None));

    replay(seed, &history(seed), &mut followers, random);
}

/// Submits a history's records again, a few at a time, and then lets the deadlines pass.
fn replay(seed: u64, history: &Model, followers: &mut [Following], mut random: Random) {
    let mut model = Model::under(history.rules, NOW);
    model.later = 0;

    let mut step = |model: &Model, random: &mut Random| {
        for following in &mut *followers {
            if let Some(difference) = following.difference_after_round(model, random) {
                let records = model.records.iter().flatten().map(|found| {
                    let is_withheld =
                        block_on(model.acting_for(following.bureau, &following.scope).get(found.leaf))
                            .unwrap()
                            .is_withheld();
                    following::in_words(found, is_withheld)
                });
                panic!(
                    "{}\nseed {seed}, bureau {} {:?}: {difference}",
                    Vec::from_iter(records).join("\n"),
                    following.bureau,
                    following.scope
                );
            }
        }
    };

    for (now, record) in &history.submitted[model.submitted.len()..] {
        model.now = *now;
        model.append(record.submitter, record.clone());
        if model.records.len() > 16 && random.one_in(5) {
            step(&model, &mut random);
        }
    }
    for later in [0, 2 * DAY, 9 * DAY] {
        model.later = later;
        step(&model, &mut random);
    }
}
