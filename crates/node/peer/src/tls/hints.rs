//! The names of the CAs, which a server sends so that a client with several certificates can choose one.

use std::sync::OnceLock;

use rustls::DistinguishedName;

/// A list of names that can be replaced while it is borrowed. rustls borrows it from its verifier, so earlier
/// lists are kept; there is one for each change of the CAs.
#[derive(Default)]
pub(super) struct Hints {
    subjects: Vec<DistinguishedName>,
    next: OnceLock<Box<Self>>,
}

impl Hints {
    pub(super) fn get(&self) -> &[DistinguishedName] {
        &self.last().subjects
    }

    /// Replaces the list. Calls must not be concurrent.
    pub(super) fn set(&self, subjects: Vec<DistinguishedName>) {
        self.last().next.get_or_init(|| Box::new(Self { subjects, next: OnceLock::new() }));
    }

    fn last(&self) -> &Self {
        std::iter::successors(Some(self), |hints| hints.next.get().map(Box::as_ref)).last().unwrap_or(self)
    }
}
