//! What a proposed party list or the removal of a bureau would change, for those who approve it.

use muniment_client::{Client, Error};
use muniment_core::v1::VocabularyAdopted;
use muniment_core::{BureauNumber, parties};
use muniment_io::shell::quote;
use muniment_proto::header::Freshness;
use muniment_proto::v1::Holding;
use muniment_proto::v1::count_holdings_request::Of;
use muniment_reader::Bureaus;
use serde_json::{Value, json};

use super::{List, Parties};
use crate::commands::stale;

/// The difference between a pending party list and the one in force.
pub(in crate::commands) struct Change {
    /// The difference as labelled lines of text.
    pub(in crate::commands) lines: Vec<(&'static str, String)>,
    pub(in crate::commands) json: Value,
}

impl Change {
    /// `None` if the vocabulary is not a party list. Before rules version 3, none is.
    pub(in crate::commands) async fn of(
        client: &Client,
        list: &VocabularyAdopted,
    ) -> anyhow::Result<Option<Self>> {
        let Some(owner) = parties::bureau_of(&list.name) else { return Ok(None) };
        let parties = Parties::read(client, stale::freshness()).await?;
        if !parties.has_lists() {
            return Ok(None);
        }
        if parties.of(owner).is_none_or(|it| it.version.checked_add(1) != Some(list.version)) {
            let text = "another version of this list was adopted first: withdraw this one, and propose again";
            return Ok(Some(Self {
                lines: vec![("outdated", text.to_owned())],
                json: json!({"outdated": true}),
            }));
        }
        let old = parties.list(owner);
        let new: List = list.words.iter().map(|word| (word.code.clone(), word.label.clone())).collect();
        let differences: [(&str, Vec<_>); 3] = [
            ("added", new.iter().filter(|(code, _)| !old.contains_key(*code)).collect()),
            ("removed", old.iter().filter(|(code, _)| !new.contains_key(*code)).collect()),
            (
                "retitled",
                new.iter().filter(|(code, title)| old.get(*code).is_some_and(|it| it != *title)).collect(),
            ),
        ];
        let (mut lines, mut json) = (Vec::new(), json!({"outdated": false, "bureau": owner.0}));
        for (label, entries) in differences {
            lines.extend(entries.iter().map(|(code, title)| (label, format!("{code}  {title}"))));
            json[label] = entries.iter().map(|(code, title)| json!({"name": code, "title": title})).collect();
        }
        let moved = holdings(client, Of::Proposed(list.clone())).await?.holdings;
        let bureaus = Bureaus::read(client, stale::freshness()).await?;
        for it in &moved {
            let (from, to) = (bureaus.label(it.bureau), bureaus.label(it.new_bureau));
            lines.push(("changes hands", format!("{} from {from} to {to}", in_words(it))));
        }
        if moved.is_empty() {
            lines.push(("changes hands", "nothing that is in force".to_owned()));
        }
        let to_json = |it: &Holding| {
            json!({
                "from": it.bureau, "to": it.new_bureau, "data_sets": it.data_sets, "applications": it.applications,
                "authorisations": it.authorisations, "licences": it.licences,
            })
        };
        json["changes_hands"] = moved.iter().map(to_json).collect();
        Ok(Some(Self { lines, json }))
    }
}

/// Counts holdings. A member needs several calls for a large state, and continues where it stopped.
pub(super) async fn holdings(
    client: &Client,
    of: Of,
) -> Result<muniment_proto::v1::CountHoldingsResponse, Error> {
    const WAIT_MAX: std::time::Duration = std::time::Duration::from_secs(3_600);
    let began = std::time::Instant::now();
    loop {
        match client.holdings(of.clone(), Freshness::Linearizable).await {
            Err(error)
                if error.reason() == Some(muniment_core::Reason::Overloaded)
                    && began.elapsed() < WAIT_MAX =>
            {
                muniment_io::console::note(format_args!("still counting: {error}")).ok();
            }
            counted => return counted,
        }
    }
}

/// Describes what a leaving bureau has in force, and how to name a successor.
pub(in crate::commands) async fn left_behind(
    client: &Client,
    bureau: BureauNumber,
    code: &str,
) -> Result<String, Error> {
    let held = holdings(client, Of::Bureau(bureau.0)).await?.holdings;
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
