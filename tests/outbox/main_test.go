// Package outbox_test runs the Go and Java outboxes as processes, against PostgreSQL and real members.
// `cargo xtask test outbox` sets MUNIMENT_POSTGRES_BIN and MUNIMENT_CLASSPATH, and puts Muniment's programs on PATH.
package outbox_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"muniment.example/muniment/munimenttest"
)

const patience = 3 * time.Minute

var (
	// drivers has the command of each language's driver.
	drivers      map[string][]string
	sharedLedger *munimenttest.Ledger
)

func TestMain(m *testing.M) {
	if err := run(m); err != nil {
		log.Fatal(err)
	}
}

func run(m *testing.M) error {
	dir, err := os.MkdirTemp("", "outbox-drivers-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	classpath := os.Getenv("MUNIMENT_CLASSPATH")
	drivers = map[string][]string{
		"go": {filepath.Join(dir, "driver")},
		"java": {"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
			"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", dir + ":" + classpath, "Driver"},
	}
	for _, build := range [][]string{
		{"go", "build", "-o", drivers["go"][0], "./driver"},
		{"javac", "-Xlint:all,-path", "-Werror", "-proc:none", "-cp", classpath, "-d", dir, "driver/Driver.java"},
	} {
		if output, err := exec.Command(build[0], build[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", build[0], err, output)
		}
	}
	if sharedLedger, err = munimenttest.Launch(context.Background(), munimenttest.WithMembers(1)); err != nil {
		return err
	}
	defer sharedLedger.Close()
	m.Run()
	return nil
}

// inBothLanguages runs a test twice. Each time, other is the language that is not under test.
func inBothLanguages(t *testing.T, test func(t *testing.T, language, other string)) {
	t.Parallel()
	for language, other := range map[string]string{"go": "java", "java": "go"} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			test(t, language, other)
		})
	}
}

// A process is killed when its test ends.
type process struct {
	command *exec.Cmd
	input   io.WriteCloser
	output  *bufio.Reader
}

func start(t *testing.T, attributes syscall.SysProcAttr, arguments ...string) *process {
	t.Helper()
	command := exec.Command(arguments[0], arguments[1:]...)
	// munimentd would read these variables as its configuration.
	command.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "MUNIMENT_") })
	attributes.Pdeathsig = syscall.SIGKILL
	command.SysProcAttr, command.Stderr, command.Dir = &attributes, t.Output(), "/"
	p := &process{command, must(command.StdinPipe())(t), bufio.NewReader(must(command.StdoutPipe())(t))}
	check(t, command.Start())
	t.Cleanup(func() { p.end(syscall.SIGKILL) })
	return p
}

func startDriver(t *testing.T, language string, arguments ...string) *process {
	t.Helper()
	p := start(t, syscall.SysProcAttr{}, slices.Concat(drivers[language], arguments)...)
	equal(t, "the driver's first line", must(p.output.ReadString('\n'))(t), "ready\n")
	return p
}

// end does nothing if the process has ended.
func (p *process) end(signal syscall.Signal) {
	_ = p.command.Process.Signal(signal)
	_ = p.command.Wait()
}

// finish closes the standard input, and expects a clean exit.
func (p *process) finish(t *testing.T) {
	t.Helper()
	check(t, p.input.Close())
	check(t, p.command.Wait())
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for: %s", what)
		}
	}
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return value
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
