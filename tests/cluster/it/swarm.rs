//! Simulates whole clusters with faults, for many seeds, and tests that the checker finds planted bugs.

#![expect(clippy::print_stdout, reason = "the figures are what these tests are run for")]

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::process::Command;
use std::time::Duration;

use harness::swarm::administrators::Change;
use harness::swarm::history::{Event, RecordOutcome};
use harness::swarm::landed::FaultKind;
use harness::swarm::planted::Bug;
use harness::swarm::run::{FaultPlan, Run, Scenario};
use harness::swarm::setup::Setup;
use harness::swarm::stream_writer;
use harness::swarm::violation::Violation;
use muniment_core::{Kind, RulesVersion, record};

/// Seeds whose traces are compared.
const TRACED: u64 = 4;
/// Set in the process that only prints its traces' digests.
const IS_OTHER: &str = "MUNIMENT_IS_OTHER_PROCESS";

/// Seeds that found bugs with purged logs. 349: a full member accepted part of what the leader sent, and got
/// the rest only with the next write. 71: a member that had lost its log lost power after installing a
/// snapshot, with no log after it yet, and hung at startup. 150: a member that had lost its log waited for
/// each peer's refusal before it requested a new snapshot.
const FOUND: [u64; 3] = [71, 150, 349];

/// A seed with which a member installs a snapshot, so that even the shortest sweep tests that.
const CATCHES_UP: u64 = 3;

/// Seeds that found bugs with logs kept. 191: a member went on asking for a snapshot after its lost log had
/// arrived. 276: a deposed leader was reported as leader of the next Raft term.
/// 318: a slow link counted as healed while still sending a whole log.
/// 1133: a member that had lost its log signed a smaller size than before, after all had lost power and no
/// peer remembered the larger one. 1529: a state dump filled a disk, and stopped the member.
const FOUND_WITH_LOGS: [u64; 5] = [191, 276, 318, 1133, 1529];

/// Seeds that found bugs with spilled states. 79: a member's lease kept the leader's snapshot, which was older
/// than its files, from being replaced. 369: a log segment that was allocated ahead took the last free space.
/// 896: a member with a nearly full disk stopped after a failed read, although a new store would have fitted.
const FOUND_WITH_SPILLS: [u64; 3] = [79, 369, 896];

/// A seed that found a bug with streams: a member that caught up accepted more entries than its disk had room to
/// apply, and stopped.
const FOUND_WITH_STREAMS: u64 = 60;

/// A seed that found a bug with changes of the members: a learner lost its log before the leader permitted that.
const FOUND_WITH_CHANGES: u64 = 838;

const SEEDS: u64 = 24;
/// Seeds of the sweeps of one special scenario. The soak part runs many more.
const FEW_SEEDS: u64 = 6;
/// Seeds of every sweep in the quick tests, beside those that found bugs.
const QUICK_SEEDS: u64 = 2;
const SEEDS_WITH_CHANGES: u64 = 18;
/// The seeds within which a planted bug must be found.
const SEEDS_PER_BUG: u64 = 50;

/// One in this many seeds may be void, meaning that its run tested nothing.
const SEEDS_PER_VOID: usize = 25;

/// The seeds to run. `MUNIMENT_SEED=n` runs one seed and prints all its events. `MUNIMENT_SEEDS=n` runs that
/// many, starting at `MUNIMENT_FIRST_SEED` or 0. The quick tests set `FEW_SEEDS`.
fn seeds() -> Range<u64> {
    seeds_or(SEEDS)
}

fn seeds_or(default: u64) -> Range<u64> {
    let number = |name| std::env::var(name).ok().and_then(|value| value.parse::<u64>().ok());
    match number("MUNIMENT_SEED") {
        Some(seed) => seed..seed + 1,
        None => {
            let first = number("MUNIMENT_FIRST_SEED").unwrap_or(0);
            let default = if std::env::var_os("FEW_SEEDS").is_some() { QUICK_SEEDS } else { default };
            first..first + number("MUNIMENT_SEEDS").unwrap_or(default)
        }
    }
}

