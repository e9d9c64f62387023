package muniment

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"time"

	"muniment.example/muniment/internal/suite"
	"muniment.example/muniment/internal/transport"
	"muniment.example/muniment/verify"
)

const (
	defaultTimeout = 30 * time.Second
	streamKeyBytes = 32
)

// A Client calls one ledger. It is safe for concurrent use: create one and share it.
type Client struct {
	trust   atomic.Pointer[verify.Trust] // Replaced when handovers prove later epochs.
	suite   *suite.Suite
	pool    *transport.Pool
	pin     *pin
	clock   clock
	timeout time.Duration

	bureau       uint32
	streamKey    []byte        // Nil without one.
	admissionKey *admissionKey // Nil without one.
}

// Open returns a client for a context of the command line. [LoadContext] describes file and name; both may
// be empty.
func Open(file, name string, opts ...Option) (*Client, error) {
	config, err := LoadContext(file, name)
	if err != nil {
		return nil, err
	}
	return New(config, opts...)
}

// New reads the files that config names and returns a client. It connects on the first call.
func New(config Config, opts ...Option) (*Client, error) {
	o := options{timeout: defaultTimeout, log: slog.Default(), dial: new(net.Dialer).DialContext}
	for _, opt := range opts {
		opt(&o)
	}
	client, err := newClient(config, o)
	if err != nil {
		return nil, fmt.Errorf("muniment: %w", err)
	}
	return client, nil
}

func newClient(config Config, o options) (*Client, error) {
	if err := config.validate(); err != nil {
		return nil, err
	}
	if o.timeout <= 0 {
		return nil, fmt.Errorf("the timeout is %v, but must be positive", o.timeout)
	}
	trust, err := verify.LoadTrust(config.Trust)
	if err != nil {
		return nil, err
	}
	c := &Client{suite: suite.ByName(trust.Suite()), timeout: o.timeout, bureau: config.Bureau}
	c.trust.Store(trust)
	if c.pin, err = loadPin(c.Trust, config.State); err != nil {
		return nil, err
	}
	if c.streamKey, err = loadStreamKey(config.StreamKey, o.streamKey); err != nil {
		return nil, err
	}
	if config.AdmissionKey != "" {
		if c.admissionKey, err = loadAdmissionKey(config.AdmissionKey, o.log); err != nil {
			return nil, err
		}
	}
	files := transport.Files{Certificate: config.Certificate, Key: config.Key}
	for _, authority := range config.Authorities {
		files.Authorities = append(files.Authorities, transport.Authority(authority))
	}
	identity, err := transport.LoadIdentity(files)
	if err != nil {
		return nil, err
	}
	c.pool = transport.NewPool(config.Endpoints, identity, o.dial, o.log)
	return c, nil
}

func loadStreamKey(file string, key []byte) (_ []byte, err error) {
	source := "the stream key"
	if key == nil && file != "" {
		if key, err = os.ReadFile(file); err != nil {
			return nil, fmt.Errorf("stream key: %w", err)
		}
		source += " " + file
	}
	if key != nil && len(key) != streamKeyBytes {
		return nil, fmt.Errorf("%s has %d bytes, but must have exactly %d raw bytes", source, len(key), streamKeyBytes)
	}
	return key, nil
}

// Trust returns the trust file that the client verifies against, with the later epochs that it has verified
// so far.
func (c *Client) Trust() *verify.Trust { return c.trust.Load() }

// Close closes the connections, and ends running calls. Later calls return [ErrClosed]. The error is nil.
func (c *Client) Close() error {
	c.pool.Close()
	return nil
}

// withDeadline applies the client's timeout to a context that has no deadline.
func (c *Client) withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, c.timeout)
}
