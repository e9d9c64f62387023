//! Who used one person's data, as far as one bureau can tell (`docs/subjects.md`).

mod key_history;
mod licence_terms;
mod lookup;
mod search;

use std::collections::{BTreeMap, BTreeSet, HashSet};

use muniment_client::LedgerRecord;
use muniment_core::tag::{Person, TagKeys, Year};
use muniment_core::v1::Side;
use muniment_core::v1::record::Body;
use muniment_core::{ActsFor, Flag, LeafIndex, UnixMillis};
use muniment_io::utc;
use muniment_reader::act::Tally;
use muniment_reader::corrections::copies::content;
use muniment_reader::statement::Statement;
use muniment_reader::{Bureaus, Result, Source};
use serde::Serialize;

pub use self::key_history::KeyHistory;
pub use self::lookup::Lookup;
use self::search::{Search, body};
use crate::RequestError;
use crate::finding::Finding;
use crate::read::Evaluator;
use crate::view::View;

/// The scheme of resident numbers. It is the only one that is known not to be mistyped.
pub const RESIDENT_SCHEME: &str = "cn-id";

/// Two sides' reports with one exchange ID are one use if their times differ by no more than this.
const SIDES_APART_MS: u64 = 60 * 60 * 1_000;

/// What no search covers, each with its code in JSON.
const NEVER_COVERED: [(&str, &str); 4] = [
    ("other_bureaus", "other bureaus' records, apart from uses of this one's licences: ask each bureau"),
    ("untagged", "records without tags, or tagged from another identifier or scheme, or with other keys"),
    ("deliveries", "bulk deliveries, and accesses to many persons who were not listed"),
    ("confidential", "confidential records, except this bureau's own once they are disclosed"),
];

