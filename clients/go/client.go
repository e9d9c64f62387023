package muniment

import (
	"cmp"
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
	// defaultCloseTimeout is less than the 30 seconds after which Kubernetes kills a process.
	defaultCloseTimeout = 20 * time.Second
	streamKeyBytes      = 32
)

// A Client calls one ledger. It is safe for concurrent use: create one and share it.
type Client struct {
	trust   atomic.Pointer[verify.Trust] // Replaced when handovers prove later epochs.
	suite   *suite.Suite
	pool    *transport.Pool
	pin     *pin
	offered offeredProofs
	clock   clock
	timeout time.Duration

	// trustedEpoch goes with each request for a receipt, and is 0 without short receipts. It never follows trust:
	// the trust file must verify the receipts that the caller stores.
	trustedEpoch uint64

	pending      *pendingWrites
	closeTimeout time.Duration
	combiner     combiner

	permits permitter
	// repairs has an element for each lost permit that is being repaired.
	repairs chan struct{}

	trusted trustedBureau
	// writesToTrustedOnly keeps even signed writes from other bureaus' members.
	writesToTrustedOnly bool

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

// New reads the credentials, checks that the state directory is writable, and returns a client. It connects on
// the first call.
func New(config Config, opts ...Option) (*Client, error) {
	o := options{
		timeout: defaultTimeout, closeTimeout: defaultCloseTimeout, log: slog.Default(), dial: new(net.Dialer).DialContext,
		shortReceipts: config.ShortReceipts,
	}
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
	if err := config.validate(&o); err != nil {
		return nil, err
	}
	if o.timeout <= 0 {
		return nil, fmt.Errorf("the timeout is %v, but must be positive", o.timeout)
	}
	err := o.useFiles(config)
	if err != nil {
		return nil, err
	}
	c := &Client{suite: suite.ByName(o.trust.Suite()), timeout: o.timeout, bureau: config.Bureau}
	c.pending, c.closeTimeout = newPendingWrites(), o.closeTimeout
	c.combiner = combiner{call: c.submitEach, lanes: map[route]*lane{}}
	c.permits = permitter{ledger: c, now: c.clock.now, log: o.log, startRepair: c.startRepair}
	c.repairs = make(chan struct{}, maxRepairs)

	c.trust.Store(o.trust.Caching())
	if o.shortReceipts {
		c.trustedEpoch = o.trust.FileEpoch()
	}
	if c.pin, err = loadPin(c.Trust, cmp.Or(config.State, defaultStateDir())); err != nil {
		return nil, err
	}
	if c.streamKey, err = loadStreamKey(config.StreamKey, o.streamKey); err != nil {
		return nil, err
	}
	if o.admissionKey != nil {
		if c.admissionKey, err = loadAdmissionKey(o.admissionKey, o.log); err != nil {
			return nil, err
		}
	}
	identity, err := transport.LoadIdentity(o.certificate, o.authorities)
	if err != nil {
		return nil, err
	}
	c.pool = transport.NewPool(config.Endpoints,
		transport.Options{Identity: identity, Dial: o.dial, Log: o.log, Hooks: o.hooks})
	if c.trusted, err = newTrustedBureau(c.pool, config.TrustedMember); err != nil {
		c.pool.Close()
		return nil, err
	}
	return c, nil
}

// useFiles takes the credentials that no option has supplied from the files that config names.
func (o *options) useFiles(config Config) (err error) {
	if o.certificate == nil {
		o.certificate = transport.CertificateFiles(config.Certificate, config.Key)
	}
	if o.authorities == nil {
		var files []transport.Authority
		for _, authority := range config.Authorities {
			files = append(files, transport.Authority(authority))
		}
		o.authorities = transport.AuthorityFiles(files)
	}
	if o.admissionKey == nil && config.AdmissionKey != "" {
		o.admissionKey = admissionKeyFile(config.AdmissionKey)
	}
	if o.trust == nil {
		o.trust, err = verify.LoadTrust(config.Trust)
	}
	return err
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

// Close refuses new writes, and waits for those that are running, at most for the time of [WithCloseTimeout]. A
// stream finishes the records that it has taken, and then ends with [ErrClosed]. So do not call Close from a
// stream's own loop, where it would wait for itself.
//
// Close then closes the connections, and ends all running calls. Each write's error says whether it may be
// written. Later calls return [ErrClosed]. The error of Close is nil.
func (c *Client) Close() error {
	select {
	case <-c.pool.Done():
		return nil
	default:
	}
	if left := c.pending.drain(c.closeTimeout); left > 0 {
		c.pool.Log.Error("writes did not finish before the client was closed, and fail",
			"writes", left, "timeout", c.closeTimeout)
	}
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
