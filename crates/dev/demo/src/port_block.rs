//! Ports for nodes whose files `munimentd dev` does not create.

use std::net::{Ipv4Addr, TcpListener};
use std::ops::Range;

use anyhow::Context as _;

/// Below the ports of `munimentd dev` and of outgoing connections, so a port stays free while its node is down.
const PORTS: Range<u16> = 2_000..10_000;
const BLOCK_SIZE: u16 = 50;

/// A block of loopback ports. Listening on its first port tells other processes that it is taken.
pub struct PortBlock {
    _reservation: TcpListener,
    unused: Range<u16>,
}

impl PortBlock {
    /// Reserves the first free block, until it is dropped.
    pub fn reserve() -> anyhow::Result<Self> {
        let reserve =
            |first| Some(Self { _reservation: listen(first)?, unused: first + 1..first + BLOCK_SIZE });
        PORTS.step_by(BLOCK_SIZE.into()).find_map(reserve).context("find a free block of ports")
    }

    /// Returns the next port that nothing listens on.
    pub fn next_free(&mut self) -> anyhow::Result<u16> {
        self.unused.find(|port| listen(*port).is_some()).context("find a free port")
    }
}

fn listen(port: u16) -> Option<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()
}
