//! An open file of a simulated disk.

use std::io;

use muniment_storage::disk::DiskFile;
use parking_lot::MutexGuard;

use super::fault::{Lie, Operation};
use super::{Effect, SimDisk, State, stopped};

/// A file handle. After the disk restarts, it returns errors.
#[derive(Debug)]
pub(super) struct SimFile {
    pub(super) disk: SimDisk,
    pub(super) id: u64,
    pub(super) boot: u64,
}

impl SimFile {
    fn state(&self) -> io::Result<MutexGuard<'_, State>> {
        let state = self.disk.0.lock();
        if state.boot == self.boot { Ok(state) } else { Err(stopped()) }
    }
}

impl DiskFile for SimFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let mut state = self.state()?;
        state.check_running()?;
        let content = state.content(self.id)?;
        let start = usize::try_from(offset).unwrap_or(usize::MAX);
        let bytes = content.visible().get(start..start.saturating_add(buffer.len()));
        buffer.copy_from_slice(bytes.ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut state = self.state()?;
        state.check_space(self.id, offset + bytes.len() as u64)?;
        state.write(self.id, |content| content.write(bytes, offset))
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        let mut state = self.state()?;
        state.check_space(self.id, length)?;
        state.write(self.id, |content| content.set_len(length.max(content.visible().len() as u64)))
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        let mut state = self.state()?;
        state.check_space(self.id, length)?;
        state.write(self.id, |content| content.set_len(length))
    }

    fn len(&self) -> io::Result<u64> {
        let mut state = self.state()?;
        state.check_running()?;
        Ok(state.content(self.id)?.visible().len() as u64)
    }

    fn sync_data(&self) -> io::Result<()> {
        let mut state = self.state()?;
        let (effect, lie) = (state.effect(Operation::SyncData)?, state.lie);
        let content = state.content(self.id)?;
        match effect {
            Effect::Done if lie == Lie::SkipSyncData => Ok(()),
            Effect::Done => {
                content.sync();
                Ok(())
            }
            Effect::Fails(error) => {
                content.fail_sync();
                Err(error.into())
            }
            Effect::Crashes => Err(stopped()),
        }
    }
}
