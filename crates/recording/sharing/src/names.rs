//! The names of bureaus and parties, as people type and read them.

use std::collections::BTreeSet;

use muniment_core::founding::FOUNDERS_SCHEME;
use muniment_core::limits::IDENTIFIER_BYTES_MAX;
use muniment_core::v1::Word;
use muniment_core::{BureauNumber, spelling};
use muniment_reader::plain_name::plain;

use crate::RefusalKind::{Invalid, Unknown};
use crate::limits::ensure_short;
use crate::{Error, RefusalCode, Result, Sharing};

/// The least similarity of a suggested name, from 0 to 1.
const SIMILARITY_MIN: f64 = 0.5;

impl Sharing<'_> {
    /// Finds a bureau by its code, name or number.
    ///
    /// # Errors
    /// If there is none. The error has the nearest match.
    pub fn find_bureau(&self, typed: &str) -> Result<BureauNumber> {
        ensure_short("bureau", typed)?;
        self.named_bureau(typed).ok_or_else(|| {
            let hint = hint(typed, self.bureau_words(), "see `muniment bureau list`");
            Unknown.because(format!("no bureau is called {typed:?}: {hint}"))
        })
    }

    /// The name in records of a bureau, or of a party on a bureau's list.
    ///
    /// # Errors
    /// If there is none, or several. The error has the nearest match.
    pub fn party(&self, typed: &str) -> Result<String> {
        ensure_short("party", typed)?;
        if typed.contains(':') {
            return self.qualified_party(typed, self.accepts_unlisted);
        }
        if let Some(bureau) = self.named_bureau(typed) {
            return self.name_of(bureau);
        }

        match self.parties.listed_as(typed).as_slice() {
            [] => Err(self.unknown_party(typed)),
            [code] => Ok(code.clone()),
            several => Err(Invalid.coded(
                RefusalCode::AmbiguousParty,
                format!("{typed:?} is ambiguous: give one of {}", several.join(", ")),
            )),
        }
    }

    /// As [`Self::party`], to search existing records. Those may have any full `SCHEME:VALUE`.
    pub fn sought_party(&self, typed: &str) -> Result<String> {
        ensure_short("party", typed)?;
        if typed.contains(':') { self.qualified_party(typed, true) } else { self.party(typed) }
    }

    /// A name in which the caller may act: its bureau's or its department's, unless another is typed.
    ///
    /// # Errors
    /// As [`Self::party`], or if the name is another bureau's or outside the caller's scope.
    pub fn own_party(&self, typed: Option<&str>) -> Result<String> {
        let Some(typed) = typed else {
            return match self.department_party()? {
                Some(name) => Ok(name.to_owned()),
                None => self.name_of(self.bureau()?),
            };
        };

        let name = self.party(typed)?;
        self.ensure_may_use(&name, &format!("act as {name}"))?;
        Ok(name)
    }

    /// The names and the prefixes in which the caller may act. A whole bureau's own name is the first.
    pub fn acting_parties(&self) -> Result<Vec<String>> {
        let bureau = self.bureau()?;
        let scope = self.client.acts_for().into_iter().flat_map(|scope| scope.entries().iter().cloned());
        let listed = self.parties.of(bureau).into_iter().flat_map(|list| &list.parties);

        let mut seen = BTreeSet::new();
        let candidates = scope.chain([self.name_of(bureau)?]).chain(listed.map(|word| word.code.clone()));
        let acting = candidates.filter(|entry| self.ensure_may_use(&name_under(entry), "act").is_ok());
        Ok(acting.filter(|entry| seen.insert(entry.clone())).collect())
    }

    /// A party's name for people. A title never replaces the code, since two parties may have the same.
    #[must_use]
    pub fn label(&self, name: &str) -> String {
        if let Some(bureau) = self.bureau_with(name) {
            return self.bureaus.name(bureau);
        }

        let list = self.parties.owner(name).and_then(|owner| self.parties.of(owner));
        let listed = list.and_then(|list| list.parties.iter().find(|word| word.code == name));
        listed.map_or_else(|| name.to_owned(), in_words)
    }

    /// A whole bureau may also use a name without an owner.
    pub(crate) fn ensure_may_use(&self, name: &str, action: &str) -> Result<()> {
        if let Some(owner) = self.parties.owner(name) {
            self.ensure_is(Some(owner), action)?;
        }
        self.ensure_in_scope(name, action)
    }

    pub(crate) fn is_same_party(&self, one: &String, other: &String) -> bool {
        self.parties.names_of(one).contains(other)
    }

    fn qualified_party(&self, typed: &str, accepts_unlisted: bool) -> Result<String> {
        let spellings = spellings(typed)?;
        if let Some(owned) = spellings.iter().find(|name| self.parties.owner(name).is_some()) {
            return Ok(owned.clone());
        }

        let unlisted = spellings.into_iter().next().filter(|name| accepts_unlisted && !is_bureau_code(name));
        unlisted.ok_or_else(|| self.unknown_party(typed))
    }

    fn unknown_party(&self, typed: &str) -> Error {
        let known = self.bureau_words().chain(self.parties.listed_words().cloned());
        let hint = hint(typed, known, "see `muniment party list`.");

        let may_be_unlisted = typed.contains(':') && !is_bureau_code(typed);
        let remedy =
            if may_be_unlisted { " If it is right, but on no bureau's list, add --unlisted" } else { "" };
        Unknown.coded(RefusalCode::NoParty, format!("no bureau or party is called {typed:?}: {hint}{remedy}"))
    }

    fn named_bureau(&self, typed: &str) -> Option<BureauNumber> {
        // An empty text would match a bureau that has no official name.
        let typed = Some(spelling::text(typed)).filter(|typed| !typed.is_empty())?;
        self.bureaus.find(&typed).ok().filter(|bureau| bureau.0 != 0).or_else(|| self.bureau_with(&typed))
    }

    /// The bureau whose own name this is.
    pub(crate) fn bureau_with(&self, name: &str) -> Option<BureauNumber> {
        let bureau = self.parties.bureaus().find(|bureau| bureau.own_names.iter().any(|own| own == name));
        bureau.map(|bureau| BureauNumber(bureau.bureau))
    }

    fn name_of(&self, bureau: BureauNumber) -> Result<String> {
        let names = self.parties.of(bureau).map_or(&[][..], |bureau| &bureau.own_names);
        let name = names.iter().find(|name| is_bureau_code(name)).or(names.first());
        name.cloned().ok_or_else(|| Unknown.because(format!("the ledger has no bureau {bureau}")))
    }

    fn bureau_words(&self) -> impl Iterator<Item = Word> {
        self.bureaus.0.iter().map(|(number, bureau)| Word {
            code: self.bureaus.name(BureauNumber(*number)),
            label: bureau.state.name.clone(),
        })
    }
}

