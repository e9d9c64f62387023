//! TCP options for the connections between nodes and from clients.
//!
//! The kernel buffers megabytes even for a link of 60 kB/s. Anything written next, including a ping, then
//! waits for a minute, and a connection with unanswered pings is closed and opened again. So unsent data
//! stays in this process, where HTTP/2 lets pings overtake it.

use std::io;
use std::time::Duration;

use socket2::SockRef;
use tokio::net::TcpStream;

/// The most unsent bytes in the kernel: 2 s of a 64 kB/s link, and enough for a fast one.
const UNSENT_MAX: u32 = 128 * 1024;
/// How long a peer's machine may acknowledge nothing. Even a slow link acknowledges some bytes continually.
const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(5);

/// Sends small messages at once, and limits the bytes queued before them.
pub(crate) fn send_promptly(stream: &TcpStream) -> io::Result<()> {
    // Nagle's algorithm and delayed acknowledgements together cost 44 ms a call.
    stream.set_nodelay(true)?;
    SockRef::from(stream).set_tcp_notsent_lowat(UNSENT_MAX)
}

/// Makes the connection fail soon after the other machine or the route to it is lost.
pub(crate) fn detect_dead_peer(stream: &TcpStream) -> io::Result<()> {
    SockRef::from(stream).set_tcp_user_timeout(Some(UNACKNOWLEDGED_MAX))
}
