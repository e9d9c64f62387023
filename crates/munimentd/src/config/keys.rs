//! The table of configuration keys.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// A path; relative ones are taken from the working directory.
    Path,
    /// A directory, or bureau numbers with paths: a table, or `1=path,2=path`.
    Paths,
    /// `address:port` to listen on.
    Listen,
    /// Node ids with addresses: a table, or `2=host:port,3=host:port`.
    Addresses,
    /// `host:port` at which a port is reached, or nothing.
    Address,
    Number,
    Boolean,
    /// One of these words.
    Word(&'static [&'static str]),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Key {
    /// Its name; a dot separates a table of the file from the key in it.
    pub(crate) name: &'static str,
    pub(crate) form: Form,
    /// Its default; `None` if the key is required.
    pub(crate) default: Option<&'static str>,
    pub(crate) help: &'static str,
}

const fn key(name: &'static str, form: Form, default: Option<&'static str>, help: &'static str) -> Key {
    Key { name, form, default, help }
}

/// Every key, in the order of the default file.
pub(crate) const KEYS: &[Key] = &[
    key("data", Form::Path, None, "The node's data directory, created by `munimentd init`."),
    key(
        "founding",
        Form::Path,
        None,
        "The ledger's founding file. A node that joined later uses its invitation file instead, and any node can use \
         a roster from `muniment member export`.",
    ),
    key(
        "node",
        Form::Number,
        None,
        "This node's ID: its founder's position in the founding file, starting at 1, or the ID in its invitation. \
         A read replica uses its member's.",
    ),
    key("keys", Form::Path, None, "Directory with the node's signing keys, created by `munimentd keys`."),
    key(
        "network",
        Form::Word(&["lan", "wan"]),
        Some("lan"),
        "Raft timing; set the same on all members. `lan`: heartbeat 100 ms, election timeout 400-500 ms. \
         `wan`: 150 ms and 600-750 ms, for round-trip times up to 100 ms.",
    ),
    key(
        "election_timeout_ms",
        Form::Number,
        Some("0"),
        "A longer minimum election timeout for slow disks, at most 4000. Choose over 3 times the duration \
         of a flush. 0 uses the value of `network`.",
    ),
    key(
        "crls",
        Form::Paths,
        Some(""),
        "Certificate revocation lists (PEM or DER): a directory with a file `CODE.crl` for each bureau that has \
         lists, or files by the number of their bureau. The lists, and this key in the configuration file, are \
         reloaded within 2 s of a change and on SIGHUP.",
    ),
    key(
        "submit_timeout_ms",
        Form::Number,
        Some("10000"),
        "How long the node retries a submission and waits for its outcome. At least 500.",
    ),
    key(
        "seal_interval_ms",
        Form::Number,
        Some("200"),
        "Maximum time between seals (checkpoint requests) while the ledger grows.",
    ),
    key(
        "seal_interval_min_ms",
        Form::Number,
        Some("5"),
        "Minimum time between seals while a caller waits for cosignatures.",
    ),
    key(
        "client.listen",
        Form::Listen,
        Some("0.0.0.0:7443"),
        "Address of the client port: gRPC over mutual TLS.",
    ),
    key(
        "client.advertise",
        Form::Address,
        Some(""),
        "The `host:port` at which clients reach this node, if it has changed since the node joined.",
    ),
    key("client.certificate", Form::Path, None, "The node's certificate chain for this port (PEM)."),
    key("client.key", Form::Path, None, "The private key of that certificate (PEM)."),
    key(
        "client.handshake_timeout_ms",
        Form::Number,
        Some("10000"),
        "Timeout for a TLS handshake, and for the client's first bytes after it. At least 500.",
    ),
    key(
        "client.handshakes_max",
        Form::Number,
        Some("256"),
        "Maximum pending TLS handshakes. At the limit, the node drops one from the host with the most \
         pending, or one older than 1 s. Otherwise it rejects the new connection.",
    ),
    key(
        "client.connections_max",
        Form::Number,
        Some("4096"),
        "Maximum open connections. The node does not start unless this value plus `client.handshakes_max` \
         plus 1,024 fits the process's hard limit on file descriptors.",
    ),
    key(
        "client.connections_per_bureau_max",
        Form::Number,
        Some("1024"),
        "Maximum open connections per bureau.",
    ),
    key(
        "client.watches_per_bureau_max",
        Form::Number,
        Some("2048"),
        "Maximum concurrent watches per bureau, at least 1. Further ones get RATE_LIMITED.",
    ),
    key(
        "client.submit_streams_per_bureau_max",
        Form::Number,
        Some("256"),
        "Maximum concurrent submit streams per bureau, at least 1. Further ones get RATE_LIMITED.",
    ),
    key(
        "client.reads_per_second",
        Form::Number,
        Some("20000"),
        "Maximum reads per second per bureau, at least 1. Further ones get RATE_LIMITED.",
    ),
    key(
        "client.anonymous_connections_max",
        Form::Number,
        Some("0"),
        "Maximum open connections without a client certificate. They can use only health checks and \
         reflection. 0 rejects them.",
    ),
    key(
        "peer.listen",
        Form::Listen,
        Some("0.0.0.0:7444"),
        "Address of the peer port: mutual TLS, for other members' node certificates only.",
    ),
    key(
        "peer.advertise",
        Form::Address,
        Some(""),
        "The `host:port` at which other members reach this node, if it has changed since the node joined. They \
         learn it when this node calls them.",
    ),
    key("peer.certificate", Form::Path, None, "The node's certificate chain for this port (PEM)."),
    key("peer.key", Form::Path, None, "The private key of that certificate (PEM)."),
    key(
        "peer.addresses",
        Form::Addresses,
        Some(""),
        "Addresses of other members by node ID. They override those in the founding file, and those that members \
         advertise.",
    ),
    key(
        "member.address",
        Form::Address,
        Some(""),
        "For read replicas and backups: the `host:port` of the member's client port, if it is not the one in the \
         founding file.",
    ),
    key(
        "member.absence_max_ms",
        Form::Number,
        Some("600000"),
        "How long a read replica stays ready while its member is unreachable or has no majority. 0 sets no limit.",
    ),
    key(
        "internal.listen",
        Form::Listen,
        Some("127.0.0.1:7445"),
        "Address for /livez, /readyz and /metrics. Plain HTTP without authentication: keep it internal.",
    ),
    key(
        "disk.reserve_bytes",
        Form::Number,
        Some("268435456"),
        "Disk space to keep free, at least 16777216. Below it the member stops leading; when a majority is \
         below it, submissions get STORAGE_FULL.",
    ),
    key(
        "disk.log_segment_bytes",
        Form::Number,
        Some("67108864"),
        "Size of one Raft log segment, at least 2097152.",
    ),
    key(
        "disk.log_keep_bytes",
        Form::Number,
        Some("1073741824"),
        "How much Raft log to retain for lagging members. A member that is further behind installs a \
         snapshot.",
    ),
    key(
        "disk.short_log_bytes",
        Form::Number,
        Some("16777216"),
        "While a member is down, the leader retains only this much Raft log, or the size of its state if \
         that is larger. Beyond that, a snapshot is faster than the log.",
    ),
    key(
        "disk.keep_expired",
        Form::Boolean,
        Some("false"),
        "Whether this member or replica keeps and serves the reports that the ledger's retention floor allows it to \
         delete. Without a floor, nothing is deleted.",
    ),
    key(
        "state.spill_bytes",
        Form::Number,
        Some("67108864"),
        "The memory of changed licences, grants and other objects at which they move to `state/` on disk; at \
         least 4096. They take up to three times as much. A smaller value saves memory and writes more.",
    ),
    key(
        "rate.records_per_second",
        Form::Number,
        Some("200000"),
        "Maximum records per second per bureau, at least 1. Each node enforces it for its own clients, and \
         the leader again for all.",
    ),
    key(
        "rate.bytes_per_second",
        Form::Number,
        Some("16777216"),
        "Maximum record bytes per second per bureau, at least 1, enforced in the same way. It bounds how \
         fast one bureau can fill every member's disk.",
    ),
    key("log.format", Form::Word(&["text", "json"]), Some("text"), "Format of the log on standard error."),
];

