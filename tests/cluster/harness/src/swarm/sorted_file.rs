//! The simulation's storage engine: one sorted file on the simulated disk, which each ingestion replaces.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use muniment_core::Suite;
use muniment_core::reader::Reader;
use muniment_object_store::{Engine, Table, TableSnapshot};
use muniment_state_machine::state::store::Visit;
use muniment_storage::disk::Disk;
use parking_lot::Mutex;

use crate::swarm::machine::Machine;

type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

/// Its reads fail when its machine says so.
#[derive(Debug)]
pub(crate) struct SortedFile(pub(crate) Arc<Machine>);

struct OpenFile {
    machine: Arc<Machine>,
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    rows: Mutex<Arc<Rows>>,
    /// The size of `rows`, which every read of a node's status asks for.
    bytes: AtomicU64,
}

struct Snapshot(Arc<Machine>, Arc<Rows>);

impl Engine for SortedFile {
    fn open(&self, disk: &Arc<dyn Disk>, dir: &Path) -> io::Result<Box<dyn Table>> {
        let rows = match disk.open(&dir.join("rows")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Rows::new(),
            file => {
                let file = file?;
                let mut bytes = vec![0; usize::try_from(file.len()?).map_err(io::Error::other)?];
                file.read_at(&mut bytes, 0)?;
                decode(&bytes).ok_or_else(|| io::Error::other("the sorted file is damaged"))?
            }
        };
        let (machine, disk) = (Arc::clone(&self.0), Arc::clone(disk));
        let bytes = AtomicU64::new(size(&rows));
        Ok(Box::new(OpenFile { machine, disk, dir: dir.to_owned(), rows: Mutex::new(rows.into()), bytes }))
    }

    fn read_threads(&self) -> usize {
        1
    }
}

/// The file has a block for each key and value, and then their hash.
fn decode(bytes: &[u8]) -> Option<Rows> {
    let (content, _) =
        bytes.split_last_chunk().filter(|(content, hash)| Suite::Blake3.hash(&[content]).0 == **hash)?;
    let (mut reader, mut rows) = (Reader::new(content), Rows::new());
    while reader.left() > 0 {
        rows.insert(reader.block().ok()?.to_vec(), reader.block().ok()?.to_vec());
    }
    Some(rows)
}

fn size(rows: &Rows) -> u64 {
    rows.iter().map(|(key, value)| (key.len() + value.len()) as u64).sum()
}

impl Table for OpenFile {
    fn ingest(&self, added: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>) -> io::Result<()> {
        let (mut rows, mut bytes) = (Rows::clone(&self.rows.lock()), Vec::new());
        rows.extend(added);
        for block in rows.iter().flat_map(|(key, value)| [key, value]) {
            bytes.extend_from_slice(&u32::try_from(block.len()).map_err(io::Error::other)?.to_be_bytes());
            bytes.extend_from_slice(block);
        }
        bytes.extend_from_slice(&Suite::Blake3.hash(&[&bytes]).0);
        let temporary = self.dir.join("rows.tmp");
        let file = self.disk.create(&temporary)?;
        file.write_at(&bytes, 0)?;
        file.sync_data()?;
        self.disk.rename(&temporary, &self.dir.join("rows"))?;
        self.disk.sync_dir(&self.dir)?;
        self.bytes.store(size(&rows), Ordering::Relaxed);
        *self.rows.lock() = rows.into();
        Ok(())
    }

    fn snapshot(&self) -> Box<dyn TableSnapshot> {
        Box::new(Snapshot(Arc::clone(&self.machine), Arc::clone(&self.rows.lock())))
    }

    fn disk_bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}

impl TableSnapshot for Snapshot {
    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        self.0.read_object_store().map(|()| self.1.get(key).cloned())
    }

    fn scan(&self, prefix: &[u8], visit: Visit<'_>) -> io::Result<()> {
        let mut rows = self.1.range(prefix.to_vec()..).take_while(|(key, _)| key.starts_with(prefix));
        self.0.read_object_store().map(|()| _ = rows.all(|(key, value)| visit(key, value)))
    }
}
