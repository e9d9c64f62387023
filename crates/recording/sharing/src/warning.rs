//! Consequences of a draft that its author may not expect.

use muniment_core::LeafIndex;
use serde::{Deserialize, Serialize};

/// One consequence.
#[derive(Clone, Debug)]
pub struct Warning {
    /// What it is, in English.
    pub text: String,
    /// Names it, for a program that words it in another language. Rare ones have none.
    pub code: Option<WarningCode>,
    /// The grants or applications that the text names.
    pub leaves: Vec<LeafIndex>,
}

/// The name of a [`Warning`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum WarningCode {
    /// The change takes effect in the past.
    Backdated,
    /// The grant's end is in the past.
    Expired,
    /// The amendment takes effect in the future, and no other can before it.
    Scheduled,
    /// The grant expires before the amendment that extends it takes effect.
    Gap,
    /// The grant gets its first quota, so counting restarts.
    FirstQuota,
    /// The grantee has another grant for the same data.
    Parallel,
    /// An application for the same data still waits for its answer.
    StillWaits,
    /// Further uses are flagged, even under the grants in force.
    EndsSharing,
    /// The applicant is on no bureau's party list.
    UnlistedApplicant,
}

impl Warning {
    pub(crate) fn coded(code: WarningCode, text: impl Into<String>) -> Self {
        Self { code: Some(code), ..Self::from(text.into()) }
    }

    pub(crate) fn about(self, leaves: impl IntoIterator<Item = LeafIndex>) -> Self {
        Self { leaves: Vec::from_iter(leaves), ..self }
    }
}

impl From<String> for Warning {
    fn from(text: String) -> Self {
        Self { text, code: None, leaves: Vec::new() }
    }
}

/// All consequences of a draft.
#[derive(Clone, Debug, Default)]
pub struct Warnings(pub Vec<Warning>);

impl Warnings {
    /// Adds one.
    pub fn push(&mut self, warning: impl Into<Warning>) {
        self.0.push(warning.into());
    }

    /// Adds several.
    pub fn extend(&mut self, warnings: impl IntoIterator<Item: Into<Warning>>) {
        self.0.extend(warnings.into_iter().map(Into::into));
    }

    /// Their texts.
    #[must_use]
    pub fn into_texts(self) -> Vec<String> {
        self.0.into_iter().map(|warning| warning.text).collect()
    }
}

impl From<Vec<String>> for Warnings {
    fn from(texts: Vec<String>) -> Self {
        Self(texts.into_iter().map(Warning::from).collect())
    }
}
