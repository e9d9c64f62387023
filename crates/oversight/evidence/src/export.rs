//! Exports a package from a running ledger.

mod background;
mod follow_up;
mod licences;
mod names;
mod related;
mod selection;
mod stamps;
mod titles;

use std::collections::BTreeSet;
use std::path::Path;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::{Answer, Client, LedgerRecord, QueryOptions};
use muniment_core::answer::file;
use muniment_core::receipt::Receipt;
use muniment_core::v1::Question;
use muniment_core::{BureauNumber, LeafIndex};
use muniment_io::UsageError;
use muniment_proto::header::Freshness;

use self::selection::Selection;
use self::stamps::Stamps;
use crate::package::entry::Entry;
use crate::package::writer::Writer;
use crate::{Authorities, Basis, Error, Package, Progress, Result, package};

const README: &str = include_str!("export/README.txt");
/// How many records or receipts are fetched at once.
const CONCURRENCY: usize = 64;

/// The records that a user wants.
#[derive(Debug)]
pub enum Wanted<'a> {
    /// The matches of a question, whose pages are not read yet. The answer is saved unless
    /// [`Options::freshness`] allows stale reads. The records that match only after correction are added.
    Answer(Box<Answer>, &'a [LedgerRecord]),
    /// These leaves.
    Leaves(&'a [LeafIndex]),
}

/// Which tokens a package may have.
#[derive(Clone, Copy, Debug)]
pub enum Tokens<'a> {
    /// Those that fit their note, whichever authority made them.
    Any,
    /// Only those that verify under these CAs.
    Under(&'a Authorities),
    /// Only opaque ones.
    Opaque,
}

/// How a package is exported.
#[derive(Clone, Copy)]
pub struct Options<'a> {
    /// The directory to create, or the zip file if the name ends with `.zip`.
    pub target: &'a Path,
    /// With stale reads, one node's copy is exported, and no quorum is needed.
    pub freshness: Freshness,
    /// The bureau whose anchors are used.
    pub stamps_by: BureauNumber,
    /// Which of its tokens are used.
    pub tokens: Tokens<'a>,
    /// Whether the records' receipts omit their handovers, as the others always do.
    pub short_receipts: bool,
    /// Called after each step.
    pub progress: &'a dyn Fn(Progress),
}

impl Options<'_> {
    fn is_stale(&self) -> bool {
        self.freshness != Freshness::Linearizable
    }

    /// Asks for the records that a package adds.
    async fn ask(&self, client: &Client, question: Question) -> Result<Answer> {
        let options =
            QueryOptions { question, freshness: self.freshness, unproven: self.is_stale(), page_size: None };
        Ok(Box::pin(client.query(options)).await?)
    }
}

