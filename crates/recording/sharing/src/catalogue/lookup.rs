//! Finds the data sets and items that somebody has typed.

use std::collections::BTreeSet;

use muniment_core::question::VALUES_MAX;
use muniment_core::v1::Word;
use muniment_core::{Kind, spelling};
use muniment_proto::v1::ListDossiersRequest;
use muniment_reader::plain_name::is_called;

use super::{Entry, EntryState, Provider};
use crate::RefusalKind::{Conflict, Invalid, Unknown};
use crate::limits::{distinct, ensure_short};
use crate::names::{codes, hint, spellings};
use crate::{Error, RefusalCode, Result, Sharing};

/// The scheme of a data set that is published under a plain name.
const DEFAULT_SCHEME: &str = "dataset";
/// How many entries of one name are compared. With more, the name is ambiguous.
const NAMESAKES_MAX: usize = 32;

impl Sharing<'_> {
    /// The entry with a full code, or the only one with a plain name as its code or title. If several have that
    /// name, only those of `provider` count.
    ///
    /// # Errors
    /// If there is none, or several. The error has the nearest match.
    pub async fn entry(&self, typed: &str, provider: Option<Provider>) -> Result<Entry> {
        self.sole_entry(typed, self.entries_called(typed, provider.as_ref()).await?).await
    }

    /// As [`Self::entry`]. If several have the name, only the caller's own count.
    pub async fn own_entry(&self, typed: &str) -> Result<Entry> {
        let mut found = self.entries_called(typed, self.client.bureau().map(Provider::from).as_ref()).await?;
        prefer(&mut found, |entry| self.is_own_entry(entry));

        self.sole_entry(typed, found).await
    }

    /// As [`Self::entry`], but gives a code. That also works for a withheld entry, if the caller has a grant or
    /// an application for it, or accepts unlisted names.
    pub async fn data_set(&self, typed: &str, provider: Option<Provider>) -> Result<(String, Option<Entry>)> {
        let entry = self.choose_entry(typed, self.entries_called(typed, provider.as_ref()).await?)?;
        let code = full_codes(typed).ok().and_then(|codes| codes.into_iter().next());

        // Another bureau's title must not take over the code of a withheld entry.
        let is_certain = |entry: &Entry| {
            let is_of_provider = provider.as_ref().is_some_and(|provider| provider.provides(entry));
            is_of_provider || typed.contains(':') || code.as_ref() == Some(&entry.current.data_set)
        };
        let is_withheld = match &code {
            Some(code) if !entry.as_ref().is_some_and(is_certain) => self.is_known_but_withheld(code).await?,
            _ => false,
        };

        match (entry, code) {
            (Some(entry), Some(code)) if is_withheld => Err(ambiguous(typed, &[code, self.in_words(&entry)])),
            (Some(entry), _) => Ok((entry.current.data_set.clone(), Some(entry))),
            (None, Some(code)) if is_withheld || self.accepts_unlisted && typed.contains(':') => {
                Ok((code, None))
            }
            (None, _) => Err(self.unknown_data_set(typed).await?),
        }
    }

    /// The readable entries among some codes.
    pub async fn entries_of(&self, codes: &[String]) -> Result<Vec<Entry>> {
        let mut entries = Vec::new();
        let mut unknown = Vec::new();

        for code in codes {
            match self.remembered.lock().get(code) {
                Some(entry) => entries.extend(entry.clone()),
                None => unknown.push(code.clone()),
            }
        }

        for chunk in unknown.chunks(VALUES_MAX) {
            let request = ListDossiersRequest { data_sets: chunk.to_vec(), ..Default::default() };
            let found = self.entries(request, chunk.len()).await?;
            entries.extend(found.into_iter().filter(|entry| chunk.contains(&entry.current.data_set)));
        }
        Ok(entries)
    }

    /// Looks up many codes at once, so that later drafts need no call for them.
    pub(crate) async fn remember_entries(&self, codes: BTreeSet<String>, with_history: bool) -> Result<()> {
        for chunk in Vec::from_iter(codes).chunks(VALUES_MAX) {
            let request =
                ListDossiersRequest { data_sets: chunk.to_vec(), brief: !with_history, ..Default::default() };
            let dossiers = self.dossiers(Kind::CataloguePublished, request, chunk.len()).await?;

            let mut remembered = self.remembered.lock();
            remembered.extend(chunk.iter().map(|code| (code.clone(), None)));
            for dossier in dossiers {
                let entry = Entry::of(dossier)?;
                remembered.insert(entry.current.data_set.clone(), Some(entry));
            }
        }
        Ok(())
    }

    async fn is_known_but_withheld(&self, code: &str) -> Result<bool> {
        use muniment_core::Kind::{AuthorisationGranted, SharingApplied};
        let request =
            ListDossiersRequest { data_sets: vec![code.to_owned()], brief: true, ..Default::default() };

        for kind in [AuthorisationGranted, SharingApplied] {
            if !self.dossiers(kind, request.clone(), 1).await?.is_empty() {
                return Ok(self.entries_of(&request.data_sets).await?.is_empty());
            }
        }
        Ok(false)
    }

    async fn sole_entry(&self, typed: &str, found: Vec<Entry>) -> Result<Entry> {
        match self.choose_entry(typed, found)? {
            Some(entry) => Ok(entry),
            None => Err(self.unknown_data_set(typed).await?),
        }
    }

    async fn entries_called(&self, typed: &str, provider: Option<&Provider>) -> Result<Vec<Entry>> {
        ensure_short("data set", typed)?;

        // A title need not be a valid code.
        let codes = full_codes(typed).unwrap_or_default();
        let mut found = self.entries_of(&codes).await?;
        found.sort_by_key(|entry| codes.iter().position(|code| *code == entry.current.data_set));
        found.truncate(1);

        // No other bureau's title may stand in for a full code.
        if typed.contains(':') {
            return Ok(found);
        }

        let request = ListDossiersRequest {
            text: spelling::text(typed).into_owned(),
            exact: true,
            provider_bureau: provider.map_or(0, |provider| provider.bureau.0),
            ..ListDossiersRequest::default()
        };
        found.extend(self.entries(request, NAMESAKES_MAX + 1).await?);
        found.sort_by_key(|entry| entry.dossier.first.leaf);
        found.dedup_by_key(|entry| entry.dossier.first.leaf);
        prefer(&mut found, |entry| entry.dossier.provider_bureau == provider.map(|provider| provider.bureau));
        prefer(&mut found, |entry| provider.is_some_and(|provider| provider.provides(entry)));
        Ok(found)
    }

    fn choose_entry(&self, typed: &str, mut found: Vec<Entry>) -> Result<Option<Entry>> {
        // Only its own provider's entry can succeed a withdrawn one.
        let provider = |entry: &Entry| (entry.dossier.provider_bureau, self.is_own_entry(entry));
        let is_one_provider = found.iter().all(|entry| provider(entry) == provider(&found[0]));
        if is_one_provider && found.len() <= NAMESAKES_MAX {
            prefer(&mut found, |entry| !entry.dossier.is_closed);
        }

        if found.len() > 1 {
            return Err(ambiguous(typed, &Vec::from_iter(found.iter().map(|entry| self.in_words(entry)))));
        }
        Ok(found.pop())
    }

    async fn unknown_data_set(&self, typed: &str) -> Result<Error> {
        let similar = ListDossiersRequest {
            text: spelling::text(typed).into_owned(),
            similar: true,
            ..Default::default()
        };
        let hint = match self.entries(similar, 1).await?.first() {
            Some(nearest) => format!("did you mean {}?", self.in_words(nearest)),
            None => "search with `muniment catalogue list WORD`.".to_owned(),
        };
        let limit = if self.is_catalogue_common() {
            ""
        } else {
            " Until rules version 5, other bureaus' entries are withheld: give the full code with --unlisted"
        };

        Ok(Unknown
            .coded(RefusalCode::NoDataSet, format!("the catalogue has no data set {typed:?}: {hint}{limit}")))
    }

    fn in_words(&self, entry: &Entry) -> String {
        format!(
            "{} ({}, of {})",
            entry.current.data_set,
            entry.current.title,
            self.label(&entry.current.provider)
        )
    }
}

