//! The deviations that an audit has found.

use serde::{Deserialize, Serialize};

/// The most deviations that are listed. Later ones are only counted.
const LISTED_MAX: usize = 100;

/// A count of deviations, and the texts of the first ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deviations {
    /// How many there are, listed or not.
    pub count: usize,
    /// The first ones, each with the tree size at which an audit from leaf 0 meets it.
    listed: Vec<(u64, String)>,
}

impl Deviations {
    /// Adds one that an audit from leaf 0 meets at this tree size.
    pub fn add(&mut self, size: u64, what: String) {
        self.count += 1;
        if self.listed.len() < LISTED_MAX {
            self.listed.push((size, what));
        }
    }

    /// Whether the count includes the listed ones, and further ones can be added to it.
    pub(crate) fn is_possible(&self) -> bool {
        (self.listed.len()..usize::MAX / 2).contains(&self.count)
    }

    /// The first texts of both, in the order in which an audit from leaf 0 meets them.
    #[must_use]
    pub fn listed_with(mut self, others: Self) -> Vec<String> {
        self.listed.extend(others.listed);
        self.listed.sort_by_key(|(size, _)| *size);

        self.listed.into_iter().take(LISTED_MAX).map(|(_, what)| what).collect()
    }
}
