//! The metadata keys of google.rpc.ErrorInfo. A test checks them against `docs/reference/errors.md`.

macro_rules! keys {
    ($($(#[$doc:meta])* $name:ident $key:literal),+ $(,)?) => {
        $($(#[$doc])* pub const $name: &str = $key;)+

        /// Every key, in the order of the table.
        pub const ALL: &[&str] = &[$($name),+];
    };
}

keys! {
    /// The leaf that was written despite the error.
    LEAF_INDEX "leaf_index",
    /// Position, in a `SubmitStream` call, of the item that ended it.
    POSITION "position",
    /// The limit that was exceeded, in the unit that the message names.
    LIMIT "limit",
    /// The actual value.
    FOUND "found",
    /// Indexes of all malformed records of a batch, as ranges: "0,4-7".
    MALFORMED "malformed",
    /// How many violations were left out: an error lists 8 at most.
    OMITTED "omitted",
    /// The client's time, milliseconds since 1970 UTC.
    CLIENT_TIME_MS "client_time_ms",
    /// The ledger's time, milliseconds since 1970 UTC.
    LEDGER_TIME_MS "ledger_time_ms",
    /// Node ID of the leader, if known.
    LEADER_NODE_ID "leader_node_id",
    /// The leader's address for clients, as `host:port`.
    LEADER_ADDRESS "leader_address",
    /// The number of leaves that the responding node has applied.
    TREE_SIZE "tree_size",
    /// Leaf from which to resume.
    NEXT_LEAF "next_leaf",
}
