package muniment

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"muniment.example/muniment/internal/transport"
)

const (
	// maxGroupDelay is how long after the last call the next one is sent, if none has returned. Without it, callers
	// would wait for up to two round trips to a distant member.
	maxGroupDelay = 2 * time.Millisecond
	// minTimeToCombine keeps a caller with a short deadline from imposing it on others.
	minTimeToCombine = 5 * time.Second

	maxGroupRecords = 128
	// groupRecordOverhead is what each record counts towards maxBatchBytes, beyond its own bytes.
	groupRecordOverhead = 40
)

// A combiner sends the attempts of concurrent single writes together. It works below the retries, so each record keeps
// its own request ID and outcome. docs/clients/README.md, "Combined calls", has the rules.
type combiner struct {
	// call makes one call. It returns a reply for each submission, unless the call fails as a whole.
	call func(context.Context, route, []submission) ([]reply, error)

	mu sync.Mutex
	// lanes has the routes with a call in flight.
	lanes map[route]*lane
}

// A route is what the records of one call have in common.
type route struct {
	conn       *transport.Conn
	commitOnly bool
}

// A lane is the traffic of one route.
type lane struct {
	route
	inFlight int
	lastSent time.Time
	// waiting is the next group to be sent, or nil.
	waiting *group
}

// A group holds the records of one call.
type group struct {
	submissions []submission
	bytes       int
	// ctx has the values of the first caller's context, but does not end with it.
	ctx      context.Context
	deadline time.Time
	timer    *time.Timer

	// done is closed once replies or err is set.
	done    chan struct{}
	replies []reply
	err     error
}

// send makes one attempt to write a record. ctx must have a deadline.
func (c *combiner) send(ctx context.Context, to route, s submission) reply {
	deadline, _ := ctx.Deadline()
	if time.Until(deadline) < minTimeToCombine {
		return c.sendAlone(ctx, to, s)
	}

	c.mu.Lock()
	l, isBusy := c.lanes[to]
	if !isBusy {
		l = &lane{route: to, inFlight: 1, lastSent: time.Now()}
		c.lanes[to] = l
		c.mu.Unlock()

		defer c.returned(l)
		return c.sendAlone(ctx, to, s)
	}
	g, index := c.join(ctx, l, s)
	c.mu.Unlock()

	select {
	case <-g.done:
	case <-ctx.Done():
		return reply{err: status.FromContextError(ctx.Err()).Err()}
	}

	switch {
	case g.err == nil:
		return g.replies[index]
	case len(g.submissions) > 1 && isFinalRefusal(g.err):
		// Another caller's record may be the cause.
		return c.sendAlone(ctx, to, s)
	default:
		return reply{err: g.err}
	}
}

func (c *combiner) sendAlone(ctx context.Context, to route, s submission) reply {
	replies, err := c.call(ctx, to, []submission{s})
	if err != nil {
		return reply{err: err}
	}
	return replies[0]
}

// join adds a record to the waiting group, and returns its index there. It needs c.mu.
func (c *combiner) join(ctx context.Context, l *lane, s submission) (*group, int) {
	size := len(s.records[0].bytes) + groupRecordOverhead
	deadline, _ := ctx.Deadline()

	if l.waiting != nil && !l.waiting.hasRoomFor(size) {
		c.sendWaiting(l)
	}
	if l.waiting == nil {
		g := &group{ctx: context.WithoutCancel(ctx), deadline: deadline, done: make(chan struct{})}
		g.timer = time.AfterFunc(maxGroupDelay-time.Since(l.lastSent), func() { c.sendOverdue(l, g) })
		l.waiting = g
	}

	g := l.waiting
	g.submissions = append(g.submissions, s)
	g.bytes += size
	if deadline.Before(g.deadline) {
		g.deadline = deadline
	}
	return g, len(g.submissions) - 1
}

func (g *group) hasRoomFor(size int) bool {
	return len(g.submissions) < maxGroupRecords && g.bytes+size <= maxBatchBytes
}

// sendOverdue sends the group, unless that has happened since its timer fired.
func (c *combiner) sendOverdue(l *lane, g *group) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if l.waiting == g {
		c.sendWaiting(l)
	}
}

// sendWaiting starts the call of the waiting group. It needs c.mu.
func (c *combiner) sendWaiting(l *lane) {
	g := l.waiting
	g.timer.Stop()

	l.waiting = nil
	l.inFlight++
	l.lastSent = time.Now()

	go func() {
		ctx, cancel := context.WithDeadline(g.ctx, g.deadline)
		defer cancel()

		g.replies, g.err = c.call(ctx, l.route, g.submissions)
		c.returned(l)
		close(g.done)
	}()
}

// returned ends one of the lane's calls.
func (c *combiner) returned(l *lane) {
	c.mu.Lock()
	defer c.mu.Unlock()

	l.inFlight--
	if l.waiting != nil {
		c.sendWaiting(l)
	}
	if l.inFlight == 0 {
		delete(c.lanes, l.route)
	}
}

// isFinalRefusal reports whether a member refused a call for a reason that is never retried.
func isFinalRefusal(err error) bool {
	refusal := origin{}.refusal(status.Convert(err))
	return refusal != nil && !refusal.isTransient()
}