/// One person's list.
#[derive(Debug)]
pub struct Usage {
    /// In the order of their corrected times.
    pub uses: Vec<Use>,
    /// What the list does not cover, each with its code.
    pub not_covered: Vec<(&'static str, String)>,
    /// Whether a case or a reply that the bureau may not read could have cleared or established a misuse.
    pub may_lack_decisions: bool,
    /// Whether any record has one of the person's tags.
    has_records: bool,
    /// The tree size that it covers, in words.
    pub extent: String,
    /// The bureaus' names.
    pub bureaus: Bureaus,
}

/// How many entries of a list are of each sort. They add up to its length.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS), ts(rename = "PersonCounts"))]
pub struct Counts {
    /// The accesses that were served, and the reliances on a licence.
    pub uses: usize,
    /// The checks of a licence.
    pub checks: usize,
    /// The accesses that were refused or failed.
    pub attempts: usize,
}

/// One access to the person's data, or one use of the person's licence.
#[derive(Debug)]
pub struct Use {
    /// Its record.
    pub record: LedgerRecord,
    /// What that means.
    pub view: View,
    /// Its values as first stated.
    pub stated: Values,
    /// Its values after corrections.
    pub current: Values,
}

/// What a person is told about a use.
#[derive(Debug, Serialize)]
pub struct Values {
    /// The start of its claimed time.
    pub from_ms: u64,
    /// The consumer, or the party that relied on the licence.
    pub used_by: String,
    /// The provider, or the licence's issuer.
    pub source: String,
    /// The data set, or the licence.
    pub what: String,
    /// The access's purpose.
    pub purpose: String,
    /// The matter that it served.
    pub matter: String,
    /// The access's outcome, or how the licence was used. Empty if it is not stated.
    pub outcome: String,
}

impl Usage {
    /// Searches for the bureau that has `keys`. `tags` are the person's, for all its years.
    ///
    /// It leaves no record. A program that shows the result calls [`Lookup::record_and_search`] instead.
    ///
    /// # Errors
    /// If a call fails, or `keys` lacks a key that has replaced another.
    pub async fn read(source: &dyn Source, keys: &TagKeys, tags: &[Vec<u8>]) -> Result<Self, RequestError> {
        let history = KeyHistory::read(source, keys.bureau()).await?;
        history.check_current(keys)?;

        let mut evaluator = Evaluator::of_submitter(source, UnixMillis(0), Some(keys.bureau())).await?;
        let mut search = Search::new(&mut evaluator, keys.bureau());
        let corrected = Box::pin(search.uses(tags)).await?;
        let mut not_covered = gaps(keys, &history.destroyed, &search, source.acts_for());
        let floor = source.floor().await?;
        if floor.0 > 0 {
            not_covered.push((
                "expired",
                format!("uses that were recorded before {}: their retention has ended", utc(floor)),
            ));
        }

        let has_records = !search.stated.is_empty();

        // A retry still has the values that were corrected in the first report, and so must not count.
        let reported = search
            .stated
            .values()
            .filter(|found| corrected.contains_key(&found.leaf) || search.moved.contains(&found.leaf));
        let first: BTreeSet<LeafIndex> = without_repeats(reported).iter().map(|found| found.leaf).collect();
        let is_kept = |found: &&LedgerRecord| {
            let is_other_event = || event(found) != event(&search.stated[&found.leaf]);
            first.contains(&found.leaf) || !found.stub.verdict.has(Flag::S04) && is_other_event()
        };
        let corrected = without_repeats(corrected.values().filter(is_kept));

        let stated: Vec<_> = corrected.iter().map(|found| search.stated[&found.leaf].clone()).collect();
        let views = evaluator.views(&stated).await?;
        let uses = stated.into_iter().zip(corrected).zip(views).filter_map(|((record, corrected), view)| {
            Some(Use { stated: Values::of(&record)?, current: Values::of(corrected)?, record, view })
        });
        let mut uses: Vec<Use> = uses.collect();
        uses.sort_by_key(|used| used.current.from_ms);

        let may_be_decided = |used: &Use| {
            let provider = evaluator.context.stated_provider(&used.record);
            evaluator.context.follow_up.may_have_untold_closing(used.record.leaf, provider)
                || used.view.findings.iter().any(Finding::is_uncertain)
        };
        let may_lack_decisions = uses.iter().any(may_be_decided);

        Ok(Self {
            uses,
            not_covered,
            may_lack_decisions,
            has_records,
            extent: evaluator.basis.extent,
            bureaus: evaluator.bureaus,
        })
    }

    /// Counts the list.
    #[must_use]
    pub fn counts(&self) -> Counts {
        let count = |tally| self.uses.iter().filter(|used| used.view.tally() == Some(tally)).count();
        Counts { uses: count(Tally::Use), checks: count(Tally::Check), attempts: count(Tally::Attempt) }
    }

