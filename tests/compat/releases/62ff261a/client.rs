//! A program written against the Rust client of 62ff261a. Never edit it: it must build and pass with every later
//! client. It uses what that release added.
//!
//! `client_62ff261a LEDGER_DIR` calls the ledger of this release's fixture as Hefei's service.

use std::error::Error;
use std::path::PathBuf;

use muniment_client::tag::{self, Damage, Person, TagKey, TagKeys, Year};
use muniment_client::{Client, OptionsError, QueryOptions};
use muniment_core::roster::Roster;
use muniment_core::{BureauNumber, v1};
use muniment_proto::header::Freshness;

type Failure = Box<dyn Error>;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let dir = PathBuf::from(std::env::args().nth(1).ok_or("usage: LEDGER_DIR")?);
    let contexts = dir.join("moved.toml");

    let unknown: Result<Client, OptionsError> = Client::from_context(&contexts, Some("unknown"));
    require(unknown.is_err(), "an unknown context is refused")?;
    let named = Client::from_context(&contexts, Some("bozhou"))?;
    require(named.bureau() == Some(BureauNumber(2)), "a named context is used")?;
    let client = Client::from_context(&contexts, None)?;
    require(client.bureau() == Some(BureauNumber(1)), "the current context is Hefei's")?;

    let roster: Roster = Box::pin(client.roster_with(Freshness::Linearizable)).await?;
    require(roster.nodes().count() >= 4, "the roster has the member that joined")?;

    check_damage()?;
    let person = Person::parse("cn-id:11010519491231002X")?;
    person.check()?;

    let mut keys = tag::load(dir.join("../replaced-keys"))?;
    Box::pin(find_person(&client, &keys, &person)).await?;
    replace_key(&mut keys, &person)
}

fn require(condition: bool, what: &str) -> Result<(), Failure> {
    if condition { Ok(()) } else { Err(format!("expected: {what}").into()) }
}

fn check_damage() -> Result<(), Failure> {
    let mistyped = Person::parse("cn-id:110105194912310021")?.check();
    require(matches!(mistyped, Err(Damage::CheckCharacter)), "a typing error is noticed")?;

    let old = Person::parse("cn-id:110105491231002")?.check();
    require(matches!(old, Err(Damage::OldResidentNumber)), "an old number is noticed")?;

    let short = Person::parse("cn-id:1")?.check();
    require(matches!(short, Err(Damage::ResidentNumberForm)), "a short number is noticed")?;

    let two = Person::parse("sample:a,b")?.check();
    require(matches!(two, Err(Damage::Separator)), "a list is noticed")
}

async fn find_person(client: &Client, keys: &TagKeys, person: &Person) -> Result<(), Failure> {
    let year = Year::new(2025).ok_or("no year")?;
    require(keys.count(year) == 2 && keys.keys(year)?.len() == 2, "the year has two keys")?;

    let subject_tags = keys.tags_in(person, year)?.iter().map(|tag| tag.to_vec()).collect();
    let question = v1::Question { submitters: vec![1], subject_tags, ..v1::Question::default() };
    let mut answer = client.query(QueryOptions { question, ..QueryOptions::default() }).await?;
    client.keep_search_private();

    let mut found = 0;
    while let Some(page) = answer.next_page().await? {
        found += page.records.len();
    }
    require(found == 2, "each key finds its stored record")
}

fn replace_key(keys: &mut TagKeys, person: &Person) -> Result<(), Failure> {
    let year = Year::new(2024).ok_or("no year")?;
    let old = keys.tag(person, year.start())?;

    keys.replace(year, TagKey::new([7; 32]));
    keys.supply_at(year, 1, TagKey::new([7; 32]))?;

    let new = keys.tag(person, year.start())?;
    require(old != new && keys.tags_in(person, year)? == [old, new], "the newest key tags, and both search")
}
