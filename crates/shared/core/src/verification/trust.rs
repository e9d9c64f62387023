//! Trust files: the members' public keys, which a verifier pins.

mod foreign;

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use thiserror::Error;

use crate::encoding::lines::{array_from_base64, to_base64};
use crate::format_8001::VERIFY_ADVICE;
use crate::founding::{Founding, cosigning_key_type};
use crate::handover::{Handover, HandoverError};
use crate::members::{MEMBERS_MAX, Member, MemberList, MembersError};
use crate::note::VerifierKey;
use crate::{BureauNumber, Hash, LedgerId, NodeId, Suite, TreeSize};

/// The maximum size of a trust file.
pub const TRUST_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The only format that this build reads.
const FORMAT: &str = "muniment/v1/trust";

/// A ledger and its members in consecutive epochs (`docs/reference/data-format.md`, "Trust file").
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustFile {
    /// The ledger's origin.
    pub origin: String,
    /// Its suite.
    pub suite: Suite,
    /// Digest of its founding file.
    pub ledger_id: LedgerId,
    /// Member lists, consecutive and ascending by epoch, at least one.
    pub epochs: Vec<MemberList>,
    /// Each ended epoch's last checkpoint, if known. It stops that epoch's keys from signing a later one.
    pub last_checkpoints: BTreeMap<u64, LastCheckpoint>,
}

/// The last checkpoint of an epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastCheckpoint {
    /// Its size.
    pub size: TreeSize,
    /// Its root.
    pub root: Hash,
}

/// Why bytes are not a trust file.
#[derive(Debug, Error)]
pub enum TrustError {
    /// Larger than any trust file.
    #[error("too large for a trust file: over {TRUST_BYTES_MAX} bytes")]
    TooLarge,
    /// Not the JSON of a trust file.
    #[error("trust file: {0}")]
    Json(#[from] serde_json::Error),
    /// An unknown format.
    #[error("trust file of format {0:?}; this build reads {FORMAT:?}")]
    Format(String),
    /// Written in format 8001.
    #[error("this is a trust file of format 8001, which this build does not read: {VERIFY_ADVICE}")]
    Format8001,
    /// An unknown suite.
    #[error("trust file has suite {0:?}, which this build does not support: use a newer build")]
    Suite(String),
    /// An epoch has more members than this build supports.
    #[error("trust file has an epoch of {0} members; this build reads 1 to {MEMBERS_MAX}: use a newer build")]
    TooManyMembers(usize),
    /// A field's value is invalid.
    #[error("trust file: {field}: {value:?} is not {expected}")]
    Field {
        /// The field.
        field: &'static str,
        /// Its value.
        value: String,
        /// What it must be.
        expected: &'static str,
    },
    /// An epoch's member list is invalid.
    #[error("trust file: epoch {epoch}: {error}")]
    Members {
        /// The epoch.
        epoch: u64,
        /// What is wrong.
        error: MembersError,
    },
    /// The type of an epoch's cosigning keys does not match the file's suite.
    #[error(
        "trust file: epoch {epoch}: its cosigning keys are not of the type that ledgers with suite {suite} have"
    )]
    KeyType {
        /// The epoch.
        epoch: u64,
        /// The suite that the file names.
        suite: Suite,
    },
    /// The epochs are not consecutive.
    #[error(
        "trust file: epochs must be consecutive, ascending in number and first size, and there must be one"
    )]
    Epochs,
    /// An epoch's last checkpoint is outside the epoch, or the epoch has not ended.
    #[error("trust file: epoch {0}: `last` requires a later epoch, and a size within this one")]
    LastCheckpoint(u64),
}

/// Accepts only a JSON object. By default, serde also reads a struct from an array of its values.
#[derive(Serialize)]
#[serde(transparent)]
struct Object<T>(T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Object<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Fields<T>(PhantomData<T>);

        impl<'de, T: Deserialize<'de>> Visitor<'de> for Fields<T> {
            type Value = Object<T>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
                T::deserialize(MapAccessDeserializer::new(map)).map(Object)
            }
        }

        deserializer.deserialize_map(Fields(PhantomData))
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct TrustJson {
    format: String,
    origin: String,
    suite: String,
    ledger_id: String,
    /// What a bureau states about a checkpoint by signing it.
    bureaus_recomputed: Vec<String>,
    epochs: Vec<Object<EpochJson>>,
}

