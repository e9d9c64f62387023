//! Watermarks say up to which size the rows of digests and submissions are durable.
//!
//! The trees `watermarks-N` map a tree size to the root and the counts at that size.

use muniment_core::reader::Reader;
use muniment_core::{Hash, TreeSize};

use super::counts::Counts;
use super::database::{Database, DatabaseError};
use super::span::Layout;

const TREE_PREFIX: &str = "watermarks-";
/// Watermarks in one tree. Only the newest two trees are kept.
const TREE_WATERMARKS: u64 = 256;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Watermark {
    pub(super) size: TreeSize,
    pub(super) root: Hash,
    pub(super) counts: Counts,
}

impl Watermark {
    /// The newest watermark within a ledger's size. After a crash, a node can start below its last one.
    pub(super) fn newest(database: &Database, within: TreeSize) -> Result<Option<Self>, DatabaseError> {
        let mut trees = database.read(|db| Ok(db.tree_names()))?;
        trees.retain(|name| name.starts_with(TREE_PREFIX.as_bytes()));
        trees.sort_unstable();

        for tree in trees.iter().rev() {
            let found = database.read(|db| db.open_tree(tree)?.get_lt((within.0 + 1).to_be_bytes()))?;
            if let Some((key, value)) = found {
                let watermark = Self::decode(&key, &value);
                return watermark.map(Some).ok_or_else(|| database.fail("its watermark cannot be read"));
            }
        }

        if trees.is_empty() {
            Ok(None)
        } else {
            Err(database.fail("it covers more leaves than the ledger has"))
        }
    }

    fn decode(key: &[u8], value: &[u8]) -> Option<Self> {
        let size = u64::from_be_bytes(key.try_into().ok()?);
        let mut reader = Reader::new(value);
        let root = Hash(reader.array().ok()?);
        let mut counts = Counts::read(&mut reader).ok()?;
        // A watermark of 0.6.0 or earlier ends here.
        counts.anchored_at_ms = reader.u64().unwrap_or_default();

        let is_whole = reader.end().is_ok() && size > 0 && counts.total() == size;
        is_whole.then_some(Self { size: TreeSize(size), root, counts })
    }

    /// Flushes all rows, then writes the watermark, then flushes that.
    ///
    /// A crash in between leaves rows beyond the watermark, which the next start inserts again.
    pub(super) fn write(&self, database: &Database, layout: Layout) -> Result<(), DatabaseError> {
        database.flush()?;

        let tree_name = |number: u64| format!("{TREE_PREFIX}{number:08x}");
        let tree = (self.size.0 - 1) / u64::from(layout.block_leaves()) / TREE_WATERMARKS;
        if let Some(outdated) = tree.checked_sub(2) {
            database.write(|db| db.drop_tree(tree_name(outdated)))?;
        }

        let mut value = self.root.0.to_vec();
        self.counts.encode(&mut value);
        value.extend(self.counts.anchored_at_ms.to_be_bytes());
        database.insert(&tree_name(tree), &self.size.0.to_be_bytes(), &value)?;
        database.flush()
    }
}
