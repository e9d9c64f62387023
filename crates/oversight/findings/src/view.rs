//! What one record means.

use std::collections::BTreeSet;
use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::{Flag, LeafIndex, UnixMillis, Verdict};
use muniment_reader::act::{Act, Consent, Tally};
use muniment_reader::corrections::{Corrected, is_report};
use muniment_reader::statement::{CONSUMER, PROVIDER};
use muniment_reader::words::flags;
use muniment_reader::{Bureaus, Party};
use serde::Serialize;
use serde_json::{Value, json};

use crate::finding::Finding;
use crate::finding::json::FindingJson;
use crate::follow_up::reply::ReplyJson;
use crate::follow_up::{Case, Reply};
use crate::json::CaseJson;

/// Whether a record's submitter may speak for the name of its side. The strongest voice comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Voice {
    /// It owns the name, or the record speaks for no party.
    Own,
    /// Nobody owned the name.
    Unattributed,
    /// Another bureau owns the name. Such a record has no findings.
    ThirdParty,
}

impl Voice {
    pub(crate) fn of(party: &Party, submitter: u32) -> Self {
        Self::new(party.owners.contains(&submitter), party.was_open)
    }

    pub(crate) const fn new(is_owner: bool, was_open: bool) -> Self {
        match (is_owner, was_open) {
            (true, _) => Self::Own,
            (false, true) => Self::Unattributed,
            (false, false) => Self::ThirdParty,
        }
    }

    /// The side for which a record speaks, if it may speak for either.
    pub(crate) fn stronger_side(voices: [Self; 2]) -> usize {
        if voices[PROVIDER] < voices[CONSUMER] { PROVIDER } else { CONSUMER }
    }
}

/// Something that could not be read, applied or confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Remark {
    /// The flags are those from before a correction.
    NotRechecked,
    /// A correction names no field that can be corrected, or its value does not fit.
    NotUnderstood,
    /// The reports that count against the quota are withheld or have expired, or the citation was corrected.
    NotRecounted,
    /// The record has flag A09, but its submitter's reports stay within its quotas.
    NotConfirmedByRecount,
    /// A correction would accuse a bureau that cannot read it.
    UnseenCorrection,
    /// The record is a decision, whose effect no correction changes.
    DecisionStands,
    /// The caller may not search the issuer's records, which may clear L01 or L02.
    LicenceNotRechecked,
    /// The issuer's records now show that the licence could be relied on.
    ClearedByIssuer,
    /// The cited grant does not cover it, but another between the same parties does.
    CoveredByAnotherGrant,
    /// It cites no grant, but the provider's report of the same access is covered.
    CoveredByProvider,
    /// The record is a closing that is not valid for any of its case's records.
    DecidesNothing,
}

impl Remark {
    const fn in_words(self) -> &'static str {
        match self {
            Self::NotRechecked => "corrected; not rechecked",
            Self::NotUnderstood => {
                "a correction has an unknown field or an unusable value, and is not applied"
            }
            Self::DecisionStands => {
                "the ledger and its checks still follow the original: record a new decision"
            }
            Self::DecidesNothing => "this closing decides nothing: see its case",
            Self::NotRecounted => "quota not recounted",
            Self::LicenceNotRechecked => "not compared with all of the issuer's later records",
            Self::ClearedByIssuer => "the issuer's records now clear a flag of the licence",
            Self::CoveredByAnotherGrant => "another grant between these parties covers it",
            Self::CoveredByProvider => "the provider's report cites a grant that covers it",
            Self::NotConfirmedByRecount => "A09 not confirmed by recount",
            Self::UnseenCorrection => {
                "corrected where the other bureau cannot read it, which makes no finding"
            }
        }
    }
}

/// A record's voice, corrected values, rechecked flags and findings. It lacks the findings that only the
/// other half of an exchange can show.
#[derive(Clone, Debug, PartialEq)]
pub struct View {
    /// The record's leaf.
    pub leaf: LeafIndex,
    /// Its submitter.
    pub submitter: u32,
    /// `None` if the record is withheld, or the ledger wrote it.
    pub voice: Option<Voice>,
    /// What it says was done, after its corrections.
    pub act: Option<Act>,
    /// The holder's consent, if it is the use of a licence.
    pub consent: Option<Consent>,
    /// Its corrections, oldest first.
    pub corrections: Vec<Corrected>,
    /// The flags as the records stand today, if a correction or late paperwork has had them rechecked.
    pub rechecked: Option<Verdict>,
    /// Its findings, in every state.
    pub findings: Vec<Finding>,
    /// The replies of the bureaus that it concerns, oldest first.
    pub replies: Vec<Arc<Reply>>,
    /// The cases about it, or the case that it opens.
    pub cases: Vec<Case>,
    /// What could not be read, applied or confirmed.
    pub remarks: BTreeSet<Remark>,
    /// The record with its corrections, if any was applied.
    pub(crate) corrected: Option<Record>,
    /// The provider and the consumer, if it speaks for a party; and that party's position.
    pub parties: Option<([Party; 2], usize)>,
    /// When the ledger accepted the record, or the last correction that was applied.
    pub(crate) changed_at: UnixMillis,
}

