//! Real file systems that fill up, or lose their power.

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use rustix::fs::statvfs;

use crate::ledger::TIMEOUT;

pub(crate) const VOLUME_BYTES: u64 = 128 << 20;

/// A small ext4 file system, as members run on. It is unmounted on drop.
pub(crate) struct Volume {
    dir: tempfile::TempDir,
}

impl Volume {
    /// `None` where this process may not mount.
    pub(crate) fn mount() -> Option<Self> {
        let volume = Self { dir: tempfile::tempdir().expect("a temporary directory") };
        let image = volume.dir.path().join("image");
        File::create(&image).and_then(|image| image.set_len(VOLUME_BYTES)).expect("there is room");
        fs::create_dir(volume.root()).expect("it is new");
        let made = succeeds(Command::new("mkfs.ext4").args(["-q", "-m", "0"]).arg(&image));
        (made && volume.attach()).then_some(volume)
    }

    fn attach(&self) -> bool {
        let image = self.dir.path().join("image");
        succeeds(Command::new("mount").args(["-o", "loop"]).arg(image).arg(self.root()))
    }

    /// Moves a directory onto the volume, and leaves a symlink in its place.
    pub(crate) fn take_in(&self, directory: &Path) {
        assert!(succeeds(Command::new("cp").arg("-a").args([directory, &self.data()])), "there is room");
        assert!(succeeds(Command::new("sync").arg("--file-system").arg(self.root())), "it reaches the disk");
        fs::remove_dir_all(directory).expect("nobody uses it");
        symlink(self.data(), directory).expect("the name is free");
    }

    /// Simulates a power cut: nothing more reaches the disk, and unflushed data is lost.
    pub(crate) fn cut_power(&self) {
        // FS_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, which no safe wrapper has.
        let script = "import fcntl, os, struct, sys\n\
                      root = os.open(sys.argv[1], os.O_RDONLY)\n\
                      fcntl.ioctl(root, 0x8004587d, struct.pack('I', 2))";
        assert!(succeeds(Command::new("python3").args(["-c", script]).arg(self.root())), "ext4 can do that");
    }

    /// Mounts the volume again with what reached the disk. It must not be in use.
    pub(crate) fn restore_power(&self) {
        assert!(succeeds(Command::new("umount").arg(self.root())), "nobody uses it");
        // A process that created its own mount namespace meanwhile (`unshare --mount`) still has this mount.
        // Until it is gone, mounting would return the same shut-down file system.
        let deadline = Instant::now() + TIMEOUT;
        while self.is_attached() {
            assert!(
                Instant::now() < deadline,
                "another program keeps the volume mounted in its own namespace"
            );
            thread::sleep(Duration::from_millis(20));
        }
        assert!(self.attach(), "ext4 recovers by its journal");
    }

    fn is_attached(&self) -> bool {
        let found = Command::new("losetup").arg("--associated").arg(self.dir.path().join("image")).output();
        !found.expect("losetup runs").stdout.is_empty()
    }

    pub(crate) fn root(&self) -> PathBuf {
        self.dir.path().join("root")
    }

    pub(crate) fn data(&self) -> PathBuf {
        self.root().join("data")
    }

    /// Fills the volume until only `left` bytes are free.
    pub(crate) fn fill_up_to(&self, left: u64) {
        // This truncates any earlier filler file.
        let filler = File::create(self.root().join("filler")).expect("there is room");
        let found = statvfs(self.root()).expect("it is mounted");
        let taken = (found.f_bavail * found.f_frsize).checked_sub(left).expect("more is free");
        rustix::fs::fallocate(&filler, rustix::fs::FallocateFlags::empty(), 0, taken).expect("there is room");
    }

    pub(crate) fn make_room(&self) {
        fs::remove_file(self.root().join("filler")).expect("it is there");
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        // The members have exited. But a process that another test has just forked holds this test's open
        // files until it calls exec.
        for _ in 0..100 {
            if succeeds(Command::new("umount").arg(self.root())) {
                return;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

fn succeeds(command: &mut Command) -> bool {
    command.status().is_ok_and(|status| status.success())
}
