package muniment_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"

	"muniment.example/muniment"
)

const hefeiDomain = "hefei.dev.anhui.example"

// mint has a bureau's CA of the shared ledger issue a certificate for a name in Hefei's trust domain.
func mint(t *testing.T, issuer, path string, validFor time.Duration) tls.Certificate {
	t.Helper()
	return mintWith(t, keyPair(t, sharedDir(t), issuer, "ca"), path, validFor)
}

func mintWith(t *testing.T, ca tls.Certificate, path string, validFor time.Duration) tls.Certificate {
	t.Helper()
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	template := &x509.Certificate{
		NotBefore:   time.Now().Add(-2 * time.Hour),
		NotAfter:    time.Now().Add(validFor),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		URIs:        []*url.URL{{Scheme: "spiffe", Host: hefeiDomain, Path: path}},
	}
	der := must(x509.CreateCertificate(rand.Reader, template, ca.Leaf, key.Public(), ca.PrivateKey))(t)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

func writePEM(t *testing.T, path, label string, der []byte) {
	t.Helper()
	check(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}), 0o600))
}

func writeKey(t *testing.T, path string, key any) {
	t.Helper()
	writePEM(t, path, "PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key))(t))
}

// configWith returns Hefei's context with another certificate, in files of its own.
func configWith(t *testing.T, pair tls.Certificate) muniment.Config {
	t.Helper()
	config, dir := configOf(t, sharedDir(t), "hefei"), t.TempDir()
	config.Certificate, config.Key = filepath.Join(dir, "client.pem"), filepath.Join(dir, "client.key")
	writePEM(t, config.Certificate, "CERTIFICATE", pair.Certificate[0])
	writeKey(t, config.Key, pair.PrivateKey)
	return config
}

// A dialer keeps the connections that it opens.
type dialer struct {
	mu    sync.Mutex
	conns []net.Conn
}

func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.conns = append(d.conns, conn)
	}
	return conn, err
}

func (d *dialer) count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.conns)
}

func (d *dialer) cut() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, conn := range d.conns {
		conn.Close()
	}
}

// parallelAt continues a test in parallel, but not before a time. The test's earlier steps precede all
// parallel tests, so that its wait passes while they run.
func parallelAt(t *testing.T, at time.Time) {
	t.Parallel()
	time.Sleep(time.Until(at))
}

func TestARenewedCertificateIsUsedWithoutARestart(t *testing.T) {
	cosignedLeaf(t) // The ledger is ready before the certificate's lifetime starts.
	const lifetime = 30 * time.Second
	config, expiry := configWith(t, mint(t, "hefei", "/client/gateway", lifetime)), time.Now().Add(lifetime)
	config.Endpoints = config.Endpoints[:1]
	var d dialer
	client := connect(t, config, muniment.WithDialer(d.dial))
	submit := func() { must(client.Submit(t.Context(), accesses(1)[0], muniment.CommitOnly()))(t) }
	submit()

	// Half a rotation keeps the old pair.
	renewed := mint(t, "hefei", "/client/gateway", time.Hour)
	writePEM(t, config.Certificate, "CERTIFICATE", renewed.Certificate[0])
	d.cut()
	submit()

	// The member closes the connection when the old certificate expires.
	writeKey(t, config.Key, renewed.PrivateKey)
	before := d.count()
	parallelAt(t, expiry)
	eventually(t, "a new connection", func() bool {
		submit()
		return d.count() > before
	})
	submit()
}

func TestARefusedCertificateIsReportedBeforeTheDeadline(t *testing.T) {
	t.Parallel()
	for name, pair := range map[string]tls.Certificate{
		"expired":             mint(t, "hefei", "/client/gateway", -time.Hour),
		"another bureau's CA": mint(t, "bozhou", "/client/gateway", time.Hour),
	} {
		for method, call := range calls(0) {
			ctx := within(t, patience)
			err := call(ctx, connect(t, configWith(t, pair)))
			if !errors.Is(err, muniment.ErrCertificateRefused) || ctx.Err() != nil {
				t.Errorf("%s, %s: %v", name, method, err)
			}
		}
	}
}

