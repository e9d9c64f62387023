package outbox_test

import (
	"context"
	"strings"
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
		// A relay that does not wait sends the three rows in this time.
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end) && s.count(unfinished) > 0; {
			time.Sleep(100 * time.Millisecond)
		}
		close(resume)
		check(t, <-isSent)
		s.verify(0)
		equal(t, "orphans", s.value("SELECT count(*) FROM muniment_outbox_orphans"), "1")
	})
}
