//! Judges the kept records of the dirty days, adds the folded counts, and writes the days' files.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::LedgerRecord;
use muniment_core::v1::Question;
use muniment_core::{Kind, UnixMillis};
use muniment_findings::exchanges::{Days, Reporters, Surroundings};
use muniment_findings::read::{Evaluator, Split, on_days};
use muniment_findings::reports::{USES, Uses};
use muniment_findings::sum::{Sign, Sum as _};
use muniment_proto::v1::CheckAccessRequest;
use muniment_reader::reads::{CONCURRENCY, is_permitted, scan_until};
use muniment_reader::{DAY_MS, Error, OnFile as _, Result};
use prost::Message as _;

use super::day_sink::DaySink;
use super::kept::{Checks, Kept, told_flags};
use super::rows::Shelf;
use super::schedule::{Cause, Judged};
use super::state::{Memory, State};
use super::{Progress, Report, Scene};
use crate::store::{HOUR_MS, StoreDir, StoredCases};
use crate::unanswered;

/// Consecutive days share their neighbours, but a longer run needs more memory.
const RUN_DAYS_MAX: u64 = 4;
/// A kill loses at most the days that were judged in this time.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);

impl Memory {
    /// Returns how many days were judged.
    pub(super) async fn judge(
        &mut self,
        scene: &Scene<'_>,
        dir: &StoreDir,
        progress: Report<'_>,
    ) -> Result<u64> {
        let files = dir.day_files().on_file(format!("read {dir}"))?;
        let schedule = &mut self.state.schedule;
        let lost =
            Vec::from_iter(schedule.files().filter(|(_, index)| !files.contains(&dir.day_file(*index))));
        schedule.dirty.extend(lost.into_iter().map(|(day, _)| day));
        schedule.mark_due(scene.now);

        if std::mem::take(&mut self.state.must_check_licences) {
            self.repeat_checks(scene).await?;
        }
        let total = self.state.schedule.dirty.len() as u64;
        let has_cases = self.state.all_cases.is_some_and(|index| files.contains(&dir.day_file(index)));
        if total == 0 && has_cases {
            return Ok(0);
        }

        let Self { rows, state, .. } = self;
        state.all_cases = None;
        let kept = Kept::new(scene, rows, state.end);
        let mut evaluator = Box::pin(Evaluator::for_periods(&kept)).await?.by_whole_days();
        evaluator.fetch_targets(UnixMillis(0)).await?;
        state.cases = evaluator.awaiting_cases();
        // Otherwise each day with a closing would read the cases again.
        let cases = Box::pin(evaluator.judged_cases(|_| true)).await?;

        let mut committed = Instant::now();
        loop {
            progress(Progress::Judging { done: total - state.schedule.dirty.len() as u64, total });
            let Some(days) = take_run(&mut state.schedule.dirty) else { break };
            Box::pin(judge_run(&kept, &mut evaluator, state, dir, days)).await?;

            if committed.elapsed() >= COMMIT_INTERVAL {
                state.commit(&mut kept.rows())?;
                committed = Instant::now();
            }
        }

        let stored = StoredCases { cases, has_withheld: evaluator.has_withheld_cases() };
        state.all_cases = Some(stored.write(dir).on_file(format!("write to {dir}"))?);

        state.commit(&mut kept.rows())?;
        Ok(total)
    }

    /// Judges the stalest day again. If its counts differ, all days become dirty, and the result is true.
    pub(super) async fn recheck(&mut self, scene: &Scene<'_>, dir: &StoreDir) -> Result<bool> {
        let stalest = self.state.schedule.judged.iter().min_by_key(|(_, judged)| judged.at);
        let Some((day, before)) = stalest.map(|(day, judged)| (*day, judged.counts_checksum)) else {
            return Ok(false);
        };

        self.state.schedule.dirty.insert(day);
        self.judge(scene, dir, &mut drop).await?;

        let schedule = &mut self.state.schedule;
        let differs = schedule.judged.get(&day).is_none_or(|judged| judged.counts_checksum != before);
        if differs {
            schedule.dirty.extend(schedule.judged.keys());
            self.commit()?;
        }
        Ok(differs)
    }

