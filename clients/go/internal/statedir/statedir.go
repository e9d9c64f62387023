// Package statedir creates the files of a state directory so that its owner can use them, whichever user runs
// this process and whatever its umask. They hold no secret. The Java and Rust libraries do the same.
package statedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/gofrs/flock"
)

// MkdirAll creates a directory and its missing parents, each like the directory that contains it.
func MkdirAll(dir string) error {
	if dir = filepath.Clean(dir); isDir(dir) {
		return nil
	}
	if parent := filepath.Dir(dir); parent != dir {
		if err := MkdirAll(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		if isDir(dir) {
			return nil // Another process was faster.
		}
		return err
	}
	// The parent's owner could have replaced the directory with a symbolic link by now.
	created, err := os.OpenFile(dir, os.O_RDONLY|noFollow, 0)
	if err != nil {
		return err
	}
	// Anyone may write to /tmp, but must not be able to replace a checkpoint below it.
	share(created, 0o700, 0o775|fs.ModeSetgid)
	return created.Close()
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// Create creates a file for writing. It fails if the name exists, even as a symbolic link.
func Create(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err == nil {
		share(file, 0o644, 0o666)
	}
	return file, err
}

// share gives a new file its directory's permissions within these bounds, its group and its owner. A failure
// is no error: only root may change the owner, and some file systems have no modes.
func share(created *os.File, least, most fs.FileMode) {
	parent, err := os.Stat(filepath.Dir(created.Name()))
	if err != nil {
		return
	}
	_ = created.Chmod(parent.Mode()&most | least)
	if uid, gid, ok := ownerOf(parent); ok {
		_ = created.Chown(-1, gid)
		_ = created.Chown(uid, -1)
	}
}

// NewLock creates a lock file if it is missing, and returns its lock, which is not yet taken.
func NewLock(path string) (*flock.Flock, error) {
	file, err := Create(path)
	if err == nil {
		err = file.Close()
	} else if errors.Is(err, fs.ErrExist) {
		var info fs.FileInfo
		if info, err = os.Stat(path); err == nil && !info.Mode().IsRegular() {
			err = fmt.Errorf("%s is not a regular file", path)
		}
	}
	// Another user's file may be read-only. That is enough, except where flock(2) is emulated with fcntl(2).
	access := os.O_RDONLY
	switch runtime.GOOS {
	case "aix", "illumos", "solaris":
		access = os.O_RDWR
	}
	return flock.New(path, flock.SetFlag(access)), err
}
