package muniment

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A sentCall has its times relative to the start of the test.
type sentCall struct {
	at       time.Duration
	records  int
	deadline time.Duration
}

// An arrival is a number of callers that start at the same time.
type arrival struct {
	at      time.Duration
	callers int
	bytes   int
	timeout time.Duration
}

// callsFor returns the calls of a combiner whose member takes this long to respond. It uses synctest's clock.
func callsFor(t *testing.T, roundTrip time.Duration, arrivals []arrival) (calls []sentCall) {
	start := time.Now()
	c := combiner{lanes: map[route]*lane{}}
	c.call = func(ctx context.Context, _ route, submissions []submission) ([]reply, error) {
		deadline, _ := ctx.Deadline()
		c.mu.Lock()
		calls = append(calls, sentCall{time.Since(start), len(submissions), deadline.Sub(start)})
		c.mu.Unlock()

		time.Sleep(roundTrip)
		return make([]reply, len(submissions)), nil
	}

	var callers sync.WaitGroup
	for _, a := range arrivals {
		time.Sleep(a.at - time.Since(start))
		ctx, cancel := context.WithDeadline(t.Context(), start.Add(a.timeout))
		defer cancel()

		s := submission{records: []*prepared{{bytes: make([]byte, a.bytes)}}}
		for range a.callers {
			callers.Go(func() { c.send(ctx, route{}, s) })
		}
	}
	callers.Wait()

	if len(c.lanes) != 0 {
		t.Error("an idle lane is kept")
	}
	return calls
}

func TestWhenGroupsAreSent(t *testing.T) {
	const ms, s = time.Millisecond, time.Second
	first := arrival{0, 1, 0, 30 * s}
	alone := sentCall{0, 1, 30 * s}

	for name, c := range map[string]struct {
		roundTrip time.Duration
		then      []arrival
		want      []sentCall
	}{
		"at once if idle":     {ms / 4, []arrival{{ms, 1, 0, 30 * s}}, []sentCall{{ms, 1, 30 * s}}},
		"when a call returns": {ms, []arrival{{ms / 2, 3, 0, 30 * s}}, []sentCall{{ms, 3, 30 * s}}},
		"after the delay, with the earliest deadline": {
			s, []arrival{{ms / 2, 1, 0, 20 * s}, {ms, 1, 0, 10 * s}}, []sentCall{{2 * ms, 2, 10 * s}},
		},
		"alone with little time": {s, []arrival{{ms, 2, 0, 4 * s}}, []sentCall{{ms, 1, 4 * s}, {ms, 1, 4 * s}}},
		"at the limit of records": {
			s, []arrival{{ms, 130, 0, 30 * s}}, []sentCall{{ms, 128, 30 * s}, {3 * ms, 2, 30 * s}},
		},
		"at the limit of bytes": {
			s, []arrival{{ms, 16, maxBatchBytes/16 - 39, 30 * s}}, []sentCall{{ms, 15, 30 * s}, {3 * ms, 1, 30 * s}},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			got := callsFor(t, c.roundTrip, append([]arrival{first}, c.then...))
			if want := append([]sentCall{alone}, c.want...); !slices.Equal(got, want) {
				t.Errorf("%s: got %v, want %v", name, got, want)
			}
		})
	}
}
