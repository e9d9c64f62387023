package muniment_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"muniment.example/muniment/internal/child"
	"muniment.example/muniment/internal/testenv"
)

// A cluster is a ledger whose members are separate processes, which a test can kill.
type cluster struct {
	dir     string
	members map[string]process
}

type process struct {
	*exec.Cmd
	exited <-chan struct{}
}

// newCluster creates the files of a ledger, and starts no member.
func newCluster(t *testing.T, size int) *cluster {
	t.Helper()
	c := emptyCluster(t)
	run(t, "munimentd", "dev", "--data", c.dir, "--files-only", "--nodes", strconv.Itoa(size))
	return c
}

func emptyCluster(t *testing.T) *cluster {
	c := &cluster{dir: t.TempDir(), members: map[string]process{}}
	t.Cleanup(func() {
		for bureau := range c.members {
			c.kill(t, bureau)
		}
	})
	return c
}

func startCluster(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, 3)
	c.start(t, "hefei", "bozhou", "wuhu")
	return c
}

func (c *cluster) start(t *testing.T, bureaus ...string) {
	t.Helper()
	for _, bureau := range bureaus {
		member := exec.Command(testenv.Program(t, "munimentd"), "serve", "--config", c.file(bureau, "munimentd.toml"))
		log := must(os.OpenFile(c.file(bureau+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))(t)
		defer log.Close()
		member.Stderr = log
		c.members[bureau] = process{member, must(child.Start(member))(t)}
	}
}

// kill sends SIGKILL.
func (c *cluster) kill(t *testing.T, bureau string) {
	t.Helper()
	member := c.members[bureau]
	delete(c.members, bureau)
	err := member.Process.Kill()
	if <-member.exited; err != nil || member.ProcessState.Exited() {
		t.Errorf(
			"%s had exited by itself: %v\n%s",
			bureau,
			member.ProcessState,
			must(os.ReadFile(c.file(bureau+".log")))(t),
		)
	}
}

func (c *cluster) file(path ...string) string {
	return filepath.Join(append([]string{c.dir}, path...)...)
}

// bindKey gives Hefei's context an admission key.
func (c *cluster) bindKey(t *testing.T) {
	t.Helper()
	run(t, "muniment", "--config", c.file("contexts.toml"), "--context", "hefei-admin", "--deadline", "120",
		"key", "bind", "--for", "hefei")
}
