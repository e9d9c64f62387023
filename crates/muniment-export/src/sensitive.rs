//! What an export omits unless it is asked for.

use std::collections::BTreeSet;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// A sort of value that can lead to a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Sensitive {
    /// The tags of citizens, holders, cases and staff, and the certificates of actors
    Tags,
    /// The terminals of actors
    Terminals,
    /// Licence numbers
    Licences,
    /// The bodies of confidential records
    Confidential,
}

/// The sorts that were asked for.
pub type Included = BTreeSet<Sensitive>;

/// The sorts that must all be included for a field of a message to be exported.
pub(crate) fn needed_for(message: &str, field: &str) -> &'static [Sensitive] {
    let is_tag = field.split('_').any(|word| matches!(word, "tag" | "tags"));

    match (message, field) {
        // A correction can be about any field, under any spelling, and about a confidential record.
        ("Corrected", "value" | "reason") => Sensitive::value_variants(),
        ("Actor", "certificate") | (_, "subject_set") => &[Sensitive::Tags],
        (_, "terminal") => &[Sensitive::Terminals],
        (_, "licence") => &[Sensitive::Licences],
        _ if is_tag => &[Sensitive::Tags],
        _ => &[],
    }
}

/// The option that selects these sorts, within a sentence.
pub(crate) fn as_option(included: &Included) -> String {
    let values = included.iter().filter_map(ValueEnum::to_possible_value);
    let names = Vec::from_iter(values.map(|value| value.get_name().to_owned()));

    if names.is_empty() {
        "without --include".to_owned()
    } else {
        format!("with --include {}", names.join(","))
    }
}
