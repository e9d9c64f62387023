//! The matches of a search that should have only one.

/// A refusal names so many of them.
const NAMED_MAX: usize = 20;

/// The first matches, and how many more there are.
pub(crate) struct Choices<T> {
    first: Vec<T>,
    more: usize,
}

impl<T> Choices<T> {
    pub(crate) const fn new() -> Self {
        Self { first: Vec::new(), more: 0 }
    }

    pub(crate) fn push(&mut self, choice: T) {
        if self.first.len() < NAMED_MAX {
            self.first.push(choice);
        } else {
            self.more += 1;
        }
    }

    /// The matches that a refusal would name.
    pub(crate) fn named(&self) -> &[T] {
        if self.first.len() > 1 { &self.first } else { &[] }
    }

    /// The only match, if there is any. The error has a line for each of several.
    pub(crate) fn only(mut self, describe: impl Fn(&T) -> String) -> Result<Option<T>, String> {
        if self.first.len() <= 1 {
            return Ok(self.first.pop());
        }

        let mut lines: String = self.first.iter().map(describe).collect();
        lines.extend((self.more > 0).then(|| format!("\n  and {} more", self.more)));
        Err(lines)
    }
}
