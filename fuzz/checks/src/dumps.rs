//! A partial state dump, as a start combines it with its object store.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use muniment_core::founding::Founding;
use muniment_core::reader::Reader;
use muniment_core::{Hash, LogIndex, RaftTerm, Suite, TreeSize};
use muniment_object_store::{Engine, Resumed, SPILL_BYTES, StateDir, StateOptions, Table, TableSnapshot};
use muniment_state_machine::state::store::Visit;
use muniment_state_machine::{LedgerState, StoreFault};
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk;
use muniment_storage::ledger::{EntryPosition, RecoveryPoint};
use tempfile::TempDir;

use crate::Target;
use crate::fixtures::{self, read};
use crate::frames::{BLOCK, NEXT_FILE, expand, files, frame};

const FULL_DUMP: &str = "backup/evidence/world/000000000000027a-000000000000036b";
const DUMPS: &str = "state/1/dumps";
const BUCKETS: u16 = 4_096;
/// The offset of the log index in a dump's header, and that header's length.
const LOG_INDEX_AT: usize = 8 + 2 + 32 + 8;
const HEADER_BYTES: usize = LOG_INDEX_AT + 16 + 6 * 20;
/// The title and the ledger ID that begin a serialised state.
const TITLE_BYTES: usize = 18 + 32;
/// The store's number of ingestions, and the last entry that they reflect.
const INGESTIONS: u8 = 2;
const SPILLED_AT: u8 = 10;
const RECOVERY_POINT_AT: u8 = 200;

/// Values by bucket and key, as in a store.
type Objects = BTreeMap<Vec<u8>, Vec<u8>>;

/// An input begins with a byte each for the snapshot and the log index. Triples of an offset and a mask
/// follow, which change the dump before it gets its checksum. A rest of one or two bytes damages it.
///
/// Each further file is an object: its key in a block, and its value. The head and the member list have
/// defaults.
pub struct Dumps {
    /// It keeps the store open, since each opening flushes a directory.
    first: Option<Resumed>,
    stores: StateDir,
    dir: TempDir,
    founding: Founding,
    /// A release's full dump, and its objects.
    full: Vec<u8>,
    objects: Objects,
}

impl Target for Dumps {
    fn new() -> Self {
        let dir = fixtures::stored(&[FULL_DUMP, "backup/founding"]);
        let founding = Founding::decode(&read(dir.path().join("backup/founding"))).expect("it is valid");
        let full = read(dir.path().join(FULL_DUMP));
        // One object of each type suffices. A request's later contents would need its first.
        let all = objects_of(&full[HEADER_BYTES..]).into_iter().rev();
        let by_type = BTreeMap::from_iter(all.map(|object| (object.0[2], object)));
        let objects: Objects = by_type.into_values().collect();
        let mut rows = objects.clone();
        rows.retain(|key, _| is_stored(key));
        rows.insert(vec![0xff; 2], [INGESTIONS, SPILLED_AT].map(|it| u64::from(it).to_be_bytes()).concat());
        fs::create_dir_all(dir.path().join(DUMPS)).expect("the directory is writable");
        let options = StateOptions { engine: Arc::new(Fixed(Arc::new(rows))), spill_bytes: SPILL_BYTES };
        let stores = StateDir::new(Arc::new(FileDisk), dir.path(), options);
        let mut target = Self { first: None, stores, dir, founding, full, objects };
        let content = target.content(INGESTIONS, SPILLED_AT, std::iter::empty());
        target.first = target.resume(SPILLED_AT, &with_checksum(&content));
        assert!(target.first.is_some());
        target
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let released = self.objects.iter().map(|(key, value)| seed(INGESTIONS, &key[2..], value));
        // The types of later rules: a prefix, and the lengths of a key and a value that are all zeros.
        let later = [
            (0x1c, 4, 12),
            (0x1d, 20, 8),
            (0x1e, 12, 36),
            (0x1f, 12, 9),
            (0x20, 29, 32),
            (0x21, 8, 16),
            (0x22, 0, 8),
            (0x24, 12, 48),
            (0x25, 20, 8),
            (0x26, 0, 8),
            (0x27, 8, 8),
            (0x28, 8, 5),
            (0x29, 12, 4),
            (0x2a, 12, 4),
            (0x2b, 0, 10),
        ];
        let later = later
            .map(|(prefix, key, value)| seed(1, &[vec![prefix], vec![0; key]].concat(), &vec![0; value]));
        released.chain(later).chain([vec![1, SPILLED_AT + 1, 0, 70, 1]]).collect()
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        vec![
            vec![INGESTIONS + 1, SPILLED_AT],
            vec![INGESTIONS, SPILLED_AT - 1],
            vec![INGESTIONS, RECOVERY_POINT_AT + 1],
            vec![INGESTIONS, SPILLED_AT, 70],
            vec![INGESTIONS, SPILLED_AT, 0, 50, 1],
            seed(INGESTIONS, &[0x41; 17], &[0xff; 24]),
            seed(INGESTIONS, &[0x7f], &[]),
        ]
    }

