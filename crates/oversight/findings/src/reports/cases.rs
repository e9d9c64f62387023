//! The list of cases.

use muniment_core::UnixMillis;
use muniment_reader::{Basis, Bureaus, Result, Source};

use crate::follow_up::Case;
use crate::read::Evaluator;

/// The cases that the caller may read.
#[derive(Debug)]
pub struct Cases {
    /// The cases, oldest first.
    pub list: Vec<Case>,
    /// Whether there are cases that the caller may not read, besides confidential ones.
    pub has_withheld: bool,
    /// The bureaus' names.
    pub bureaus: Bureaus,
    /// What the list covers. It has no counts.
    pub basis: Basis,
}

impl Cases {
    /// Reads all cases.
    pub async fn read(source: &dyn Source) -> Result<Self> {
        let mut evaluator = Box::pin(Evaluator::open(source, UnixMillis(0))).await?;
        let list = Box::pin(evaluator.judged_cases(|_| true)).await?;
        let has_withheld = evaluator.has_withheld_cases();
        Ok(Self { list, has_withheld, bureaus: evaluator.bureaus, basis: evaluator.basis })
    }
}
