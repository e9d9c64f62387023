package transport

import (
	"context"
	"fmt"
	"sync"
	"time"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

const (
	// connectTimeout bounds a connection with its handshakes, and a probe.
	connectTimeout = 5 * time.Second
	probeInterval  = time.Second
)

// A Member is one endpoint, with its connection and what is known about it.
type Member struct {
	Address string
	pool    *Pool

	mu        sync.Mutex
	attempt   *attempt // The latest.
	status    Status
	probing   bool
	nextProbe time.Time
}

// Status is what is known about a member.
type Status struct {
	// Own and Foreign tell whether the member belongs to the client's bureau. Both are false until it has
	// shown its certificate.
	Own, Foreign bool
	// Failing reports that the latest call to it failed.
	Failing bool
}

// An attempt is one dial, shared by all calls that wait for it.
type attempt struct {
	done chan struct{}
	conn *Conn
	err  error
}

func (a *attempt) isOver() bool {
	select {
	case <-a.done:
		return a.err != nil || !a.conn.isReady()
	default:
		return false
	}
}

// Connect returns the member's connection, and dials if there is none.
func (m *Member) Connect(ctx context.Context) (*Conn, error) {
	m.mu.Lock()
	if m.attempt == nil || m.attempt.isOver() {
		m.attempt = &attempt{done: make(chan struct{})}
		go m.dial(m.attempt)
	}
	current := m.attempt
	m.mu.Unlock()
	select {
	case <-current.done:
		return current.conn, current.err
	case <-ctx.Done():
		return nil, fmt.Errorf("not connected: %w", ctx.Err())
	}
}

func (m *Member) dial(a *attempt) {
	defer close(a.done)
	ctx, cancel := context.WithTimeout(m.pool.ctx, connectTimeout)
	defer cancel()
	channel, own, err := m.pool.connect(ctx, m.Address)
	if a.err = err; err == nil {
		a.conn = &Conn{Member: m, Own: own, channel: channel}
	}
	if err == nil || own {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.status.Own, m.status.Foreign = own, !own
	}
}

// Status returns what is known about the member. For a failing member, it also starts a probe in the
// background when one is due, so that no call has to wait to find out whether the member is back.
func (m *Member) Status() Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.status.Failing && !m.probing && time.Now().After(m.nextProbe) {
		m.probing = true
		go m.probe()
	}
	return m.status
}

// Report records the outcome of a call: nil if the member served it, or else why it did not.
func (m *Member) Report(failure error) {
	m.mu.Lock()
	changed := m.status.Failing != (failure != nil)
	m.status.Failing = failure != nil
	if failure != nil && changed {
		m.nextProbe = time.Now().Add(probeInterval)
	}
	m.mu.Unlock()
	switch {
	case !changed || m.pool.ctx.Err() != nil:
	case failure != nil:
		m.pool.log.Warn("a member is unavailable", "endpoint", m.Address, "error", failure)
	default:
		m.pool.log.Info("a member is available again", "endpoint", m.Address)
	}
}

// probe makes a linearizable read, which succeeds only if the member reaches a quorum.
func (m *Member) probe() {
	ctx, cancel := context.WithTimeout(m.pool.ctx, connectTimeout)
	defer cancel()
	conn, err := m.Connect(ctx)
	if err == nil {
		err = conn.Invoke(ctx, "GetStatistics", &munimentv1.GetStatisticsRequest{}, &munimentv1.GetStatisticsResponse{})
	}
	if err == nil {
		m.Report(nil)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.probing, m.nextProbe = false, time.Now().Add(probeInterval)
}
