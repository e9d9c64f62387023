//! What a proposed party list or the removal of a bureau would change, for those who approve it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use muniment_client::Client;
use muniment_core::v1::VocabularyAdopted;
use muniment_core::{BureauNumber, Reason, parties};
use muniment_io::shell::quote;
use muniment_proto::header::Freshness;
use muniment_proto::v1::count_holdings_request::Of;
use muniment_proto::v1::{CountHoldingsResponse, Holding};
use muniment_reader::{Bureaus, Parties};
use serde::Serialize;

use crate::Result;

const COUNT_TIMEOUT: Duration = Duration::from_hours(1);

/// Is told why a count is not ready, each time that it is asked for again.
pub type OnWait = fn(&muniment_client::Error);

/// The difference between a pending party list and the one in force.
#[derive(Serialize)]
pub struct Change {
    /// The difference as labelled lines of text.
    #[serde(skip)]
    pub lines: Vec<(&'static str, String)>,
    outdated: bool,
    #[serde(flatten)]
    difference: Option<Difference>,
}

#[derive(Serialize)]
struct Difference {
    bureau: u32,
    added: Vec<Entry>,
    removed: Vec<Entry>,
    retitled: Vec<Entry>,
    changes_hands: Vec<Transfer>,
}

#[derive(Serialize)]
struct Entry {
    name: String,
    title: String,
}

#[derive(Serialize)]
struct Transfer {
    from: u32,
    to: u32,
    data_sets: u64,
    applications: u64,
    authorisations: u64,
    licences: u64,
}

impl Change {
    /// `None` if the vocabulary is not a party list. Before rules version 3, none is.
    pub async fn of(
        client: &Client,
        list: &VocabularyAdopted,
        freshness: Freshness,
        on_wait: OnWait,
    ) -> Result<Option<Self>> {
        let Some(owner) = parties::bureau_of(&list.name) else { return Ok(None) };
        let parties = Parties::read(client, freshness).await?;
        if !parties.has_lists() {
            return Ok(None);
        }
        if parties.of(owner).is_none_or(|current| current.version.checked_add(1) != Some(list.version)) {
            let text = "another version of this list was adopted first: withdraw this one, and propose again";
            return Ok(Some(Self {
                lines: vec![("outdated", text.to_owned())],
                outdated: true,
                difference: None,
            }));
        }

        let old = parties.list(owner);
        let new = BTreeMap::from_iter(list.words.iter().map(|word| (word.code.clone(), word.label.clone())));
        let added = entries(&new, |name, _| !old.contains_key(name));
        let removed = entries(&old, |name, _| !new.contains_key(name));
        let retitled = entries(&new, |name, title| old.get(name).is_some_and(|earlier| earlier != title));

        let mut lines = Vec::new();
        for (label, entries) in [("added", &added), ("removed", &removed), ("retitled", &retitled)] {
            lines.extend(entries.iter().map(|Entry { name, title }| (label, format!("{name}  {title}"))));
        }

        let moved = holdings(client, Of::Proposed(list.clone()), on_wait).await?.holdings;
        let bureaus = Bureaus::read(client, freshness).await?;
        let mut changes_hands = Vec::new();
        for held in &moved {
            let Holding { bureau: from, new_bureau: to, data_sets, applications, authorisations, licences } =
                *held;
            changes_hands.push(Transfer { from, to, data_sets, applications, authorisations, licences });

            let [from, to] = [from, to].map(|bureau| bureaus.label(bureau));
            lines.push(("changes hands", format!("{} from {from} to {to}", in_words(held))));
        }
        if moved.is_empty() {
            lines.push(("changes hands", "nothing that is in force".to_owned()));
        }

        let difference = Difference { bureau: owner.0, added, removed, retitled, changes_hands };
        Ok(Some(Self { lines, outdated: false, difference: Some(difference) }))
    }
}

fn entries(list: &BTreeMap<String, String>, is_wanted: impl Fn(&str, &str) -> bool) -> Vec<Entry> {
    let wanted = list.iter().filter(|(name, title)| is_wanted(name, title));
    wanted.map(|(name, title)| Entry { name: name.clone(), title: title.clone() }).collect()
}

/// Counts holdings. A member needs several calls for a large state, and continues where it stopped.
pub async fn holdings(client: &Client, of: Of, on_wait: OnWait) -> Result<CountHoldingsResponse> {
    let began = Instant::now();
    loop {
        match client.holdings(of.clone(), Freshness::Linearizable).await {
            Err(error) if error.reason() == Some(Reason::Overloaded) && began.elapsed() < COUNT_TIMEOUT => {
                on_wait(&error)
            }
            counted => return Ok(counted?),
        }
    }
}

/// Describes what a leaving bureau has in force, and how to name a successor.
pub async fn left_behind(
    client: &Client,
    bureau: BureauNumber,
    code: &str,
    on_wait: OnWait,
) -> Result<String> {
    let held = holdings(client, Of::Bureau(bureau.0), on_wait).await?.holdings;
    let held = held.first().map_or_else(|| "nothing".to_owned(), in_words);

    let word = quote(code);
    Ok(format!(
        "{code} has {held} in force, and keeps its names after it has left\n\
         to name a successor, a majority approves `muniment bureau suspend {word}` and then \
         `muniment party add SUCCESSOR --successor-of {word}`"
    ))
}

fn in_words(held: &Holding) -> String {
    let counts = [
        (held.data_sets, "data set"),
        (held.applications, "open application"),
        (held.authorisations, "authorisation"),
        (held.licences, "licence"),
    ];

    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let words = counts.map(|(count, what)| format!("{count} {what}{}", if count == 1 { "" } else { "s" }));
    words.collect::<Vec<_>>().join(", ")
}
