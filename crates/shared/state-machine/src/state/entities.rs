//! The objects of the state: what apply remembers about bureaus, decisions and governance.
//!
//! Every field is part of the state digest. Layouts never change: a changed object needs a new key prefix.

use std::sync::Arc;

use muniment_core::invitation::NodeEntry;
use muniment_core::{BureauNumber, LeafIndex, LogIndex, RaftTerm, RulesVersion, TreeSize, UnixMillis};

use super::layout::{layout, layout_byte};
use super::period::Period;

layout! {
    /// The ledger's current position. There is one such object, and every entry updates it.
    pub struct Head {
        /// Leaves so far.
        pub size: TreeSize,
        /// Time of the last entry; never decreasing.
        pub accepted_at: UnixMillis,
        /// Log index of the last entry applied.
        pub log_index: LogIndex,
        /// That entry's Raft term.
        pub raft_term: RaftTerm,
        /// Rules version in force for the next entry.
        pub rules: RulesVersion,
        /// The size in the newest snapshot statement that became a leaf; 0 if there is none.
        pub derived_size: TreeSize,
        /// That statement's leaf.
        pub derived_leaf: LeafIndex,
    }
}

layout! {
    /// A member organisation.
    pub struct Bureau {
        /// Its code: the founding file's, or a scheme-qualified identifier.
        pub code: String,
        /// Official name; empty for founders.
        pub name: String,
        /// Region, scheme-qualified.
        pub region: String,
        /// 1 province, 2 city, 3 county, 0 not stated.
        pub level: u32,
        /// Numbers of its roles, ascending.
        pub roles: Vec<u32>,
        /// Whether it is suspended: its decisions are refused, its facts are not.
        pub suspended: bool,
    }
}

impl Bureau {
    /// The bureau of a founder or an invited node, before any `bureau_updated`.
    pub(crate) fn of_node(node: &NodeEntry) -> Self {
        let code = node.code.clone();
        let region = node.region.clone();
        Self { code, name: String::new(), region, level: 0, roles: Vec::new(), suspended: false }
    }
}

layout! {
    /// What a key that signs admissions is bound to.
    pub struct AdmissionKey {
        /// The bureau in whose name it signs.
        pub bureau: BureauNumber,
        /// Fingerprint of the certificate that bound it; none = a node's key.
        pub certificate: Option<[u8; 32]>,
        /// Whether its node has left.
        pub retired: bool,
    }
}

layout! {
    /// A certificate bound to a bureau.
    pub struct Certificate {
        /// The leaf that bound it.
        pub leaf: LeafIndex,
        /// Its validity.
        pub valid: Period,
        /// From when it is revoked.
        pub revoked_from: Option<UnixMillis>,
    }
}

layout! {
    /// A node that is or was a member, or was invited. Node IDs are never reused.
    pub struct Node {
        /// Its bureau.
        pub bureau: BureauNumber,
        /// The highest rules version that it has reported knowing, or else the one in force at registration.
        pub rules_max: RulesVersion,
        /// Whether it has left.
        pub removed: bool,
    }
}

layout! {
    /// One version of a catalogue entry.
    pub struct CatalogueVersion {
        /// The leaf that published it.
        pub leaf: LeafIndex,
        /// When the ledger accepted it.
        pub accepted_at: UnixMillis,
        /// Number of its share class.
        pub share_class: u32,
        /// Whether the data set holds personal data.
        pub personal_data: bool,
    }
}

layout! {
    /// A data set of the catalogue.
    pub struct CatalogueEntry {
        /// The bureau that published it. It controls the entry unless the provider's name has an owner.
        pub submitter: BureauNumber,
        /// The provider, scheme-qualified.
        pub provider: String,
        /// Versions 1, 2, ... in order.
        pub versions: Vec<CatalogueVersion>,
        /// Codes of the newest version's items, ascending.
        pub items: Vec<String>,
        /// The leaf that withdrew it.
        pub withdrawn: Option<LeafIndex>,
    }
}

layout_byte! {
    /// The status of an application.
    pub enum ApplicationState {
        /// Not yet decided.
        0 Open,
        /// Granted.
        1 Granted,
        /// Denied.
        2 Denied,
        /// Withdrawn by the applicant.
        3 Withdrawn,
    }
}

layout! {
    /// An application for sharing, identified by its leaf.
    pub struct Application {
        /// The bureau that submitted it.
        pub submitter: BureauNumber,
        /// The applicant, scheme-qualified.
        pub applicant: String,
        /// Data sets applied for, ascending.
        pub data_sets: Vec<String>,
        /// Its status.
        pub state: ApplicationState,
    }
}

