//! The roles in certificates. `docs/operate/certificates.md` says what each may do.

use std::fmt;

/// The role of a certificate's bearer in its bureau. A node refuses a role that it does not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    /// A node of the ledger.
    Node,
    /// A service that submits and reads.
    Client,
    /// An operator.
    Admin,
    /// The staff's console, which reads, replies and ends grants.
    Console,
    /// A console that may also publish, apply and grant.
    Clerk,
    /// A service that only reads.
    Reader,
    /// A gateway or service that checks and reports uses.
    Reporter,
    /// A gateway that only checks.
    Checker,
    /// The job that records time stamps.
    Stamper,
}

impl Role {
    /// Every role.
    pub const ALL: [Self; 9] = [
        Self::Node,
        Self::Client,
        Self::Admin,
        Self::Console,
        Self::Clerk,
        Self::Reader,
        Self::Reporter,
        Self::Checker,
        Self::Stamper,
    ];

    /// The role as it is written in a certificate.
    #[must_use]
    pub const fn segment(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Client => "client",
            Self::Admin => "admin",
            Self::Console => "console",
            Self::Clerk => "clerk",
            Self::Reader => "reader",
            Self::Reporter => "reporter",
            Self::Checker => "checker",
            Self::Stamper => "stamper",
        }
    }

    /// The role that is written so.
    #[must_use]
    pub fn of_segment(segment: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|role| role.segment() == segment)
    }

    /// Whether a department can have it.
    #[must_use]
    pub const fn may_have_scope(self) -> bool {
        !matches!(self, Self::Node | Self::Admin | Self::Stamper)
    }

    /// The roles that call the public API.
    pub fn callers() -> impl Iterator<Item = Self> {
        Self::ALL.into_iter().filter(|role| *role != Self::Node)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.segment())
    }
}
