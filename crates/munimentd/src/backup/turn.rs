//! Which part `backup verify --part` checks.
//!
//! The turn passes on only when a part is intact. A calendar would skip the parts of missed nights, and would
//! let the job succeed again on the day after it found damage.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::Context as _;
use muniment_storage::fsck::Part;

use crate::setup;

/// The file in a backup that names the last part found intact.
const VERIFIED: &str = "VERIFIED";

/// The value of `--part`.
#[derive(Clone, Copy, Debug)]
pub(super) enum Turn {
    Given(Part),
    Next { first: Part },
}

impl Turn {
    pub(super) fn parse(text: &str) -> Result<Self, &'static str> {
        let turn = match text.strip_prefix("next/") {
            Some(count) => parse_part(&format!("1/{count}")).map(|first| Self::Next { first }),
            None => parse_part(text).map(Self::Given),
        };

        turn.ok_or("use N/COUNT or next/COUNT, such as 3/28, with N from 1 to COUNT")
    }

    /// A new round begins if the backup names no earlier part of the same count.
    pub(super) fn part(self, backup: &Path) -> anyhow::Result<Part> {
        let first = match self {
            Self::Given(part) => return Ok(part),
            Self::Next { first } => first,
        };

        let file = backup.join(VERIFIED);
        if !file.is_file() {
            return Ok(first);
        }

        let text = match fs::read_to_string(&file) {
            Err(error) if error.kind() == ErrorKind::InvalidData => return Ok(first),
            read => read.with_context(|| format!("cannot read {}; you may delete it", file.display()))?,
        };
        let last = parse_part(text.trim()).filter(|last| last.count() == first.count());

        Ok(last.map_or(first, Part::following))
    }

    pub(super) fn record_intact(self, backup: &Path, part: Part) -> anyhow::Result<()> {
        match self {
            Self::Given(_) => Ok(()),
            Self::Next { .. } => setup::write(&backup.join(VERIFIED), format!("{part}\n")).context(
                "`--part next` must write to the backup; for a read-only one, give the part's number",
            ),
        }
    }
}

fn parse_part(text: &str) -> Option<Part> {
    let (number, count) = text.split_once('/')?;

    Part::new(number.parse().ok()?, count.parse().ok()?)
}
