//! The founding file: the immutable definition of a ledger. Its digest is the ledger ID.

use std::collections::BTreeSet;
use std::fmt;

use thiserror::Error;

use crate::contact::Contact;
use crate::encoding::lines::{LineError, Lines, decimal};
use crate::format_8001::{self, EXPORT_ADVICE};
use crate::identifier::Identifier;
use crate::keys::PUBLIC_KEY_LENGTH;
use crate::members::{Member, MemberList, MembersError, SHORT_LIST_MAX, quorum};
use crate::note::{KeyType, VerifierKey};
use crate::{BureauNumber, LedgerId, NodeId, RulesVersion, Suite, TreeSize};

/// The most founders. Earlier releases would call a larger founding file malformed, so further bureaus join
/// by invitation.
pub const FOUNDERS_MAX: usize = SHORT_LIST_MAX;

const TEXT_BYTES_MAX: usize = 256 * 1024;
/// Scheme of the identifiers that name founders by their codes: `bureau:hefei`.
pub const FOUNDERS_SCHEME: &str = "bureau";
/// The placeholder for a founder without an official code.
const NO_CODE: &str = "-";
const REGION_BYTES_MAX: usize = 256;

/// A founding bureau and its node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Founder {
    /// The bureau: founders are numbered 1..n in order.
    pub number: BureauNumber,
    /// Its code: the last part of its cosigning key's name.
    pub code: String,
    /// Its region, scheme-qualified ("gbt2260:340100"): visible ASCII, at most 256 bytes.
    pub region: String,
    /// Its official code, scheme-qualified ("uscc:91350100M000100Y43"), if any. From the first leaf on, no
    /// other bureau may submit decisions under that name, or under `bureau:` and its [code](Self::code).
    pub official_code: Option<String>,
    /// Its node: 1..n in order.
    pub node_id: NodeId,
    /// The key with which the node cosigns.
    pub cosigning_key: VerifierKey,
    /// The key with which the node signs admissions.
    pub admission_key: [u8; PUBLIC_KEY_LENGTH],
    /// The log key, which signs a note's first signature line. Only sha256 ledgers have one.
    pub log_key: Option<VerifierKey>,
    /// Where its node is reached, and its bureau's CA.
    pub contact: Contact,
}

/// A founding file (`docs/reference/data-format.md`, "Founding file").
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Founding {
    /// The ledger's origin: first line of every checkpoint.
    pub origin: String,
    /// The ledger's hash suite.
    pub suite: Suite,
    /// The rules version with which the ledger starts.
    pub rules: RulesVersion,
    /// The founders, in order.
    pub founders: Vec<Founder>,
}

/// Why a text is not a founding file.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum FoundingError {
    /// Larger than any founding file.
    #[error("founding file of {0} bytes; at most {TEXT_BYTES_MAX} are read")]
    TooLarge(usize),
    /// The text is malformed.
    #[error("founding file: {0}")]
    Line(#[from] LineError),
    /// The founders do not form a valid member list.
    #[error("founding file: {0}")]
    Members(#[from] MembersError),
    /// More than [`FOUNDERS_MAX`] founders.
    #[error("founding file: it has more than {FOUNDERS_MAX} founders")]
    TooManyFounders,
    /// Numbers or node ids are not 1..n.
    #[error("founding file: founder {position} must have bureau number and node id {position}")]
    Numbering {
        /// Position of the founder, from 1.
        position: u32,
    },
    /// An official code is invalid, or two founders share it.
    #[error(
        "founding file: official code {0:?} must be a scheme-qualified identifier of visible ASCII, not of the scheme bureau, each \
         once: leave it out as -"
    )]
    OfficialCode(String),
    /// A region is invalid.
    #[error("founding file: region {0:?} must be visible ASCII, 1 to {REGION_BYTES_MAX} bytes")]
    Region(String),
    /// A contact is invalid.
    #[error("founding file: founder {position}: {what}")]
    Contact {
        /// Position of the founder, from 1.
        position: u32,
        /// What is wrong.
        what: &'static str,
    },
    /// The type of the cosigning keys does not match the suite.
    #[error("founding file: the cosigning keys are not of the type that suite {0} has")]
    KeyType(Suite),
    /// Written in format 8001.
    #[error("this is a founding file of format 8001, which this build does not read: {EXPORT_ADVICE}")]
    Format8001,
}

