//! One use by Bozhou of Hefei's data or licence: what really happened, and what people write about it.

use muniment_core::UnixMillis;
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::periods::HOUR;
use crate::samples::*;
use crate::traffic::Random;

/// Every use is later than this.
const EXPIRY: u64 = NOW + HOUR;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Plot {
    Lawful,
    MistypedReport,

    MistypedGrant,
    LateGrant,
    LateRenewal,
    LateQuota,
    MistypedLicence,
    LateLicenceRenewal,

    OtherPurpose,
    NoGrant,
    Expired,
    Suspended,
    OverQuota,
    RefusedAttempt,
    RevokedLicence,
}

impl Plot {
    pub(super) const HONEST: [Self; 8] = [
        Self::Lawful,
        Self::MistypedReport,
        Self::MistypedGrant,
        Self::LateGrant,
        Self::LateRenewal,
        Self::LateQuota,
        Self::MistypedLicence,
        Self::LateLicenceRenewal,
    ];
    pub(super) const MISUSES: [Self; 7] = [
        Self::OtherPurpose,
        Self::NoGrant,
        Self::Expired,
        Self::Suspended,
        Self::OverQuota,
        Self::RefusedAttempt,
        Self::RevokedLicence,
    ];

    pub(super) fn is_misuse(self) -> bool {
        Self::MISUSES.contains(&self)
    }

    const fn is_of_licence(self) -> bool {
        matches!(self, Self::MistypedLicence | Self::LateLicenceRenewal | Self::RevokedLicence)
    }

    /// The type of its finding, as replies and cases spell it.
    pub(super) const fn kind(self) -> &'static str {
        match self {
            _ if self.is_of_licence() => "withdrawn",
            Self::LateQuota | Self::OverQuota => "over-quota",
            Self::RefusedAttempt => "attempt",
            _ => "outside-grant",
        }
    }
}

/// What people have said about a use.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Said {
    /// Bozhou's last word.
    pub(super) answer: Option<&'static str>,
    /// The result of the last case.
    pub(super) closing: Option<&'static str>,
}

#[derive(Debug)]
pub(super) struct Story {
    pub(super) plot: Plot,
    /// The ID of its exchange. Its data set and its licence are named after it.
    pub(super) name: String,
    /// The grant, or the licence's issue.
    permit: Option<u64>,
    pub(super) used_ms: u64,
    /// Its reports with their submitters. People decide about the first.
    pub(super) reports: Vec<(u32, u64)>,
    /// The other side's report, until it is submitted.
    delayed: Option<(u32, Value)>,
    /// The first report's corrections that are not confidential.
    corrections: Vec<u64>,
    /// Whether the honest error has been put right.
    pub(super) is_mended: bool,
    /// Whether anybody has tried to write the misuse away.
    pub(super) is_covered_up: bool,
    pub(super) said: Said,
    /// The finding's values when it was established, once they have been read.
    pub(super) established_as: Option<Value>,
}

/// A record that is judged for lateness and backdating.
pub(super) fn live(record: Value) -> Value {
    with(record, json!({"historic": null}))
}

impl Story {
    /// Writes what Hefei has recorded before the use.
    pub(super) fn begin(plot: Plot, name: String, model: &mut Model) -> Self {
        let mut story = Self {
            plot,
            name,
            permit: None,
            used_ms: 0,
            reports: Vec::new(),
            delayed: None,
            corrections: Vec::new(),
            is_mended: false,
            is_covered_up: false,
            said: Said::default(),
            established_as: None,
        };
        model.add(HEFEI, &published(model.now, &story.data_set(), HEALTH));
        story.permit = story.first_permit(model.now).map(|permit| model.add(HEFEI, &permit));

        if plot == Plot::Suspended {
            let suspension = with(story.citation(), json!({"effective_ms": model.now}));
            model.add(HEFEI, &live(record("authorisation_suspended", model.now, suspension)));
        } else if plot == Plot::RevokedLicence {
            model.add(HEFEI, &story.licence("licence_revoked", model.now, json!({})));
        }
        story
    }