func TestOnlyANodeCertifiedByItsOwnBureauIsBelieved(t *testing.T) {
	t.Parallel()
	cosignedLeaf(t)
	for want, pair := range map[string]tls.Certificate{
		"which is not a node": mint(t, "hefei", "/client/gateway", time.Hour),
		"org_3Aa, which is":   mint(t, "hefei", "/node/hefei/acts-for/org_3Aa", time.Hour),
		"is not spiffe://":    mint(t, "hefei", "/node/a/b", time.Hour),
		"unknown authority":   mint(t, "bozhou", "/node/hefei", time.Hour),
		"has expired":         mint(t, "hefei", "/node/hefei", -time.Hour),
		"no CA is configured": keyPair(t, sharedDir(t), "wuhu", "node"),
	} {
		p := startProxyAs(t, pair)
		p.config.Authorities = p.config.Authorities[:2] // Without Wuhu.
		client := connect(t, p.config)
		eventually(t, want, func() bool {
			_, err := client.Checkpoint(within(t, 300*time.Millisecond))
			wantIs(t, err, muniment.ErrUnavailable)
			return strings.Contains(err.Error(), want)
		})
		if p.count("GetCheckpoint") != 0 {
			t.Errorf("%s: a call was sent", want)
		}
	}
	// A node's certificate needs no host name.
	must(connect(t, startProxyAs(t, mint(t, "hefei", "/node/hefei", time.Hour)).config).Checkpoint(t.Context()))(t)
}

func TestTheServerNameIsTheEndpointsHost(t *testing.T) {
	t.Parallel()
	cosignedLeaf(t)
	for host, want := range map[string]string{"hefei.test": "hefei.test", "hefei.test.": "hefei.test", "127.0.0.1": ""} {
		var name atomic.Value
		p := startProxy(t, grpc.StreamInterceptor(
			func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
				client, _ := peer.FromContext(stream.Context())
				name.Store(client.AuthInfo.(credentials.TLSInfo).State.ServerName)
				return handle(server, stream)
			}))
		// A real member accepts the name too.
		for _, address := range []string{p.config.Endpoints[0], configOf(t, sharedDir(t), "hefei").Endpoints[0]} {
			config := p.config
			config.Endpoints = []string{host + ":443"}
			client := connect(t, config, muniment.WithDialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, address)
			}))
			must(client.Checkpoint(t.Context()))(t)
		}
		if name.Load() != want {
			t.Errorf("%s: the server name is %q", host, name.Load())
		}
	}
}

func TestAnIdleConnectionSurvivesKeepalive(t *testing.T) {
	config := configOf(t, sharedDir(t), "hefei")
	config.Endpoints = config.Endpoints[:1]
	var d dialer
	client := connect(t, config, muniment.WithDialer(d.dial))
	must(client.Submit(t.Context(), accesses(1)[0]))(t)
	before := d.count()
	// The client pings every 10 s. A member pings after 20 s, and waits 10 s for the response.
	parallelAt(t, time.Now().Add(35*time.Second))
	must(client.Submit(t.Context(), accesses(1)[0]))(t)
	if d.count() != before {
		t.Errorf("the client opened %d more connections", d.count()-before)
	}
}

func TestAGoAwayLetsRunningCallsFinish(t *testing.T) {
	t.Parallel()
	p := startProxy(t, grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: time.Second}))
	var d dialer
	client := connect(t, p.config, muniment.WithDialer(d.dial))
	var last muniment.Result
	watches := 0
	for entry, err := range client.Watch(within(t, patience), muniment.Query{From: cosignedLeaf(t)}) {
		if check(t, err); watches == 0 {
			watches = p.count("WatchRecords")
			before := d.count()
			eventually(t, "two more connections", func() bool {
				last = must(client.Submit(t.Context(), accesses(1)[0], muniment.CommitOnly()))(t)
				return d.count() >= before+2
			})
		}
		if entry.Leaf == last.Leaf {
			break
		}
	}
	if p.count("WatchRecords") != watches {
		t.Error("the watch was interrupted")
	}
}