fn run(seed: u64, plant: impl FnOnce(Setup) -> Setup) -> Run {
    Scenario::swarm(plant(Setup::honest(voters(seed)))).run(seed)
}

/// Prints the violations, and every event if only one seed is run.
fn report(run: &Run) {
    run.violations.iter().for_each(|violation| println!("{violation}"));
    if seeds().count() == 1 {
        run.history.events.iter().for_each(|(at, event)| println!("{at:?} {event:?}"));
    }
}

/// Counts the faults that took effect in a sweep.
#[derive(Default)]
struct Landings {
    /// The number of seeds that were not void.
    runs: usize,
    void: Vec<u64>,
    /// The number of runs in which each kind of fault took effect.
    kinds: BTreeMap<FaultKind, usize>,
}

impl Landings {
    fn add(&mut self, seed: u64, run: &Run) {
        if run.is_void() {
            self.void.push(seed);
            return;
        }
        self.runs += 1;
        run.landed.iter().for_each(|kind| *self.kinds.entry(*kind).or_default() += 1);
    }

    fn report(&self) {
        println!("runs in which each kind of fault landed: {:?}", self.kinds);
        println!("{} runs, {} void seeds: {:?}", self.runs, self.void.len(), self.void);
    }

    /// A seed that is run alone may be void.
    fn assert_few_void(&self) {
        let allowed = (self.runs + self.void.len()).div_ceil(SEEDS_PER_VOID);
        assert!(self.void.len() <= allowed, "more than {allowed} seeds are void: {:?}", self.void);
    }

    fn assert_every_kind(&self) {
        let missing: Vec<_> = FaultKind::ALL.iter().filter(|kind| !self.kinds.contains_key(kind)).collect();
        assert!(missing.is_empty(), "in {} runs these faults never landed: {missing:?}", self.runs);
    }
}

/// Whether enough seeds are run that rare events must occur in one of them.
fn are_many() -> bool {
    seeds().end - seeds().start >= SEEDS
}

#[test]
fn a_swarm_of_faulty_runs_breaks_no_invariant() {
    let seeds = seeds();
    let (mut violations, mut faults, mut acknowledged, mut lost) = (0, 0, 0, 0);
    let (mut reads, mut receipts, mut landings) = (0, 0, Landings::default());
    for seed in seeds.clone().chain(FOUND_WITH_LOGS.into_iter().filter(|_| seeds.start == 0)) {
        let run = run(seed, |setup| setup);
        report(&run);
        let is_idle = run.violations.is_empty() && run.history.acknowledged_count() == 0;
        assert!(!is_idle, "seed {seed}: nothing was acknowledged");
        landings.add(seed, &run);
        violations += run.violations.len();
        faults += run.history.fault_count();
        acknowledged += run.history.acknowledged_count();
        lost += run.messages_lost;
        reads += run.history.read_count();
        receipts += run.history.receipt_count();
    }
    println!("{faults} faults armed, {lost} messages lost");
    println!("{acknowledged} acknowledgements, {reads} linearizable reads, {receipts} receipts");
    println!("{} seeds, {violations} violations", seeds.end - seeds.start);
    landings.report();
    assert_eq!(violations, 0);
    landings.assert_few_void();
    if are_many() {
        landings.assert_every_kind();
    }
}

/// Injects crashes, partitions and wrong clocks while snapshots are fetched, checked and installed.
#[test]
fn snapshot_installs_in_a_swarm_break_no_invariant() {
    let (mut violations, mut caught_up, mut landings) = (0, 0, Landings::default());
    let is_sweep = seeds().start == 0;
    let always = FOUND.into_iter().chain([CATCHES_UP]).filter(|_| is_sweep);
    for seed in seeds_or(FEW_SEEDS).chain(always).collect::<BTreeSet<_>>() {
        let run = run(seed, |_| Setup::purging(voters(seed)));
        report(&run);
        violations += run.violations.len();
        landings.add(seed, &run);
        caught_up += run.history.catch_up_count();
    }
    println!("caught up by files {caught_up} times, {violations} violations");
    landings.report();
    assert_eq!(violations, 0);
    landings.assert_few_void();
    assert!(caught_up > 0 || !is_sweep, "no member caught up by files: the runs are void");
}