    /// Whether the list may be empty only because the identifier's scheme is mistyped. Tags do not show which schemes
    /// a bureau uses.
    #[must_use]
    pub fn is_scheme_doubtful(&self, person: &Person) -> bool {
        let scheme = person.expose().split(':').next();
        !self.has_records && scheme != Some(RESIDENT_SCHEME)
    }
}

impl Use {
    /// The findings about the use itself. Those about how it was reported do not concern the person.
    pub fn findings(&self) -> impl Iterator<Item = &Finding> {
        self.view.findings.iter().filter(|finding| finding.is_about_use() && !finding.is_moved)
    }
}

/// What the search does not cover, each with its code.
fn gaps(
    keys: &TagKeys,
    destroyed: &BTreeMap<Year, LeafIndex>,
    search: &Search<'_, '_>,
    acts_for: Option<&ActsFor>,
) -> Vec<(&'static str, String)> {
    let mut gaps = Vec::new();
    if let Some((first, last)) = keys.years().next().zip(keys.years().next_back()) {
        gaps.push(("other_years", format!("years before {first} and after {last}, which have no key here")));
    }
    for year in keys.years() {
        let text = match destroyed.get(&year) {
            _ if keys.is_destroyed(year) => format!("{year}, whose key was destroyed"),
            Some(leaf) => format!(
                "{year}, whose key was destroyed according to leaf {leaf}; the key here is another one, or a copy \
                 that should be destroyed too"
            ),
            None => continue,
        };
        let later = "; also later uses of that year's licences, unless this bureau's report names the holder";
        gaps.push(("destroyed_key", text + later));
    }

    let in_words =
        |leaf| format!("leaf {leaf} names the person, but its access is not recorded or not readable");
    gaps.extend(search.unresolved.iter().map(|leaf| ("unresolved", in_words(leaf))));

    for issuer in &search.unowned_issuers {
        let text = format!(
            "other bureaus' records of licences from {issuer}, which is not on this one's party list"
        );
        gaps.push(("unowned_issuer", text));
    }

    if let Some(acts_for) = acts_for {
        let others = format!("this bureau's records that do not concern {acts_for}: ask the bureau itself");
        let lists =
            "lists of persons that do not refer to their access's leaf, which only the whole bureau can read";
        gaps.extend([("other_departments", others), ("unreferenced_lists", lists.to_owned())]);
    }
    gaps.extend(NEVER_COVERED.map(|(code, text)| (code, text.to_owned())));
    gaps
}

/// Leaves out a repeated report, and the consumer's if the bureau also made the same report as provider.
///
/// Contents are compared, not flag S04: the ledger forgets old reports, and the first may be confidential.
fn without_repeats<'a>(records: impl Iterator<Item = &'a LedgerRecord> + Clone) -> Vec<&'a LedgerRecord> {
    let access = |found: &'a LedgerRecord| match body(found)? {
        Body::AccessExecuted(access) => Some(access),
        _ => None,
    };
    let exchange = |found| {
        access(found).map(|access| {
            (
                &access.exchange,
                &access.provider,
                &access.consumer,
                &access.data_set,
                &access.purpose,
                access.outcome,
            )
        })
    };

    let mut provided: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for found in
        records.clone().filter(|found| access(found).is_some_and(|access| access.side() == Side::Provider))
    {
        provided.entry(exchange(found)).or_default().push(start_ms(found));
    }

    let mut seen = HashSet::new();
    let is_first = |found: &&'a LedgerRecord| {
        let Some(stated) = access(found) else { return true };
        let is_near = |time: &u64| time.abs_diff(start_ms(found)) <= SIDES_APART_MS;
        let is_provided = provided.get(&exchange(found)).is_some_and(|times| times.iter().any(is_near));
        !(stated.side() == Side::Consumer && is_provided) && seen.insert(content(found))
    };
    records.filter(is_first).collect()
}

/// What tells one access from another.
fn event(found: &LedgerRecord) -> (Option<&str>, u64) {
    (found.record.as_ref().and_then(Statement::of).map(|statement| statement.exchange), start_ms(found))
}

fn start_ms(found: &LedgerRecord) -> u64 {
    found.record.as_ref().and_then(|record| record.occurred_at).unwrap_or_default().from_ms
}

impl Values {
    fn of(found: &LedgerRecord) -> Option<Self> {
        let (texts, purpose, outcome) = match body(found)? {
            Body::AccessExecuted(access) => (
                [&access.consumer, &access.provider, &access.data_set, &access.matter],
                &*access.purpose,
                access.outcome().as_str_name(),
            ),
            Body::LicenceUsed(used) => {
                ([&used.relying, &used.issuer, &used.licence, &used.matter], "", used.mode().as_str_name())
            }
            _ => return None,
        };

        let [used_by, source, what, matter] = texts.map(String::clone);
        let outcome = outcome
            .rsplit('_')
            .next()
            .filter(|word| *word != "UNSPECIFIED")
            .unwrap_or_default()
            .to_lowercase();
        Some(Self {
            from_ms: start_ms(found),
            used_by,
            source,
            what,
            purpose: purpose.to_owned(),
            matter,
            outcome,
        })
    }
}