    fn check(&self, input: &[u8]) -> bool {
        let mut files = files(input);
        let Some([named, log_index, changes @ ..]) = files.next() else { return false };
        let mut content = self.content(*named, *log_index, files);
        let offset = |bytes: &[u8]| bytes.iter().fold(0, |sum, it| sum << 8 | usize::from(*it));
        let (changes, damage) = changes.as_chunks::<3>();
        for change in changes {
            content.get_mut(offset(&change[..2])).into_iter().for_each(|byte| *byte ^= change[2]);
        }
        let mut file = with_checksum(&content);
        match damage {
            [] => {}
            [_] => file[offset(damage)] ^= 1,
            _ => file.truncate(offset(damage) % file.len()),
        }
        let Some(resumed) = self.resume(*log_index, &file) else { return false };
        assert!(damage.is_empty(), "the damage went unnoticed");
        self.check_state(&resumed, &content);
        true
    }
}

impl Dumps {
    /// A partial dump without its checksum.
    fn content<'a>(&self, named: u8, log_index: u8, files: impl Iterator<Item = &'a [u8]>) -> Vec<u8> {
        let mut objects = self.objects.clone();
        objects.retain(|key, _| matches!(key[2], 1 | 2));
        for file in files.map(expand) {
            let mut reader = Reader::new(&file);
            let Ok(key) = reader.block() else { continue };
            let [high, low, ..] = self.founding.suite.hash(&[key]).0;
            let bucket = u16::from_be_bytes([high, low]) >> 4;
            objects.insert([&bucket.to_be_bytes(), key].concat(), file[reader.at()..].to_vec());
        }
        let [named, log_index] = [named, log_index].map(|it| u64::from(it).to_be_bytes());
        let (before, after) = (&self.full[8..LOG_INDEX_AT], &self.full[LOG_INDEX_AT + 8..HEADER_BYTES]);
        [b"MUNIPART", before, &log_index, after, &named, &self.serialised(&objects)].concat()
    }

    fn serialised(&self, objects: &Objects) -> Vec<u8> {
        let length = |it: usize| u32::try_from(it).expect("inputs are small").to_be_bytes();
        let (mut state, mut next) = (self.full[HEADER_BYTES..][..TITLE_BYTES].to_vec(), 0);
        for bucket in Vec::from_iter(objects).chunk_by(|one, other| one.0[..2] == other.0[..2]) {
            let number = u16::from_be_bytes([bucket[0].0[0], bucket[0].0[1]]);
            state.resize(state.len() + 4 * usize::from(number - next), 0);
            state.extend(length(bucket.len()));
            for block in bucket.iter().flat_map(|(key, value)| [&key[2..], &value[..]]) {
                state.extend([&length(block.len()), block].concat());
            }
            next = number + 1;
        }
        [state, vec![0; 4 * usize::from(BUCKETS - next)]].concat()
    }

    fn resume(&self, log_index: u8, file: &[u8]) -> Option<Resumed> {
        let position =
            EntryPosition { log_index: LogIndex(RECOVERY_POINT_AT.into()), raft_term: RaftTerm(1) };
        let point = RecoveryPoint {
            position: Some(position),
            membership: Vec::new(),
            size: TreeSize(0x27a),
            root: Hash([0; 32]),
            record_bytes: 0,
            dump: None,
            leaf: None,
        };
        let path = self.dir.path().join(format!("{DUMPS}/{:016x}-{log_index:016x}", point.size.0));
        fs::write(&path, file).expect("the directory is writable");
        let resumed = self.stores.resume(&self.founding, &point);
        fs::remove_file(path).expect("it was written");
        resumed.ok().flatten()
    }

    /// The state has exactly the dump's objects, and those of the store that they do not replace.
    fn check_state(&self, resumed: &Resumed, content: &[u8]) {
        let [log_index, named] =
            [LOG_INDEX_AT, HEADER_BYTES].map(|at| Reader::new(&content[at..]).u64().expect("it was read"));
        let [ingestions, spilled_at, point_at] = [INGESTIONS, SPILLED_AT, RECOVERY_POINT_AT].map(u64::from);
        assert!(named <= ingestions && (spilled_at..=point_at).contains(&log_index), "it does not fit");
        let has_all = named < ingestions && log_index == spilled_at;
        let stored = self.objects.clone().into_iter().filter(|(key, _)| is_stored(key));
        let dumped = objects_of(&content[HEADER_BYTES + 8..]).into_iter();
        let expected = stored.chain(dumped.filter(|(key, _)| !(has_all && is_stored(key)))).collect();
        let mut full = Vec::new();
        let digest = resumed.ledger.view().dump::<StoreFault>(&self.founding.ledger_id(), &mut |bytes| {
            full.extend_from_slice(bytes);
            Ok(())
        });
        assert!(full == self.serialised(&expected), "{:02x?} is not {expected:02x?}", objects_of(&full));
        let digest = digest.expect("the store is sound");
        assert_eq!(LedgerState::digest_of_dump(&self.founding, &mut &full[..]), Ok(digest));
    }
}