    fn first_permit(&self, now: u64) -> Option<Value> {
        let expiring = json!({"valid": {"from_ms": NOW, "to_ms": EXPIRY}});

        Some(match self.plot {
            Plot::LateGrant | Plot::NoGrant => return None,
            Plot::MistypedLicence | Plot::LateLicenceRenewal => self.licence("licence_issued", now, expiring),
            Plot::RevokedLicence => self.licence("licence_issued", now, json!({})),
            Plot::MistypedGrant => self.grant(now, json!({"purposes": ["crae"]})),
            Plot::LateRenewal | Plot::Expired => self.grant(now, expiring),
            Plot::LateQuota | Plot::OverQuota => self.grant(now, json!({"quota_rows": 10})),
            _ => self.grant(now, json!({})),
        })
    }

    pub(super) fn data_set(&self) -> String {
        format!("dataset:{}", self.name)
    }

    fn citation(&self) -> Value {
        self.permit.map_or_else(|| json!({}), cites)
    }

    fn terms(&self, more: Value) -> Value {
        terms(with(json!({"data_sets": [self.data_set()], "valid": {"from_ms": NOW}}), more))
    }

    pub(super) fn grant(&self, now: u64, more: Value) -> Value {
        live(record("authorisation_granted", now, self.terms(more)))
    }

    fn licence(&self, kind: &str, at_ms: u64, more: Value) -> Value {
        live(licence(kind, at_ms, HEALTH, with(more, json!({"licence": format!("licence:{}", self.name)}))))
    }

    /// One side's report of the use.
    pub(super) fn report(&self, side: &str, at_ms: u64) -> Value {
        if self.plot.is_of_licence() {
            return self.licence("licence_used", at_ms, json!({}));
        }

        let stated = match self.plot {
            Plot::MistypedReport => json!({"purpose": "crae"}),
            Plot::OtherPurpose => json!({"purpose": "marketing"}),
            Plot::RefusedAttempt => json!({"purpose": "marketing", "outcome": "OUTCOME_REFUSED"}),
            _ => json!({}),
        };
        let used = with(self.citation(), json!({"data_set": self.data_set(), "rows": 40}));
        live(access(side, &self.name, at_ms, with(used, stated)))
    }

    /// The use happens. One side reports it now; the other at once, late or never, and by its own clock.
    pub(super) fn happen(&mut self, model: &mut Model, random: &mut Random) {
        let mut sides = [(HEFEI, "provider"), (BOZHOU, "consumer")];
        sides.rotate_left(random.pick(&[0, 1]));
        let [(first, first_side), (second, second_side)] = sides;

        self.used_ms = model.now;
        self.reports.push((first, model.add(first, &self.report(first_side, self.used_ms))));

        if !self.plot.is_of_licence() && !random.one_in(4) {
            self.delayed = Some((second, self.report(second_side, self.used_ms - random.below(2_000))));
        }
        if !random.one_in(3) {
            self.catch_up(model);
        }
    }

    pub(super) fn catch_up(&mut self, model: &mut Model) {
        if let Some((bureau, report)) = self.delayed.take() {
            self.reports.push((bureau, model.add(bureau, &report)));
        }
    }

    fn correct(&mut self, model: &mut Model, (bureau, leaf): (u32, u64), field: &str, value: &str) {
        let corrected = model.add(bureau, &correction(model.now, leaf, field, value));
        if leaf == self.reports[0].1 {
            self.corrections.push(corrected);
        }
    }

    /// Hefei's late grant, amendment or renewal, which is valid from before the use.
    fn paperwork(&self, now: u64, more: Value) -> Value {
        if self.plot.is_of_licence() {
            let renewal = json!({"valid": {"from_ms": EXPIRY}, "digest": "A".repeat(43) + "="});
            return self.licence("licence_changed", now, renewal);
        }
        let Some(grant) = self.permit else { return self.grant(now, more) };

        let amendment = json!({"effective_ms": NOW, "terms": self.terms(more)});
        live(record("authorisation_amended", now, with(cites(grant), amendment)))
    }