impl Founding {
    const TITLE: &str = "muniment/v1/founding";

    /// Checks numbering, regions, keys and names.
    ///
    /// # Errors
    /// [`FoundingError`] names the founder.
    pub fn validate(&self) -> Result<(), FoundingError> {
        if self.founders.len() > FOUNDERS_MAX {
            return Err(FoundingError::TooManyFounders);
        }

        for (founder, position) in self.founders.iter().zip(1_u32..) {
            if founder.number.0 != position || founder.node_id.0 != u64::from(position) {
                return Err(FoundingError::Numbering { position });
            }

            let region = &founder.region;
            let is_region = |text: &str| {
                (1..=REGION_BYTES_MAX).contains(&text.len())
                    && text.bytes().all(|byte| byte.is_ascii_graphic())
            };
            if !is_region(region) {
                return Err(FoundingError::Region(region.clone()));
            }
        }

        self.validate_official_codes()?;
        self.validate_contacts()?;
        self.members().validate()?;

        let key_type = cosigning_key_type(self.suite);
        if self.founders.iter().any(|founder| founder.cosigning_key.key_type() != key_type) {
            return Err(FoundingError::KeyType(self.suite));
        }

        Ok(())
    }

    fn validate_official_codes(&self) -> Result<(), FoundingError> {
        let mut known = BTreeSet::new();
        for code in self.founders.iter().filter_map(|founder| founder.official_code.as_ref()) {
            let identifier =
                Identifier::parse(code).ok().filter(|identifier| identifier.scheme() != FOUNDERS_SCHEME);
            let is_visible = code.bytes().all(|byte| byte.is_ascii_graphic());
            if identifier.is_none() || !is_visible || !known.insert(code) {
                return Err(FoundingError::OfficialCode(code.clone()));
            }
        }
        Ok(())
    }

    /// Trust domains must differ, or two bureaus could impersonate each other. Addresses must differ too.
    fn validate_contacts(&self) -> Result<(), FoundingError> {
        let mut domains = BTreeSet::new();
        let mut addresses = BTreeSet::new();
        for (founder, position) in self.founders.iter().zip(1_u32..) {
            let contact = &founder.contact;
            let fresh = domains.insert(&contact.trust_domain)
                && addresses.insert(&contact.peer_address)
                && addresses.insert(&contact.client_address);
            let shared = (!fresh).then_some("its trust domain or an address is named twice");
            if let Some(what) = contact.fault().or(shared) {
                return Err(FoundingError::Contact { position, what });
            }
        }

        Ok(())
    }

    /// Reads a founding file in its one canonical form, and validates it.
    ///
    /// # Errors
    /// [`FoundingError`] names the line or the founder.
    pub fn decode(bytes: &[u8]) -> Result<Self, FoundingError> {
        if bytes.len() > TEXT_BYTES_MAX {
            return Err(FoundingError::TooLarge(bytes.len()));
        }

        let mut lines = Lines::new(bytes)?;
        lines.exactly(Self::TITLE)?;
        let origin = lines.next("the origin")?.to_owned();
        let suite = Self::read_suite(&mut lines)?;

        let mut rules = RulesVersion::FIRST;
        if let Some(version) = lines.peek().and_then(|line| line.strip_prefix("rules ")) {
            let shape = "rules and a version from 2";
            lines.next(shape)?;
            rules =
                lines.require(decimal(version).map(RulesVersion).filter(|stated| *stated > rules), shape)?;
        }

        if lines.peek().is_some_and(format_8001::is_founder_line) {
            return Err(FoundingError::Format8001);
        }

        let mut founders = Vec::new();
        while lines.peek().is_some() {
            if founders.len() == FOUNDERS_MAX {
                return Err(FoundingError::TooManyFounders);
            }
            let words = lines.words(
                "number, code, region, official code or -, node id, cosigning key, admission key, log key or -",
            )?;
            founders.push(Founder::read(&mut lines, words)?);
        }

        let founding = Self { origin, suite, rules, founders };
        founding.validate()?;
        Ok(founding)
    }