fn seed(named: u8, key: &[u8], value: &[u8]) -> Vec<u8> {
    [&[named, SPILLED_AT][..], &NEXT_FILE, &frame(BLOCK, key), value].concat()
}

fn with_checksum(content: &[u8]) -> Vec<u8> {
    [content, &Suite::Blake3.hash(&[content]).0].concat()
}

fn is_stored(key: &[u8]) -> bool {
    matches!(key[2], 0x05 | 0x06 | 0x08..=0x0b | 0x10..=0x13 | 0x17..=0x1a | 0x1d..=0x21 | 0x23..=0x25 | 0x27..=0x2a)
}

fn objects_of(state: &[u8]) -> Objects {
    let (mut reader, mut objects) = (Reader::new(&state[TITLE_BYTES..]), Objects::new());
    for bucket in 0..BUCKETS {
        for _ in 0..reader.u32().expect("the state is valid") {
            let [key, value] = [(); 2].map(|()| reader.block().expect("the state is valid"));
            objects.insert([&bucket.to_be_bytes(), key].concat(), value.to_vec());
        }
    }
    objects
}

/// An engine whose only table never changes.
#[derive(Clone, Debug)]
struct Fixed(Arc<Objects>);

impl Engine for Fixed {
    fn open(&self, _: &Arc<dyn Disk>, _: &Path) -> io::Result<Box<dyn Table>> {
        Ok(Box::new(self.clone()))
    }

    fn read_threads(&self) -> usize {
        1
    }
}

impl Table for Fixed {
    fn ingest(&self, _: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn snapshot(&self) -> Box<dyn TableSnapshot> {
        Box::new(self.clone())
    }

    fn disk_bytes(&self) -> u64 {
        0
    }
}

impl TableSnapshot for Fixed {
    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        Ok(self.0.get(key).cloned())
    }

    fn scan(&self, prefix: &[u8], visit: Visit<'_>) -> io::Result<()> {
        _ = self.0.range(prefix.to_vec()..).all(|(key, value)| key.starts_with(prefix) && visit(key, value));
        Ok(())
    }
}