/// What members of this format recompute before they sign.
const RECOMPUTED: [&str; 2] = ["root", "members"];

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct EpochJson {
    epoch: u64,
    from: u64,
    q: u32,
    f: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    last: Option<Object<LastJson>>,
    members: Vec<Object<MemberJson>>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct LastJson {
    size: u64,
    root: String,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct MemberJson {
    bureau: u32,
    code: String,
    node_id: u64,
    cosigning_key: String,
    admission_key: String,
    #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
    log_key: Option<String>,
}

fn not_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    String::deserialize(deserializer).map(Some)
}

impl TrustError {
    /// Whether another build may read the file, so that it does not count as malformed.
    #[must_use]
    pub const fn is_undecidable(&self) -> bool {
        match self {
            Self::Format(_) | Self::Format8001 | Self::Suite(_) | Self::TooManyMembers(_) => true,
            Self::Members { error, .. } => error.is_undecidable(),
            _ => false,
        }
    }
}

impl TrustFile {
    /// The trust file for epoch 0 of a founding file.
    #[must_use]
    pub fn of_founding(founding: &Founding) -> Self {
        let epochs = vec![founding.members()];
        Self {
            origin: founding.origin.clone(),
            suite: founding.suite,
            ledger_id: founding.ledger_id(),
            epochs,
            last_checkpoints: BTreeMap::new(),
        }
    }

    /// The member list of an epoch.
    #[must_use]
    pub fn epoch(&self, epoch: u64) -> Option<&MemberList> {
        self.epochs.iter().find(|list| list.epoch == epoch)
    }

    /// Adds the epochs to which handovers lead from the latest one. Handovers to earlier epochs are skipped.
    ///
    /// # Errors
    /// The first handover that fails. The epochs before it are added.
    pub fn follow(&mut self, handovers: &[Handover]) -> Result<(), HandoverError> {
        for handover in handovers {
            let latest =
                self.epochs.last().filter(|list| list.epoch < handover.checkpoint.body.members_epoch);
            if let Some(list) = latest.map(|latest| handover.verify(latest)).transpose()? {
                self.epochs.push(list);
            }
        }
        Ok(())
    }

    /// Reads a trust file: JSON, without fields that this build does not know.
    ///
    /// # Errors
    /// [`TrustError`] names the field or the epoch.
    pub fn from_json(bytes: &[u8]) -> Result<Self, TrustError> {
        if bytes.len() > TRUST_BYTES_MAX {
            return Err(TrustError::TooLarge);
        }

        foreign::check(bytes)?;
        let Object(json): Object<TrustJson> = serde_json::from_slice(bytes)?;

        let suite = Suite::from_name(&json.suite).ok_or_else(|| TrustError::Suite(json.suite.clone()))?;
        let ledger_id = LedgerId::from_hex(&json.ledger_id);
        let ledger_id =
            required(ledger_id, "ledger_id", &json.ledger_id, "64 lower-case hexadecimal digits")?;

        if json.bureaus_recomputed != RECOMPUTED {
            let value = "another list".to_owned();
            let expected = "root and members";
            return Err(TrustError::Field { field: "bureaus_recomputed", value, expected });
        }

        let epochs = json.epochs.iter().map(|Object(epoch)| epoch);
        let last = epochs.clone().filter_map(|epoch| Some((epoch.epoch, &epoch.last.as_ref()?.0)));
        let last_checkpoints = last
            .map(|(epoch, last)| Ok((epoch, last.to_checkpoint()?)))
            .collect::<Result<_, TrustError>>()?;
        let epochs = epochs.map(|epoch| epoch.to_list(&json.origin)).collect::<Result<_, _>>()?;

        let trust = Self { epochs, origin: json.origin, suite, ledger_id, last_checkpoints };
        trust.validate()?;
        Ok(trust)
    }

    /// Formats the file: indented JSON, with fields in the format's order and a final newline.
    #[must_use]
    pub fn to_json(&self) -> String {
        let json = TrustJson {
            format: FORMAT.to_owned(),
            origin: self.origin.clone(),
            suite: self.suite.name().to_owned(),
            ledger_id: self.ledger_id.to_string(),
            bureaus_recomputed: RECOMPUTED.map(str::to_owned).to_vec(),
            epochs: self.epochs.iter().map(|list| Object(self.epoch_json(list))).collect(),
        };
        let text = serde_json::to_string_pretty(&json).expect("strings and numbers always serialise");
        text + "\n"
    }

    /// Checks what parsing does not: that the lists are valid and of this ledger, and the epochs consecutive.
    ///
    /// # Errors
    /// [`TrustError::Members`], [`TrustError::KeyType`], [`TrustError::Epochs`],
    /// [`TrustError::LastCheckpoint`].
    pub fn validate(&self) -> Result<(), TrustError> {
        for list in &self.epochs {
            list.validate().map_err(|error| TrustError::Members { epoch: list.epoch, error })?;
            let key_type = cosigning_key_type(self.suite);
            if list.members.iter().any(|member| member.cosigning_key.key_type() != key_type) {
                return Err(TrustError::KeyType { epoch: list.epoch, suite: self.suite });
            }
        }

        let follows =
            |a: &MemberList, b: &MemberList| a.epoch.checked_add(1) == Some(b.epoch) && a.from < b.from;
        let of_ledger = |list: &MemberList| list.origin == self.origin;
        if self.epochs.is_empty() || !self.epochs.is_sorted_by(follows) || !self.epochs.iter().all(of_ledger)
        {
            return Err(TrustError::Epochs);
        }

        for (epoch, last) in &self.last_checkpoints {
            let position = self.epochs.iter().position(|list| list.epoch == *epoch);
            let own =
                position.and_then(|position| Some((&self.epochs[position], self.epochs.get(position + 1)?)));
            if !own.is_some_and(|(list, next)| (list.from..next.from).contains(&last.size)) {
                return Err(TrustError::LastCheckpoint(*epoch));
            }
        }
        Ok(())
    }

    fn epoch_json(&self, list: &MemberList) -> EpochJson {
        let last = self.last_checkpoints.get(&list.epoch);
        let last = last.map(|last| Object(LastJson { size: last.size.0, root: to_base64(&last.root.0) }));
        let members = list.members.iter().map(MemberJson::of).map(Object).collect();
        EpochJson { epoch: list.epoch, from: list.from.0, q: list.q, f: list.f, last, members }
    }
}

impl LastJson {
    fn to_checkpoint(&self) -> Result<LastCheckpoint, TrustError> {
        let root = array_from_base64(&self.root).map(Hash);
        let root = required(root, "last.root", &self.root, "32 bytes in canonical base64")?;
        Ok(LastCheckpoint { size: TreeSize(self.size), root })
    }
}

impl EpochJson {
    fn to_list(&self, origin: &str) -> Result<MemberList, TrustError> {
        let members = self.members.iter().map(|Object(member)| member.to_member());
        let members = members.collect::<Result<_, _>>()?;
        let epoch = self.epoch;
        let from = TreeSize(self.from);
        let q = self.q;
        let f = self.f;
        Ok(MemberList { origin: origin.to_owned(), epoch, from, q, f, members })
    }
}

impl MemberJson {
    fn of(member: &Member) -> Self {
        Self {
            bureau: member.number.0,
            code: member.code.clone(),
            node_id: member.node_id.0,
            cosigning_key: member.cosigning_key.to_string(),
            admission_key: to_base64(&member.admission_key),
            log_key: member.log_key.as_ref().map(ToString::to_string),
        }
    }

    fn to_member(&self) -> Result<Member, TrustError> {
        let key = |text: &str, field| {
            required(VerifierKey::parse(text).ok(), field, text, "a verifier key of a known type")
        };

        let admission_key = array_from_base64(&self.admission_key);
        let text = &self.admission_key;
        Ok(Member {
            number: BureauNumber(self.bureau),
            code: self.code.clone(),
            node_id: NodeId(self.node_id),
            cosigning_key: key(&self.cosigning_key, "cosigning_key")?,
            admission_key: required(admission_key, "admission_key", text, "32 bytes in canonical base64")?,
            log_key: self.log_key.as_deref().map(|text| key(text, "log_key")).transpose()?,
        })
    }
}

fn required<T>(
    parsed: Option<T>,
    field: &'static str,
    value: &str,
    expected: &'static str,
) -> Result<T, TrustError> {
    parsed.ok_or_else(|| TrustError::Field { field, value: shortened(value), expected })
}

fn shortened(value: &str) -> String {
    value.chars().take(256).collect()
}
