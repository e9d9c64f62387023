//! Checks a store against the ledger.

use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_client::LedgerRecord;
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, LeafIndex};
use muniment_findings::follow_up;
use muniment_io::console;
use muniment_reader::reads::{of_kinds, scan_until};
use muniment_reader::{Error, Lag, OnFile as _, Result};

use super::day_file::DayFiles;
use super::{Followed, Head, Present, Store, StoreDir};
use crate::unanswered;

/// A read waits for the follower only if its rounds are as quick as this.
const QUICK_ROUND: Duration = Duration::from_millis(400);
const WRITE_PATIENCE: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Tells the user, in one sentence, why the ledger is read directly.
pub type Notify = Arc<dyn Fn(&str) + Send + Sync>;

/// How fresh a stored result must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// It may be behind, and then says so.
    Recent,
    /// A write will rest on it, so a running follower gets time to catch up.
    Current,
}

pub(crate) fn direct_notice(reason: &Error) -> String {
    format!("reading the ledger directly, which can take long: {}", console::describe(reason))
}

impl Store {
    /// `None` if the ledger is empty.
    pub(crate) async fn open(
        ledger: &dyn Followed,
        dir: StoreDir,
        need: Need,
        notify: Notify,
    ) -> Result<Option<Self>> {
        let Some(present) = Present::read(ledger).await? else { return Ok(None) };
        wait_for_follower(&dir, &present, need).await?;

        let lock = dir.lock_for_reading().on_file(format!("lock {dir}"))?;
        let head = Head::read(&dir, &present.identity)?;

        let owner = |name: &str| present.governed.owners.today.owner(name).map(|owner| owner.0);
        let has_its_names = head.relied_on.iter().all(|(name, then)| owner(name) == *then);
        if !(has_its_names && head.reads_all == present.audience.reads_all) {
            return Err(unanswered(format!(
                "your bureau's right to read has changed, and the follower must rebuild {dir}"
            )));
        }
        ledger
            .confirm(&head.checkpoint)
            .await
            .map_err(|error| error.during(format!("compare {dir} with the ledger")))?;

        let lag = Lag {
            tree_size: head.end.0,
            records_behind: present.end.0.saturating_sub(head.end.0),
            own_records_behind: own_records_since(ledger, &present, head.end).await?,
            age_ms: present.now.0.saturating_sub(head.now.0),
            current: is_current(&head, &present),
        };
        let files = DayFiles::new(dir, head.files(), lock);
        Ok(Some(Self {
            head,
            files,
            bureaus: present.governed.bureaus,
            audience: present.audience,
            floor: present.floor,
            lag,
            notify,
        }))
    }
}

fn is_current(head: &Head, present: &Present) -> bool {
    head.end >= present.end && present.now <= head.valid_until
}

async fn wait_for_follower(dir: &StoreDir, present: &Present, need: Need) -> Result<()> {
    let mut head = Head::read(dir, &present.identity)?;
    let patience = match need {
        Need::Current => WRITE_PATIENCE,
        Need::Recent if Duration::from_millis(head.round_ms) < QUICK_ROUND => QUICK_ROUND,
        Need::Recent => Duration::ZERO,
    };

    let start = Instant::now();
    while !is_current(&head, present) && dir.has_follower() {
        dir.wake_follower();
        if start.elapsed() >= patience {
            break;
        }

        tokio::time::sleep(POLL_INTERVAL).await;
        head = Head::read(dir, &present.identity)?;
    }
    Ok(())
}

/// Counts what the bureau has said from a leaf on, so that nobody says it again.
async fn own_records_since(ledger: &dyn Followed, present: &Present, first: LeafIndex) -> Result<u64> {
    if first >= present.end {
        return Ok(0);
    }

    let from_ms = ledger.get(first).await?.stub.accepted_at.0;
    let kinds = [&follow_up::KINDS[..], &[Kind::Corrected]].concat();
    let question = Question {
        submitters: vec![present.bureau.0],
        accepted: Some(Period { from_ms, to_ms: 0 }),
        ..of_kinds(&kinds)
    };

    let mut count = 0;
    let mut add = |found: &LedgerRecord| {
        count += u64::from(found.leaf >= first && !found.is_withheld());
        Ok(())
    };
    scan_until(ledger, question, Some(present.end), &mut add).await?;
    Ok(count)
}
