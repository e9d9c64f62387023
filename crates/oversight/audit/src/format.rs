//! The content of the state's file: a title line, a line of JSON, a state dump, and the SHA-256 of all that.
//!
//! A dump omits a member list or rules version that has been decided but has not begun, so the JSON holds them.

#[cfg(test)]
mod tests;

use std::io::{self, BufRead as _, BufReader, Read, Seek, SeekFrom, Write};

use muniment_core::members::MemberList;
use muniment_core::roster::Roster;
use muniment_core::tree::Frontier;
use muniment_core::{Hash, RulesVersion, Tree};
use muniment_object_store::StateDir;
use muniment_state_machine::replay::{Replay, Upcoming};
use ring::digest::{Context, SHA256, SHA256_OUTPUT_LEN};
use serde::{Deserialize, Serialize};

use crate::{Error, Progress, Result, Saved};

const TITLE: &[u8] = b"muniment/v1/audit-state\n";

#[derive(Serialize, Deserialize)]
struct Header {
    peaks: Vec<[u8; 32]>,
    next_members: Option<Vec<u8>>,
    next_rules: Option<u8>,
    progress: Progress,
}

/// Writes the parts of a [`Saved`].
pub fn write(
    mut file: impl Write,
    roster: &Roster,
    tree: &Frontier,
    replay: &Replay,
    progress: &Progress,
) -> Result<()> {
    let upcoming = replay.upcoming();
    let header = Header {
        peaks: tree.peaks().iter().map(|peak| peak.0).collect(),
        next_members: upcoming.members.as_ref().map(MemberList::encode),
        next_rules: upcoming.rules.map(|rules| rules.0),
        progress: progress.clone(),
    };

    let mut checksum = Context::new(&SHA256);
    let mut write = |bytes: &[u8]| {
        checksum.update(bytes);
        Result::<()>::Ok(file.write_all(bytes)?)
    };

    write(TITLE)?;
    write(&serde_json::to_vec(&header).map_err(Error::failed)?)?;
    write(b"\n")?;
    replay.view().dump(&roster.founding().ledger_id(), &mut write)?;

    Ok(file.write_all(checksum.finish().as_ref())?)
}

/// Checks the checksum, and only then decodes the file. A large state moves to a new store in `objects`.
pub fn read(mut file: impl Read + Seek, roster: &Roster, objects: &StateDir) -> Result<Saved> {
    let length = file.seek(SeekFrom::End(0))?.saturating_sub(SHA256_OUTPUT_LEN as u64);
    file.rewind()?;
    if !has_checksum_after(&mut file, length)? {
        return Err(Error::failed("it is damaged"));
    }

    file.rewind()?;
    let mut content = BufReader::new(file.take(length));
    let mut next_line =
        || content.by_ref().split(b'\n').next().ok_or_else(|| Error::failed("it is truncated"));
    if next_line()?? != TITLE.trim_ascii_end() {
        return Err(Error::failed("it needs a newer release"));
    }
    let header: Header = serde_json::from_slice(&next_line()??).map_err(Error::failed)?;

    let ledger = objects.restore(roster.founding(), Some(content))?;
    let size = ledger.state().head().size;
    if !header.progress.is_possible_at(size) {
        return Err(Error::failed("its runs or its count of deviations are impossible"));
    }

    let peaks = header.peaks.into_iter().map(Hash).collect();
    let tree = Frontier::from_peaks(roster.founding().suite, Tree::Ledger, size, peaks);

    let upcoming = Upcoming {
        members: header.next_members.as_deref().map(MemberList::decode).transpose().map_err(Error::failed)?,
        rules: header.next_rules.map(RulesVersion),
    };
    let mut replay = Replay::resume(roster, ledger, upcoming);
    if header.progress.deleted.is_some() {
        replay.set_lacks_reports();
    }

    Ok(Saved {
        tree: tree.ok_or_else(|| Error::failed("its tree does not fit its size"))?,
        replay,
        progress: header.progress,
    })
}

fn has_checksum_after(file: &mut impl Read, length: u64) -> io::Result<bool> {
    let mut computed = Context::new(&SHA256);
    let mut content = BufReader::new(file.by_ref().take(length));
    while !content.fill_buf()?.is_empty() {
        computed.update(content.buffer());
        content.consume(content.buffer().len());
    }

    let mut stated = Vec::new();
    file.read_to_end(&mut stated)?;
    Ok(stated == computed.finish().as_ref())
}