/// Writes a package, verifies it, and returns it with warnings about what it lacks.
///
/// # Errors
/// If too many records are selected, a call fails, or the package cannot be written. No package is left.
pub async fn export(
    client: &Client,
    wanted: Wanted<'_>,
    options: &Options<'_>,
) -> Result<(Package, Vec<String>)> {
    let mut writer = Writer::create(options.target, client.trust().suite)?;

    let mut selection = Box::pin(select(client, wanted, &mut writer, options)).await?;
    let lacking = Box::pin(selection.add_background(client, options)).await?;
    let left_out = Box::pin(selection.add_related(client, options)).await?;
    let (names, mut warnings) = Box::pin(names::collect(client, options, &selection)).await?;

    let leaves = selection.leaves();
    let stamps = match selection.since {
        Some(since) => Box::pin(Stamps::collect(client, options, (&leaves, since), &mut writer)).await?,
        None => Stamps::default(),
    };

    // It is read last, so that it has the epoch of every checkpoint.
    let mut roster = client.roster_with(options.freshness).await?;
    roster.drop_open_invitations(None);

    // The roster proves the member lists. Scripts may take a record's receipt out of its package, so that one
    // keeps its handovers. It does not on a ledger that has outgrown the verifiers of those scripts.
    let keeps_handovers = !options.short_receipts && !roster.has_long_list();
    let fetch = async |leaf: LeafIndex| {
        let checkpoint = stamps
            .covering(leaf)
            .ok_or_else(|| Error::Incomplete(format!("no cosigned checkpoint covers leaf {leaf}")))?;
        let text = Box::pin(client.receipt_under(leaf, checkpoint, &roster)).await?.text;
        let mut receipt = Receipt::decode(&text).map_err(Error::incomplete)?;

        if !keeps_handovers || !selection.leaves.contains_key(&leaf) {
            receipt.handovers.clear();
        }
        if selection.stubs_only.contains(&leaf) {
            withhold_body(client, &mut receipt)?;
        }
        Ok::<_, Error>((leaf, receipt.encode()))
    };

    // Names get no stamps of their own, which would be the ledger's oldest.
    let leaves: BTreeSet<LeafIndex> = names.into_iter().chain(leaves).collect();
    let mut receipts = stream::iter(leaves.iter().copied()).map(fetch).buffered(CONCURRENCY).enumerate();
    while let Some((done, receipt)) = receipts.next().await {
        (options.progress)(Progress { phase: "fetching receipts", done, total: leaves.len() });
        let (leaf, text) = receipt?;
        writer.write(Entry::Receipt(leaf), &text)?;
    }

    package::roster::write(&mut writer, &roster)?;
    writer.write(Entry::Readme, README.as_bytes())?;

    let authorities = if let Tokens::Under(authorities) = options.tokens { Some(authorities) } else { None };
    let trust = client.current_trust();
    let package = Package::verify(&writer.close()?, Basis::Trust(&trust), authorities, options.progress)
        .map_err(|fault| fault.in_file("the exported package does not verify"))?;
    writer.finish()?;

    warnings.extend(lacking.into_iter().chain(left_out).chain(stamps.warnings()));
    Ok((package, warnings))
}

/// Makes a receipt prove only its stub.
fn withhold_body(client: &Client, receipt: &mut Receipt) -> Result<()> {
    let trust = client.trust();
    let checked = receipt.leaf.check(trust.suite, &trust.ledger_id).map_err(Error::incomplete)?;
    receipt.leaf.withhold(&checked);
    Ok(())
}

/// Reads the wanted records, and saves their answer if they have one.
async fn select(
    client: &Client,
    wanted: Wanted<'_>,
    writer: &mut Writer,
    options: &Options<'_>,
) -> Result<Selection> {
    let mut selection = Selection::default();
    let mut done = 0;
    let mut add = |found: &LedgerRecord| {
        done += 1;
        (options.progress)(Progress { phase: "reading records", done, total: 0 });
        selection.select(found)
    };

    let corrected = if let Wanted::Answer(_, corrected) = wanted { corrected } else { &[] };
    match wanted {
        Wanted::Answer(mut answer, _) if options.is_stale() => {
            while let Some(page) = answer.next_page().await? {
                page.records.iter().try_for_each(&mut add)?;
            }
            if selection.since.is_none() {
                return Err(
                    UsageError("no record matches, and only a quorum can prove that".to_owned()).into()
                );
            }
        }
        Wanted::Answer(mut answer, _) => {
            writer.append(Entry::Answer, file::head_lines(&answer.head().await?).as_bytes())?;
            while let Some(page) = answer.next_page().await? {
                page.records.iter().try_for_each(&mut add)?;
                writer.append(Entry::Answer, file::page_line(&page.evidence).as_bytes())?;
            }
            writer.list(Entry::Answer)?;
        }
        Wanted::Leaves(leaves) => {
            let get = |leaf: &LeafIndex| Box::pin(client.get_with_expired(*leaf, options.freshness));
            let mut records = stream::iter(leaves).map(get).buffered(CONCURRENCY);
            while let Some(found) = records.try_next().await? {
                add(&found)?;
            }
        }
    }

    selection.add_corrected(corrected);
    Ok(selection)
}