/// The states spill, and reads of their stores fail. With every other seed, logs are purged, so that
/// snapshots are dumped from stores and installed into new ones.
#[test]
fn spilled_states_in_a_swarm_agree_with_one_in_memory() {
    let (mut broken, mut rebuilt, mut flagged, mut caught_up) = (Vec::new(), 0, 0, 0);
    let always = FOUND_WITH_SPILLS.into_iter().filter(|_| seeds().start == 0);
    for seed in seeds_or(FEW_SEEDS + 2).chain(always) {
        let run = Scenario::swarm(spilling(seed)).run(seed);
        report(&run);
        broken.extend(run.violations.first().map(|_| seed));
        caught_up += run.history.catch_up_count();
        for (_, event) in &run.history.events {
            match event {
                Event::Alarm { text, .. } if text.starts_with("STATE_DIGEST_CONFLICT") => broken.push(seed),
                Event::Alarm { text, .. } => rebuilt += usize::from(text.starts_with("STATE_STORE_REBUILT")),
                Event::Acknowledged { reported, .. } => {
                    let is_l01 = |it: &&RecordOutcome| matches!(it, RecordOutcome::Appended { verdict, .. } if verdict.has(muniment_core::Flag::L01));
                    flagged += reported.iter().filter(is_l01).count();
                }
                _ => {}
            }
        }
    }
    println!(
        "{rebuilt} stores rebuilt, {flagged} uses of revoked licences, caught up by files {caught_up} times"
    );
    assert_eq!(broken, [0; 0], "seeds with violations");
    assert!(rebuilt > 0 && flagged > 0 && caught_up > 0 || seeds().count() == 1, "the runs tested nothing");
}

fn spilling(seed: u64) -> Setup {
    let mut setup = if seed.is_multiple_of(2) { Setup::honest(3) } else { Setup::purging(3) };
    // A segment must have room for the largest entry, which has what waits at the leader and at a follower.
    setup.limits.log_segment_bytes = setup.limits.log_segment_bytes.max(256 * 1024);
    setup.limits.waiting_bytes_max = 112 * 1024;
    Setup { spills: true, ..setup }
}

/// The same load, whose accesses are stored before the adoption and not after it. Corrections name both kinds.
#[test]
fn rules_6_are_adopted_in_a_swarm_without_breaking_an_invariant() {
    let mut broken = Vec::new();
    let mut adopted = 0;

    for seed in seeds_or(FEW_SEEDS) {
        let run =
            Scenario::swarm(Setup { first_rules: RulesVersion::LICENCE_TERMS, ..spilling(seed) }).run(seed);
        report(&run);

        let is_conflict = |event: &Event| matches!(event, Event::Alarm { text, .. } if text.starts_with("STATE_DIGEST_CONFLICT"));
        let has_conflict = run.history.events.iter().any(|(_, event)| is_conflict(event));
        broken.extend((has_conflict || !run.violations.is_empty()).then_some(seed));
        adopted += usize::from(approvals_of_rules(&run) >= 2);
    }

    println!("a majority approved the rules in {adopted} of {} runs", seeds_or(FEW_SEEDS).count());
    assert_eq!(broken, [0; 0], "seeds with violations");
    assert!(adopted > 0 || seeds().count() == 1, "the runs tested nothing");
}

fn approvals_of_rules(run: &Run) -> usize {
    let mut approvals = BTreeSet::new();

    for (_, event) in &run.history.events {
        if let Event::Acknowledged { submission, reported, .. } = event
            && let [RecordOutcome::Appended { .. } | RecordOutcome::Duplicate { .. }] = reported[..]
            && let Ok(record) = record::decode(&run.history.submissions[submission.0].records[0].1, None)
            && record::kind(&record) == Some(Kind::RuleSetAdopted)
        {
            approvals.insert(record.submitter);
        }
    }
    approvals.len()
}

