//! Counts of reads. The kernel counts reads of files, cached or not, and leaves out `recv` on sockets. So
//! heartbeats and polls add nothing.

/// What some processes have read.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Io {
    calls: u64,
    /// These reveal a scan that reads many records in one call.
    bytes: u64,
}

impl Io {
    /// Adds up the contents of any number of files `/proc/PID/io`.
    pub(super) fn parse(text: &str) -> Self {
        let sum = |label: &str| {
            let values = text.lines().filter_map(|line| line.strip_prefix(label));
            values.map(|value| value.parse::<u64>().unwrap()).sum()
        };

        Self { calls: sum("syscr: "), bytes: sum("rchar: ") }
    }

    pub(super) const fn since(self, earlier: Self) -> Self {
        Self { calls: self.calls - earlier.calls, bytes: self.bytes - earlier.bytes }
    }

    const fn has_grown_from(self, small: Self) -> bool {
        has_grown(small.calls, self.calls, 200) || has_grown(small.bytes, self.bytes, 64 * 1024)
    }
}

/// What one step has read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reads {
    pub(super) members: Io,
    pub(super) caller: Io,
    /// The kernel does not see those that sled has cached.
    pub(super) index_rows: u64,
}

impl Reads {
    pub(super) const fn has_grown_from(self, small: Self) -> bool {
        self.members.has_grown_from(small.members)
            || self.caller.has_grown_from(small.caller)
            || has_grown(small.index_rows, self.index_rows, 50)
    }
}

/// Proofs and binary searches grow with the logarithm of the size, which stays well below twice the count.
const fn has_grown(small: u64, large: u64, noise: u64) -> bool {
    large > 2 * small + noise
}
