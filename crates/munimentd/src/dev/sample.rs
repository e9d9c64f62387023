//! `munimentd dev --sample`: a month of synthetic traffic.

use std::io::{self, Write as _};
use std::path::Path;

use anyhow::Context as _;
use muniment_core::tag::{TagKey, TagKeys, Year};
use muniment_core::trust::TrustFile;
use muniment_core::{BureauNumber, LeafIndex};
use muniment_io::tag_keys;
use muniment_raft::{Environment as _, Handle, SystemEnvironment};
use muniment_synthetic::generator::{Sample, Submission};

use super::auditor;
use super::bureau::Bureau;
use super::submit::submit;

/// The bureaus take turns after this many records, so that leaves are roughly in order of time.
const CHUNK_RECORDS: usize = 200;

/// Whether the ledger is empty. Synthetic records are never mixed into a ledger that has others.
pub(super) async fn may_fill(members: &[&Handle<SystemEnvironment>]) -> anyhow::Result<bool> {
    let size = members.first().context("a member")?.read_index().await?.size;
    if size.0 > 0 {
        writeln!(io::stderr(), "The ledger already has {size} records, so no sample is added.")?;
    }
    Ok(size.0 == 0)
}

/// Submits each record through its bureau's member. `members` are the nodes of `bureaus`.
pub(super) async fn fill(members: &[&Handle<SystemEnvironment>], bureaus: &[Bureau]) -> anyhow::Result<()> {
    let ledger = TrustFile::of_founding(members.first().context("a member")?.roster().founding());
    let keys =
        bureaus.iter().zip(1..).map(|(bureau, number)| keys(&bureau.dir.join("tag-keys"), &ledger, number));
    let keys = keys.collect::<anyhow::Result<Vec<_>>>()?;

    let append = async |submissions: Vec<Submission>| {
        let mut leaves = vec![LeafIndex(0); submissions.len()];
        for (chunk, leaves) in submissions.chunks(CHUNK_RECORDS).zip(leaves.chunks_mut(CHUNK_RECORDS)) {
            for (member, bureau) in members.iter().zip(1..) {
                let own =
                    chunk.iter().zip(&mut *leaves).filter(|(submission, _)| submission.bureau.0 == bureau);
                let (records, slots): (Vec<_>, Vec<_>) =
                    own.map(|(submission, leaf)| (submission.record.clone(), leaf)).unzip();
                if !records.is_empty() {
                    for (slot, leaf) in slots.into_iter().zip(submit(member, &records).await?) {
                        *slot = leaf;
                    }
                }
            }
        }
        anyhow::Ok(leaves)
    };

    for (bureau, number) in bureaus.iter().zip(1..) {
        let name = format!("{} Data Bureau", bureau.city.name);
        auditor::update(members, BureauNumber(number), |entry| entry.name.clone_from(&name)).await?;
    }

    let cities: Vec<&str> = bureaus.iter().map(|bureau| bureau.city.name).collect();
    let sample =
        Sample::new(ledger.ledger_id, &cities, SystemEnvironment.now()).context("the bureaus' cities")?;
    sample.fill(&keys, || SystemEnvironment.now(), append).await
}

/// Creates a bureau's tag keys for last year, this year and the next. Existing key files are used.
fn keys(dir: &Path, ledger: &TrustFile, bureau: u32) -> anyhow::Result<TagKeys> {
    let this = Year::of(SystemEnvironment.now()).context("the clock's year")?.get();
    let mut keys = TagKeys::new(&ledger.origin, ledger.suite, BureauNumber(bureau));
    for year in (this - 1..=this + 1).filter_map(Year::new) {
        let mut random = [0; 32];
        getrandom::fill(&mut random).context("generate a key")?;
        tag_keys::add(dir, &mut keys, year, &TagKey::new(random))?;
    }
    tag_keys::write_index(dir, &keys)?;
    Ok(keys)
}
