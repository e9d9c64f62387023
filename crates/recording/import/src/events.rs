//! What a log's import remembers of each record in the ledger.

use std::io;

use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::v1::Stream;
use muniment_core::v1::record::Body;
use muniment_log_parser::event;

use crate::key::ImportKey;
use crate::origin::{Origin, written};
use crate::tally::Tally;

/// How often each event is in the ledger, the file positions of rows without IDs, and each stream's next
/// sequence number.
pub(crate) type Events = Tally<1>;

/// Counts a record's event, and adds markers for its row's position and for each person that it tags.
pub(crate) fn add(key: &ImportKey, found: LedgerRecord, events: &mut Events) -> io::Result<()> {
    let Some(mut record) = found.record else { return Ok(()) };
    if let Some(position) = record.stream.take() {
        raise_stream_end(key, &position, events)?;
    }

    // Licences have their own table, and a registry would add gigabytes to this one.
    if matches!(record.body, Some(Body::LicenceIssued(_))) {
        return Ok(());
    }

    let has_id = event::has_id(&mut record);
    let (event, cited) = key.event(&mut record);
    if let Content::Open { blind, .. } = &found.content {
        let origin = Origin::read(blind, key, &cited);
        if !has_id || origin.was_corrected() || origin == Origin::with_id(origin.row) {
            origin.record_in(events)?;
            events.set(&written(origin.row, &event), [1])?;
        }
    }
    if has_id {
        key.persons(&event, &record).iter().try_for_each(|person| events.set(person, [1]))?;
    }

    let [count] = events.get(&event)?;
    events.set(&event, [count.saturating_add(1)])
}

/// Raises a stream's next sequence number to beyond this position.
fn raise_stream_end(key: &ImportKey, position: &Stream, events: &mut Events) -> io::Result<()> {
    let name = key.name(b"next", position.id.as_bytes());
    let [before] = events.get(&name)?;
    let next = u32::try_from(position.sequence.saturating_add(1)).unwrap_or(u32::MAX);

    events.set(&name, [before.max(next)])
}