layout! {
    /// One version of an authorisation's terms.
    pub struct AuthorisationVersion {
        /// The leaf that recorded it.
        pub leaf: LeafIndex,
        /// When the ledger accepted that.
        pub accepted_at: UnixMillis,
        /// When it replaces the previous version; never earlier than that version's time.
        pub effective: UnixMillis,
        /// Its validity period.
        pub valid: Period,
        /// Processor that acts for the grantee; empty = none.
        pub processor: String,
        /// Data sets covered, ascending.
        pub data_sets: Vec<String>,
        /// Items covered, ascending; none = all.
        pub items: Vec<String>,
        /// Purposes covered, ascending; none = any.
        pub purposes: Vec<String>,
        /// Rows that may be read in all; 0 = unlimited.
        pub quota_rows: u64,
        /// Whether data may be passed on without further consent.
        pub onward_allowed: bool,
    }
}

layout! {
    /// A period in which an authorisation or licence is suspended.
    pub struct Suspension {
        /// The leaf that began it.
        pub leaf: LeafIndex,
        /// The period; open-ended until it is resumed.
        pub period: Period,
    }
}

layout! {
    /// An authorisation, identified by the leaf of its grant.
    pub struct Authorisation {
        /// The bureau that granted it. It controls the authorisation unless the grantor's name has an owner.
        pub submitter: BureauNumber,
        /// Grantor, scheme-qualified.
        pub grantor: String,
        /// Grantee, scheme-qualified.
        pub grantee: String,
        /// The bureau that applied for it; none if nobody did.
        pub applicant: Option<BureauNumber>,
        /// Versions, ascending by `effective`.
        pub versions: Vec<Arc<AuthorisationVersion>>,
        /// Suspensions, ascending.
        pub suspensions: Vec<Suspension>,
        /// From when it is revoked.
        pub revoked_from: Option<UnixMillis>,
    }
}

layout! {
    /// A licence, or from rules version 5 its newest term.
    pub struct Licence {
        /// The bureau that submitted its issue. It controls the licence if the issuer's name is unowned.
        pub submitter: BureauNumber,
        /// Issuer, scheme-qualified.
        pub issuer: String,
        /// Validity.
        pub valid: Period,
        /// Whether each use needs the holder's consent.
        pub consent_required: bool,
        /// Suspensions, in the order of their leaves.
        pub suspensions: Vec<Suspension>,
        /// From when it is revoked.
        pub revoked_from: Option<UnixMillis>,
    }
}

layout! {
    /// A versioned governance document: policy, calendar of a year, vocabulary.
    pub struct Adopted {
        /// Version in force.
        pub version: u32,
        /// The leaf that adopted it.
        pub leaf: LeafIndex,
    }
}

layout! {
    /// A bureau's approval of a proposal.
    pub struct Approval {
        /// The bureau.
        pub bureau: BureauNumber,
        /// The leaf.
        pub leaf: LeafIndex,
        /// When the ledger accepted that.
        pub accepted_at: UnixMillis,
    }
}

layout! {
    /// A decision about the ledger itself that some members' bureaus submitted.
    pub struct Proposal {
        /// Digest of the body.
        pub digest: [u8; 32],
        /// The approvals, in leaf order. The first is the proposer's.
        pub approvals: Vec<Approval>,
        /// The leaf that completed the majority and had the effect.
        pub adopted: Option<LeafIndex>,
    }
}

layout! {
    /// An objection, identified by its leaf.
    pub struct Objection {
        /// The bureau that recorded it.
        pub submitter: BureauNumber,
        /// The provider that has to answer, scheme-qualified.
        pub provider: String,
        /// The data set that it concerns; empty = none.
        pub data_set: String,
        /// The leaf that answered it.
        pub answered: Option<LeafIndex>,
    }
}

layout! {
    /// A dispute over the answer to an objection, identified by its leaf.
    pub struct Dispute {
        /// The bureau that opened it.
        pub submitter: BureauNumber,
        /// The objection.
        pub objection: LeafIndex,
        /// The tier that it has reached, 1 to 3.
        pub tier: u32,
        /// Whether that tier has decided.
        pub decided: bool,
    }
}

layout! {
    /// A supervisor's case or a legal hold, identified by its leaf.
    pub struct Matter {
        /// The bureau that opened it, and alone may end it.
        pub submitter: BureauNumber,
        /// The leaf that ended it.
        pub ended: Option<LeafIndex>,
    }
}