/// The codes that a typed name may stand for, the likeliest first. Never empty.
pub(crate) fn full_codes(typed: &str) -> Result<Vec<String>> {
    if typed.contains(':') { spellings(typed) } else { spellings(&format!("{DEFAULT_SCHEME}:{typed}")) }
}

/// Fails if every use of the data set would be flagged.
pub fn ensure_shared(entry: &Entry) -> Result<()> {
    let data_set = &entry.current.data_set;

    match entry.state() {
        EntryState::Shared => Ok(()),
        EntryState::NotShared => Err(Conflict.coded(
            RefusalCode::NotShared,
            format!("{data_set} is not shared: its provider must update the entry first"),
        )),
        EntryState::Withdrawn => {
            Err(Conflict
                .coded(RefusalCode::Withdrawn, format!("{data_set} was withdrawn from the catalogue")))
        }
    }
}

/// The codes of items that are typed by code or name. Any code is taken if an entry lists no items.
/// `most` may be typed.
pub(crate) fn item_codes(typed: &[String], entries: &[Entry], most: usize) -> Result<Vec<String>> {
    distinct("item", typed, most)?;

    let items = entries.iter().flat_map(|entry| &entry.current.items);
    let known: Vec<Word> =
        items.map(|item| Word { code: item.code.clone(), label: item.name.clone() }).collect();

    let takes_any = entries.is_empty() || entries.iter().any(|entry| entry.current.items.is_empty());

    let mut found = BTreeSet::new();
    for name in codes(typed) {
        let is_code = known.iter().any(|item| item.code == name);
        let named: BTreeSet<String> =
            known.iter().filter(|item| is_called(item, &name)).map(|item| item.code.clone()).collect();

        if is_code || named.is_empty() && takes_any {
            found.insert(name);
        } else if named.len() == 1 {
            found.extend(named);
        } else {
            let hint = hint(&name, known.into_iter(), "give --item as `muniment catalogue show` has it");
            return Err(Unknown
                .coded(RefusalCode::NoItem, format!("the data set has no single item {name:?}: {hint}")));
        }
    }
    Ok(Vec::from_iter(found))
}

fn ambiguous(typed: &str, choices: &[String]) -> Error {
    Invalid
        .because(format!("{typed:?} is ambiguous. Give the full code, such as:\n  {}", choices.join("\n  ")))
}

/// Keeps only the preferred entries, if there are any.
fn prefer(entries: &mut Vec<Entry>, is_preferred: impl Fn(&Entry) -> bool) {
    if entries.iter().any(&is_preferred) {
        entries.retain(is_preferred);
    }
}
