package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"muniment.example/muniment/munimenttest"
)

// A standIn is the directory of testdata/muniment, a program that does what the test tells it to.
type standIn struct {
	*testing.T
	dir string
}

// newStandIn links the program. Executing a new copy can fail while another test forks.
func newStandIn(t *testing.T) standIn {
	p := standIn{t, t.TempDir()}
	script, err := filepath.Abs("testdata/muniment")
	check(t, err)
	check(t, os.Symlink(script, p.path()))
	p.set("version", "muniment 0.6.0")
	return p
}

func (p standIn) path() string { return filepath.Join(p.dir, "muniment") }

// set writes a file: "version" is the output of --version, and "search" the shell commands for any other call.
func (p standIn) set(name, text string) {
	check(p.T, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
}

// read returns a file that the commands wrote, or nothing.
func (p standIn) read(name string) string {
	text, err := os.ReadFile(filepath.Join(p.dir, name))
	if !errors.Is(err, fs.ErrNotExist) {
		check(p.T, err)
	}
	return string(text)
}

func TestAFailingOrOlderMunimentGivesNoList(t *testing.T) {
	t.Parallel()
	s, p := newScene(t, munimenttest.WithMembers(1)), newStandIn(t)
	a, find := s.start("-muniment", p.path()), "/v2/findUsage?userCode="+anna
	const empty, failed = `echo '{"uses": []}'`, `500 {"message":"the ledger cannot be searched`

	p.set("search", `cat >stdin; echo "$@" >public; env >>public; `+empty)
	a.want(find, `200 {"totalUsages":0,"usages":[]}`)
	if stdin, public := p.read("stdin"), p.read("public"); stdin != "ee-id:"+anna+"\n" ||
		!strings.HasPrefix(public, "tag usage") || strings.Contains(public, anna[2:]) {
		t.Errorf("stdin is %q, and the arguments and the environment are:\n%s", stdin, public)
	}

	for _, search := range []string{
		`echo '{"uses": [{"leaf": 1, "kind": "access_executed", "from_ms": 1, "corrections": []}]}'`,
		`echo '{"uses": [{"leaf": 1, "kind": "access_executed", "current": {}, "view": {}}]}'`,
		`echo '{"uses": ['`,
		`echo '{}'`,
		`true`,
		empty + `; exit 5`,
		`echo 'muniment: the context has no bureau' >&2; exit 2`,
	} {
		p.set("search", search)
		a.want(find, failed)
		a.want("/v2/heartbeat", `200 {"status":"FAIL"`)
	}
	p.set("search", empty)
	p.set("version", "muniment 0.5.0")
	a.want(find, failed)
	a.wantNoCodeLogged()
	if !strings.Contains(a.stop(), "the context has no bureau") {
		t.Errorf("the log lacks the cause:\n%s", a.stop())
	}
	s.wantNoStart("name muniment 0.6.0 or later", nil, "-muniment", p.path())
}

func TestMunimentIsFoundBesideTheProgram(t *testing.T) {
	s, dir := newScene(t, munimenttest.WithMembers(1)), t.TempDir()
	// Not parallel: executing a new copy can fail while another test forks.
	self, err := os.Executable()
	check(t, err)
	program, err := os.ReadFile(self)
	check(t, err)
	check(t, os.WriteFile(filepath.Join(dir, "find-usage"), program, 0o700))
	withoutPath := func(command *exec.Cmd) {
		command.Path, command.Env = filepath.Join(dir, "find-usage"), append(command.Env, "PATH=")
	}
	s.wantNoStart("neither on PATH nor beside this program", withoutPath)

	installed, err := exec.LookPath("muniment")
	check(t, err)
	check(t, os.Symlink(installed, filepath.Join(dir, "muniment")))
	command := s.command(context.Background())
	withoutPath(command)
	s.startCommand(command).wantActions("userCode="+anna, 0)
}

func TestSearchesAreLimitedInNumberAndEndWithTheirRequests(t *testing.T) {
	t.Parallel()
	p := newStandIn(t)
	p.set("search", `echo $$ >>started; exec sleep 600`)
	l, err := newLedger(t.Context(), settings{muniment: p.path(), scheme: "ee-id"})
	check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	var searches sync.WaitGroup
	for range searchesMax {
		searches.Go(func() {
			if _, err := l.usages(ctx, anna, false); !errors.Is(err, context.Canceled) {
				t.Errorf("a cancelled search ended with %v", err)
			}
		})
	}
	for strings.Count(p.read("started"), "\n") < searchesMax && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}

	brief, cancelBrief := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancelBrief()
	if _, err := l.usages(brief, anna, false); err == nil || !strings.Contains(err.Error(), "wait for one of") {
		t.Errorf("a further search ended with %v", err)
	}
	cancel()
	searches.Wait()
	for line := range strings.FieldsSeq(p.read("started")) {
		if id, _ := strconv.Atoi(line); !errors.Is(syscall.Kill(id, 0), syscall.ESRCH) {
			t.Errorf("process %s still runs", line)
		}
	}
	p.set("search", `echo '{"uses": []}'`)
	check(t, l.check(t.Context()))
}
