//! A bureau's reply to findings, or to a case.

use muniment_client::LedgerRecord;
use muniment_core::follow_up::{Answer, FindingType, ReplyNote};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_reader::Bureaus;
use serde::Serialize;
use serde_json::Value;

use crate::packed;

/// A reply's record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// Its leaf.
    pub leaf: LeafIndex,
    /// Its submitter.
    pub bureau: u32,
    /// What it says.
    pub note: ReplyNote,
    /// The leaf whose readers may read it.
    pub target: LeafIndex,
    /// Whether only auditors and supervisors may read it instead.
    pub is_confidential: bool,
    pub(crate) accepted_at: UnixMillis,
    /// The end of its claimed time. Its author cannot have seen what the ledger accepted later.
    pub(crate) written_at: UnixMillis,
    /// Further leaves that it answers, and the corrections that it covers. They ascend.
    pub(crate) references: Vec<u64>,
}

packed!(Reply { leaf, bureau, note, target, is_confidential, accepted_at, written_at, references });

/// The reply that counts for a finding.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Replied {
    /// Its leaf.
    #[prost(uint64, tag = "1")]
    pub leaf: u64,
    /// An [`Answer`].
    #[prost(enumeration = "Answer", tag = "2")]
    pub answer: i32,
    /// The bureau's own words.
    #[prost(string, tag = "3")]
    pub text: String,
}

impl Replied {
    pub(crate) fn in_words(&self) -> String {
        format!("{} in leaf {}", self.answer().name(), self.leaf)
    }
}

impl Reply {
    /// `None` unless the record is a readable reply.
    pub fn of(found: &LedgerRecord) -> Option<Self> {
        let LedgerRecord { leaf, stub, .. } = found;
        let record = found.record.as_ref()?;
        let (note, target) = ReplyNote::of(*leaf, stub, record)?;

        Some(Self {
            leaf: *leaf,
            bureau: stub.submitter.0,
            note,
            target,
            is_confidential: stub.confidential,
            accepted_at: stub.accepted_at,
            written_at: UnixMillis(record.occurred_at.map_or(0, |time| time.from_ms.max(time.until_ms))),
            references: record.references.iter().copied().filter(|earlier| *earlier < leaf.0).collect(),
        })
    }

    /// Its references, and then its target.
    pub fn named(&self) -> impl Iterator<Item = LeafIndex> {
        self.references
            .iter()
            .copied()
            .map(LeafIndex)
            .filter(|leaf| *leaf != self.target)
            .chain([self.target])
    }

    /// The case through which it is about a leaf, unless it names that leaf itself.
    pub(super) fn through(&self, leaf: LeafIndex) -> Option<LeafIndex> {
        self.named().all(|named| named != leaf).then_some(self.target)
    }

    pub(crate) fn is_about(&self, bureau: u32, kind: FindingType) -> bool {
        (self.bureau, self.note.kind) == (bureau, kind)
    }

    pub(crate) fn replied(&self) -> Replied {
        Replied { leaf: self.leaf.0, answer: self.note.answer.into(), text: self.note.text.clone() }
    }

    /// The reply as a sentence, such as `bozhou denied missing in leaf 9: "We never called"`.
    #[must_use]
    pub fn in_words(&self, bureaus: &Bureaus) -> String {
        let ReplyNote { answer, is_for_all, kind, text } = &self.note;
        let who = bureaus.label(self.bureau);
        let any = if *is_for_all { "any " } else { "" };
        format!("{who} {} {any}{} in leaf {}{}", answer.name(), kind.label(), self.leaf, quoted(text))
    }

    pub(crate) fn json(&self, bureaus: &Bureaus) -> ReplyJson<'_> {
        ReplyJson {
            leaf: self.leaf.0,
            bureau: self.bureau,
            bureau_name: bureaus.name(BureauNumber(self.bureau)),
            answer: self.note.answer.name(),
            r#type: self.note.kind.name(),
            text: &self.note.text,
            for_all: self.note.is_for_all,
            accepted_at_ms: self.accepted_at.0,
        }
    }
}

/// A bureau's words after a sentence, in quotes which they cannot close.
pub(super) fn quoted(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!(": {}", Value::from(text)) }
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct ReplyJson<'a> {
    leaf: u64,
    bureau: u32,
    bureau_name: String,
    #[cfg_attr(feature = "typescript", ts(type = "Answer"))]
    answer: &'static str,
    #[cfg_attr(feature = "typescript", ts(type = "FindingType"))]
    r#type: &'static str,
    text: &'a str,
    /// Whether it also answers the other findings of its type in a submitter's records.
    for_all: bool,
    accepted_at_ms: u64,
}