/// Bureaus join, leave and replace their nodes under the same faults. With every other seed, logs are purged,
/// so that new nodes install a snapshot.
#[test]
fn changes_of_the_members_in_a_swarm_break_no_invariant() {
    let (mut broken, mut changes, mut landings) = (Vec::new(), BTreeMap::new(), Landings::default());
    let seeds = seeds_or(SEEDS_WITH_CHANGES);
    let always = (seeds.start == 0).then_some(FOUND_WITH_CHANGES);
    for seed in seeds.clone().chain(always) {
        let setup = if seed % 2 == 0 { Setup::honest } else { Setup::purging };
        let swarm = Scenario::swarm(setup(3 + u32::try_from(seed % 3).expect("a small number")));
        let run = Scenario { faults: FaultPlan::NemesisAndChanges, ..swarm }.run(seed);
        report(&run);
        broken.extend(run.violations.first().map(|_| seed));
        landings.add(seed, &run);
        run.history.changes().for_each(|change| *changes.entry(change).or_insert(0) += 1);
    }
    println!("changes that were completed: {changes:?}");
    landings.report();
    assert_eq!(broken, [0; 0], "seeds with violations");
    landings.assert_few_void();
    if seeds.end - seeds.start >= SEEDS_WITH_CHANGES {
        assert!(changes.keys().eq(&Change::ALL), "some kind of change never happened");
    }
}

/// With 30 ms between members, each has several admissions in flight when a leader fails.
#[test]
fn streams_keep_their_order_between_cities_while_leaders_change() {
    let (mut broken, mut changes, mut overtaken) = (Vec::new(), 0, 0);
    let always = (seeds().start == 0).then_some(FOUND_WITH_STREAMS);
    for seed in seeds_or(FEW_SEEDS).chain(always) {
        let setup = Setup { network_delay: Duration::from_millis(15), ..Setup::honest(voters(seed)) };
        let run = Scenario { streams: 2, ..Scenario::swarm(setup) }.run(seed);
        report(&run);
        broken.extend(run.violations.first().map(|_| seed));
        let events = run.history.events.iter().map(|(_, event)| event);
        let terms = events.filter_map(|event| match event {
            Event::Role { raft_term, leads: true, .. } => Some(*raft_term),
            _ => None,
        });
        changes += terms.collect::<BTreeSet<_>>().len().saturating_sub(1);
        overtaken += overtaken_submissions(&run);
    }
    println!("{changes} leader changes, {overtaken} submissions were overtaken");
    assert_eq!(broken, [0; 0], "seeds with violations");
    assert!(changes > 0 && overtaken > 0 || seeds().count() == 1, "the runs tested nothing");
}

/// Counts the stream records that were appended after one that their node got later. That takes two
/// admissions in flight.
fn overtaken_submissions(run: &Run) -> usize {
    let mut leaves = BTreeMap::new();
    for (_, event) in &run.history.events {
        if let Event::Acknowledged { submission, via, reported, .. } = event
            && let [RecordOutcome::Appended { leaf, .. }] = reported[..]
            && let Ok(record) = record::decode(&run.history.submissions[submission.0].records[0].1, None)
            && record.stream.is_some_and(|stream| stream.id.starts_with(stream_writer::PREFIX))
        {
            leaves.insert((*via, *submission), leaf);
        }
    }
    let pairs = leaves.iter().zip(leaves.iter().skip(1));
    pairs.filter(|(((via, _), early), ((other, _), late))| via == other && early > late).count()
}

/// The rejoining members may need a snapshot, and the majority has no member to spare.
#[test]
fn a_bare_majority_goes_on_with_members_that_were_away() {
    let (mut violations, mut caught_up) = (0, 0);
    for seed in seeds_or(FEW_SEEDS) {
        let swarm = Scenario::swarm(Setup::purging(voters(seed)));
        let run = Scenario { faults: FaultPlan::LeaveBareMajority, ..swarm }.run(seed);
        report(&run);
        violations += run.violations.len();
        caught_up += run.history.catch_up_count();
    }
    println!("caught up by files {caught_up} times, {violations} violations");
    assert_eq!(violations, 0);
    assert!(caught_up > 0 || !are_many(), "no member caught up by files: the runs are void");
}

