//! The access table, with one row per method. Every other path is refused.
//!
//! It is checked at ingress, so that calls fail early. Apply decides from the log alone what may be appended.

use muniment_peer::tls::Role;

use crate::read_budget::Lane;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// Everybody who reaches the port, with or without a certificate.
    Anybody,
    /// Every caller of any bureau of the ledger. Rights are then checked for each record.
    Clients,
    /// Those who may read authorisations.
    Checkers,
    /// Those who may read all that their bureau may.
    Readers,
    /// Those who may submit some kind of record.
    Writers,
    /// Administrators of any bureau of the ledger.
    Admins,
    /// The member's own bureau's replicas and backups. The TLS handshake admits no other node.
    OwnNodes,
}

impl Access {
    /// Whether a caller with this role may call. `None` means no certificate.
    pub(crate) const fn allows(self, role: Option<Role>) -> bool {
        use Role::{Admin, Checker, Clerk, Client, Console, Node, Reader, Reporter, Stamper};
        let Some(role) = role else { return matches!(self, Self::Anybody) };
        match self {
            Self::Anybody => true,
            Self::Clients => !matches!(role, Node),
            Self::Checkers => matches!(role, Admin | Client | Console | Clerk | Reader | Reporter | Checker),
            Self::Readers => matches!(role, Admin | Client | Console | Clerk | Reader),
            Self::Writers => matches!(role, Admin | Client | Console | Clerk | Reader | Reporter | Stamper),
            Self::Admins => matches!(role, Admin),
            Self::OwnNodes => matches!(role, Node),
        }
    }
}

/// The path of `Query`, which a replica forwards or not, depending on the request.
pub(crate) const QUERY: &str = "/muniment.v1.LedgerService/Query";

/// Every method of the public port, with the lane in which it is charged. Streams of writes are counted instead.
const TABLE: &[(&str, Access, Option<Lane>)] = &[
    ("/muniment.v1.LedgerService/Submit", Access::Writers, Some(Lane::Writes)),
    ("/muniment.v1.LedgerService/SubmitEach", Access::Writers, Some(Lane::Writes)),
    ("/muniment.v1.LedgerService/SubmitBatch", Access::Writers, Some(Lane::Writes)),
    ("/muniment.v1.LedgerService/SubmitStream", Access::Writers, None),
    ("/muniment.v1.LedgerService/CheckAccess", Access::Checkers, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/FindAuthorisation", Access::Checkers, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/EncodeRecord", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/GetRecord", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/ListRecords", Access::Clients, Some(Lane::Pages)),
    (QUERY, Access::Clients, Some(Lane::Pages)),
    ("/muniment.v1.LedgerService/GetReceipt", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/GetInclusionProof", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/GetConsistencyProof", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/GetCheckpoint", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/WatchRecords", Access::Clients, Some(Lane::Watches)),
    ("/muniment.v1.LedgerService/GetStatistics", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/GetAuthorisation", Access::Checkers, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/GetBureau", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/ListParties", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/CountHoldings", Access::Readers, Some(Lane::Pages)),
    ("/muniment.v1.LedgerService/ListDossiers", Access::Readers, Some(Lane::Pages)),
    ("/muniment.v1.LedgerService/ListProposals", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/GetRetention", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.v1.LedgerService/ListHolds", Access::Readers, Some(Lane::Pages)),
    ("/muniment.v1.LedgerService/GetMembers", Access::Clients, Some(Lane::Lookups)),
    ("/muniment.admin.v1.ClusterService/GetStatus", Access::Admins, Some(Lane::Administration)),
    ("/muniment.admin.v1.ClusterService/ListMembers", Access::Admins, Some(Lane::Administration)),
    ("/muniment.admin.v1.ClusterService/DraftInvitation", Access::Admins, Some(Lane::Administration)),
    ("/muniment.peer.v1.FeedService/Fetch", Access::OwnNodes, Some(Lane::Feed)),
    ("/muniment.peer.v1.FeedService/FetchNewerLists", Access::OwnNodes, Some(Lane::Feed)),
    ("/grpc.health.v1.Health/Check", Access::Anybody, Some(Lane::Health)),
    ("/grpc.health.v1.Health/Watch", Access::Anybody, Some(Lane::Health)),
    ("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", Access::Anybody, Some(Lane::Reflection)),
    (
        "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
        Access::Anybody,
        Some(Lane::Reflection),
    ),
];

