//! A TCP relay that puts a distance between two programs on one machine.
//!
//! It uses threads, because Tokio's timer rounds up to a millisecond. It uses only `std`, because
//! `cargo xtask bench` compiles this same file for etcd's members.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

const READ_BYTES_MAX: usize = 64 << 10;
/// The number of round trips that are timed.
const PINGS: usize = 21;

/// Forwards connections from a loopback port, and delays every byte by half a round trip in each direction.
/// It loses nothing and does not limit the bytes in flight.
///
/// Dropping it closes the port. An open connection lasts until its two ends have closed it.
pub(crate) struct Relay {
    address: SocketAddr,
    is_dropped: Arc<AtomicBool>,
}

impl Relay {
    /// Listens on a free port. `target` need not listen yet: until it does, connections are closed.
    pub(crate) fn start(target: SocketAddr, round_trip: Duration) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let relay = Self { address: listener.local_addr()?, is_dropped: Arc::default() };
        let is_dropped = Arc::clone(&relay.is_dropped);
        spawn(move || {
            for caller in listener.incoming().take_while(|_| !is_dropped.load(Ordering::SeqCst)) {
                // After a failure the caller sees a closed connection, and connects again.
                drop(caller.and_then(|caller| connect(caller, target, round_trip / 2)));
            }
        })?;
        Ok(relay)
    }

    /// The address to call instead of the target's.
    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.is_dropped.store(true, Ordering::SeqCst);
        // Wakes the thread that waits for a connection.
        drop(TcpStream::connect(self.address));
    }
}

/// Returns the shortest time in which one byte crosses a relay that is set to `round_trip`, and comes back.
/// A median would grow on a busy machine, and make a latency in round trips look better than it is.
pub(crate) fn measure_round_trip(round_trip: Duration) -> io::Result<Duration> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let relay = Relay::start(listener.local_addr()?, round_trip)?;
    let mut near = TcpStream::connect(relay.address())?;
    let (mut far, _) = listener.accept()?;

    let mut shortest = Duration::MAX;
    let mut byte = [0];
    for _ in 0..PINGS {
        let begun = Instant::now();
        near.write_all(&byte)?;
        far.read_exact(&mut byte)?;
        far.write_all(&byte)?;
        near.read_exact(&mut byte)?;
        shortest = shortest.min(begun.elapsed());
    }

    Ok(shortest)
}

fn connect(caller: TcpStream, target: SocketAddr, delay: Duration) -> io::Result<()> {
    let target = TcpStream::connect(target)?;
    forward(caller.try_clone()?, target.try_clone()?, delay)?;
    forward(target, caller, delay)
}

/// Forwards one direction. One thread reads and another writes, so that the delays of all bytes overlap.
fn forward(mut from: TcpStream, mut to: TcpStream, delay: Duration) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (queue, in_flight) = mpsc::channel::<(Instant, Vec<u8>)>();

    spawn(move || {
        for (due, bytes) in in_flight {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            if to.write_all(&bytes).is_err() {
                break;
            }
        }
        // This fails only if the receiver is gone already.
        drop(to.shutdown(Shutdown::Write));
    })?;

    spawn(move || {
        let mut buffer = vec![0; READ_BYTES_MAX];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            if queue.send((Instant::now() + delay, buffer[..length].to_vec())).is_err() {
                break;
            }
        }
    })
}

fn spawn(work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    thread::Builder::new().name("relay".to_owned()).spawn(work).map(drop)
}
