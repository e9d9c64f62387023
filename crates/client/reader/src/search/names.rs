//! Turns typed names into the values of a question.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::BureauNumber;
use muniment_core::question::VALUES_MAX;
use muniment_io::UsageError;

use super::{BureauNames, Spellings};
use crate::{Bureaus, Ledger, Parties, Result, Source};

/// The warning for a question by name or ID in a ledger that an earlier release bootstrapped.
pub(crate) const EARLIER_IMPORTS: &str = "rows that release 0.2.0 or earlier imported are not found if they had space around \
    the name, or if their ID was withheld";

/// The ledger's data that is needed to resolve names.
pub struct Names {
    /// Resolves a typed bureau.
    pub bureaus: Bureaus,
    /// Gives a bureau's names, and a name's owner.
    pub parties: Parties,
    /// Whether the ledger may have the imports of an earlier release.
    pub(crate) is_old: bool,
}

/// Builds a question's value lists, with warnings about values that are left out.
pub(crate) struct Lists<'a> {
    pub(crate) names: &'a Names,
    /// A caller that may ask only by the parties that it owns.
    pub(crate) owner: Option<&'a dyn Source>,
    /// Why some records of a typed name may be missing from the answer.
    pub(crate) warnings: Vec<String>,
}

impl Names {
    /// Asks one member.
    pub async fn read(ledger: Ledger<'_>) -> Result<Self> {
        let bureaus = Bureaus::read(ledger.client, ledger.freshness).await?;
        let parties = Parties::read(ledger.client, ledger.freshness).await?;
        Ok(Self { bureaus, parties, is_old: ledger.is_old().await })
    }
}

impl Lists<'_> {
    /// Every spelling of data sets, licences or exchange IDs.
    pub(crate) fn values(&mut self, typed: &[Spellings]) -> Vec<String> {
        let all = typed.iter().map(|spellings| spellings.searched(self.names.is_old)).collect();
        self.within_limit(all)
    }

    /// Every spelling of providers or consumers. `listed` has the names of those that are typed as a bureau,
    /// which may be more than one question can have.
    pub(crate) fn parties(
        &mut self,
        typed: &[String],
        listed: &BTreeMap<String, BureauNames>,
    ) -> Result<Vec<String>, UsageError> {
        let Names { bureaus, parties, is_old } = self.names;
        let mut all = Vec::new();

        for name in typed {
            let mut spellings = Spellings::of_party(name, bureaus, parties)?.searched(*is_old);
            match listed.get(name) {
                Some(listed) => spellings.extend(listed.names.iter().cloned()),
                None => self.warnings.extend(unlisted(&spellings[0], typed, self.names)),
            }

            let names = spellings
                .iter()
                .flat_map(|name| std::iter::once(name).chain(parties.names_of(name)))
                .cloned();
            let (owned, mut others): (Vec<_>, Vec<_>) =
                names.partition(|spelled| self.owner.is_some_and(|owner| owner.owns(spelled, parties)));
            if owned.is_empty() {
                all.push(others);
                continue;
            }

            others.sort_unstable();
            others.dedup();
            let warning = match self.owner.and_then(Source::acts_for) {
                Some(scope) => format!("NOT SEARCHED: {name} apart from {scope}, for which you act"),
                None => format!("NOT SEARCHED, because your bureau does not own them: {}", others.join(", ")),
            };
            self.warnings.extend((!others.is_empty()).then_some(warning));
            all.push(owned);
        }

        if listed.is_empty() {
            return Ok(self.within_limit(all));
        }
        let mut seen = BTreeSet::new();
        Ok(all.into_iter().flatten().filter(|name| seen.insert(name.clone())).collect())
    }

    /// Each name's first spelling, and as many of the others as a question can have.
    fn within_limit(&mut self, spellings: Vec<Vec<String>>) -> Vec<String> {
        let mut values = Vec::new();
        let mut left_out = 0;
        let ranked = spellings.into_iter().flat_map(|all| all.into_iter().enumerate());
        let (first, others): (Vec<_>, Vec<_>) = ranked.partition(|(rank, _)| *rank == 0);

        for (rank, value) in first.into_iter().chain(others) {
            if values.contains(&value) {
                continue;
            }
            if rank == 0 || values.len() < VALUES_MAX { values.push(value) } else { left_out += 1 }
        }

        let warning = format!(
            "NOT SEARCHED: {left_out} other spellings, because a question has at most {VALUES_MAX} values"
        );
        self.warnings.extend((left_out > 0).then_some(warning));
        values
    }
}

/// What a search for a bureau's own name leaves out, unless the user has typed names of its list too.
fn unlisted(name: &String, typed: &[String], Names { bureaus, parties, .. }: &Names) -> Option<String> {
    let bureau =
        parties.bureaus().find(|bureau| bureau.own_names.contains(name) && !bureau.parties.is_empty())?;
    let is_listed =
        |other: &String| !bureau.own_names.contains(other) && parties.owner(other) == parties.owner(name);
    if typed.iter().any(is_listed) {
        return None;
    }

    let (count, short) = (bureau.parties.len(), bureaus.name(BureauNumber(bureau.bureau)));
    Some(format!(
        "NOT SEARCHED: the {count} entries of {short}'s party list; to include them, write {short:?} instead of {name}"
    ))
}
