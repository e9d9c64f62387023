package muniment

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// pendingWrites counts the writes that a client has accepted and not finished, for which closing waits.
type pendingWrites struct {
	// closing ends when no more writes are accepted.
	closing context.Context
	stop    context.CancelFunc

	mu    sync.Mutex
	count int
	// drained is closed once closing has ended and count is 0.
	drained chan struct{}
}

func newPendingWrites() *pendingWrites {
	p := &pendingWrites{drained: make(chan struct{})}
	p.closing, p.stop = context.WithCancel(context.Background())
	return p
}

// add accepts a write, which must later call done.
func (p *pendingWrites) add(method string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing.Err() != nil {
		return closedError(method)
	}
	p.count++
	return nil
}

// extend is like add, for more work of a write that has not called done yet. It succeeds even during Close.
func (p *pendingWrites) extend() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count++
}

func (p *pendingWrites) done() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.count--; p.count == 0 && p.closing.Err() != nil {
		close(p.drained)
	}
}

// drain accepts no more writes, and waits for the others. It returns how many are left.
func (p *pendingWrites) drain(timeout time.Duration) int {
	p.mu.Lock()
	p.stop()
	left := p.count
	p.mu.Unlock()
	if left == 0 {
		return 0
	}
	select {
	case <-p.drained:
	case <-time.After(timeout):
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.count
}

func closedError(method string) error { return fmt.Errorf("muniment: %s: %w", method, ErrClosed) }
