//! The conditions of `when` and `only`.

use crate::fields::{Fields, scalar_text};

#[derive(Clone, Debug)]
pub(super) struct Condition {
    pub(super) field: String,
    pub(super) test: Test,
    /// A further condition that must hold too.
    pub(super) and: Option<Box<Self>>,
}

#[derive(Clone, Debug)]
pub(super) enum Test {
    /// Its value equals one of these.
    Equals(Vec<String>),
    /// Whether the row has a value for it.
    Present(bool),
}

impl Condition {
    /// This condition, and those that `and` adds.
    pub(super) fn parts(&self) -> impl Iterator<Item = &Self> {
        std::iter::successors(Some(self), |part| part.and.as_deref())
    }

    pub(super) fn matches(&self, fields: &Fields) -> bool {
        self.parts().all(|part| part.passes_test(fields))
    }

    fn passes_test(&self, fields: &Fields) -> bool {
        let value = fields.get(&self.field);
        match &self.test {
            Test::Equals(texts) => value
                .and_then(scalar_text)
                .is_some_and(|value| texts.iter().any(|text| fields.equals(&value, text))),
            Test::Present(is_present) => value.is_some() == *is_present,
        }
    }

    /// The texts that it compares the field's value with.
    pub(super) fn compared(&self) -> &[String] {
        if let Test::Equals(texts) = &self.test { texts } else { &[] }
    }
}
