//! The comparison with a delay between the members of each system.

use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use super::library::Library;
use super::relay::{self, Relay};
use super::spread::Spread;
use super::{Bench, first_number};

/// Below the ephemeral range, so that no relay or connection takes a port before etcd does.
const PEER_PORTS: std::ops::Range<u16> = 23_800..24_800;
const SYSTEMS: [&str; 3] = ["etcd", "Muniment, committed", "Muniment, with a receipt"];

/// A cluster, and the loads that it gets.
pub(super) struct Setting {
    round_trip_ms: u64,
    members: usize,
    loads: &'static [Load],
}

struct Load {
    /// In `muniment bench`, its two names are this with `-commit` and with `-receipt`.
    name: &'static str,
    /// The options of etcd's driver.
    etcd: [&'static str; 4],
    libraries: &'static [Library],
    /// The title of each row, and the object with its figures in both systems' reports.
    rows: &'static [(&'static str, &'static str)],
}

const EACH: Load = Load {
    name: "cities",
    etcd: ["-at", "each", "-workers", "16"],
    libraries: &Library::ALL,
    rows: &[("16 per member, at the leader", "at_leader"), ("16 per member, at followers", "at_followers")],
};
const EACH_IN_GO: Load = Load { libraries: &[Library::Go], ..EACH };
const LEADER: Load = Load {
    name: "leader",
    etcd: ["-at", "leader", "-workers", "1"],
    libraries: &[Library::Go],
    rows: &[("1, at the leader", "at_leader")],
};
const FOLLOWER: Load = Load {
    name: "follower",
    etcd: ["-at", "follower", "-workers", "1"],
    libraries: &[Library::Go],
    rows: &[("1, at a follower", "at_followers")],
};

pub(super) const CITIES: &[Setting] =
    &[Setting { round_trip_ms: 30, members: 3, loads: &[EACH, LEADER, FOLLOWER] }];
pub(super) const DISTANCES: &[Setting] = &[
    Setting { round_trip_ms: 5, members: 3, loads: &[EACH_IN_GO] },
    Setting { round_trip_ms: 60, members: 3, loads: &[EACH_IN_GO] },
    Setting { round_trip_ms: 30, members: 5, loads: &[EACH_IN_GO] },
];

/// One system's latency in one round.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Latency {
    median_ms: f64,
    p99_ms: f64,
    /// As measured through the relay of that run.
    round_trip_ms: f64,
}

impl Latency {
    /// Reads the first object called `object` in a JSON report.
    fn read(report: &str, object: &str, round_trip_ms: f64) -> Result<Self, String> {
        let figures = after(report, object)?;
        let (median_ms, p99_ms) = (first_number(figures, "p50_ms")?, first_number(figures, "p99_ms")?);
        Ok(Self { median_ms, p99_ms, round_trip_ms })
    }
}

/// A row of the tables: its first cells, and for each round the latencies of [`SYSTEMS`].
struct Row {
    title: String,
    rounds: Vec<[Latency; 3]>,
}

/// Measures the settings, and prints their tables.
pub(super) fn compare(bench: &Bench, settings: &[Setting], rounds: u8) -> Result<(), String> {
    let mut rows: Vec<Row> = Vec::new();
    for round in 1..=rounds {
        for (setting, load) in settings.iter().flat_map(|it| it.loads.iter().map(move |load| (it, load))) {
            for (callers, latencies) in setting.measure(bench, load)? {
                let title = format!("{} ms | {} | {callers}", setting.round_trip_ms, setting.members);
                let [etcd, commit, receipt] = latencies.map(|latency| latency.median_ms);
                eprintln!(
                    "round {round} of {rounds}, {title}: etcd {etcd:.1}, committed {commit:.1}, \
                     with a receipt {receipt:.1} ms"
                );
                match rows.iter_mut().find(|row| row.title == title) {
                    Some(row) => row.rounds.push(latencies),
                    None => rows.push(Row { title, rounds: vec![latencies] }),
                }
            }
        }
    }
    println!("\nMedians of {rounds} rounds, with the lowest and the highest.");
    print_table("Median latency, as a multiple of etcd's", &rows, |it, etcd| it.median_ms / etcd.median_ms);
    print_table("Median latency, in round trips", &rows, |it, _| it.median_ms / it.round_trip_ms);
    print_table("Median latency, in ms", &rows, |it, _| it.median_ms);
    print_table("99th percentile, in ms", &rows, |it, _| it.p99_ms);
    let measured = |setting: &Setting| {
        let prefix = format!("{} ms | {} |", setting.round_trip_ms, setting.members);
        let runs =
            rows.iter().filter(|row| row.title.starts_with(&prefix)).flat_map(|row| row.rounds.concat());
        format!("{:.2}", Spread::of(runs.map(|it| it.round_trip_ms).collect()).median)
    };
    println!("\nMeasured round trips: {} ms.", settings.iter().map(measured).collect::<Vec<_>>().join(", "));
    Ok(())
}

