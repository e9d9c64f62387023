// Package munimenttest runs a real ledger for tests, and has a [Fake] client for unit tests.
//
//	func TestReport(t *testing.T) {
//		ledger := munimenttest.Start(t)
//		client := ledger.Client(t, "hefei")
//		...
//	}
//
// [Start] runs `munimentd dev`: the program in the environment variable MUNIMENTD, or else munimentd on PATH.
package munimenttest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/child"
)

const startTimeout = 2 * time.Minute

// A Ledger is a running development ledger in a temporary directory.
//
// Its first three bureaus are "hefei", "bozhou" and "wuhu", with the numbers 1 to 3. Each has a context of
// that name, and an administrator's context such as "hefei-admin". Records name them as "bureau:hefei".
type Ledger struct {
	dir     string
	process *exec.Cmd
	exited  <-chan struct{}
}

// An Option changes a default of the ledger.
type Option func(*options)

type options struct {
	members int
	suite   string
	auditor bool
}

// WithMembers sets the number of bureaus, each with a member: 1 to 7. The default is 3.
func WithMembers(count int) Option { return func(o *options) { o.members = count } }

// WithSuite sets the hash suite: "blake3", which is the default, "sha256" or "sm3".
func WithSuite(name string) Option { return func(o *options) { o.suite = name } }

// WithAuditor makes the last bureau an auditor, and adds the context "auditor" for it.
func WithAuditor() Option { return func(o *options) { o.auditor = true } }

// Start starts a ledger, and stops it when the test ends.
func Start(t testing.TB, opts ...Option) *Ledger {
	t.Helper()
	ledger, err := Launch(t.Context(), opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := ledger.Close(); err != nil {
			t.Error(err)
		}
	})
	return ledger
}

// Launch starts a ledger that outlives one test, for example in TestMain. The caller must close it. The
// context limits only the wait for the ledger to start.
func Launch(ctx context.Context, opts ...Option) (*Ledger, error) {
	o := options{members: 3, suite: "blake3"}
	for _, opt := range opts {
		opt(&o)
	}
	program, err := exec.LookPath(cmp.Or(os.Getenv("MUNIMENTD"), "munimentd"))
	if err != nil {
		return nil, fmt.Errorf("munimenttest: %w: add munimentd to PATH, or set MUNIMENTD to its path", err)
	}
	dir, err := os.MkdirTemp("", "munimenttest-")
	if err != nil {
		return nil, fmt.Errorf("munimenttest: %w", err)
	}
	ledger := &Ledger{dir: dir}
	output := &output{ready: make(chan struct{})}
	ledger.process = exec.Command(program, "dev", "--data", dir, "--nodes", strconv.Itoa(o.members), "--suite", o.suite)
	if o.auditor {
		ledger.process.Args = append(ledger.process.Args, "--auditor")
	}
	ledger.process.Stdout, ledger.process.Stderr = output, output
	if ledger.exited, err = child.Start(ledger.process); err != nil {
		return nil, errors.Join(fmt.Errorf("munimenttest: %w", err), os.RemoveAll(dir))
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	select {
	case <-output.ready:
		return ledger, nil
	case <-ledger.exited:
		err = errors.New(ledger.process.ProcessState.String())
	case <-ctx.Done():
		err = ctx.Err()
	}
	closeErr := ledger.Close()
	return nil, errors.Join(fmt.Errorf("munimenttest: %s did not start: %w\n%s", program, err, output.text), closeErr)
}

// ContextsFile returns the path of the ledger's contexts file, for [muniment.Open] and the command line.
func (l *Ledger) ContextsFile() string { return filepath.Join(l.dir, "contexts.toml") }

// TrustFile returns the path of the ledger's trust file.
func (l *Ledger) TrustFile() string { return filepath.Join(l.dir, "trust.json") }

// Client returns a client for a bureau's context, and closes it when the test ends.
func (l *Ledger) Client(t testing.TB, bureau string, opts ...muniment.Option) *muniment.Client {
	t.Helper()
	client, err := muniment.Open(l.ContextsFile(), bureau, opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// Close stops the ledger and deletes its directory.
func (l *Ledger) Close() error {
	_ = l.process.Process.Kill() // Fails only if it has exited.
	<-l.exited
	return os.RemoveAll(l.dir)
}

// output keeps what the process prints until it reports that the ledger is up.
type output struct {
	ready chan struct{}
	text  []byte
	isUp  bool
}

func (o *output) Write(p []byte) (int, error) {
	if !o.isUp {
		o.text = append(o.text, p...)
		if o.isUp = bytes.Contains(o.text, []byte(" is up.")); o.isUp {
			close(o.ready)
		}
	}
	return len(p), nil
}
