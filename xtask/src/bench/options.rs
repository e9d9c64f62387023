//! The command line of `cargo xtask bench`.

use std::path::PathBuf;

pub(crate) const USAGE: &str = "usage: cargo xtask bench [PART...] [--rounds NUMBER] [--programs DIR]

Compares Muniment with etcd, and prints Markdown tables. Needs Go. Without a part, it runs all, in this order:

  cities      three members with a round trip of 30 ms between them
  distances   the same with 5 ms, with 60 ms, and with five members
  loopback    three members with no delay; rewrites docs/etcd.svg
  receipts    the time to make a receipt in a large ledger; Muniment alone, and once

  --rounds NUMBER   how often each system runs each load, 1 to 99 (default: 5)
  --programs DIR    use muniment and munimentd from this directory, instead of a release build";

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Part {
    Cities,
    Distances,
    Loopback,
    Receipts,
}

const PARTS: [(&str, Part); 4] = [
    ("cities", Part::Cities),
    ("distances", Part::Distances),
    ("loopback", Part::Loopback),
    ("receipts", Part::Receipts),
];

#[derive(Debug, PartialEq)]
pub(crate) struct Options {
    pub(super) parts: Vec<Part>,
    pub(super) rounds: u8,
    pub(super) programs: Option<PathBuf>,
}

impl Options {
    pub(crate) fn parse(arguments: &[&str]) -> Result<Self, String> {
        let mut options = Self { parts: Vec::new(), rounds: 5, programs: None };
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
                _ => {
                    let part = PARTS.iter().find(|(name, _)| *name == argument);
                    options.parts.push(part.ok_or_else(|| format!("{argument} is no part or option"))?.1);
                }
            }
        }
        if options.parts.is_empty() {
            options.parts = PARTS.map(|(_, part)| part).to_vec();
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
        assert_eq!((all.parts[0], all.parts.len(), all.rounds), (Part::Cities, 4, 5));
        let chosen = Options { parts: vec![Part::Loopback], rounds: 3, programs: Some("built".into()) };
        assert_eq!(Options::parse(&["--rounds", "3", "loopback", "--programs", "built"]), Ok(chosen));
    }

    #[test]
    fn a_mistake_is_named() {
        for (arguments, error) in [
            (&["citys"][..], "citys is no part or option"),
            (&["--rounds"], "--rounds needs a value"),
            (&["--rounds", "0"], "--rounds 0: choose 1 to 99"),
        ] {
            assert_eq!(Options::parse(arguments), Err(error.to_owned()));
        }
    }
}
