package outbox_test

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"
)

// pools has Java's connection pools, each with auto-commit off and on.
var pools = []string{"hikari-off", "druid-off", "tomcat-off", "hikari-on", "druid-on", "tomcat-on"}

// javaProgram runs another class of the Java driver's directory.
func javaProgram(class, table string, arguments ...string) *exec.Cmd {
	command := driver("java", table, arguments...)
	command.Args[slices.Index(command.Args, "Driver")] = class
	return command
}

// nextPool gives a scene's Java relays each pool in turn, unless OUTBOX_POOL names one.
func (s *portableScene) nextPool() string {
	if pool := os.Getenv("OUTBOX_POOL"); pool != "" {
		return pool
	}

	pool := pools[s.javaStarts%len(pools)]
	s.javaStarts++
	return pool
}

// driver/SharedPool.java has the cases. They share one JVM, because starting it takes longer than a case.
func TestPortableJavaRelaysLeaveThePoolAsItWasAndSurviveErrors(t *testing.T) {
	onBothDatabases(t, func(t *testing.T, s *portableScene) {
		s.exec("CREATE TABLE work (id INT)")
		service := start(t, javaProgram("SharedPool", s.dialect, s.address("java", "test"), editContexts(t, s.contexts)))

		run := func(pool, name string) {
			t.Run(pool+"/"+name, func(t *testing.T) {
				s.exec("DELETE FROM work")
				s.commit(s.accesses(2)...)

				must(fmt.Fprintln(service.input, pool, name))(t)
				equal(t, "the outcome", must(service.output.ReadString('\n'))(t), "ok\n")
				equal(t, "waiting rows", s.count("state = 'waiting'"), 0)
				equal(t, "work that the service never committed", s.value("SELECT count(*) FROM work"), "0")
			})
		}

		for _, pool := range pools {
			run(pool, "sending")
			run(pool, "failed-statement")
			run(pool, "failed-restoring")
			run(pool, "no-network-timeout")
		}

		// This pool resets nothing by itself.
		for _, name := range []string{"abandoned-work", "caller-in-transaction", "error", "failing-listener"} {
			run("tomcat-off", name)
		}

		s.verify(0, 0)
		service.finish(t)
	})
}

func TestOnlyADaemonRelayLetsASpringApplicationExit(t *testing.T) {
	t.Parallel()
	batch := start(t, javaProgram("Batch", "", editContexts(t, sharedLedger.ContextsFile())))

	select {
	case <-batch.exited:
		equal(t, "the exit code", batch.command.ProcessState.ExitCode(), 0)
	case <-time.After(patience):
		t.Fatal("the application has not exited")
	}
}
