//! The writes that people have prepared. They live in memory, so a restart forgets them.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_client::Batch;
use muniment_core::LeafIndex;

use super::access::Staff;
use super::settings::Role;
use crate::failure::{Code, Failure, Recorded};

/// The time for the first confirmation.
const CONFIRM_WITHIN: Duration = Duration::from_secs(120);
/// How long a repeated confirmation gets the outcome of the first, and of how many writes of each person.
const KEPT_FOR: Duration = Duration::from_secs(24 * 60 * 60);
const KEPT_MAX: usize = 32;

/// The records of one write, under one request ID.
pub(super) struct Write {
    pub(super) subject: String,
    pub(super) role: Role,
    pub(super) route: &'static str,
    /// The records, cases or grants that it is about.
    pub(super) about: BTreeSet<LeafIndex>,
    /// That of its plan.
    pub(super) history: Option<BTreeSet<LeafIndex>>,
    pub(super) batch: Batch,
    /// Confirmations take turns at this lock.
    pub(super) outcome: tokio::sync::Mutex<Outcome>,
}

/// What the confirmations so far have achieved.
pub(super) enum Outcome {
    Nothing,
    Unknown,
    Recorded(Vec<u64>),
}

#[derive(PartialEq, Eq)]
enum Stage {
    Prepared,
    /// Another write about one of its leaves was confirmed, so its checks are out of date.
    Overtaken,
    Confirmed,
}

struct Draft {
    id: String,
    prepared_at: Instant,
    stage: Stage,
    write: Arc<Write>,
}

/// The oldest is first.
#[derive(Default)]
pub(super) struct Drafts(VecDeque<Draft>);

impl Drafts {
    pub(super) fn add(&mut self, id: String, write: Write, now: Instant) {
        self.0.retain(|draft| now.duration_since(draft.prepared_at) < KEPT_FOR);

        let is_own = |draft: &Draft| draft.write.subject == write.subject;
        if self.0.iter().filter(|draft| is_own(draft)).count() >= KEPT_MAX {
            self.0.iter().position(is_own).and_then(|oldest| self.0.remove(oldest));
        }
        self.0.push_back(Draft { id, prepared_at: now, stage: Stage::Prepared, write: Arc::new(write) });
    }

    /// The write to submit, or to submit again.
    pub(super) fn confirm(&mut self, id: &str, staff: &Staff, now: Instant) -> Result<Arc<Write>, Failure> {
        // Another person's ID gets the same response as none.
        let draft = self.0.iter_mut().find(|draft| draft.write.subject == staff.subject && draft.id == id);
        let draft = draft
            .ok_or_else(|| Failure::refused(Code::UnknownId, "the console knows no such write of yours"))?;
        staff.need(draft.write.role)?;

        let write = Arc::clone(&draft.write);
        let refused = |code, what| Failure::refused(code, what).with_recorded(Recorded::No);
        match draft.stage {
            Stage::Confirmed => return Ok(write),
            Stage::Overtaken => {
                return Err(refused(Code::Changed, "another write about the same record came first"));
            }
            Stage::Prepared if now.duration_since(draft.prepared_at) > CONFIRM_WITHIN => {
                return Err(refused(Code::Expired, "it was prepared over two minutes ago: review it again"));
            }
            Stage::Prepared => draft.stage = Stage::Confirmed,
        }

        for other in self.0.iter_mut().filter(|draft| draft.stage == Stage::Prepared) {
            if !other.write.about.is_disjoint(&write.about) {
                other.stage = Stage::Overtaken;
            }
        }
        Ok(write)
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::RequestId;

    use super::*;

    fn write(subject: &str, leaf: u64) -> Write {
        let batch = Batch { request_id: RequestId([0; 16]), records: Vec::new(), digests: Vec::new() };
        let (subject, about, outcome) =
            (subject.to_owned(), [LeafIndex(leaf)].into(), Outcome::Nothing.into());
        Write { subject, role: Role::Grantor, route: "revoke", about, history: None, batch, outcome }
    }

    #[test]
    fn only_the_first_confirmation_is_limited_to_two_minutes() {
        let (mut drafts, start, staff) = (Drafts::default(), Instant::now(), Staff::demo());
        drafts.add("early".to_owned(), write("demo", 1), start);
        drafts.add("late".to_owned(), write("demo", 2), start);
        let mut code =
            |id, seconds| drafts.confirm(id, &staff, start + Duration::from_secs(seconds)).err()?.0.code;
        assert_eq!(code("early", 120), None);
        assert_eq!(code("late", 121), Some(Code::Expired));
        assert_eq!(code("early", 3_600), None);
    }

    #[test]
    fn one_person_cannot_displace_the_writes_of_another() {
        let (mut drafts, now) = (Drafts::default(), Instant::now());
        drafts.add("kept".to_owned(), write("demo", 1), now);
        (0..100).for_each(|number| drafts.add(number.to_string(), write("other", 2), now));
        assert_eq!(drafts.0.len(), 1 + KEPT_MAX);
        assert!(drafts.confirm("kept", &Staff::demo(), now).is_ok());
    }
}