impl Key {
    pub(crate) fn find(name: &str) -> Option<&'static Self> {
        KEYS.iter().find(|key| key.name == name)
    }

    pub(crate) fn variable(&self) -> String {
        format!("MUNIMENT_{}", self.name.replace('.', "_").to_uppercase())
    }

    /// What a value must look like, in words.
    pub(crate) fn expected(&self) -> String {
        match self.form {
            Form::Path => "a path".to_owned(),
            Form::Paths => "a directory, or bureau numbers with paths".to_owned(),
            Form::Listen => "address:port".to_owned(),
            Form::Address => "host:port".to_owned(),
            Form::Addresses => "node IDs with host:port".to_owned(),
            Form::Number => "a number without a unit".to_owned(),
            Form::Boolean => "true or false".to_owned(),
            Form::Word(words) => format!("one of {}", words.join(", ")),
        }
    }

    /// Whether a value has the key's form.
    pub(crate) fn accepts(&self, value: &str) -> bool {
        match self.form {
            Form::Path => !value.is_empty(),
            Form::Paths | Form::Address | Form::Addresses => true,
            Form::Listen => value.parse::<std::net::SocketAddr>().is_ok(),
            Form::Number => value.parse::<u64>().is_ok(),
            Form::Boolean => value.parse::<bool>().is_ok(),
            Form::Word(words) => words.contains(&value),
        }
    }
}
