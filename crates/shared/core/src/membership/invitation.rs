//! Describes a node that joins after the founders: its bureau's join request, and the invitation that gives
//! it a node ID (`docs/reference/data-format.md`, "Membership changes").

use std::fmt;

use thiserror::Error;

use crate::encoding::lines::{LineError, Lines, array_from_base64, decimal, to_base64, without_blank_lines};
use crate::founding::{Founder, Founding, FoundingError};
use crate::keys::{PublicKey, SIGNATURE_LENGTH, SigningKey};
use crate::v1::record::Body;
use crate::v1::{MemberAdmitted, PolicyAdopted};
use crate::{BureauNumber, NodeId, RulesVersion, Suite, retention};

/// The `version` of a `policy_adopted` record whose document is an invitation, completes a membership
/// change, or proposes a [floor](retention).
///
/// Released clients reject record kinds and fields that they do not know, so an existing kind carries them.
/// No policy has this version, because policies are numbered consecutively from 1.
pub const MEMBERSHIP_DOCUMENT: u32 = u32::MAX;
/// The largest join request or invitation, in bytes.
pub const TEXT_BYTES_MAX: usize = 16 * 1024;

const REQUEST_TITLE: &str = "muniment/v1/join";
const INVITATION_TITLE: &str = "muniment/v1/invitation";
const COMPLETION_TITLE: &str = "muniment/v1/completion\n";

/// A node with its bureau, keys, addresses and CA. Founders and invited nodes are described alike.
pub type NodeEntry = Founder;

/// A bureau's request to join, signed with its node's admission key. It contains no secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinRequest {
    origin: String,
    suite: Suite,
    /// Bureau number and node ID are 1 until an invitation assigns them.
    node: NodeEntry,
    signature: [u8; SIGNATURE_LENGTH],
}

/// A join request with the numbers that the ledger's members give it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    request: JoinRequest,
    node: NodeEntry,
    replaces: Option<NodeId>,
}

/// Why a text is not a join request or an invitation.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum InvitationError {
    /// Larger than [`TEXT_BYTES_MAX`].
    #[error("it is over {TEXT_BYTES_MAX} bytes")]
    TooLarge,
    /// The text is malformed.
    #[error(transparent)]
    Line(#[from] LineError),
    /// A value that no member may have.
    #[error("{0}")]
    Value(String),
    /// The signature is invalid.
    #[error("its signature is invalid: it was changed after its bureau created it")]
    Signature,
    /// It is for another ledger.
    #[error("it is for origin {0} with suite {1}, which are not this ledger's")]
    OtherLedger(String, Suite),
}

/// The content of a `policy_adopted` record with the version [`MEMBERSHIP_DOCUMENT`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MembershipDocument<'a> {
    /// The text of an [`Invitation`], not yet checked.
    Invitation(&'a [u8]),
    /// The checkpoint note of a handover. The record says that the Raft voters have changed too.
    Completion(&'a [u8]),
}

impl<'a> MembershipDocument<'a> {
    /// The document in a record's body, if it has one.
    #[must_use]
    pub fn of(body: &'a Body) -> Option<Self> {
        let Body::PolicyAdopted(PolicyAdopted { version: MEMBERSHIP_DOCUMENT, document }) = body else {
            return None;
        };
        if retention::is_proposal(body) {
            return None;
        }

        let note = document.strip_prefix(COMPLETION_TITLE.as_bytes());
        Some(note.map_or(Self::Invitation(document), Self::Completion))
    }

    /// The body of the record that carries it.
    #[must_use]
    pub fn to_body(self) -> Body {
        let document = match self {
            Self::Invitation(text) => text.to_vec(),
            Self::Completion(note) => [COMPLETION_TITLE.as_bytes(), note].concat(),
        };
        Body::PolicyAdopted(PolicyAdopted { version: MEMBERSHIP_DOCUMENT, document })
    }
}

impl JoinRequest {
    /// Signs a node's description with its admission key. Its bureau number and node ID are ignored.
    ///
    /// # Errors
    /// If no member could have these values, or the key is not the node's.
    pub fn sign(
        origin: &str,
        suite: Suite,
        node: NodeEntry,
        key: &SigningKey,
    ) -> Result<Self, InvitationError> {
        let node = NodeEntry { number: BureauNumber(1), node_id: NodeId(1), ..node };
        let mut request = Self { origin: origin.to_owned(), suite, node, signature: [0; SIGNATURE_LENGTH] };
        request.signature = key.sign(request.signed_text().as_bytes());
        request.validate().map(|()| request)
    }

    /// Reads and verifies a request from a file. Line endings changed by mail or an editor are accepted.
    ///
    /// # Errors
    /// [`InvitationError`] names the line or the value.
    pub fn decode(bytes: &[u8]) -> Result<Self, InvitationError> {
        Self::read(&mut Lines::new(&without_blank_lines(within_limit(bytes)?))?)
    }

    /// The node. Its bureau number and node ID are placeholders.
    #[must_use]
    pub const fn node(&self) -> &NodeEntry {
        &self.node
    }

    /// The first 32 hexadecimal digits of the text's SHA-256, for bureaus to compare over a separate channel.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        Suite::Sha256.hash(&[self.to_string().as_bytes()]).to_string().chars().take(32).collect()
    }

    /// Checks that the request names this ledger's origin and suite.
    ///
    /// # Errors
    /// [`InvitationError::OtherLedger`].
    pub fn check_ledger(&self, origin: &str, suite: Suite) -> Result<(), InvitationError> {
        if self.origin == origin && self.suite == suite {
            return Ok(());
        }
        Err(InvitationError::OtherLedger(self.origin.clone(), self.suite))
    }

    fn read(lines: &mut Lines<'_>) -> Result<Self, InvitationError> {
        lines.exactly(REQUEST_TITLE)?;
        let origin = lines.next("the origin")?.to_owned();
        let suite = Founding::read_suite(lines)?;

        let [code, region, official_code, cosigning_key, admission_key, log_key] =
            lines.words("code, region, official code or -, cosigning key, admission key, log key or -")?;
        let words = ["1", code, region, official_code, "1", cosigning_key, admission_key, log_key];
        let node = Founder::read(lines, words)?;

        let shape = "signature and 64 bytes in base64";
        let signature = lines.next(shape)?.strip_prefix("signature ").and_then(array_from_base64);
        let signature = lines.require(signature, shape)?;

        if lines.peek().is_some() {
            lines.next("")?;
            return Err(lines.unexpected("the end of the join request").into());
        }

        let request = Self { origin, suite, node, signature };
        request.validate().map(|()| request)
    }

    fn validate(&self) -> Result<(), InvitationError> {
        let origin = self.origin.clone();
        let founders = vec![self.node.clone()];
        let alone = Founding { origin, suite: self.suite, rules: RulesVersion::FIRST, founders };
        alone.validate().map_err(|error| match error {
            FoundingError::Contact { what, .. } => InvitationError::Value(what.to_owned()),
            error => InvitationError::Value(error.to_string().replacen("founding file: ", "", 1)),
        })?;
        PublicKey::from_bytes(&self.node.admission_key)
            .and_then(|key| key.verify(self.signed_text().as_bytes(), &self.signature))
            .map_err(|_| InvitationError::Signature)
    }

    /// All lines but the signature's. Every other text that an admission key signs has a NUL after its title.
    fn signed_text(&self) -> String {
        let NodeEntry { code, region, official_code, cosigning_key, admission_key, log_key, contact, .. } =
            &self.node;
        let official_code = official_code.as_deref().unwrap_or("-");
        let log_key = log_key.as_ref().map_or_else(|| "-".to_owned(), ToString::to_string);
        let admission_key = to_base64(admission_key);
        format!(
            "{REQUEST_TITLE}\n{}\nsuite {}\n\
             {code} {region} {official_code} {cosigning_key} {admission_key} {log_key}\n{contact}\n",
            self.origin, self.suite
        )
    }
}

