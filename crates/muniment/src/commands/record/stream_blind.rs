//! The blind of a record that has a stream (`docs/clients/README.md`, "Streams").
//!
//! The ledger compares the digest of blind and bytes. With a random blind, a record that is submitted again
//! would count as other content, and be appended twice.

use std::io::ErrorKind;

use muniment_client::contexts::resolve;
use muniment_client::{Client, Prepared};
use muniment_core::{Blind, v1};
use muniment_io::{UsageError, console};
use ring::hmac;

use crate::cli::Connection;
use crate::contexts::Chosen;

const KEY_BYTES: usize = 32;

/// Prepares a record. If it has a stream, its blind is derived from the context's stream key.
pub(super) fn prepare(
    connection: &Connection,
    client: &Client,
    record: v1::Record,
) -> anyhow::Result<Prepared> {
    if record.stream.is_none() { Ok(client.prepare(record)?) } else { repeatable(connection, client, record) }
}

/// Prepares a record so that it has the same digest each time, if the context has a stream key.
pub(super) fn repeatable(
    connection: &Connection,
    client: &Client,
    record: v1::Record,
) -> anyhow::Result<Prepared> {
    let random = client.prepare(record.clone())?;
    let Some(key) = stream_key(connection)? else {
        console::note(
            "this context has no stream key, so submitting the record again would append it twice; set one with \
             `muniment context set --stream-key`",
        )?;
        return Ok(random);
    };
    Ok(client.prepare_with(record, blind(&key, &random.record.bytes))?)
}

/// `None` if the context names no key, and there is none beside the certificate's.
fn stream_key(connection: &Connection) -> anyhow::Result<Option<Vec<u8>>> {
    let Chosen { file, context, .. } = Chosen::read(connection)?;
    let default = context.key.with_file_name("stream.key");
    let path = resolve(&file, context.stream_key.as_ref().unwrap_or(&default));

    let invalid =
        |why: String| UsageError(format!("cannot use the stream key {}: {why}", path.display())).into();

    match muniment_io::read_small(&path, KEY_BYTES) {
        Ok(key) if key.len() == KEY_BYTES => Ok(Some(key)),
        Ok(key) => Err(invalid(format!("it has {} bytes instead of {KEY_BYTES}", key.len()))),
        Err(error) if error.kind() == ErrorKind::NotFound && context.stream_key.is_none() => Ok(None),
        Err(error) => Err(invalid(error.to_string())),
    }
}

fn blind(key: &[u8], record: &[u8]) -> Blind {
    let tag = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, key),
        &[b"muniment/v1/stream-blind\0", record].concat(),
    );
    Blind(std::array::from_fn(|at| tag.as_ref()[at]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_blind_is_that_of_the_client_libraries() {
        let expected = crate::commands::record::hex("14cd568946b0c489764af7b76b58d518");
        assert_eq!(Some(blind(&[1; 32], b"record").0), expected);
    }
}
