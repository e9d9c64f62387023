//! The file `import.answers`: rows that the user declared the same as records in the ledger. The ledger does
//! not record that, so if the file is lost, those rows are reported again.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read as _, Write as _};
use std::path::Path;

use muniment_io::state_dir;

use crate::key::Name;
use crate::tally::Tally;

/// The names of those rows, in an append-only file and in a hash table.
pub(crate) struct SameRows {
    file: BufWriter<File>,
    same: Tally<1>,
}

impl SameRows {
    pub(crate) fn open(dir: &Path) -> io::Result<Self> {
        let file = state_dir::open_log(&dir.join("import.answers"))?;
        let mut same = Tally::temporary(dir)?;

        let mut name = Name::default();
        let names = file.metadata()?.len() / name.len() as u64;
        let mut reader = BufReader::new(&file);
        for _ in 0..names {
            reader.read_exact(&mut name)?;
            same.set(&name, [1])?;
        }

        // A crash may have left a part of a name.
        file.set_len(names * name.len() as u64)?;
        Ok(Self { file: BufWriter::new(file), same })
    }

    /// Whether the row with this name is the same as another one.
    pub(crate) fn has(&self, name: &Name) -> io::Result<bool> {
        Ok(self.same.get(name)? != [0])
    }

    pub(crate) fn add(&mut self, name: &Name) -> io::Result<()> {
        if self.has(name)? {
            return Ok(());
        }
        self.same.set(name, [1])?;
        self.file.write_all(name)
    }

    /// Flushes the file to disk.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        self.file.flush()?;
        self.file.get_ref().sync_data()
    }
}