impl View {
    /// The view of a record of which only the stub is known.
    pub const fn unread(found: &LedgerRecord) -> Self {
        Self {
            leaf: found.leaf,
            submitter: found.stub.submitter.0,
            voice: None,
            act: None,
            consent: None,
            corrections: Vec::new(),
            rechecked: None,
            findings: Vec::new(),
            remarks: BTreeSet::new(),
            replies: Vec::new(),
            cases: Vec::new(),
            corrected: None,
            parties: None,
            changed_at: found.stub.accepted_at,
        }
    }

    /// The record that this is a view of, with its corrections applied.
    #[must_use]
    pub fn current<'a>(&'a self, found: &'a LedgerRecord) -> Option<&'a Record> {
        self.corrected.as_ref().or(found.record.as_ref())
    }

    /// Sets what the record says was done. Its findings must be complete.
    pub(crate) fn describe(&mut self, found: &LedgerRecord) {
        let Some(stated) = &found.record else { return };
        let in_effect = self.corrected.as_ref().filter(|_| is_report(found)).unwrap_or(stated);

        let lacks_consent =
            |finding: &Finding| finding.is_in_the_records() && Verdict(finding.flags).has(Flag::L02);
        let is_excused =
            self.remarks.contains(&Remark::ClearedByIssuer) && !self.findings.iter().any(lacks_consent);

        self.act = Act::of(&found.stub, in_effect);
        self.consent = match Consent::of(&found.stub, stated, in_effect) {
            Some(Consent::Missing) if is_excused => None,
            consent => consent,
        };
    }

    /// The count to which the record adds.
    #[must_use]
    pub fn tally(&self) -> Option<Tally> {
        self.act?.tally()
    }

    /// The party for which it speaks.
    fn speaks_for(&self) -> Option<&Party> {
        self.parties.as_ref().map(|(parties, side)| &parties[*side])
    }

    /// All that a reader must know besides the record's values and corrections, in short sentences.
    #[must_use]
    pub fn in_words(&self, bureaus: &Bureaus) -> Vec<String> {
        let states = || format!("{} states", bureaus.label(self.submitter));
        let none = if self.findings.is_empty() { "; no finding" } else { "" };
        let voice = self.speaks_for().and_then(|party| {
            match (self.voice?, party.owner.or(party.owners.last().copied())) {
                (Voice::Own, _) => None,
                (Voice::ThirdParty, Some(owner)) => {
                    Some(format!("{}; the name {} is {}'s{none}", states(), party.name, bureaus.label(owner)))
                }
                _ => Some(format!("{}; the name {} had no owner", states(), party.name)),
            }
        });

        let rechecked = self.rechecked.map(|verdict| match flags(verdict).join(" ") {
            codes if codes.is_empty() => "rechecked: no flag".to_owned(),
            codes => format!("rechecked: {codes}"),
        });
        let mut findings: Vec<String> =
            self.findings.iter().map(|finding| finding.in_words(bureaus)).collect();
        findings.dedup();

        let remarks = self.remarks.iter().map(|remark| remark.in_words().to_owned());
        let replies = self.replies.iter().map(|reply| reply.in_words(bureaus));
        let cases = self.cases.iter().map(|case| case.in_words(bureaus));
        let own = voice.into_iter().chain(rechecked).chain(findings);
        own.chain(remarks).chain(replies).chain(cases).collect()
    }

    /// The view as JSON.
    #[must_use]
    pub fn to_json(&self, bureaus: &Bureaus) -> Value {
        json!(self.json(bureaus))
    }

    /// The fields of its JSON.
    #[must_use]
    pub fn json(&self, bureaus: &Bureaus) -> ViewJson<'_> {
        let party = self.speaks_for();
        let owner = |party: &Party| match self.voice {
            Some(Voice::Own) => Some(self.submitter),
            Some(Voice::ThirdParty) => party.owner.or(party.owners.last().copied()),
            _ => None,
        };

        ViewJson {
            leaf: self.leaf.0,
            submitter: self.submitter,
            voice: self.voice,
            name: party.map(|party| party.name.as_str()),
            owner: party.and_then(owner),
            act: self.act,
            counts_as: self.tally(),
            consent: self.consent,
            corrections: &self.corrections,
            rechecked_flags: self.rechecked.map(flags),
            findings: self.findings.iter().map(|finding| finding.json(bureaus)).collect(),
            remarks: &self.remarks,
            replies: self.replies.iter().map(|reply| reply.json(bureaus)).collect(),
            cases: self.cases.iter().map(|case| case.json(bureaus)).collect(),
        }
    }
}

/// The JSON of a [`View`].
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct ViewJson<'a> {
    leaf: u64,
    submitter: u32,
    voice: Option<Voice>,
    /// The name for which the record speaks.
    name: Option<&'a str>,
    owner: Option<u32>,
    act: Option<Act>,
    counts_as: Option<Tally>,
    consent: Option<Consent>,
    corrections: &'a [Corrected],
    rechecked_flags: Option<Vec<String>>,
    findings: Vec<FindingJson<'a>>,
    remarks: &'a BTreeSet<Remark>,
    replies: Vec<ReplyJson<'a>>,
    cases: Vec<CaseJson<'a>>,
}