    /// A withheld decision does not show its licence. So this asks again about each use whose licence is withheld.
    async fn repeat_checks(&mut self, scene: &Scene<'_>) -> Result<()> {
        let mut asked = BTreeMap::<Vec<u8>, Vec<_>>::new();
        self.rows.scan(&Shelf::Checks.key(&[]), |(day, checks): (u64, Checks)| {
            checks
                .into_iter()
                .for_each(|(request, told)| asked.entry(request).or_default().push((day, told)));
            Ok(())
        })?;

        let ledger = scene.ledger;
        let ask = |(request, days): (Vec<u8>, _)| async move {
            let response =
                ledger.check(CheckAccessRequest::decode(&request[..]).map_err(unanswered)?).await?;
            Ok::<_, Error>((told_flags(response.as_ref()), days))
        };
        let mut responses = stream::iter(asked).map(ask).buffered(CONCURRENCY).boxed();

        while let Some((today, days)) = responses.try_next().await? {
            let days: Vec<(u64, Option<u64>)> = days;
            for (day, _) in days.into_iter().filter(|(_, told)| *told != today) {
                self.state.schedule.mark(Cause::Check, day);
            }
        }
        Ok(())
    }
}

fn take_run(dirty: &mut BTreeSet<u64>) -> Option<Days> {
    let mut days = Days::one(dirty.pop_first()?);
    while days.last + 1 - days.first < RUN_DAYS_MAX && dirty.remove(&(days.last + 1)) {
        days.last += 1;
    }
    Some(days)
}

async fn judge_run(
    kept: &Kept<'_>,
    evaluator: &mut Evaluator<'_>,
    state: &mut State,
    dir: &StoreDir,
    days: Days,
) -> Result<()> {
    let now = kept.scene.now;
    let mut reporters = Reporters::default();
    for day in days.window(true).possible_starts().each() {
        reporters.merge(kept.rows().get(&Shelf::Reporters.key(&[day]))?.unwrap_or_default(), Sign::Plus);
    }

    let period = UnixMillis(days.first * DAY_MS)..UnixMillis((days.last + 1) * DAY_MS);
    let kinds = Vec::from_iter(Kind::TABLE.iter().map(|row| row.kind));
    let split = Split {
        part_ms: HOUR_MS,
        left_out: Surroundings { reporters, withheld: state.withheld.for_pairing() },
    };

    let mut sink = DaySink::new(days, now, &state.cases);
    let counted = Box::pin(evaluator.split_period(&period, &kinds, &mut sink, split)).await?;
    let checks = std::mem::take(&mut *kept.checks());

    for (day, (mut results, notes)) in sink.finish(counted) {
        for hour in day * DAY_MS / HOUR_MS..(day + 1) * DAY_MS / HOUR_MS {
            if let Some(folded) = kept.rows().get(&Shelf::Counts.key(&[hour]))? {
                results.hours.entry(hour).or_default().merge(folded, Sign::Plus);
            }
        }
        results.uses.merge(folded_uses(kept, evaluator, day).await?, Sign::Plus);
        kept.rows().put(Shelf::Checks.key(&[day]), &(day, checks.clone()));

        let (index, counts_checksum) = results.write(dir, day).on_file(format!("write to {dir}"))?;
        state.schedule.judged.insert(day, Judged { at: now, index, counts_checksum, notes });
    }
    Ok(())
}

/// A day's last folded uses. Where one has been corrected since, the ledger gives the one before.
async fn folded_uses(kept: &Kept<'_>, evaluator: &Evaluator<'_>, day: u64) -> Result<Uses> {
    let scene = kept.scene;
    let is_corrected = |found: &LedgerRecord| evaluator.corrections().of(found).next().is_some();
    let mut uses: Uses = kept.rows().get(&Shelf::Uses.key(&[day]))?.unwrap_or_default();

    let mut outdated = BTreeSet::new();
    for ((user, _), latest) in &uses.0 {
        if kept.rows().kept(latest.leaf)?.as_ref().is_some_and(is_corrected) {
            outdated.insert((user.grant, user.submitter));
        }
    }
    if outdated.is_empty() {
        return Ok(uses);
    }
    uses.0.retain(|(user, _), _| !outdated.contains(&(user.grant, user.submitter)));

    let mut add = |found: &LedgerRecord| {
        if found.stub.occurred_at.0 / DAY_MS == day && !is_corrected(found) {
            uses.add(found, &scene.plain.view(found), scene.now);
        }
        Ok(())
    };
    for (grant, submitter) in outdated {
        let of_bureau = Question { submitters: vec![submitter], ..on_days(Days::one(day), &USES) };
        let of_grant = Question { authorisations: vec![grant.0], ..of_bureau.clone() };

        if !is_permitted(scan_until(scene.ledger, of_grant, evaluator.basis.end, &mut add).await)? {
            scan_until(scene.ledger, of_bureau, evaluator.basis.end, &mut add).await?;
        }
    }

    kept.rows().put(Shelf::Uses.key(&[day]), &uses);
    Ok(uses)
}