    pub(crate) fn read_suite(lines: &mut Lines<'_>) -> Result<Suite, LineError> {
        let shape = "suite and its name: blake3, sha256 or sm3";
        let suite = lines.next(shape)?.strip_prefix("suite ").and_then(Suite::from_name);
        lines.require(suite, shape)
    }

    /// Encodes the file's text. Each line ends with a line feed.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.to_string().into_bytes()
    }

    /// The BLAKE3 hash of the text, whatever the suite.
    #[must_use]
    pub fn ledger_id(&self) -> LedgerId {
        LedgerId(blake3::hash(&self.encode()).into())
    }

    /// The founders as the member list of epoch 0.
    #[must_use]
    pub fn members(&self) -> MemberList {
        // Clamping is safe: a list with too many founders fails validation anyway.
        let (q, f) = quorum(u32::try_from(self.founders.len().min(FOUNDERS_MAX)).expect("at most 16"));
        let members = self.founders.iter().map(Founder::member).collect();
        MemberList { origin: self.origin.clone(), epoch: 0, from: TreeSize(0), q, f, members }
    }
}

/// The key type with which nodes of a suite cosign.
#[must_use]
pub const fn cosigning_key_type(suite: Suite) -> KeyType {
    match suite {
        Suite::Sha256 => KeyType::C2spCosignature,
        Suite::Blake3 | Suite::Sm3 => KeyType::MunimentCosignature,
    }
}

impl Founder {
    /// The founder's identifiers: `bureau:` with its code, and its official code if it has one.
    pub fn identifiers(&self) -> impl Iterator<Item = String> {
        let by_code = format!("{FOUNDERS_SCHEME}:{}", self.code);
        std::iter::once(by_code).chain(self.official_code.clone())
    }

    /// Reads a founder from the words of its first line, which was just read, and from its contact's line.
    pub(crate) fn read(lines: &mut Lines<'_>, words: [&str; 8]) -> Result<Self, LineError> {
        let [number, code, region, official_code, words @ ..] = words;
        let number = BureauNumber(lines.require(decimal(number), "a bureau number")?);
        let Member { number, code, node_id, cosigning_key, admission_key, log_key } =
            Member::from_words(lines, number, code, words)?;
        let official_code = (official_code != NO_CODE).then(|| official_code.to_owned());

        let region = region.to_owned();
        let contact = Contact::read(lines)?;
        Ok(Self {
            number,
            code,
            region,
            official_code,
            node_id,
            cosigning_key,
            admission_key,
            log_key,
            contact,
        })
    }

    /// The founder's entry in the member list of epoch 0.
    #[must_use]
    pub fn member(&self) -> Member {
        Member {
            number: self.number,
            code: self.code.clone(),
            node_id: self.node_id,
            cosigning_key: self.cosigning_key.clone(),
            admission_key: self.admission_key,
            log_key: self.log_key.clone(),
        }
    }
}

impl fmt::Display for Founding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}\n{}\nsuite {}", Self::TITLE, self.origin, self.suite)?;
        if self.rules > RulesVersion::FIRST {
            writeln!(f, "rules {}", self.rules)?;
        }
        self.founders.iter().try_for_each(|founder| {
            let words = founder.member().words();
            let official_code = founder.official_code.as_deref().unwrap_or(NO_CODE);
            writeln!(f, "{} {} {} {official_code} {words}", founder.number, founder.code, founder.region)?;
            writeln!(f, "{}", founder.contact)
        })
    }
}
