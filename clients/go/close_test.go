package muniment_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	"muniment.example/muniment"
)

// holdWrites keeps the responses of a method at the proxy until release is closed.
func holdWrites(p *proxy, held string) (arrived, release chan struct{}) {
	arrived, release = make(chan struct{}), make(chan struct{})
	arrive := sync.OnceFunc(func() { close(arrived) })
	p.set(func(ctx context.Context, method string, response []byte) ([]byte, error) {
		if method == held {
			arrive()
			select {
			case <-release:
			case <-ctx.Done():
			}
		}
		return response, ctx.Err()
	})
	return arrived, release
}

func TestCloseWaitsForAcceptedWrites(t *testing.T) {
	t.Parallel()
	forEachWriter(t, func(t *testing.T, method string, write writer) {
		p := startProxy(t)
		client := connect(t, p.config, muniment.WithCloseTimeout(patience))
		arrived, release := holdWrites(p, method)
		var group sync.WaitGroup
		defer group.Wait()
		defer close(release)
		group.Go(func() {
			// On a slow machine, a stream may not have seen the end of its records yet.
			results, err := write(t.Context(), client, accesses(1))
			if len(results) != 1 || !results[0].Proven {
				t.Errorf("got %+v, %v", results, err)
			}
		})
		<-arrived
		group.Go(func() { client.Close() })
		eventually(t, "the refusal of new writes", func() bool {
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			return errors.Is(errorOf(client.Submit(ended, access("late"))), muniment.ErrClosed)
		})
	})
}

func TestCloseEndsAStreamThatWaitsForRecords(t *testing.T) {
	t.Parallel()
	client := connect(t, configOf(t, sharedDir(t), "hefei"), muniment.WithCloseTimeout(patience))
	results, err := collect(client.SubmitStream(t.Context(), func(yield func(muniment.Record) bool) {
		for _, record := range accesses(3) {
			yield(record)
		}
		client.Close()
	}))
	if wantIs(t, err, muniment.ErrClosed); len(results) != 3 {
		t.Errorf("got %d results of the 3 records that the stream had taken", len(results))
	}
}

func TestAWriteThatOutlastsCloseHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	forEachWriter(t, func(t *testing.T, method string, write writer) {
		p := startProxy(t)
		client := connect(t, p.config, muniment.WithCloseTimeout(1))
		arrived, _ := holdWrites(p, method)
		go func() {
			<-arrived
			client.Close()
		}()
		_, err := write(t.Context(), client, accesses(1))
		unknown := wantAs[*muniment.UnknownOutcomeError](t, err)
		wantIs(t, unknown.Last, muniment.ErrClosed)
		wantAs[*muniment.UnknownOutcomeError](t, errorOf(client.Resume(t.Context(), unknown)))
	})
}
