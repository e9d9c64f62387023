//! Records a checkpoint's note and its time stamp in the ledger.

use std::path::Path;

use muniment_client::Client;
use muniment_core::checkpoint::{Checkpoint, CosignedAt};
use muniment_core::trust::TrustFile;
use muniment_core::v1::anchor::Anchored;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Anchor, Record, Time};
use muniment_core::verify::{Outcome, ValidCheckpoint, verify_checkpoint};
use muniment_core::{LeafIndex, TreeSize};
use muniment_io::now;
use muniment_proto::submission::Level;

use crate::token::{ANCHOR_BYTES_MAX, check_opaque};
use crate::{Authorities, Error, Fault, Result, Stamp, Token};

const SYSTEM: &str = "system:muniment-anchor";
/// The actor of a token that its submitter declares opaque. Any other token that cannot be checked is junk.
pub(crate) const OPAQUE_SYSTEM: &str = "system:muniment-anchor-opaque";
/// A reply that is larger than any token is still read, so that the error can say what it is.
const FILE_BYTES_MAX: usize = 1024 * 1024;
/// How long after it was made a token may be recorded, for authorities that are reached by hand.
const AGE_MAX_MS: u64 = 7 * 86_400_000;

/// A time stamp that is in the ledger.
#[derive(Clone, Debug)]
pub struct Anchoring {
    /// The size of the stamped checkpoint.
    pub size: TreeSize,
    /// The leaf of the note's record.
    pub note: LeafIndex,
    /// The leaf of the token's record.
    pub token: LeafIndex,
    /// What the token proves; `None` if it is opaque.
    pub stamp: Option<Stamp>,
}

/// Verifies a note and an authority's reply, and submits both. Without `authorities`, the reply is recorded
/// as an opaque token.
///
/// # Errors
/// A [`Fault`] of either file, before anything is written; or a failed call. Running it again is harmless.
pub async fn anchor(
    client: &Client,
    note_file: &Path,
    reply_file: &Path,
    authorities: Option<&Authorities>,
) -> Result<Anchoring> {
    let read = |file: &Path| {
        muniment_io::read_small(file, FILE_BYTES_MAX)
            .map_err(|error| Fault::malformed(error).in_file(file.display()))
    };
    let note = read(note_file)?;
    let reply = read(reply_file)?;

    // This follows the handovers to the latest epoch.
    client.checkpoint(None).await?;
    let ValidCheckpoint { checkpoint, cosigned, .. } =
        cosigned(&note, &client.current_trust()).map_err(|fault| fault.in_file(note_file.display()))?;
    let (token, stamp) = token(&reply, (&note, &cosigned), authorities)
        .map_err(|fault| fault.in_file(reply_file.display()))?;
    client.confirm_checkpoint(&checkpoint).await?;

    let system = if stamp.is_some() { SYSTEM } else { OPAQUE_SYSTEM };
    let note = submit(client, SYSTEM, Anchored::Checkpoint(note), Vec::new()).await?;
    // A failure here leaves a note without a token, which readers skip.
    let token = submit(client, system, Anchored::TimestampToken(token), vec![note.0]).await?;
    Ok(Anchoring { size: checkpoint.body.size, note, token, stamp })
}

/// Reads a note with which a receipt of this ledger can end, byte for byte.
pub(crate) fn cosigned(note: &[u8], trust: &TrustFile) -> Result<ValidCheckpoint, Fault> {
    let malformed = |why: String| Fault::malformed(format_args!("{why}; use `muniment checkpoint save`"));
    let checkpoint = Checkpoint::parse(note).map_err(|error| malformed(error.to_string()))?;
    if !checkpoint.is_ordered() || checkpoint.to_note().as_bytes() != note {
        return Err(malformed("the note's signatures are not in the order of a receipt".to_owned()));
    }
    let valid = verify_checkpoint(checkpoint, &[], trust);
    valid.map_err(|failure| Fault::new(failure.outcome, failure.reason))
}

fn token(
    reply: &[u8],
    (note, cosigned): (&[u8], &CosignedAt),
    authorities: Option<&Authorities>,
) -> Result<(Vec<u8>, Option<Stamp>), Fault> {
    let parsed = Token::parse(reply);
    let (bytes, stamp) = if let Some(authorities) = authorities {
        let token = parsed.as_ref().map_err(Fault::clone)?;
        token.check(note).map_err(|fault| match fault.outcome {
            Outcome::Undecidable => {
                Fault::undecidable(format_args!("{fault}. To record it unverified, use --opaque"))
            }
            _ => fault,
        })?;
        (token.bytes(), Some(token.verify(note, authorities)?))
    } else {
        check_opaque(reply, note).map_err(|fault| match fault.outcome {
            Outcome::Undecidable => Fault::malformed(fault),
            _ => fault,
        })?;
        (reply, None)
    };

    if let Ok(token) = &parsed {
        token.check_age(now(), AGE_MAX_MS)?;
        token.check_is_after(cosigned)?;
    }
    if bytes.len() > ANCHOR_BYTES_MAX {
        return Err(Fault::malformed(format_args!(
            "the token has {} bytes, but a record holds only {ANCHOR_BYTES_MAX}: ask the authority for tokens \
             without revocation data and with fewer certificates, or use another",
            bytes.len()
        )));
    }
    Ok((bytes.to_vec(), stamp))
}

async fn submit(
    client: &Client,
    system: &str,
    anchored: Anchored,
    references: Vec<u64>,
) -> Result<LeafIndex> {
    let prepared = client.prepare(Record {
        actor: Some(Actor { system: system.to_owned(), ..Actor::default() }),
        occurred_at: Some(Time::at(now())),
        references,
        body: Some(Body::Anchor(Anchor { anchored: Some(anchored) })),
        ..Record::default()
    })?;
    let submitted = Box::pin(client.submit(&prepared, Level::Committed)).await?;
    let unnamed = || Error::incomplete("the member did not name the anchor's leaf: run the command again");
    Ok(submitted.place.ok_or_else(unnamed)?.leaf)
}
