//! A licence's holders, from stdin. Arguments would show in the process list and the shell's history.

use std::io::{self, IsTerminal as _, Read as _};

use anyhow::{Context as _, bail};
use muniment_client::tag::Person;
use muniment_io::{UsageError, console};

/// Several times what the most holders of a licence need.
const BYTES_MAX: usize = 1 << 20;

/// One person for each line. Unlike a search, an issue never takes an identifier that looks damaged.
pub(super) fn read() -> anyhow::Result<Vec<Person>> {
    if io::stdin().is_terminal() {
        console::note("type each holder as SCHEME:VALUE and Enter, and end with Ctrl-D")?;
    }

    let mut bytes = Vec::new();
    io::stdin().take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes).context("read stdin")?;
    if bytes.len() > BYTES_MAX {
        bail!(UsageError("stdin is too long: give only this licence's holders".to_owned()));
    }
    let text =
        str::from_utf8(&bytes).map_err(|_| UsageError("stdin is not UTF-8: save it as UTF-8".to_owned()))?;

    let mut holders = Vec::new();
    for (line, number) in text.lines().zip(1..).filter(|(line, _)| !line.trim().is_empty()) {
        holders.push(person(line).map_err(|why| UsageError(format!("stdin, line {number}: {why}")))?);
    }
    Ok(holders)
}

fn person(line: &str) -> anyhow::Result<Person> {
    // Registries join holders in this way, and an import would find two where this has one.
    anyhow::ensure!(!line.contains('^'), "it has a `^`: give each joint holder a line");

    let person = Person::parse(line)?;
    person.check()?;
    Ok(person)
}
