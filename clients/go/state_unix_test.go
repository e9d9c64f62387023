//go:build unix

package muniment_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"muniment.example/muniment"
)

func TestTheStateFilesStayUsableByTheDirectorysOwner(t *testing.T) {
	t.Parallel()
	for dirMode, fileMode := range map[fs.FileMode]fs.FileMode{0o700: 0o644, 0o770: 0o664} {
		parent, uid, gid := t.TempDir(), os.Geteuid(), os.Getegid()
		if uid == 0 {
			uid, gid = 4321, 4322
		}
		check(t, os.Chown(parent, uid, gid))
		check(t, os.Chmod(parent, dirMode))
		config := configOf(t, sharedDir(t), "hefei")
		config.State = filepath.Join(parent, "state", "hefei")
		must(connect(t, config).Submit(t.Context(), accesses(1)[0]))(t)

		want := map[string]fs.FileMode{config.State: dirMode, filepath.Dir(config.State): dirMode}
		for _, file := range must(filepath.Glob(filepath.Join(config.State, "*")))(t) {
			want[file] = fileMode
		}
		if len(want) != 4 {
			t.Errorf("want two directories, a checkpoint and a lock: %v", want)
		}
		for path, mode := range want {
			info := must(os.Stat(path))(t)
			if stat := info.Sys().(*syscall.Stat_t); info.Mode().Perm() != mode || int(stat.Uid) != uid || int(stat.Gid) != gid {
				t.Errorf("%s is %v of %d:%d, want %v of %d:%d", path, info.Mode(), stat.Uid, stat.Gid, mode, uid, gid)
			}
		}
	}
}

func TestALockThatIsASymbolicLinkCreatesNoFile(t *testing.T) {
	t.Parallel()
	config, target := configOf(t, sharedDir(t), "hefei"), filepath.Join(t.TempDir(), "target")
	config.State = t.TempDir()
	check(t, os.Symlink(target, filepath.Join(config.State, sharedClient(t).Trust().LedgerID().String()+".lock")))
	_, err := muniment.New(config)
	if _, statErr := os.Stat(target); err == nil || statErr == nil {
		t.Errorf("New returned %v, and the link's target %v", err, statErr)
	}
}