/// Some name that a prefix covers. A full name stays as it is.
pub(crate) fn name_under(entry: &str) -> String {
    entry.replace('*', "unnamed")
}

/// The spellings that a typed `SCHEME:VALUE` may have in records, the likeliest first.
pub(crate) fn spellings(typed: &str) -> Result<Vec<String>> {
    spelling::spellings(typed).map_err(|error| {
        Invalid.coded(RefusalCode::InvalidName, format!("{typed:?} is no valid name: {error}"))
    })
}

/// Typed codes, such as purposes, as a record lists them.
pub(crate) fn codes(typed: &[String]) -> Vec<String> {
    let distinct: BTreeSet<String> = typed.iter().map(|code| spelling::text(code).into_owned()).collect();
    Vec::from_iter(distinct)
}

/// Suggests the known word that is nearest to a typed one, or else gives other advice.
pub(crate) fn hint(typed: &str, known: impl Iterator<Item = Word>, otherwise: &str) -> String {
    let typed = plain(typed);
    // A comparison costs the product of both lengths, and no known word is this long.
    if typed.len() > IDENTIFIER_BYTES_MAX {
        return otherwise.to_owned();
    }

    let similarity = |text: String| {
        let floor = if !typed.is_empty() && text.contains(&typed) { SIMILARITY_MIN } else { 0.0 };
        strsim::normalized_damerau_levenshtein(&typed, &text).max(floor)
    };

    let scored =
        known.map(|word| (similarity(plain(&word.code)).max(similarity(word.label.to_lowercase())), word));
    match scored.max_by(|(one, _), (other, _)| one.total_cmp(other)) {
        Some((score, word)) if score >= SIMILARITY_MIN => format!("did you mean {}?", in_words(&word)),
        _ => otherwise.to_owned(),
    }
}

fn in_words(word: &Word) -> String {
    let is_untitled = word.label.is_empty() || word.label.eq_ignore_ascii_case(&word.code);
    if is_untitled { word.code.clone() } else { format!("{} ({})", word.code, word.label) }
}

fn is_bureau_code(name: &str) -> bool {
    name.split_once(':').is_some_and(|(scheme, _)| scheme == FOUNDERS_SCHEME)
}