/// No leaf gets two receipts, no acknowledged record is lost, and the ledger goes on once all have returned.
#[test]
fn a_rolled_back_disk_forks_nothing_whoever_is_down() {
    let mut broken = Vec::new();
    let mut detected = 0;

    for seed in seeds() {
        let voters = [3, 5, 3, 4][usize::try_from(seed % 4).expect("a small number")];
        let scenario = Scenario {
            faults: FaultPlan::RollBackOneDisk,
            duration: Duration::from_secs(6),
            pause_ms: 200,
            ..Scenario::swarm(Setup::honest(voters))
        };
        let run = scenario.run(seed);
        report(&run);
        broken.extend(run.violations.first().map(|_| seed));

        let is_rejoining =
            |event: &Event| matches!(event, Event::Alarm { text, .. } if text.starts_with("REJOINING"));
        detected += usize::from(run.history.events.iter().any(|(_, event)| is_rejoining(event)));
    }

    let runs = seeds().count();
    println!("{detected} of {runs} rollbacks were detected");
    assert_eq!(broken, [0; 0], "seeds with violations");
    assert!((1..runs).contains(&detected) || !are_many(), "some rollbacks must be detected, and some not");
}

#[test]
fn equal_seeds_give_equal_traces_in_two_processes_and_others_do_not() {
    let digests: Vec<String> =
        (0..TRACED).map(|seed| run(seed, |setup| setup).digest().to_string()).collect();
    let line = format!("{TRACED} traces: {}", digests.join(" "));
    println!("{line}");
    if std::env::var_os(IS_OTHER).is_some() {
        return;
    }
    let distinct: BTreeSet<_> = digests.iter().collect();
    assert_eq!(distinct.len(), digests.len(), "other seeds give other traces");
    let name = "swarm::equal_seeds_give_equal_traces_in_two_processes_and_others_do_not";
    // Another process has other hash map seeds and addresses, which must not affect a trace.
    let binary = std::env::current_exe().expect("a test knows its binary");
    let mut other = Command::new(binary);
    let other = other.args(["--exact", name, "--nocapture"]).env(IS_OTHER, "1").output();
    let other = other.expect("the binary runs");
    let stdout = String::from_utf8_lossy(&other.stdout);
    assert!(stdout.contains(&line), "{line}\nin the other process:\n{stdout}");
    println!("{TRACED} of {TRACED} traces are equal in two processes");
}

fn voters(seed: u64) -> u32 {
    if seed % 3 == 2 { 5 } else { 3 }
}

#[test]
fn each_planted_bug_breaks_what_it_must_break_within_fifty_seeds() {
    for bug in Bug::ALL {
        let seen = (0..SEEDS_PER_BUG).find_map(|seed| {
            let run = bug.scenario(bug.plant(Setup::honest(voters(seed)))).run(seed);
            // Ignore runs with a panic or an unopenable directory: other violations may have any cause.
            let opens = |violation: &Violation| !violation.seen.contains("it does not start");
            let is_clean = run.panics.is_empty() && run.violations.iter().all(opens);
            run.violations.into_iter().find(|violation| is_clean && bug.is_seen_in(violation))
        });
        let Some(violation) = seen else { panic!("{bug:?} was not seen within {SEEDS_PER_BUG} seeds") };
        println!("{bug:?}: {violation}");
    }
}

#[test]
fn an_honest_node_passes_the_runs_that_were_made_for_a_bug() {
    for bug in [Bug::AcknowledgeBeforeFlush, Bug::VoteNotFlushed] {
        for seed in seeds_or(FEW_SEEDS) {
            let run = bug.scenario(Setup::honest(voters(seed))).run(seed);
            assert_eq!(run.violations, [], "{bug:?}, seed {seed}");
            assert!(!run.is_void(), "{bug:?}, seed {seed} is void");
        }
        println!("{bug:?}: {} honest seeds, 0 violations", seeds_or(FEW_SEEDS).count());
    }
}
