//! The sample's party lists and catalogue, with readable titles.

use muniment_core::parties::list_name;
use muniment_core::v1::record::Body;
use muniment_core::v1::{VocabularyAdopted, Word};

use super::{Sample, stories};
use crate::generator::cities::DEPARTMENTS;
use crate::generator::plan::Department;
use crate::generator::{CITIES, Submission, cases};

/// Title suffixes that distinguish one department's data sets.
const SERIES: [&str; 6] = ["register", "applications", "decisions", "inspections", "payments", "archive"];

impl Sample {
    /// Each bureau's party list, as submitted by each bureau of a majority.
    pub(super) fn party_lists(&self) -> impl Iterator<Item = Submission> {
        let majority = &self.cities[..=self.cities.len() / 2];
        self.cities.iter().flat_map(move |owner| {
            let name = list_name(self.traffic.bureaus[*owner]);
            let list =
                Body::VocabularyAdopted(VocabularyAdopted { name, version: 1, words: self.parties(*owner) });
            majority.iter().map(move |city| self.traffic.submission(*city, list.clone()))
        })
    }

    /// The data sets of the traffic, each titled by its provider's matter.
    pub(super) fn catalogue(&self) -> impl Iterator<Item = Submission> {
        let sets = &self.traffic.plan.data_sets;
        sets.iter().enumerate().map(|(rank, set)| {
            let earlier = sets[..rank].iter().filter(|other| other.provider == set.provider).count();
            let city = set.provider.city;
            let matter = set.provider.matter().replace('-', " ");
            let mut entry = set.entry();
            if let Some(series) = SERIES.get(earlier) {
                entry.title = format!("{} {matter} {series}", CITIES[city].name);
            }
            self.traffic.submission(city, Body::CataloguePublished(entry))
        })
    }

    fn parties(&self, city: usize) -> Vec<Word> {
        let scripted = [
            (0, stories::PROVIDER, "Medical Insurance Centre"),
            (0, stories::ISSUER, "Food Licensing Office"),
            (self.second_city(), stories::CONSUMER, "Social Assistance Office"),
            (0, cases::PROVIDER, "Civil Registry"),
            (0, cases::CONSUMER, "Housing Fund"),
            (0, cases::THIRD_PARTY, "Mortgage Bank"),
        ];
        let scripted = scripted.into_iter().filter(|(home, ..)| *home == city);
        let scripted = scripted.map(|(_, code, title)| (code.to_owned(), title.to_owned()));

        let departments = DEPARTMENTS.iter().enumerate().map(|(number, (name, _))| {
            let title = format!("{} Department", capitalised(name.trim_end_matches(" bureau")));
            (Department { city, number }.identifier(), title)
        });

        let word = |(code, title)| Word { code, label: format!("{} {title}", CITIES[city].name) };
        let mut words: Vec<Word> = scripted.chain(departments).map(word).collect();
        words.sort_by(|one, other| one.code.cmp(&other.code));
        words
    }
}

/// An ASCII name in title case.
fn capitalised(name: &str) -> String {
    let word =
        |word: &str| if word == "and" { word.to_owned() } else { word[..1].to_uppercase() + &word[1..] };
    name.split(' ').map(word).collect::<Vec<_>>().join(" ")
}
