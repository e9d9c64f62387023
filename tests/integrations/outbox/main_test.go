// Package outbox_test runs the Go and Java outboxes as processes, against real databases and members.
// `cargo xtask test outbox` sets MUNIMENT_POSTGRES_BIN and MUNIMENT_CLASSPATH, and puts Muniment's programs on PATH.
// If MUNIMENT_MYSQL_BIN names a directory with mysqld, mysql and mysqldump, these replace Debian's MariaDB.
// If OUTBOX_POOL names a connection pool, such as druid-off, all Java drivers use it.
package outbox_test

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"muniment.example/muniment/internal/child"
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
	// Most tests wait rather than compute. The command line overrides this.
	if err := flag.Set("test.parallel", "6"); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "outbox-drivers-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	classpath := os.Getenv("MUNIMENT_CLASSPATH")
	drivers = map[string][]string{
		"go": {filepath.Join(dir, "driver")},
		"java": {"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
			"--enable-native-access=ALL-UNNAMED",
			"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", dir + ":" + classpath, "Driver"},
	}
	if flag.Parse(); flag.Lookup("test.bench").Value.String() != "" {
		drivers["java"] = slices.Delete(drivers["java"], 1, 3) // A benchmark needs the JVM's defaults.
	}
	if err := errors.Join(
		complete(exec.Command("go", "build", "-ldflags=-s", "-o", drivers["go"][0], "./driver")),
		complete(exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-Xlint:all,-path", "-Werror",
			"-proc:none", "-cp", classpath, "-d", dir, "driver/Driver.java", "driver/SharedPool.java",
			"driver/FaultyDriver.java", "driver/Batch.java")),
	); err != nil {
		return err
	}
	defer func() { os.RemoveAll(template.dir) }()
	mySQLTemplate = filepath.Join(dir, "mysql")
	if err := errors.Join(template.create(), createMySQLTemplate()); err != nil {
		return err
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
	exited  <-chan struct{}
}

func start(t testing.TB, command *exec.Cmd) *process {
	t.Helper()
	command.Stderr = t.Output()
	p := &process{command: command, input: must(command.StdinPipe())(t)}
	p.output = bufio.NewReader(must(command.StdoutPipe())(t))
	p.exited = must(child.Start(command))(t)
	t.Cleanup(func() { p.end(syscall.SIGKILL) })
	return p
}

// driver takes the value of OUTBOX_TABLE, which is empty for a program that does not read it.
func driver(language, table string, arguments ...string) *exec.Cmd {
	words := slices.Concat(drivers[language], arguments)
	command := exec.Command(words[0], words[1:]...)
	if table != "" {
		command.Env = append(os.Environ(), "OUTBOX_TABLE="+table)
	}
	return command
}

// complete runs a command to its end.
func complete(command *exec.Cmd) error {
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", command.Path, err, output)
	}
	return nil
}

func startDriver(t testing.TB, language, table string, arguments ...string) *process {
	t.Helper()
	return startReady(t, driver(language, table, arguments...))
}

// startReady starts a driver's command, and waits until it is ready.
func startReady(t testing.TB, command *exec.Cmd) *process {
	t.Helper()
	p := start(t, command)
	equal(t, "the driver's first line", must(p.output.ReadString('\n'))(t), "ready\n")
	return p
}

// end does nothing if the process has ended.
func (p *process) end(signal syscall.Signal) {
	_ = p.command.Process.Signal(signal)
	<-p.exited
}

// finish closes the standard input, and expects a clean exit.
func (p *process) finish(t testing.TB) {
	t.Helper()
	check(t, p.input.Close())
	if <-p.exited; !p.command.ProcessState.Success() {
		t.Fatalf("%s: %v", p.command.Path, p.command.ProcessState)
	}
}

func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for: %s", what)
		}
	}
}

func must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		check(t, err)
		return value
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
