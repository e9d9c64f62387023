//! Persons' identifiers on stdin. Arguments would show in the process list and the shell's history.

use std::ffi::OsString;
use std::io::{self, BufRead as _, IsTerminal as _, Read as _};

use anyhow::{Context as _, bail};
use clap::Args;
use muniment_client::tag::Person;
use muniment_io::{UsageError, console};

/// Several times the longest identifier, for its padding.
const LINE_BYTES_MAX: usize = 4_096;

#[derive(Debug, Args)]
pub(super) struct Input {
    /// Also take an identifier that looks damaged, to find what was tagged with it earlier.
    #[arg(long)]
    pub(super) exact: bool,
    /// Takes the arguments that clap would otherwise quote in an error.
    #[arg(hide = true)]
    misplaced: Vec<OsString>,
}

impl Input {
    pub(super) fn refuse_misplaced(&self) -> anyhow::Result<()> {
        if !self.misplaced.is_empty() {
            let what = "unexpected argument: identifiers are read from stdin, and `--help` lists the rest";
            bail!(UsageError(what.to_owned()));
        }
        Ok(())
    }

    /// One person for each line.
    pub(super) fn persons(&self) -> anyhow::Result<impl Iterator<Item = anyhow::Result<Person>>> {
        self.refuse_misplaced()?;
        if io::stdin().is_terminal() {
            console::note("type SCHEME:VALUE and Enter, and end with Ctrl-D")?;
        }
        Ok((1..).map_while(|number| read_line(number, self.exact).transpose()))
    }

    /// The only person.
    pub(super) fn person(&self) -> anyhow::Result<Person> {
        let mut persons = self.persons()?;
        match (persons.next().transpose()?, persons.next()) {
            (Some(person), None) => Ok(person),
            _ => Err(UsageError("stdin must have exactly one line: SCHEME:VALUE".to_owned()).into()),
        }
    }
}

fn read_line(number: u64, is_exact: bool) -> anyhow::Result<Option<Person>> {
    let mut line = Vec::new();
    io::stdin().lock().take(LINE_BYTES_MAX as u64 + 1).read_until(b'\n', &mut line).context("read stdin")?;

    let person = match str::from_utf8(&line) {
        Ok("") => return Ok(None),
        _ if line.len() > LINE_BYTES_MAX => Err("too long; give one identifier on each line".to_owned()),
        Ok(text) => {
            Person::parse(text).map_err(|error| error.to_string()).and_then(|person| match person.check() {
                Err(damage) if !is_exact => {
                    Err(format!("{damage}. To find what was tagged with it earlier, add --exact"))
                }
                _ => Ok(person),
            })
        }
        Err(_) => Err("not UTF-8; save it as UTF-8".to_owned()),
    };
    Ok(Some(person.map_err(|why| UsageError(format!("stdin, line {number}: {why}")))?))
}
