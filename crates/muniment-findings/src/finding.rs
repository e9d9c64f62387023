//! A finding: a leaf and a type, with whom it concerns and on whose word it rests.

pub use muniment_core::follow_up::FindingType;
use muniment_core::{BureauNumber, Verdict};
use serde::Serialize;
use serde_json::{Value, json};

use crate::follow_up::{CaseMark, Replied};
use crate::names::Bureaus;
use crate::words::flags;

/// On whose word a finding rests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum Standing {
    /// On the concerned bureau's own word, or a supervisor's decision.
    Fact = 0,
    /// On another's.
    Claim = 1,
    /// It was a fact, and a correction removed or moved it.
    CorrectedAway = 2,
    /// It was accepted or upheld, and that was taken back.
    Retracted = 3,
}

impl Standing {
    /// All standings.
    pub const ALL: [Self; 4] = [Self::Fact, Self::Claim, Self::CorrectedAway, Self::Retracted];

    /// Its name in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        ["fact", "claim", "corrected_away", "retracted"][self as usize]
    }
}

/// What makes a finding a fact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum Established {
    /// The concerned bureau submitted its record.
    OwnRecord = 0,
    /// That bureau accepted the claim.
    Acceptance = 1,
    /// A supervisor upheld a case about it.
    Case = 2,
}

/// One finding.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Finding {
    /// The record that it arises from.
    #[prost(uint64, tag = "1")]
    pub leaf: u64,
    /// A [`FindingType`].
    #[prost(enumeration = "FindingType", tag = "2")]
    pub kind: i32,
    /// A [`Standing`].
    #[prost(enumeration = "Standing", tag = "3")]
    pub standing: i32,
    /// The name at fault. Empty for [`FindingType::Form`].
    #[prost(string, tag = "4")]
    pub name: String,
    /// The bureau that it concerns. `None` if no bureau answers for the name.
    #[prost(uint32, optional, tag = "5")]
    pub bureau: Option<u32>,
    /// The source of a claim, if that is a known bureau.
    #[prost(uint32, optional, tag = "6")]
    pub claimant: Option<u32>,
    /// The issuer or grantor on whose records a withdrawal rests, unless that is the claimant.
    #[prost(string, optional, tag = "7")]
    pub claimed_as: Option<String>,
    /// The other half, if it differs or confirms the claim.
    #[prost(uint64, optional, tag = "8")]
    pub other_leaf: Option<u64>,
    /// Whether the accused's own report of the exchange is a fact of this type.
    #[prost(bool, tag = "9")]
    pub is_confirmed: bool,
    /// The bits of the flags that it arises from.
    #[prost(uint64, tag = "10")]
    pub flags: u64,
    /// Whether it rests on flags from before a correction that could not be rechecked.
    #[prost(bool, tag = "11")]
    pub is_not_rechecked: bool,
    /// The start of the claimed time, as corrected.
    #[prost(uint64, tag = "12")]
    pub occurred_ms: u64,
    /// When the ledger accepted the latest record that it rests on.
    #[prost(uint64, tag = "13")]
    pub accepted_ms: u64,
    /// An [`Established`], unless it is a claim.
    #[prost(enumeration = "Established", tag = "14")]
    pub established: i32,
    /// The concerned bureau's reply.
    #[prost(message, optional, tag = "15")]
    pub reply: Option<Replied>,
    /// Whether it awaits a reply, and a later record that is withheld may be one.
    #[prost(bool, tag = "16")]
    pub is_reply_withheld: bool,
    /// Whether its record has corrections that the acceptance or closing does not cover.
    #[prost(bool, tag = "17")]
    pub is_outdated: bool,
    /// The case that upheld it, or else the latest case about it.
    #[prost(message, optional, tag = "18")]
    pub case: Option<CaseMark>,
}

impl Finding {
    /// What stays equal if a correction leaves a finding in place.
    pub(crate) const fn key(&self) -> (i32, Option<u32>) {
        (self.kind, self.bureau)
    }

    /// Whether it comes from an acceptance or a case.
    pub(crate) fn is_decided(&self) -> bool {
        self.established() != Established::OwnRecord
    }

    /// Whether it is a fact by the concerned bureau's own record.
    pub(crate) fn is_own_fact(&self) -> bool {
        self.standing() == Standing::Fact && !self.is_decided()
    }

    /// Whether it is the fact that a claim has become.
    pub(crate) fn settles(&self, claim: &Self) -> bool {
        self.is_decided()
            && !self.is_outdated
            && (self.standing(), claim.standing()) == (Standing::Fact, Standing::Claim)
            && (self.leaf, self.key()) == (claim.leaf, claim.key())
    }

    /// Notes the latest of its record's cases that is about it, unless it has one.
    pub(crate) fn mark_case(&mut self, cases: &[CaseMark]) {
        self.case =
            self.case.or_else(|| cases.iter().rfind(|it| (it.kind, it.bureau) == self.key()).copied());
    }

    /// Whether a bureau is expected to answer it, or has. A confirmed claim is answered with the fact.
    pub(crate) fn needs_reply(&self) -> bool {
        self.bureau.is_some()
            && self.kind() != FindingType::Form
            && !self.is_confirmed
            && (!self.is_decided() || self.claimant.is_some())
            && matches!(self.standing(), Standing::Fact | Standing::Claim)
    }

