// Package transport connects to the members of a ledger by mutual TLS, and tracks which of them respond.
package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
)

// ErrClosed reports the use of a closed pool.
var ErrClosed = errors.New("the client is closed")

// A DialFunc opens a network connection, as [net.Dialer.DialContext] does.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// A Pool holds the members that the caller named. It never dials another address.
type Pool struct {
	// Members is in the caller's order.
	Members []*Member

	identity *Identity
	dial     DialFunc
	log      *slog.Logger
	// ctx ends when the pool is closed.
	ctx    context.Context
	cancel context.CancelFunc

	mu sync.Mutex
	// channels holds every open channel, including those that are draining after a GOAWAY.
	channels map[*grpc.ClientConn]bool
}

// NewPool returns a pool that has not connected yet.
func NewPool(addresses []string, identity *Identity, dial DialFunc, log *slog.Logger) *Pool {
	pool := &Pool{identity: identity, dial: dial, log: log, channels: map[*grpc.ClientConn]bool{}}
	pool.ctx, pool.cancel = context.WithCancel(context.Background())
	for _, address := range addresses {
		pool.Members = append(pool.Members, &Member{Address: address, pool: pool})
	}
	return pool
}

// Done returns a channel that is closed when the pool is.
func (p *Pool) Done() <-chan struct{} { return p.ctx.Done() }

// Close ends all connections and the calls on them.
func (p *Pool) Close() {
	p.cancel()
	p.mu.Lock()
	channels := p.channels
	p.channels = nil
	p.mu.Unlock()
	for channel := range channels {
		channel.Close()
	}
}

// connect dials an address, resolving its host name anew, with the certificate that is in the files now.
// It reports whether the member is the client's own even if that member refuses the connection.
func (p *Pool) connect(ctx context.Context, address string) (channel *grpc.ClientConn, own bool, err error) {
	raw, err := p.dial(ctx, "tcp", address)
	if err != nil {
		return nil, false, err
	}
	if err := p.identity.reload(); err != nil {
		p.log.Warn("cannot reload the TLS files; using their previous content", "error", err)
	}
	secure := tls.Client(raw, p.identity.config(&own))
	if err := secure.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, false, fmt.Errorf("TLS handshake: %w", err)
	}
	if channel, err = openChannel(ctx, newSecureConn(secure), p.release); err != nil {
		return nil, own, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.channels == nil {
		go channel.Close()
		return nil, own, ErrClosed
	}
	if channel.GetState() != connectivity.Shutdown { // Otherwise it has been released already.
		p.channels[channel] = true
	}
	return channel, own, nil
}

func (p *Pool) release(channel *grpc.ClientConn) {
	channel.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.channels, channel)
}
