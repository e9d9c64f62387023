//! A month of traffic between the departments of a new ledger's bureaus.
//!
//! The ledger accepts all of it within seconds, so earlier records are marked `historic`, as in a migration.
//! Only the last minutes' reports and a few late ones are not, and only they have a reporting delay.

mod findings;
mod follow_up;
mod licences;
mod month;
mod names;
mod paperwork;
mod stories;
mod tags;

use muniment_core::tag::TagKeys;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Corrected, Leaf, Side, Time};
use muniment_core::{BureauNumber, Flag, LeafIndex, LedgerId, UnixMillis};

use super::plan::Plan;
use super::{CITIES, Options, Submission, Traffic};
use crate::random::Random;
use month::{Detail, Month};
use tags::tagged;

const DAY_MS: u64 = 86_400_000;
const DAYS: u64 = 30;
/// The party lists, data sets and grants are dated this many days back, before the traffic.
const SET_UP_DAYS: u64 = 60;
/// The number of records in one round of cases. The sample has only one round, since all have today's date.
const CASES: usize = 12;

/// The records of `munimentd dev --sample`. Apart from their times and tags, they depend only on the cities.
#[derive(Clone, Debug)]
pub struct Sample {
    traffic: Traffic,
    /// The city of each bureau, as an index of [`CITIES`].
    cities: Vec<usize>,
    /// One for each of the traffic's reports.
    details: Vec<Detail>,
    omissions: Vec<Omission>,
}

/// A report that the sample leaves out. The other side's report is there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Omission {
    /// The exchange ID.
    pub exchange: String,
    /// The side that is missing.
    pub side: Side,
    /// The bureau that owns that side's name.
    pub bureau: BureauNumber,
}

impl Sample {
    /// Draws the month before `until`. `cities` names the city of each bureau, from bureau 1 on. Returns
    /// `None` unless the first is Hefei and all are among [`CITIES`].
    #[must_use]
    pub fn new(ledger_id: LedgerId, cities: &[&str], until: UnixMillis) -> Option<Self> {
        let find = |name: &&str| CITIES.iter().position(|city| city.name == *name);
        let cities: Vec<usize> = cities.iter().map(find).collect::<Option<_>>()?;
        if cities.first() != Some(&0) {
            return None;
        }

        let mut bureaus = vec![BureauNumber(1); CITIES.len()];
        for (city, number) in cities.iter().zip(1..) {
            bureaus[*city] = BureauNumber(number);
        }

        let small = Options::small(1, ledger_id, u32::try_from(cities.len()).ok()?, until);
        let options = Options { exchanges: 2_400, violations: 9, ..small };
        let mut random = Random::new(options.seed);
        let weights = (0..CITIES.len()).map(|city| u64::from(cities.contains(&city)));
        let plan = Plan::draw(&options, weights, &mut random);

        let traffic = Traffic { options, plan, reports: Vec::new(), injected: Vec::new(), bureaus };
        let mut sample = Self { traffic, cities, details: Vec::new(), omissions: Vec::new() };

        let (reports, omissions) = Month::draw(&sample.traffic, sample.second_city(), random);
        (sample.traffic.reports, sample.details) = reports.into_iter().unzip();
        sample.omissions = omissions.into_iter().chain(sample.claimed_omissions()).collect();
        Some(sample)
    }

    /// The reports that are left out. Every other exchange has both sides.
    #[must_use]
    pub fn omissions(&self) -> &[Omission] {
        &self.omissions
    }