    /// Whether it is a claim against a bureau, or a misuse in its own record, which it has not answered.
    #[must_use]
    pub fn awaits_reply(&self) -> bool {
        self.needs_reply() && self.reply.is_none() && !self.is_decided()
    }

    /// The finding in a few words, such as `outside-grant against bozhou: claimed by hefei; unanswered`.
    #[must_use]
    pub fn in_words(&self, bureaus: &Bureaus) -> String {
        let whom = match (self.bureau, self.standing()) {
            (None, _) => format!("about {}, for which no bureau answers", self.name),
            (Some(bureau), Standing::Claim) => format!("against {}", bureaus.label(bureau)),
            (Some(bureau), _) => format!("by {}", bureaus.label(bureau)),
        };
        format!("{} {whom}: {}", self.kind().label(), self.basis(bureaus))
    }

    /// On whose word it rests.
    #[must_use]
    pub fn basis(&self, bureaus: &Bureaus) -> String {
        let (replied, case) = (self.reply.as_ref(), self.case.map(CaseMark::in_words));
        let reply = replied.map(|it| format!("{} in leaf {}", it.answer().name(), it.leaf));
        let source = self.claimant.is_some() || self.claimed_as.is_some();
        let source = source.then(|| self.source(bureaus));
        let standing = match self.standing() {
            Standing::Fact if self.kind() == FindingType::Form => "no misuse".to_owned(),
            Standing::Fact if self.established() == Established::Case => {
                "established by a supervisor".to_owned()
            }
            Standing::Fact if self.is_decided() => "established".to_owned(),
            Standing::Fact => "established by its own record".to_owned(),
            Standing::CorrectedAway => "corrected away".to_owned(),
            Standing::Retracted => "retracted".to_owned(),
            Standing::Claim => match self.other_leaf.filter(|_| self.is_confirmed) {
                Some(leaf) => format!("confirmed by leaf {leaf}"),
                None if self.is_reply_withheld => "no reply that you may read".to_owned(),
                None if replied.is_none() => "unanswered".to_owned(),
                None => String::new(),
            },
        };
        let parts = [source, Some(standing).filter(|it| !it.is_empty()), reply, case];
        let mut basis = parts.into_iter().flatten().collect::<Vec<_>>().join("; ");
        basis.extend(self.is_outdated.then_some(" (as stated before a correction)"));
        basis.extend(self.is_not_rechecked.then_some(" (corrected; not rechecked)"));
        basis
    }

    fn source(&self, bureaus: &Bureaus) -> String {
        match (self.claimant.map(|it| bureaus.label(it)), &self.claimed_as) {
            (Some(claimant), None) => format!("claimed by {claimant}"),
            (Some(claimant), Some(name)) => format!("claimed by {claimant}, on the records of {name}"),
            (None, name) => format!("claimed in the name {}", name.as_deref().unwrap_or_default()),
        }
    }

    /// The finding for JSON.
    pub(crate) fn json<'a>(&'a self, bureaus: &Bureaus) -> impl Serialize + use<'a> {
        let name = |bureau: Option<u32>| bureau.map(|number| bureaus.name(BureauNumber(number)));
        let is_claim = self.standing() == Standing::Claim;
        let answer = match &self.reply {
            _ if self.is_confirmed => Some("confirmed"),
            Some(reply) => Some(reply.answer().name()),
            None if is_claim && self.is_reply_withheld => Some("withheld"),
            None => is_claim.then_some("unanswered"),
        };
        Json {
            leaf: self.leaf,
            r#type: self.kind().name(),
            standing: self.standing().name(),
            name: &self.name,
            bureau: self.bureau,
            bureau_name: name(self.bureau),
            claimant: self.claimant,
            claimant_name: name(self.claimant),
            claimed_as: self.claimed_as.as_deref(),
            established_by: (!is_claim)
                .then(|| ["own_record", "acceptance", "case"][self.established() as usize]),
            answer,
            awaits_reply: self.awaits_reply(),
            reply: self.reply.as_ref().map(|it| json!({"leaf": it.leaf, "text": it.text})),
            reply_withheld: self.is_reply_withheld,
            outdated: self.is_outdated,
            case: self.case.map(CaseMark::to_json),
            other_leaf: self.other_leaf,
            flags: flags(Verdict(self.flags)),
            not_rechecked: self.is_not_rechecked,
            occurred_at_ms: self.occurred_ms,
            accepted_at_ms: self.accepted_ms,
        }
    }
}

#[derive(Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "the fields of a JSON object")]
struct Json<'a> {
    leaf: u64,
    r#type: &'static str,
    standing: &'static str,
    name: &'a str,
    bureau: Option<u32>,
    bureau_name: Option<String>,
    claimant: Option<u32>,
    claimant_name: Option<String>,
    claimed_as: Option<&'a str>,
    established_by: Option<&'static str>,
    answer: Option<&'static str>,
    awaits_reply: bool,
    reply: Option<Value>,
    reply_withheld: bool,
    outdated: bool,
    case: Option<Value>,
    other_leaf: Option<u64>,
    flags: Vec<String>,
    not_rechecked: bool,
    occurred_at_ms: u64,
    accepted_at_ms: u64,
}
