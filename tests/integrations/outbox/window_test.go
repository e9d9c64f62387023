package outbox_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/cluster"
	"muniment.example/muniment/internal/testenv"
)

// timeTravellingLedger runs a ledger of one member. Each call of skipWindow restarts it under libfaketime with a clock
// that is five more minutes ahead, so that it forgets all request IDs as it would after a wait.
func timeTravellingLedger(t *testing.T) (contexts string, skipWindow func()) {
	libraries := must(filepath.Glob("/usr/lib/*/faketime/libfaketimeMT.so.1"))(t)
	if len(libraries) == 0 {
		t.Fatal("libfaketime is missing: install the package faketime")
	}
	c := cluster.New(t, 1)
	var member *process
	var ahead time.Duration
	serve := func() {
		command := exec.Command(testenv.Program(t, "munimentd"), "serve", "--config", c.File("hefei", "munimentd.toml"))
		command.Env = append(os.Environ(), "LD_PRELOAD="+libraries[0], "DONT_FAKE_MONOTONIC=1",
			fmt.Sprintf("FAKETIME=+%.0f", ahead.Seconds()))
		started := start(t, command)
		// After SIGKILL, libfaketime would leave its shared memory behind.
		t.Cleanup(func() { started.end(syscall.SIGTERM) })
		member = started
	}
	serve()
	return c.File("contexts.toml"), func() {
		member.end(syscall.SIGTERM)
		ahead += 5 * time.Minute
		serve()
	}
}

func TestPortableRowsAreNotAppendedAgainInALaterWindow(t *testing.T) {
	t.Parallel()
	contexts, skipWindow := timeTravellingLedger(t)
	s := newPortableScene(t, "mysql", contexts)
	for _, language := range languages {
		t.Logf("the relay in %s runs through the change of window, and has not marked its rows", language)
		s.startRelay(language)
		s.commit(s.accesses(5)...)
		s.drain()
		s.only()
		skipWindow()
		s.exec("UPDATE " + s.table + " SET state = 'waiting', leaf = NULL")
		s.commit(s.accesses(5)...)
		s.only(language)
		s.verify(0, 0)
		s.relays[language].finish(t)
		delete(s.relays, language)
	}

	t.Log("between one relay's lookup and its write, another appends the row and the window ends")
	isHeld, resume := make(chan struct{}), make(chan struct{})
	var hold sync.Once
	slow := s.localRelay(muniment.WithTimeout(patience), muniment.WithUnaryInterceptors(func(
		ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption,
	) error {
		if write, ok := request.(*munimentv1.SubmitEachRequest); ok && strings.Contains(write.String(), "held") {
			hold.Do(func() {
				close(isHeld)
				select {
				case <-resume:
				case <-t.Context().Done():
				}
			})
		}
		return invoke(ctx, method, request, reply, conn, opts...)
	}))
	runRelay(t, slow)
	s.commit(s.accesses(1)...)
	s.drain()
	held := s.accesses(1)[0]
	held.Actor.Terminal = "held" + held.Actor.Terminal
	id := s.commit(held)
	select {
	case <-isHeld:
	case <-time.After(patience):
		t.Fatal("the interceptor has not seen the relay's write")
	}
	stop := runRelay(t, s.localRelay())
	s.drain()
	stop()
	s.exec(fmt.Sprint("UPDATE ", s.table, " SET state = 'waiting', leaf = NULL WHERE id = ", id))
	skipWindow()
	close(resume)
	s.verify(0, 0)
}