    /// Fills a ledger. `submit` appends records, each bureau's in order, and returns their leaves. The last
    /// bureau must be a supervisor.
    ///
    /// # Errors
    /// The first error of `submit`.
    ///
    /// # Panics
    /// Unless `keys` has every bureau's keys, for last year to next year.
    pub async fn fill<E>(
        &self,
        keys: &[TagKeys],
        now: impl Fn() -> UnixMillis,
        mut submit: impl AsyncFnMut(Vec<Submission>) -> Result<Vec<LeafIndex>, E>,
    ) -> Result<(), E> {
        let traffic = &self.traffic;
        let early = |submission| self.days_ago(SET_UP_DAYS, submission);

        submit(self.party_lists().map(early).collect()).await?;
        submit(self.catalogue().map(early).collect()).await?;
        let applications = submit(traffic.applications().map(early).collect()).await?;
        let grants = submit(traffic.grants(&applications).map(early).collect()).await?;
        let decisions = submit(traffic.case_decisions().map(early).collect()).await?;

        let story = |submission| tagged(keys, submission, &[stories::PERSON]);
        let granted = submit(self.story_decisions().into_iter().map(story).collect())
            .await?
            .last()
            .map(|leaf| Leaf { index: leaf.0 });

        let accesses = traffic.accesses(&grants).zip(&self.details);
        let accesses =
            submit(accesses.map(|(access, detail)| detail.added_to(access, keys)).collect()).await?;
        submit(self.corrections(&accesses).collect()).await?;
        submit(self.cases(&decisions).flat_map(with_consumer_side).collect()).await?;

        let reviewed = submit(self.review_decisions()).await?.last().map(|leaf| Leaf { index: leaf.0 });
        let disputed = self.disputed_uses(reviewed).into_iter();
        let disputed = disputed.map(|submission| tagged(keys, submission, &[findings::PERSON]));
        let disputed = submit(disputed.collect()).await?;
        submit(self.amends(reviewed, disputed.last())).await?;

        let uses = stories::USED
            .map(|day| self.story_uses(granted, day).map(|submission| self.days_ago(day, submission)));
        submit(uses.into_iter().flatten().map(story).collect()).await?;
        submit(self.story_revocations(granted)).await?;

        // A revocation takes effect no earlier than the ledger accepts it.
        let later = Some(Time::at(now()));
        let mut misuses = self.story_uses(granted, 0);
        for misuse in &mut misuses {
            misuse.record.occurred_at = later;
        }
        let misuses = submit(misuses.map(story).into()).await?;

        let cases = submit(self.opened_cases(&disputed, misuses[1], now())).await?;
        submit(self.replies(&disputed, &cases, now())).await?;
        submit(vec![self.closing(cases[0], now())]).await?;

        self.fill_paperwork(&mut submit).await?;
        submit(self.licences(keys)).await.map(drop)
    }

    /// The city of the second bureau, or of the only one.
    fn second_city(&self) -> usize {
        self.cities[1 % self.cities.len()]
    }

    fn days_ago(&self, days: u64, mut submission: Submission) -> Submission {
        let time = UnixMillis(self.traffic.options.until.0.saturating_sub(days * DAY_MS));
        (submission.record.occurred_at, submission.record.historic) = (Some(Time::at(time)), true);
        submission
    }

    /// The scripted cases. The sample has no other certificates or confidential records, so the cases of C01
    /// and V01 would give those flags a rate of 100 %, and are left out.
    fn cases(&self, decisions: &[LeafIndex]) -> impl Iterator<Item = Submission> {
        let round = self.traffic.cases(decisions).take(CASES);
        let kept = round.filter(|case| !case.verdict.has(Flag::C01) && !case.verdict.has(Flag::V01));
        kept.zip(0..).map(|(mut case, sequence)| {
            case.submission.record.stream.get_or_insert_default().sequence = sequence;
            case.submission
        })
    }

    /// The corrections of wrong row counts, each a day after its access. `accesses` are the reports' leaves.
    fn corrections(&self, accesses: &[LeafIndex]) -> impl Iterator<Item = Submission> {
        let reports = self.traffic.reports.iter().zip(&self.details).zip(accesses);
        reports.filter(|((_, detail), _)| detail.is_corrected).map(|((report, _), leaf)| {
            let corrected = Corrected {
                target: Some(Leaf { index: leaf.0 }),
                field: "rows".to_owned(),
                value: report.rows.to_string(),
                reason: "The gateway counted a retried request twice".to_owned(),
            };

            let time = UnixMillis(report.occurred_at.0 + DAY_MS).min(self.traffic.options.until);
            let mut submission = self.traffic.submission(report.city, Body::Corrected(corrected));
            submission.record.actor =
                Some(Actor { system: self.traffic.reporter(report), ..Actor::default() });
            (submission.record.occurred_at, submission.record.historic) = (Some(Time::at(time)), true);
            submission
        })
    }
}

/// A case's record and, for an access, the consumer's report of it. One bureau owns all names of the cases.
fn with_consumer_side(provided: Submission) -> Vec<Submission> {
    let mut consumed = provided.clone();
    let Some(Body::AccessExecuted(access)) = &mut consumed.record.body else { return vec![provided] };
    access.set_side(Side::Consumer);
    consumed.record.stream = None;
    vec![provided, consumed]
}
