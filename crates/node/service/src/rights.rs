//! Which kinds of record each role may submit and read (`docs/operate/certificates.md`).
//!
//! These limits come on top of the bureau's rights. Every path to a record's body goes through
//! [`Reader::may_read`], and every write through [`may_submit`].

use muniment_core::record::is_import_stream;
use muniment_core::v1::Question;
use muniment_core::{BureauNumber, Kind, Nature};
use muniment_peer::tls::Role;
use muniment_state_machine::state::entities::Authorisation;
use muniment_state_machine::{Department, Reading, may_read_authorisation};

/// What a gateway or a service reports. Corrections and replies are facts too, but change what others mean.
const REPORTS: [Kind; 8] = [
    Kind::AccessExecuted,
    Kind::SubjectsListed,
    Kind::DataDelivered,
    Kind::DeliveryAcknowledged,
    Kind::LicenceUsed,
    Kind::UsageReported,
    Kind::DataDestroyed,
    Kind::LedgerRead,
];
/// What a gateway needs in order to cite an authorisation.
const GRANTS: [Kind; 5] = [
    Kind::AuthorisationGranted,
    Kind::AuthorisationAmended,
    Kind::AuthorisationSuspended,
    Kind::AuthorisationResumed,
    Kind::AuthorisationRevoked,
];
/// What staff do in the console. A reply is an annotation.
const BY_STAFF: [Kind; 6] = [
    Kind::Annotated,
    Kind::CaseOpened,
    Kind::CaseClosed,
    Kind::AuthorisationSuspended,
    Kind::AuthorisationResumed,
    Kind::AuthorisationRevoked,
];
/// What staff also do in a console that its operator lets grant.
const BY_CLERKS: [Kind; 10] = [
    Kind::CataloguePublished,
    Kind::CatalogueUpdated,
    Kind::CatalogueWithdrawn,
    Kind::SharingApplied,
    Kind::ApplicationWithdrawn,
    Kind::AuthorisationGranted,
    Kind::AuthorisationDenied,
    Kind::AuthorisationAmended,
    Kind::ObjectionAnswered,
    Kind::DataDestroyed,
];

/// Whether a kind governs the ledger or a bureau's keys.
pub(crate) fn is_for_administrators(kind: Kind) -> bool {
    kind.row().nature == Nature::Governance
        || matches!(kind, Kind::CertificateBound | Kind::CertificateRevoked)
}

pub(crate) fn may_submit(role: Role, kind: Kind) -> bool {
    match role {
        Role::Admin => true,
        Role::Client => !is_for_administrators(kind),
        // Whoever can look up a person must record that.
        Role::Console | Role::Clerk | Role::Reader if kind == Kind::LedgerRead => true,
        Role::Console => BY_STAFF.contains(&kind),
        Role::Clerk => BY_STAFF.contains(&kind) || BY_CLERKS.contains(&kind),
        Role::Reporter => REPORTS.contains(&kind),
        Role::Stamper => kind == Kind::Anchor,
        Role::Node | Role::Reader | Role::Checker => false,
    }
}

/// Whether a role may write to a stream. Positions that it takes make others' records count as duplicates,
/// even decisions. Only the importer is safe from that, because it reads where its streams end, or takes
/// reserved positions.
pub(crate) fn may_use_stream(role: Role, id: &str) -> bool {
    matches!(role, Role::Admin | Role::Client) || role == Role::Reporter && is_import_stream(id)
}

/// Kinds that each role may read either all or none of. The term index keeps them apart, under these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum KindGroup {
    Reports = 0,
    Grants = 1,
    Governance = 2,
    Anchors = 3,
    Others = 4,
}

impl KindGroup {
    pub(crate) fn of(kind: Kind) -> Self {
        match kind {
            _ if kind.row().nature == Nature::Governance => Self::Governance,
            Kind::Anchor => Self::Anchors,
            _ if REPORTS.contains(&kind) => Self::Reports,
            _ if GRANTS.contains(&kind) => Self::Grants,
            _ => Self::Others,
        }
    }
}

/// The kinds of submitted records that a question can match.
pub(crate) fn asked_kinds(question: &Question) -> impl Iterator<Item = Kind> {
    let is_asked = |kind: &Kind| question.kinds.is_empty() || question.kinds.contains(&kind.number().into());
    Kind::TABLE.iter().map(|row| row.kind).filter(|kind| kind.is_submitted()).filter(is_asked)
}

/// Who reads.
#[derive(Clone, Debug)]
pub(crate) struct Reader {
    pub(crate) bureau: BureauNumber,
    pub(crate) role: Role,
    pub(crate) department: Option<Department>,
}

impl Reader {
    /// Whether the role lets it read a record, if its bureau may.
    pub(crate) fn may_read(&self, kind: Kind, submitter: BureauNumber) -> bool {
        let group = KindGroup::of(kind);

        group == KindGroup::Governance
            || match self.role {
                Role::Admin | Role::Client | Role::Console | Role::Clerk | Role::Reader => true,
                Role::Reporter => {
                    group == KindGroup::Grants || group == KindGroup::Reports && submitter == self.bureau
                }
                Role::Checker => group == KindGroup::Grants,
                Role::Stamper => group == KindGroup::Anchors,
                Role::Node => false,
            }
    }

    /// Whether it may see the state of a grant.
    pub(crate) fn may_read_grant(&self, grant: &Authorisation, state: &Reading<'_>) -> bool {
        let is_in_scope = |department: &Department| department.is_party_of(grant, state.names());
        may_read_authorisation(grant, self.bureau, state) && self.department.as_ref().is_none_or(is_in_scope)
    }

    /// Whether the role lets it read every record that a question can match. Otherwise the answer would tell
    /// it about their bodies.
    pub(crate) fn may_read_matches(&self, question: &Question) -> bool {
        let is_own = question.submitters == [self.bureau.0];
        let submitter = if is_own { self.bureau } else { BureauNumber(0) };
        asked_kinds(question).all(|kind| self.may_read(kind, submitter))
    }
}
