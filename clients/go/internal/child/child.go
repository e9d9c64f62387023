// Package child starts the processes of tests.
package child

import (
	"os/exec"
	"runtime"
	"slices"
	"strings"
)

// Start starts a command, and returns a channel that is closed when the process has exited. On Linux, the
// process is killed if this one dies without cleaning up, as a test does when it times out.
//
// The process does not inherit MUNIMENT_ variables: munimentd would read them as its configuration.
func Start(command *exec.Cmd) (exited <-chan struct{}, err error) {
	command.Env = slices.DeleteFunc(command.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "MUNIMENT_")
	})
	dieWithParent(command)
	started, done := make(chan error), make(chan struct{})
	go func() {
		// Linux kills the process when the thread that started it ends.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(done)
		started <- command.Start()
		_ = command.Wait() // ProcessState has the outcome.
	}()
	return done, <-started
}
