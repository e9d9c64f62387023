//! Finds the time stamps that cover a package's leaves.
//!
//! The ledger accepts any bytes as an anchor, so each is checked here, and a bad one is only skipped. Tokens
//! are taken in the order of their records. An old checkpoint that is stamped late therefore cannot displace
//! an earlier stamp.

use std::collections::BTreeMap;

use muniment_client::{Answer, Class, Client, LedgerRecord};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::trust::TrustFile;
use muniment_core::v1::Question;
use muniment_core::v1::anchor::Anchored;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex, TreeSize, UnixMillis};
use muniment_io::now;
use muniment_proto::record_filter::RecordName;
use muniment_reader::reads::{from_day_of, of_kinds};

use super::{Options, Tokens};
use crate::anchor::{OPAQUE_SYSTEM, cosigned};
use crate::package::entry::Entry;
use crate::package::writer::Writer;
use crate::token::check_opaque;
use crate::{Fault, Progress, Result, Token};

/// The checkpoints under which receipts are made, and what was left out.
#[derive(Debug, Default)]
pub(super) struct Stamps {
    /// Ascending by size. The last covers every leaf, and may have no stamp.
    checkpoints: Vec<Checkpoint>,
    /// The number of tokens that claim to cover a leaf but cannot be used, and why the first cannot.
    skipped: Option<(usize, String)>,
    withheld: usize,
}

impl Stamps {
    /// Writes the stamps that cover the ascending `leaves`, the first of which was accepted at `since`.
    pub(super) async fn collect(
        client: &Client,
        options: &Options<'_>,
        (leaves, since): (&[LeafIndex], UnixMillis),
        writer: &mut Writer,
    ) -> Result<Self> {
        let mut anchors = ask(client, options, since).await?;
        let mut stamps = Self::default();
        let mut left = leaves;
        let mut sizes: BTreeMap<u64, TreeSize> = BTreeMap::new();

        while !left.is_empty()
            && let Some(page) = anchors.next_page().await?
        {
            for found in &page.records {
                let Some(next) = left.first() else { break };
                stamps.withheld += usize::from(found.is_withheld());
                sizes.extend(size_of_note(found).map(|size| (found.leaf.0, size)));

                let references = found.record.iter().flat_map(|record| &record.references);
                let note = references.rev().find(|leaf| sizes.get(leaf).is_some_and(|size| size.0 > next.0));
                let Some(note) = note.map(|leaf| LeafIndex(*leaf)) else { continue };

                if let Some(size) = Box::pin(stamps.try_token(client, options, found, note, writer)).await? {
                    left = &left[left.partition_point(|leaf| leaf.0 < size.0)..];
                    let (done, total) = (leaves.len() - left.len(), leaves.len());
                    (options.progress)(Progress { phase: "finding time stamps", done, total });
                }
            }
        }

        let mut latest = anchors.verified().checkpoint().checkpoint.clone();
        latest.sort_lines();
        stamps.checkpoints.push(latest);
        Ok(stamps)
    }

    /// The checkpoint for a leaf's receipt.
    pub(super) fn covering(&self, leaf: LeafIndex) -> Option<&Checkpoint> {
        self.checkpoints.get(self.checkpoints.partition_point(|checkpoint| checkpoint.body.size.0 <= leaf.0))
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let skipped = self.skipped.iter().map(|(count, first)| {
            format!("anchors that cannot be used as time stamps were skipped: {count}. The first is {first}")
        });
        let withheld = (self.withheld > 0).then(|| {
            format!("anchors that you may not read were skipped: {}. They are confidential", self.withheld)
        });
        skipped.chain(withheld).collect()
    }

