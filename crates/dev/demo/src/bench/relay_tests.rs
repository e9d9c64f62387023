//! Tests of the relay. They are not in its file, which `xtask` also compiles.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use super::relay::{Relay, measure_round_trip};

const ROUND_TRIP: Duration = Duration::from_millis(20);
const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the two ends of a connection through a relay.
fn connection() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let relay = Relay::start(listener.local_addr().unwrap(), ROUND_TRIP).unwrap();
    let ends = (TcpStream::connect(relay.address()).unwrap(), listener.accept().unwrap().0);
    for end in [&ends.0, &ends.1] {
        end.set_read_timeout(Some(TIMEOUT)).unwrap();
        end.set_write_timeout(Some(TIMEOUT)).unwrap();
    }
    ends
}

#[test]
fn bytes_arrive_whole_and_in_order_with_no_limit_in_flight() {
    let (mut near, far) = connection();
    let echo = thread::spawn(move || io::copy(&mut &far, &mut &far).unwrap());
    // More than the sockets' buffers hold, and all of it is written before any is read.
    let sent: Vec<u8> = (0..8_u32 << 20).flat_map(u32::to_be_bytes).collect();
    let (small, large) = sent.split_at(1_000);
    for piece in small.chunks(7).chain(large.chunks(100_003)) {
        near.write_all(piece).unwrap();
    }
    near.shutdown(Shutdown::Write).unwrap();
    let mut received = Vec::new();
    near.read_to_end(&mut received).unwrap();
    assert!(received == sent, "{} bytes of {} came back, or others", received.len(), sent.len());
    echo.join().unwrap();
}

#[test]
fn each_direction_takes_at_least_half_the_round_trip() {
    let (near, far) = connection();
    for (mut from, mut to) in [(&near, &far), (&far, &near)] {
        let begun = Instant::now();
        from.write_all(b"x").unwrap();
        to.read_exact(&mut [0]).unwrap();
        assert!(begun.elapsed() >= ROUND_TRIP / 2);
    }
    assert!(measure_round_trip(ROUND_TRIP).unwrap() >= ROUND_TRIP);
}
