//! Offers the known names that are closest to those of a question without results.

use futures::{StreamExt as _, TryStreamExt as _};
use muniment_client::ListOptions;
use muniment_core::Kind;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Question, Word};
use muniment_proto::v1::RecordFilter;

use crate::{Ledger, Parties};

const ENTRIES_MAX: usize = 10_000;
/// The most names that are offered for one option.
const OFFERED_MAX: usize = 3;
/// The least similarity of an offered name, from 0 to 1.
const SIMILARITY_MIN: f64 = 0.6;

/// A line for each option whose values are all unknown, and close to known ones.
pub async fn suggestions(ledger: Ledger<'_>, parties: &Parties, question: &Question) -> Vec<String> {
    let Question { providers, consumers, data_sets, .. } = question;
    if providers.is_empty() && consumers.is_empty() && data_sets.is_empty() {
        return Vec::new();
    }
    if providers.iter().chain(consumers).chain(data_sets).any(|name| name.ends_with('*')) {
        return vec!["a query matches whole names: `*` is no wildcard in it".to_owned()];
    }

    let untitled = |code: &String| Word { code: code.clone(), label: String::new() };
    let mut names: Vec<Word> =
        parties.bureaus().flat_map(|bureau| bureau.own_names.iter().map(untitled)).collect();
    names.extend(parties.bureaus().flat_map(|bureau| bureau.parties.iter().cloned()));
    names.retain(|word| !word.code.ends_with('*'));

    let filter = RecordFilter { kinds: vec![Kind::CataloguePublished.number().into()], ..Default::default() };
    let options = ListOptions {
        filter: Some(filter),
        page_size: Some(1_000),
        freshness: ledger.freshness,
        ..ListOptions::default()
    };

    let mut entries = std::pin::pin!(ledger.client.list(options).take(ENTRIES_MAX));
    let mut catalogue = Vec::new();
    // Suggestions are optional, so a failed read only cuts them short.
    while let Ok(Some(found)) = entries.try_next().await {
        if let Some(Body::CataloguePublished(entry)) = found.record.and_then(|record| record.body) {
            names.push(untitled(&entry.provider));
            catalogue.push(Word { code: entry.data_set, label: entry.title });
        }
    }

    let options = [
        ("data set", data_sets, &catalogue),
        ("provider", providers, &names),
        ("consumer", consumers, &names),
    ];
    let offered = options.map(|(option, queried, known)| (option, closest(queried, known)));
    let offered = offered.into_iter().filter(|(_, closest)| !closest.is_empty());
    offered.map(|(option, closest)| format!("did you mean the {option} {}?", closest.join(" or "))).collect()
}

/// The known names whose code or title is most like a queried name. Empty if any queried name is known.
fn closest(queried: &[String], known: &[Word]) -> Vec<String> {
    if known.iter().any(|word| queried.contains(&word.code)) {
        return Vec::new();
    }

    let value =
        |name: &str| name.split_once(':').map_or(name, |(_, value)| value).replace("%20", " ").to_lowercase();
    let queried: Vec<String> = queried.iter().map(|name| value(name)).collect();
    let similarity = |text: String| {
        let of = |queried: &String| {
            let is_part = queried.chars().count() > 1 && text.contains(queried.as_str());
            strsim::normalized_damerau_levenshtein(queried, &text).max(if is_part {
                SIMILARITY_MIN
            } else {
                0.0
            })
        };
        queried.iter().map(of).fold(0.0, f64::max)
    };

    let scored = known
        .iter()
        .map(|word| (similarity(value(&word.code)).max(similarity(word.label.to_lowercase())), word));
    let mut close: Vec<_> = scored.filter(|(score, _)| *score >= SIMILARITY_MIN).collect();
    close.sort_by(|(one, _), (other, _)| other.total_cmp(one));

    let mut seen = std::collections::BTreeSet::new();
    let distinct = close.into_iter().map(|(_, word)| word).filter(|word| seen.insert(&word.code));
    let in_words = |word: &Word| {
        if word.label.is_empty() { word.code.clone() } else { format!("{} ({})", word.code, word.label) }
    };
    distinct.take(OFFERED_MAX).map(in_words).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typing_error_a_title_or_another_scheme_finds_the_name() {
        let known = [
            ("dataset:Land%20Register", ""),
            ("catalogue:3401/7", "不动产登记"),
            ("dataset:births", "Births"),
        ];
        let known = known.map(|(code, label)| Word { code: code.to_owned(), label: label.to_owned() });
        for (queried, expected) in [
            ("dataset:land%20regsiter", &["dataset:Land%20Register"][..]),
            ("dataset:不动产", &["catalogue:3401/7 (不动产登记)"]),
            ("http:births", &["dataset:births (Births)"]),
            ("dataset:births", &[]),
            ("dataset:vehicles", &[]),
        ] {
            assert_eq!(closest(&[queried.to_owned()], &known), expected, "{queried}");
        }
    }
}