    /// Adds `found` if it is a usable token for the note at `note_leaf`, and returns that note's size.
    async fn try_token(
        &mut self,
        client: &Client,
        options: &Options<'_>,
        found: &LedgerRecord,
        note_leaf: LeafIndex,
        writer: &mut Writer,
    ) -> Result<Option<TreeSize>> {
        let Some(Anchored::TimestampToken(token)) = anchored(found) else { return Ok(None) };
        let actor = found.record.as_ref().and_then(|record| record.actor.as_ref());
        let is_opaque = actor.is_some_and(|actor| actor.system == OPAQUE_SYSTEM);
        match (options.tokens, is_opaque) {
            (Tokens::Opaque, false) => return Ok(None),
            // It must not displace a token that the recipient can verify.
            (Tokens::Any, true) => {
                let why = "it is opaque: export with --tsa-ca to try verifying it, or else with --opaque";
                return Ok(self.skip(found, &Fault::undecidable(why)));
            }
            _ => {}
        }

        let record = client.get(RecordName::Leaf(note_leaf), options.freshness).await?;
        let Some(Anchored::Checkpoint(note)) = anchored(&record) else {
            return Ok(self.skip(found, &Fault::undecidable("a member withheld its note")));
        };
        let (token, checkpoint) = match usable(token, note, options.tokens, &client.current_trust()) {
            Ok(checked) => checked,
            Err(fault) => return Ok(self.skip(found, &fault)),
        };

        match client.confirm_checkpoint(&checkpoint).await {
            Err(error) if error.class() == Class::Tampered => {
                return Ok(self.skip(found, &Fault::tampered(error)));
            }
            confirmed => confirmed?,
        }

        let size = checkpoint.body.size;
        writer.write(Entry::Note(size), note)?;
        let is_opaque = matches!(options.tokens, Tokens::Opaque);
        writer.write(if is_opaque { Entry::Opaque(size) } else { Entry::Token(size) }, token)?;
        self.checkpoints.push(checkpoint);
        Ok(Some(size))
    }

    fn skip(&mut self, found: &LedgerRecord, fault: &Fault) -> Option<TreeSize> {
        self.skipped.get_or_insert_with(|| (0, format!("leaf {}: {fault}", found.leaf))).0 += 1;
        None
    }
}

/// Checks a recorded token, and returns what a package stores of it, with its checkpoint.
fn usable<'a>(
    token: &'a [u8],
    note: &[u8],
    wanted: Tokens<'_>,
    trust: &TrustFile,
) -> Result<(&'a [u8], Checkpoint), Fault> {
    let parsed = Token::parse(token);
    let checked = parsed.as_ref().map_err(Fault::clone);
    let bytes = match wanted {
        Tokens::Opaque => check_opaque(token, note).map(|()| token),
        Tokens::Under(known) => checked.and_then(|token| token.verify(note, known).map(|_| token.bytes())),
        Tokens::Any => checked.and_then(|token| token.check(note).map(|()| token.bytes())),
    };
    let bytes = bytes?;
    let valid = cosigned(note, trust)?;

    if let Ok(parsed) = &parsed {
        parsed.check_is_after(&valid.cosigned)?;
        parsed.check_age(now(), u64::MAX)?;
    }
    Ok((bytes, valid.checkpoint))
}

/// Asks from the start of a day, because an exact time would tell members which record is exported.
async fn ask(client: &Client, options: &Options<'_>, since: UnixMillis) -> Result<Answer> {
    let question = Question {
        submitters: vec![options.stamps_by.0],
        accepted: from_day_of(since),
        ..of_kinds(&[Kind::Anchor])
    };
    options.ask(client, question).await
}

fn anchored(found: &LedgerRecord) -> Option<&Anchored> {
    match found.record.as_ref()?.body.as_ref()? {
        Body::Anchor(anchor) => anchor.anchored.as_ref(),
        _ => None,
    }
}

/// The size that an anchored note claims. A checkpoint of this ledger cannot cover its own record.
fn size_of_note(found: &LedgerRecord) -> Option<TreeSize> {
    let Anchored::Checkpoint(note) = anchored(found)? else { return None };
    Some(Checkpoint::parse(note).ok()?.body.size).filter(|size| size.0 <= found.leaf.0)
}
