//! The command line of `cargo xtask bench`.

use std::path::PathBuf;

use super::library::Library;

pub(crate) const USAGE: &str = "usage: cargo xtask bench [NAME...] [--rounds NUMBER] [--programs DIR] [--library NAME]...
       cargo xtask bench NAME [OPTIONS]

These compare Muniment with etcd, and print Markdown tables. They need Go and Java. Without a name, all five run.

  cities      three members with a round trip of 30 ms between them
  distances   the same with 5 ms, with 60 ms, and with five members
  loopback    three members with no delay; rewrites docs/etcd.svg
  filled      batches of the mix, in a new ledger and after ten million records; needs 40 GB of disk
  receipts    the time to make a receipt in a large ledger; Muniment alone, and once

  --rounds NUMBER   how often each system runs each load, 1 to 99 (default: 5)
  --programs DIR    use muniment, munimentd and examples/client_bench from there, instead of building them
  --library NAME    measure only go, rust or java (default: all three)

These run one at a time:

  clients     the Rust, Go and Java libraries under the same load
  outbox      one relay in each language, at a distance from its member
  links       the libraries at a distance and in a failover (try --help)
  gateway     the bridge's intake and check (try --help)
  large       rates, reads, restarts and memory with ten million records and with none (try --help)
  store       the follower, and the inbox and reports from its store (try --help)
  registry    members with millions of licences (try --help)";

/// Benchmarks that run one at a time.
const SINGLE: [&str; 7] = ["clients", "links", "gateway", "registry", "outbox", "large", "store"];

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Part {
    Cities,
    Distances,
    Loopback,
    Filled,
    Receipts,
}

const PARTS: [(&str, Part); 5] = [
    ("cities", Part::Cities),
    ("distances", Part::Distances),
    ("loopback", Part::Loopback),
    ("filled", Part::Filled),
    ("receipts", Part::Receipts),
];

#[derive(Debug, PartialEq)]
pub(crate) struct Options {
    pub(super) parts: Vec<Part>,
    pub(super) rounds: u8,
    pub(super) programs: Option<PathBuf>,
    pub(super) libraries: Vec<Library>,
}

impl Options {
    pub(crate) fn parse(arguments: &[&str]) -> Result<Self, String> {
        let mut options = Self { parts: Vec::new(), rounds: 5, programs: None, libraries: Vec::new() };
        let mut arguments = arguments.iter().copied();
        while let Some(argument) = arguments.next() {
            let mut value = || arguments.next().ok_or_else(|| format!("{argument} needs a value"));
            match argument {
                "--rounds" => {
                    let text = value()?;
                    let rounds = text.parse().ok().filter(|rounds| (1..=99).contains(rounds));
                    options.rounds = rounds.ok_or_else(|| format!("--rounds {text}: choose 1 to 99"))?;
                }
                "--programs" => options.programs = Some(value()?.into()),
                "--library" => {
                    let name = value()?;
                    let library =
                        Library::ALL.into_iter().find(|it| format!("{it:?}").eq_ignore_ascii_case(name));
                    options
                        .libraries
                        .push(library.ok_or_else(|| format!("--library {name}: choose go, rust or java"))?);
                }
                _ if SINGLE.contains(&argument) => {
                    return Err(format!("{argument} runs alone, and with no options but its own"));
                }
                _ => {
                    let part = PARTS.iter().find(|(name, _)| *name == argument);
                    options
                        .parts
                        .push(part.ok_or_else(|| format!("{argument} is no benchmark or option"))?.1);
                }
            }
        }
        if options.parts.is_empty() {
            options.parts = PARTS.map(|(_, part)| part).to_vec();
        }
        if options.libraries.is_empty() {
            options.libraries = Library::ALL.to_vec();
        }
        Ok(options)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cities_come_first_and_a_part_can_be_chosen() {
        let all = Options::parse(&[]).unwrap();
        assert_eq!((all.parts[0], all.parts.len(), all.rounds), (Part::Cities, 5, 5));
        let chosen = Options {
            parts: vec![Part::Loopback],
            rounds: 3,
            programs: Some("built".into()),
            libraries: vec![Library::Go],
        };
        assert_eq!(
            Options::parse(&["--rounds", "3", "loopback", "--programs", "built", "--library", "go"]),
            Ok(chosen)
        );
    }

    #[test]
    fn a_mistake_is_named() {
        for (arguments, error) in [
            (&["citys"][..], "citys is no benchmark or option"),
            (&["cities", "clients"], "clients runs alone, and with no options but its own"),
            (&["--rounds"], "--rounds needs a value"),
            (&["--rounds", "0"], "--rounds 0: choose 1 to 99"),
        ] {
            assert_eq!(Options::parse(arguments), Err(error.to_owned()));
        }
    }
}