fn print_table(title: &str, rows: &[Row], figure: fn(Latency, Latency) -> f64) {
    println!("\n{title}:\n\n| Round trip | Members | Callers | Library | {} |", SYSTEMS.join(" | "));
    println!("|---|---|---|---|---|---|---|");
    for row in rows {
        let [etcd, commit, receipt] = [0, 1, 2].map(|system| {
            Spread::of(row.rounds.iter().map(|round| figure(round[system], round[0])).collect())
        });
        println!("| {} | {etcd} | {commit} | {receipt} |", row.title);
    }
}

impl Setting {
    /// Runs a load on each system in turn, and returns the latencies for each of its rows.
    fn measure(&self, bench: &Bench, load: &Load) -> Result<Vec<(String, [Latency; 3])>, String> {
        let (round_trip, members) = (self.round_trip_ms.to_string(), self.members.to_string());
        let (theirs, their_round_trip_ms) = self.etcd(bench, load)?;
        let mut rows = Vec::new();
        for library in load.libraries.iter().copied().filter(|library| bench.has(*library)) {
            let options = ["--round-trip", &round_trip, "--members", &members, "--only", load.name];
            let ours = bench.muniment(Some(library), &options)?;
            let our_round_trip_ms = first_number(&ours, "measured_ms")?;
            for (callers, object) in load.rows {
                let our = |level: &str| {
                    Latency::read(
                        load_in(&ours, &format!("{}-{level}", load.name))?,
                        object,
                        our_round_trip_ms,
                    )
                };
                let etcd = Latency::read(&theirs, object, their_round_trip_ms)?;
                rows.push((format!("{callers} | {library:?}"), [etcd, our("commit")?, our("receipt")?]));
            }
        }
        Ok(rows)
    }

    /// Runs etcd with a relay before each peer port. Returns its report and the measured round trip in ms.
    fn etcd(&self, bench: &Bench, load: &Load) -> Result<(String, f64), String> {
        let round_trip = Duration::from_millis(self.round_trip_ms);
        let failed = |error| format!("the relay failed: {error}");
        let addresses = PEER_PORTS.map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let (mut relays, mut options) = (Vec::new(), load.etcd.map(String::from).to_vec());
        for address in addresses.filter(|address| TcpListener::bind(address).is_ok()).take(self.members) {
            let relay = Relay::start(address, round_trip).map_err(failed)?;
            options.push(format!("-peer={address}={}", relay.address()));
            relays.push(relay);
        }
        if relays.len() < self.members {
            return Err(format!("etcd needs {} free ports in {PEER_PORTS:?}", self.members));
        }
        let measured = relay::measure_round_trip(round_trip).map_err(failed)?;
        Ok((bench.etcd(&options)?, measured.as_secs_f64() * 1e3))
    }
}

/// What follows the first string `name` in a JSON report.
fn after<'a>(report: &'a str, name: &str) -> Result<&'a str, String> {
    let found = report.split_once(&format!("\"{name}\"")).map(|(_, after)| after);
    found.ok_or_else(|| format!("no {name} in {report}"))
}

/// The part of Muniment's report that is about one load.
fn load_in<'a>(report: &'a str, name: &str) -> Result<&'a str, String> {
    let rest = after(report, name)?;
    Ok(rest.split_once("\"name\"").map_or(rest, |(own, _)| own))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_latency_is_read_from_its_own_load_and_member() {
        let report = r#"{"loads": [
            {"name": "a", "p50_ms": 1, "at_leader": {"p50_ms": 2, "p99_ms": 3}},
            {"name": "b", "at_leader": {"p50_ms": 4, "p99_ms": 5},
             "at_followers": {"p50_ms": 6, "p99_ms": 7}}]}"#;
        let read = |load, object| {
            Latency::read(load_in(report, load)?, object, 30.0).map(|it| [it.median_ms, it.p99_ms])
        };
        assert_eq!(read("a", "at_leader"), Ok([2.0, 3.0]));
        assert_eq!(read("b", "at_followers"), Ok([6.0, 7.0]));
        assert!(read("a", "at_followers").is_err());
    }
}
