//! The options for authorisation terms.

use clap::Args;
use muniment_core::UnixMillis;
use muniment_sharing::grant::Changes;
use muniment_sharing::typed::{one_code, one_line, quota};

use super::either_flag;
use muniment_reader::time_input::{validity_end, validity_start};

/// Terms to set.
#[derive(Debug, Args)]
#[command(next_help_heading = "Terms")]
pub(in crate::commands) struct TermsArguments {
    /// Allow only this purpose. Repeat it to give the whole list.
    #[arg(long = "purpose", value_name = "CODE", value_parser = one_code)]
    purposes: Vec<String>,
    /// Allow only this item, by its code or name. Repeat it to give the whole list.
    #[arg(long = "item", value_name = "ITEM", value_parser = one_code)]
    items: Vec<String>,
    /// The first day, or a time.
    #[arg(long, value_name = "DAY", value_parser = validity_start)]
    from: Option<UnixMillis>,
    /// The last day, or a time.
    #[arg(long, value_name = "DAY", value_parser = validity_end)]
    until: Option<UnixMillis>,
    /// The most rows that may be read in all.
    #[arg(long, value_name = "ROWS", value_parser = quota)]
    quota: Option<u64>,
    /// The legal basis.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    basis: Option<String>,
    /// A party that processes the data for the grantee.
    #[arg(long, value_name = "NAME")]
    processor: Option<String>,
    /// Let the grantee pass the data on.
    #[arg(long)]
    onward: bool,
}

impl From<TermsArguments> for Changes {
    fn from(terms: TermsArguments) -> Self {
        let if_given = |list: Vec<String>| Some(list).filter(|list| !list.is_empty());

        Self {
            items: if_given(terms.items),
            purposes: if_given(terms.purposes),
            processor: terms.processor.map(Some),
            basis: terms.basis,
            from: terms.from,
            until: terms.until.map(Some),
            quota_rows: terms.quota,
            onward_allowed: terms.onward.then_some(true),
            ..Self::default()
        }
    }
}

/// Changes to the terms of a grant or an application.
#[derive(Debug, Args)]
#[command(next_help_heading = "Terms")]
pub(in crate::commands) struct ChangeArguments {
    #[command(flatten)]
    terms: TermsArguments,
    /// Cover this data set too. May be repeated.
    #[arg(long, value_name = "NAME")]
    add_data_set: Vec<String>,
    /// Leave this data set out. May be repeated.
    #[arg(long, value_name = "NAME")]
    remove_data_set: Vec<String>,
    /// Allow any purpose.
    #[arg(long, conflicts_with = "purposes")]
    any_purpose: bool,
    /// Allow all items.
    #[arg(long, conflicts_with = "items")]
    all_items: bool,
    /// Remove the last day.
    #[arg(long, conflicts_with = "until")]
    no_end: bool,
    /// Remove the quota.
    #[arg(long, conflicts_with = "quota")]
    no_quota: bool,
    /// Remove the processor.
    #[arg(long, conflicts_with = "processor")]
    no_processor: bool,
    /// Do not let the grantee pass the data on.
    #[arg(long, conflicts_with = "onward")]
    no_onward: bool,
}

impl From<ChangeArguments> for Changes {
    fn from(changes: ChangeArguments) -> Self {
        let onward_allowed = either_flag(changes.terms.onward, changes.no_onward);
        let set = Self::from(changes.terms);

        Self {
            added_data_sets: changes.add_data_set,
            removed_data_sets: changes.remove_data_set,
            items: changes.all_items.then(Vec::new).or(set.items),
            purposes: changes.any_purpose.then(Vec::new).or(set.purposes),
            processor: changes.no_processor.then_some(None).or(set.processor),
            until: changes.no_end.then_some(None).or(set.until),
            quota_rows: changes.no_quota.then_some(0).or(set.quota_rows),
            onward_allowed,
            ..set
        }
    }
}
