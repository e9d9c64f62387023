package outbox_test

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"muniment.example/muniment"
	"muniment.example/muniment/outbox"
)

func TestABatchThatOutlivesItsDatabaseCausesNoFlag(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, language, _ string) {
		s := newScene(t, "go", sharedLedger.ContextsFile())
		first := s.relay("go")
		s.commit(accesses(2)...)
		s.awaitNone(unfinished)
		first.finish(t)
		// The standby has these rows, but not their positions, nor the older row that gets the first one.
		s.commit(accesses(3)...)
		promote := s.backUp(laggingStandby)
		s.commit(access(time.Now().Add(-time.Minute)))
		s.committed = s.committed[:len(s.committed)-1]

		isHeld, resume, isSent := make(chan struct{}), make(chan struct{}), make(chan error, 1)
		stop := runRelay(t, outbox.Relay{
			DB: s.DB, Config: loadConfig(t, s.contexts, "hefei"),
			Options: []muniment.Option{muniment.WithUnaryInterceptors(func(
				ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
				opts ...grpc.CallOption,
			) error {
				if !strings.HasSuffix(method, "/SubmitBatch") {
					return invoke(ctx, method, request, reply, conn, opts...)
				}
				close(isHeld)
				<-resume
				isSent <- invoke(t.Context(), method, request, reply, conn, opts...)
				<-ctx.Done()
				return ctx.Err()
			})},
		})
		<-isHeld
		go stop()
		s.service.finish(t)
		promote()
		s.relay(language)
		// The batch is held for longer than any relay waits, as a proxy or a frozen member could.
		s.awaitNone(unfinished)
		close(resume)
		if err := <-isSent; !strings.Contains(fmt.Sprint(err), "request_id: its time is") {
			t.Errorf("got %v, want the late batch to have expired", err)
		}
		s.verify(0)
		equal(t, "orphans", s.value("SELECT count(*) FROM muniment_outbox_orphans"), "0")
	})
}

// The age of a row is negative after 2^31 transactions.
func TestAnOldDatabaseIsNotTakenForACopy(t *testing.T) {
	t.Parallel()
	s := newScene(t, "go", sharedLedger.ContextsFile())
	s.exec("GRANT CONNECT ON DATABASE postgres TO relay")
	s.exec("ALTER DATABASE template0 ALLOW_CONNECTIONS true")
	for _, next := range []int64{1100 << 20, 2100 << 20} {
		s.run("vacuumdb", "--all", "--freeze", "--quiet", "--maintenance-db="+s.url("test"))
		s.server.end(syscall.SIGINT)
		s.run("pg_resetwal", fmt.Sprint("--next-transaction-id=", next), s.file("data"))
		s.start()
	}
	equal(t, "the database's age is negative",
		s.value("SELECT age(xmin) < 0 FROM pg_database WHERE datname = 'postgres'"), "true")
	s.exec("UPDATE muniment_outbox_settings SET created_at = now()")
	s.startService("go")
	for _, language := range languages {
		relay := s.relay(language)
		s.commit(accesses(2)...)
		s.verify(0)
		relay.finish(t)
	}
}
