//! The questions that a search needs.

use std::collections::BTreeMap;

use muniment_core::question::VALUES_MAX;
use muniment_core::v1::{Question, Side};
use muniment_io::UsageError;
use muniment_io::shell::quote;

use super::names::{EARLIER_IMPORTS, Lists, Names};
use super::{BureauNames, Spellings};
use crate::{Ledger, Result, Source};

/// A search, as it was typed.
pub struct Search<'a> {
    /// Each is a `SCHEME:VALUE`, or a bureau's name.
    pub providers: &'a [String],
    /// In the same forms.
    pub consumers: &'a [String],
    /// The data sets' codes.
    pub data_sets: &'a [Spellings],
    /// The licences' codes.
    pub licences: &'a [Spellings],
    /// The exchange IDs.
    pub exchanges: &'a [Spellings],
    /// The conditions that have no spellings.
    pub rest: Question,
}

/// A bureau or a department may be permitted to ask only by the names that it owns, so a search has two plans.
pub struct Plans {
    /// With every spelling.
    pub all: Plan,
    /// With only the caller's own providers and consumers. `None` if that is no narrower.
    pub owned: Option<Plan>,
}

/// How a search is asked.
pub struct Plan {
    /// The search as one question, which may have more names than a member accepts.
    pub whole: Question,
    /// Questions that together have its matches.
    pub parts: Vec<Question>,
    /// Why some records of a typed name may be missing from the answers.
    pub warnings: Vec<String>,
    /// The prefixes whose names were found by a scan.
    prefixes: Vec<String>,
    /// The tree size that this scan covered.
    pub tree_size: Option<u64>,
}

impl Search<'_> {
    /// Finds the names for which the typed ones stand.
    ///
    /// # Errors
    /// If a name is unknown, or a call fails.
    pub async fn plans(&self, ledger: Ledger<'_>, names: &Names) -> Result<Plans> {
        let mut listed = [BTreeMap::new(), BTreeMap::new()];
        let sides = [(self.providers, Side::Provider), (self.consumers, Side::Consumer)];

        for ((typed, side), listed) in sides.into_iter().zip(&mut listed) {
            for name in typed.iter().filter(|name| !name.contains(':')) {
                // Any other plain name is one party's, or the plan refuses it.
                let Ok(bureau) = names.bureaus.find(name) else { continue };
                let bureau = (bureau, side);
                let found = Box::pin(BureauNames::read(&ledger, &names.parties, bureau, &self.rest)).await?;
                listed.insert(name.clone(), found);
            }
        }

        let all = Plan::new(self, names, &listed, None)?;
        let owned = Plan::new(self, names, &listed, Some(&ledger))?;
        Ok(Plans { owned: (owned.whole != all.whole).then_some(owned), all })
    }
}

impl Plan {
    /// With `owner`, it has only the providers and consumers that this caller owns, wherever it owns any.
    fn new(
        search: &Search<'_>,
        names: &Names,
        listed: &[BTreeMap<String, BureauNames>; 2],
        owner: Option<&dyn Source>,
    ) -> Result<Self> {
        let mut lists = Lists { names, owner, warnings: Vec::new() };
        let whole = Question {
            providers: lists.parties(search.providers, &listed[0])?,
            consumers: lists.parties(search.consumers, &listed[1])?,
            data_sets: lists.values(search.data_sets),
            licences: lists.values(search.licences),
            exchanges: lists.values(search.exchanges),
            ..search.rest.clone()
        };

        let parts = split(&whole);
        parts
            .iter()
            .try_for_each(Question::check)
            .map_err(|error| UsageError(format!("the question's {error}")))?;

        let Question { providers, consumers, data_sets, licences, exchanges, .. } = &whole;
        let is_by_name =
            [providers, consumers, data_sets, licences, exchanges].iter().any(|values| !values.is_empty());
        lists.warnings.extend((names.is_old && is_by_name).then(|| EARLIER_IMPORTS.to_owned()));

        let bureaus = || listed.iter().flat_map(BTreeMap::values);
        let prefixes = bureaus().flat_map(|bureau| bureau.prefixes.clone()).collect();
        Ok(Self {
            whole,
            parts,
            warnings: lists.warnings,
            prefixes,
            tree_size: bureaus().filter_map(|bureau| bureau.tree_size).min(),
        })
    }

    /// The one question that a saved answer or a package can hold. The error offers a split.
    pub fn only_question(&self) -> Result<&Question, UsageError> {
        if let ([only], []) = (&self.parts[..], &self.prefixes[..]) {
            return Ok(only);
        }

        let why = match self.prefixes.first() {
            Some(prefix) => format!("no question can prove that the prefix {prefix} has no further names"),
            None => format!("this search needs {} questions", self.parts.len()),
        };

        let options = |part: &Question| {
            let sides = [("provider", &part.providers), ("consumer", &part.consumers)];
            let options = sides
                .iter()
                .flat_map(|(side, names)| names.iter().map(move |name| format!("--{side} {}", quote(name))));
            options.collect::<Vec<_>>().join(" ")
        };
        let lines: Vec<String> = self.parts.iter().map(options).collect();
        Err(UsageError(format!(
            "a saved answer or a package holds one question, and {why}: make one file for each of these lines, which \
             replace --provider and --consumer\n{}",
            lines.join("\n")
        )))
    }
}

/// Splits a question with too many providers or consumers into questions that together have its matches.
fn split(question: &Question) -> Vec<Question> {
    let parts = |names: &[String]| {
        if names.is_empty() {
            vec![Vec::new()]
        } else {
            names.chunks(VALUES_MAX).map(<[_]>::to_vec).collect()
        }
    };

    let rest = Question { providers: Vec::new(), consumers: Vec::new(), ..question.clone() };
    let pairs = parts(&question.providers).into_iter().flat_map(|providers| {
        parts(&question.consumers).into_iter().map(move |consumers| (providers.clone(), consumers))
    });
    pairs.map(|(providers, consumers)| Question { providers, consumers, ..rest.clone() }).collect()
}
