//! Whom figures are for. Totals say whose findings they count, as seen by that bureau.

use muniment_core::v1::Role;
use muniment_reader::{Bureaus, Source};
use serde::Serialize;

use super::states::Subject;
use crate::read::Evaluator;

/// The bureau that reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct Audience {
    /// Its number.
    pub bureau: Option<u32>,
    /// Whether it is an auditor or a supervisor. Only then do its figures cover the whole pilot.
    pub reads_all: bool,
}

/// What a finding has to do with the bureau that reads. Counts of different sorts are never added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Whose {
    ByUs,
    OfOurData,
    Others,
}

impl Whose {
    pub(crate) const ALL: [Self; 3] = [Self::ByUs, Self::OfOurData, Self::Others];
}

impl Audience {
    /// The audience of a source's caller, by its roles.
    pub fn of(source: &dyn Source, bureaus: &Bureaus) -> Self {
        let bureau = source.caller().map(|caller| caller.0);
        let known = bureau.and_then(|number| bureaus.0.get(&number));
        let mut roles = known.into_iter().flat_map(|known| &known.state.roles);

        let overseeing = [Role::Supervisor as i64, Role::Auditor as i64];
        let is_overseer = roles.any(|role| overseeing.contains(&i64::from(*role)));
        Self { bureau, reads_all: is_overseer && source.acts_for().is_none() }
    }

    pub(crate) fn whose(self, subject: &Subject) -> Whose {
        match self.bureau {
            // A sibling's use of a department's data has its bureau on both sides.
            Some(us) if subject.is_about_use && subject.other == Some(us) => Whose::OfOurData,
            Some(us) if subject.bureau == Some(us) => Whose::ByUs,
            _ => Whose::Others,
        }
    }

    pub(super) const fn title(self, whose: Whose) -> &'static str {
        match whose {
            Whose::ByUs => "By us: findings that concern our bureau.",
            Whose::OfOurData => "Of our data: findings about other bureaus' uses of it.",
            Whose::Others if self.reads_all => "Findings that concern other bureaus.",
            Whose::Others => "Further findings that concern other bureaus, as far as we may read them.",
        }
    }
}

impl Evaluator<'_> {
    pub(crate) fn audience(&self) -> Audience {
        Audience::of(self.source, &self.bureaus)
    }
}