impl fmt::Display for JoinRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}signature {}", self.signed_text(), to_base64(&self.signature))
    }
}

impl Invitation {
    /// Invites the node of a request as `node_id` of `bureau`, in addition to the members or in place of one.
    #[must_use]
    pub fn new(
        request: JoinRequest,
        bureau: BureauNumber,
        node_id: NodeId,
        replaces: Option<NodeId>,
    ) -> Self {
        let node = NodeEntry { number: bureau, node_id, ..request.node.clone() };
        Self { request, node, replaces }
    }

    /// Reads an invitation in its one canonical form, and verifies its request.
    ///
    /// # Errors
    /// [`InvitationError`] names the line or the value.
    pub fn decode(bytes: &[u8]) -> Result<Self, InvitationError> {
        let mut lines = Lines::new(within_limit(bytes)?)?;
        lines.exactly(INVITATION_TITLE)?;
        let shape = "bureau <number> node <ID> replaces <node ID or ->, each from 1";
        let ["bureau", bureau, "node", node_id, "replaces", replaces] = lines.words(shape)? else {
            return Err(lines.unexpected(shape).into());
        };
        let node = |text: &str| lines.require(decimal(text).filter(|id| *id > 0).map(NodeId), shape);
        let node_id = node(node_id)?;
        let replaces = (replaces != "-").then(|| node(replaces)).transpose()?;
        let bureau = lines.require(decimal(bureau).filter(|number| *number > 0), shape)?;
        Ok(Self::new(JoinRequest::read(&mut lines)?, BureauNumber(bureau), node_id, replaces))
    }

    /// The join request that was invited.
    #[must_use]
    pub const fn request(&self) -> &JoinRequest {
        &self.request
    }

    /// The invited node.
    #[must_use]
    pub const fn node(&self) -> &NodeEntry {
        &self.node
    }

    /// The body of the record that admits the node.
    #[must_use]
    pub fn admission(&self) -> MemberAdmitted {
        MemberAdmitted {
            bureau: self.node.number.0,
            node_id: self.node.node_id.0,
            cosigning_key: self.node.cosigning_key.to_string(),
            admission_key: self.node.admission_key.to_vec(),
            log_key: self.node.log_key.as_ref().map(ToString::to_string).unwrap_or_default(),
        }
    }

    /// The node of the same bureau that leaves when this one is admitted.
    #[must_use]
    pub const fn replaces(&self) -> Option<NodeId> {
        self.replaces
    }
}

impl fmt::Display for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let replaces = self.replaces.map_or_else(|| "-".to_owned(), |node| node.to_string());
        let bureau = self.node.number;
        let node = self.node.node_id;
        write!(f, "{INVITATION_TITLE}\nbureau {bureau} node {node} replaces {replaces}\n{}", self.request)
    }
}

const fn within_limit(bytes: &[u8]) -> Result<&[u8], InvitationError> {
    if bytes.len() > TEXT_BYTES_MAX { Err(InvitationError::TooLarge) } else { Ok(bytes) }
}
