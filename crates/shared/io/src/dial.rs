//! Connects to a host name with several addresses, some of which may not respond (RFC 8305).

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::net::{TcpStream, ToSocketAddrs, lookup_host};
use tokio::time::sleep;

/// How long an attempt runs before the next one starts beside it (RFC 8305 5).
const HEAD_START: Duration = Duration::from_millis(250);

/// Returns the first connection that any address of a name accepts. The caller sets the timeout.
///
/// # Errors
/// The resolver's error, or that of the last address to fail.
pub async fn connect(name: impl ToSocketAddrs) -> io::Result<TcpStream> {
    let mut waiting = alternating(lookup_host(name).await?.collect());
    let mut attempts = FuturesUnordered::new();
    let mut failure = io::Error::new(io::ErrorKind::NotFound, "the name has no address");

    loop {
        attempts.extend(waiting.pop_front().map(TcpStream::connect));
        tokio::select! {
            ended = attempts.next() => match ended {
                Some(Ok(stream)) => return Ok(stream),
                Some(Err(error)) => failure = error,
                None => return Err(failure),
            },
            () = sleep(HEAD_START), if !waiting.is_empty() => {}
        }
    }
}

/// The addresses with IPv6 and IPv4 in turn, starting as the resolver prefers (RFC 8305 4).
fn alternating(addresses: Vec<SocketAddr>) -> VecDeque<SocketAddr> {
    let is_preferred = |address: &SocketAddr| address.is_ipv6() == addresses[0].is_ipv6();
    let (preferred, others): (Vec<SocketAddr>, Vec<SocketAddr>) =
        addresses.iter().copied().partition(is_preferred);
    let turn = |number: usize| [preferred.get(number), others.get(number)];
    (0..addresses.len()).flat_map(turn).flatten().copied().collect()
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpSocket};
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn a_silent_and_a_refusing_address_do_not_keep_the_next_from_being_tried() {
        let bound = || {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
            socket
        };
        // The kernel drops connection requests once a listener's queue is full.
        let (full, refusing, mut queued) = (bound().listen(0).unwrap(), bound(), Vec::new());
        let (silent, refusing) = (full.local_addr().unwrap(), refusing.local_addr().unwrap());
        while let Ok(stream) = timeout(HEAD_START, TcpStream::connect(silent)).await {
            queued.push(stream.unwrap());
        }
        let open = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addresses = [silent, refusing, open.local_addr().unwrap()];
        let stream = timeout(Duration::from_secs(30), connect(&addresses[..])).await.unwrap().unwrap();
        assert_eq!(stream.peer_addr().unwrap(), addresses[2]);
        assert_eq!(connect(refusing).await.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
    }

    #[test]
    fn the_second_attempt_is_of_the_other_family() {
        let addresses = ["[::1]:1", "[::1]:2", "[::1]:3", "127.0.0.1:4"].map(|text| text.parse().unwrap());
        let ports: Vec<u16> = alternating(addresses.to_vec()).iter().map(SocketAddr::port).collect();
        assert_eq!(ports, [1, 4, 2, 3]);
    }
}