/// Who may call the method at a path; none if there is no such method.
pub(crate) fn access_of(path: &str) -> Option<Access> {
    TABLE.iter().find(|(method, ..)| *method == path).map(|(_, access, _)| *access)
}

/// The lane of the method at a path; none for a stream of writes.
pub(crate) fn lane_of(path: &str) -> Option<Lane> {
    TABLE.iter().find(|(method, ..)| *method == path).and_then(|(.., lane)| *lane)
}

/// Whether a method counts as one read per call. Writes and watches have their own limits.
pub(crate) fn is_read(path: &str) -> bool {
    matches!(lane_of(path), Some(Lane::Lookups | Lane::Pages))
}

/// Whether a replica forwards a method to its member: writes, queries and cluster administration.
pub(crate) fn is_forwarded(path: &str) -> bool {
    path.starts_with("/muniment.v1.LedgerService/Submit")
        || path == QUERY
        || access_of(path) == Some(Access::Admins)
}

pub(crate) fn methods() -> impl Iterator<Item = &'static str> {
    TABLE.iter().map(|(method, ..)| *method)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use prost::Message as _;

    use super::*;

    /// Paths of the methods of all services of a descriptor set.
    fn paths(descriptors: &[u8]) -> BTreeSet<String> {
        let set = prost_types::FileDescriptorSet::decode(descriptors).expect("own descriptors");
        let mut paths = BTreeSet::new();
        for file in &set.file {
            for service in &file.service {
                for method in &service.method {
                    paths.insert(format!("/{}.{}/{}", file.package(), service.name(), method.name()));
                }
            }
        }
        paths
    }

    #[test]
    fn every_method_of_the_schema_has_a_row_and_every_row_a_method() {
        let ours = paths(muniment_proto::FILE_DESCRIPTOR_SET);
        let served = ours.into_iter().filter(|path| !path.starts_with("/muniment.peer.v1.PeerService/"));
        let standard = [
            tonic_health::pb::FILE_DESCRIPTOR_SET,
            tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET,
            tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
        ];
        let all: BTreeSet<String> = served.chain(standard.into_iter().flat_map(paths)).collect();
        let rows: BTreeSet<String> = methods().map(str::to_owned).collect();
        assert_eq!(rows, all, "left: this table, right: the schema");
        assert_eq!(rows.len(), TABLE.len(), "each method once");
    }

    #[test]
    fn every_role_may_do_what_its_row_says_and_nothing_else() {
        let roles = [None, Some(Role::Client), Some(Role::Admin), Some(Role::Node)];
        for (method, access, lane) in TABLE {
            assert_eq!(lane.is_none(), method.ends_with("/SubmitStream"), "{method}: all others are charged");
            let allowed = roles.map(|role| access.allows(role));
            let expected = if method.starts_with("/muniment.v1.") {
                [false, true, true, false]
            } else if method.starts_with("/muniment.admin.") {
                [false, false, true, false]
            } else if method.starts_with("/muniment.peer.") {
                [false, false, false, true]
            } else {
                [true; 4]
            };
            assert_eq!(allowed, expected, "{method}");
        }
        assert_eq!(access_of("/muniment.peer.v1.PeerService/Call"), None, "peers have their own port");
        assert_eq!(access_of("/muniment.v1.LedgerService/submit"), None);
        let reads = methods().filter(|method| is_read(method));
        assert!(reads.eq(methods().filter(|method| {
            ["/Get", "/List", "/Find", "/Count", "/Query", "/CheckAccess", "/EncodeRecord"]
                .iter()
                .any(|read| method.contains(read))
                && !method.starts_with("/muniment.admin.")
        })));
    }
}