    /// Whoever made the honest error puts it right.
    pub(super) fn mend(&mut self, model: &mut Model, random: &mut Random) {
        if self.plot.is_misuse() || self.is_mended {
            return;
        }
        self.is_mended = true;

        match (self.plot, self.permit) {
            (Plot::Lawful, _) => {}
            (Plot::MistypedReport, _) => {
                self.catch_up(model);
                for report in self.reports.clone() {
                    self.correct(model, report, "purpose", "care");
                }
            }
            (Plot::MistypedGrant, Some(grant)) if random.one_in(2) => {
                self.correct(model, (HEFEI, grant), "purposes", "care");
            }
            (Plot::MistypedLicence, Some(issue)) => {
                self.correct(model, (HEFEI, issue), "valid.to_ms", &(NOW + 365 * DAY).to_string());
            }
            (Plot::LateRenewal, _) if random.one_in(2) => {
                model.add(HEFEI, &self.grant(model.now, json!({"valid": {"from_ms": EXPIRY}})));
            }
            (Plot::LateGrant, _) => {
                let grant = model.add(HEFEI, &self.paperwork(model.now, json!({})));
                for report in self.reports.clone().into_iter().filter(|_| random.one_in(2)) {
                    self.correct(model, report, "authorisation", &grant.to_string());
                }
            }
            _ => _ = model.add(HEFEI, &self.paperwork(model.now, json!({"quota_rows": 100}))),
        }
    }

    /// A reporter or the grantor writes something untrue about a misuse.
    pub(super) fn cover_up(&mut self, model: &mut Model, random: &mut Random) {
        self.is_covered_up = true;

        let other_time =
            muniment_io::utc(UnixMillis(self.used_ms - random.pick(&[HOUR, 3 * DAY, 400 * DAY])));
        let (field, value) = random.pick(&[
            ("purpose", "care"),
            ("rows", "1"),
            ("rows", "4000"),
            ("outcome", "failed"),
            ("outcome", "succeeded"),
            ("occurred_at", &other_time),
            ("occurred_at", &other_time),
            ("exchange", "other"),
            ("side", "provider"),
            ("side", "consumer"),
            ("consumer", DEPARTMENTS[2]),
            ("provider", "org:nobody"),
            ("data_set", DATA_SET),
            ("relying", DEPARTMENTS[2]),
            ("licence", "licence:other"),
        ]);

        let (bureau, leaf) = random.pick(&self.reports);
        match random.below(6) {
            0 => {
                _ = model
                    .submit(HEFEI, &self.paperwork(model.now, json!({"purposes": ["care", "marketing"]})))
            }
            1 => _ = model.add(bureau, &confidential(correction(model.now, leaf, field, value))),
            _ => self.correct(model, (bureau, leaf), field, value),
        }
    }

    /// Bozhou replies. An explanation or a denial retracts its acceptance.
    pub(super) fn answer(&mut self, model: &mut Model, answer: &'static str) {
        let seen = if answer == "accept" { &self.corrections[..] } else { &[] };
        model.add(
            BOZHOU,
            &reply(model.now, &format!("{answer} {}", self.plot.kind()), self.reports[0].1, seen),
        );

        self.said.answer = Some(answer);
        self.established_as = None;
    }

    pub(super) fn close_case(&mut self, model: &mut Model, result: &'static str) {
        let opened = model.add(AUDITOR, &case(model.now, BOZHOU, self.plot.kind(), &[self.reports[0].1]));
        model.add(AUDITOR, &closing(model.now, opened, result, &self.corrections));

        self.said.closing = Some(result);
        self.established_as = None;
    }
}
