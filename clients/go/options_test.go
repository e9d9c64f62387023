package muniment_test

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// A secret is a credential in memory that a test replaces.
type secret[T any] struct{ atomic.Pointer[T] }

func (s *secret[T]) current() (value T, _ error) {
	if stored := s.Load(); stored != nil {
		return *stored, nil
	}
	return value, errors.New("the secret store is down")
}

func TestACertificateInMemoryIsRenewed(t *testing.T) {
	t.Parallel()
	cosignedLeaf(t)
	var certificate secret[tls.Certificate]
	var d dialer
	certificate.Store(new(mint(t, "hefei", "/client/gateway", -time.Hour)))
	config := configOf(t, sharedDir(t), "hefei")
	config.Certificate, config.Key = "", ""
	client := connect(t, config, muniment.WithCertificate(certificate.current), muniment.WithDialer(d.dial))
	wantIs(t, errorOf(client.Checkpoint(t.Context())), muniment.ErrCertificateRefused)

	certificate.Store(new(mint(t, "hefei", "/client/gateway", time.Hour)))
	must(client.Checkpoint(t.Context()))(t)

	// A failure keeps the previous certificate.
	certificate.Store(nil)
	d.cut()
	must(client.Checkpoint(t.Context()))(t)
}

func TestAuthoritiesInMemoryAreRenewed(t *testing.T) {
	t.Parallel()
	cosignedLeaf(t)
	var authorities secret[map[string]*x509.CertPool]
	believe := func(bureau string) {
		pool := x509.NewCertPool()
		pool.AddCert(keyPair(t, sharedDir(t), bureau, "ca").Leaf)
		authorities.Store(&map[string]*x509.CertPool{"": pool})
	}
	believe("bozhou")
	config := configOf(t, sharedDir(t), "hefei")
	config.Endpoints, config.Authorities = config.Endpoints[:1], nil
	client := connect(t, config, muniment.WithAuthorities(authorities.current))
	wantIs(t, errorOf(client.Checkpoint(within(t, 300*time.Millisecond))), muniment.ErrUnavailable)
	believe("hefei")
	must(client.Checkpoint(t.Context()))(t)
}

func TestAnAdmissionKeyInMemoryIsRenewed(t *testing.T) {
	t.Parallel()
	config := behindProxy(t, startProxy(t))
	var key secret[ed25519.PrivateKey]
	use := func(file string) { key.Store(new(must(muniment.ParseAdmissionKey(must(os.ReadFile(file))(t)))(t))) }
	bound := config.AdmissionKey
	config.Endpoints, config.AdmissionKey = config.Endpoints[1:], ""
	use(unboundKey(t))
	client := connect(t, config, muniment.WithAdmissionKey(key.current))
	wantIs(t, errorOf(client.Submit(t.Context(), accesses(1)[0])), muniment.ErrBadSignature)
	use(bound)
	must(client.Submit(t.Context(), accesses(1)[0]))(t)

	// A failure keeps the previous key.
	key.Store(nil)
	must(client.Submit(t.Context(), accesses(1)[0]))(t)
}

func TestUnusableCredentialsAreRefusedAtTheStart(t *testing.T) {
	t.Parallel()
	certificate := func(pair tls.Certificate) muniment.Option {
		return muniment.WithCertificate(func() (tls.Certificate, error) { return pair, nil })
	}
	authorities := func(roots map[string]*x509.CertPool) muniment.Option {
		return muniment.WithAuthorities(func() (map[string]*x509.CertPool, error) { return roots, nil })
	}
	empty := x509.NewCertPool()
	for want, option := range map[string]muniment.Option{
		"store is down":    muniment.WithCertificate(new(secret[tls.Certificate]).current),
		"is empty":         certificate(tls.Certificate{}),
		"is not spiffe://": certificate(mint(t, "hefei", "/client/a/b", time.Hour)),
		"no authority":     authorities(nil),
		"is nil":           authorities(map[string]*x509.CertPool{"": nil}), // It would mean the system's CAs.
		"two authorities":  authorities(map[string]*x509.CertPool{"": empty, hefeiDomain: empty}),
		"has 32 bytes":     muniment.WithAdmissionKey(func() (ed25519.PrivateKey, error) { return make([]byte, 32), nil }),
	} {
		_, err := muniment.New(configOf(t, sharedDir(t), "hefei"), option)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAStateDirectoryThatCannotBeWrittenIsRefusedAtTheStart(t *testing.T) {
	t.Parallel()
	config := configOf(t, sharedDir(t), "hefei")
	unmounted, unlockable := filepath.Join(t.TempDir(), "state"), t.TempDir()
	check(t, os.Symlink(filepath.Join(t.TempDir(), "missing", "volume"), unmounted))
	check(t, os.Mkdir(filepath.Join(unlockable, sharedClient(t).Trust().LedgerID().String()+".lock"), 0o700))
	dirs := []string{unmounted, unlockable}
	if os.Geteuid() != 0 { // Permissions do not stop root.
		dirs = append(dirs, t.TempDir())
		check(t, os.Chmod(dirs[2], 0o500))
	}
	for _, config.State = range dirs {
		if _, err := muniment.New(config); err == nil || !strings.Contains(err.Error(), "directory "+config.State) {
			t.Errorf("%s: got %v", config.State, err)
		}
	}
}

type traceKey struct{}

// A tracer records which hook saw which method under the caller's context.
type tracer struct{ seen sync.Map }

func (r *tracer) note(ctx context.Context, hook, method string) {
	if ctx.Value(traceKey{}) != nil {
		r.seen.Store(hook+" "+callName(method), true)
	}
}

func (r *tracer) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	r.note(ctx, "stats", info.FullMethodName)
	return ctx
}

func (*tracer) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*tracer) HandleRPC(context.Context, stats.RPCStats)                         {}
func (*tracer) HandleConn(context.Context, stats.ConnStats)                       {}

func TestInterceptorsSeeEachCallWithTheCallersContext(t *testing.T) {
	t.Parallel()
	var r tracer
	config := configOf(t, sharedDir(t), "hefei")
	config.Endpoints = config.Endpoints[:1]
	client := connect(t, config, muniment.WithStatsHandler(&r),
		muniment.WithUnaryInterceptors(func(
			ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
			opts ...grpc.CallOption,
		) error {
			r.note(ctx, "interceptor", method)
			_, isMessage := reply.(interface {
				GetHeader() *munimentv1.ResponseHeader
			})
			if !isMessage || conn.Target() != "passthrough:///"+config.Endpoints[0] {
				t.Errorf("the reply is a %T from %s", reply, conn.Target())
			}
			return invoke(ctx, method, request, reply, conn, opts...)
		}),
		muniment.WithStreamInterceptors(func(
			ctx context.Context, description *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer,
			opts ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			r.note(ctx, "interceptor", method)
			return open(ctx, description, conn, method, opts...)
		}))
	for method, call := range calls(cosignedLeaf(t)) {
		check(t, call(context.WithValue(t.Context(), traceKey{}, true), client))
		for _, hook := range []string{"interceptor", "stats"} {
			if _, ok := r.seen.Load(hook + " " + method); !ok {
				t.Errorf("the %s did not see %s", hook, method)
			}
		}
	}
}
