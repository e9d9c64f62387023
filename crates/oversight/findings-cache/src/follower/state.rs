//! What a follower holds in memory. It is committed together with the rows that it describes.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::LeafIndex;
use muniment_findings::{AwaitingCase, packed};
use muniment_reader::{Corrections, Error, Result};

use super::revealed::Gained;
use super::rights::{Name, Rights};
use super::rows::{Rows, Shelf};
use super::schedule::Schedule;
use super::withheld::WithheldReports;
use crate::store::{Blob, Present};

#[derive(Default)]
pub(super) struct State {
    pub(super) identity: String,
    /// It covers the leaves before `end`. Empty at first.
    pub(super) checkpoint: String,
    /// The first leaf that has not been read.
    pub(super) end: LeafIndex,
    pub(super) rights: Rights,
    pub(super) gained: Gained,
    /// The parts of [`Shelf::Revealed`] that have records.
    pub(super) revealed_parts: BTreeSet<u64>,
    pub(super) withheld: WithheldReports,
    pub(super) schedule: Schedule,
    /// The hashes of the exchange IDs that a correction has replaced or given. All their reports are kept.
    pub(super) corrected_ids: BTreeSet<u64>,
    /// The readable grants whose changes would be withheld.
    pub(super) foreign_grants: BTreeSet<LeafIndex>,
    /// Whether a member may now say something else about a licence.
    pub(super) must_check_licences: bool,
    /// The same for a withheld closing.
    pub(super) must_check_closings: bool,
    pub(super) cases: Vec<AwaitingCase>,
    /// The file with all cases. `None` while it is outdated.
    pub(super) all_cases: Option<Blob>,
}

packed!(State {
    identity,
    checkpoint,
    end,
    rights,
    gained,
    revealed_parts,
    withheld,
    schedule,
    corrected_ids,
    foreign_grants,
    must_check_licences,
    must_check_closings,
    cases,
    all_cases
});

pub(super) struct Memory {
    pub(super) rows: Rows,
    pub(super) state: State,
    /// The names in the readable records.
    pub(super) names: BTreeMap<String, Name>,
    pub(super) corrections: Corrections,
}

impl Memory {
    pub(super) fn load(rows: Rows, present: &Present) -> Result<Self> {
        let new = || State {
            identity: present.identity.clone(),
            rights: Rights::of(present, present.end),
            ..State::default()
        };
        let state: State = rows.get(&Shelf::State.key(&[]))?.unwrap_or_else(new);
        state.check_identity(present)?;

        let mut names = BTreeMap::new();
        rows.scan(&Shelf::Names.key(&[]), |(text, name)| {
            names.insert(text, name);
            Ok(())
        })?;

        let mut memory = Self { rows, state, names, corrections: Corrections::default() };
        memory.load_corrections()?;
        Ok(memory)
    }

    pub(super) fn load_corrections(&mut self) -> Result<()> {
        self.corrections = Corrections::default();

        self.rows.records(&Shelf::Corrections.key(&[]), &mut |found| {
            self.corrections.add(found);
            Ok(())
        })?;
        self.rows.records(&Shelf::Named.key(&[]), &mut |found| {
            self.corrections.add_target(found);
            Ok(())
        })
    }

    pub(super) fn commit(&mut self) -> Result<()> {
        self.state.commit(&mut self.rows)
    }
}

impl State {
    pub(super) fn check_identity(&self, present: &Present) -> Result<()> {
        if self.identity != present.identity {
            return Err(Error::Unusable(format!(
                "it was made for {}, and this is {}",
                self.identity, present.identity
            )));
        }
        Ok(())
    }

    /// Makes it part of the next commit of the rows.
    pub(super) fn put(&self, rows: &mut Rows) {
        rows.put(Shelf::State.key(&[]), self);
    }

    pub(super) fn commit(&self, rows: &mut Rows) -> Result<()> {
        self.put(rows);
        rows.commit()
    }
}
