package muniment_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"path"
	"path/filepath"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"muniment.example/muniment"
)

// A proxy poses as Hefei's member. It forwards calls, and lets a test change responses.
type proxy struct {
	// config is Hefei's context, with the proxy as both of two endpoints so that a retry would be seen.
	config   muniment.Config
	upstream *grpc.ClientConn

	mu        sync.Mutex
	calls     map[string]int
	intercept interceptor
}

// An interceptor returns the response to send instead, or the error that ends the call.
type interceptor func(ctx context.Context, method string, response []byte) ([]byte, error)

type rawCodec struct{}

func (rawCodec) Name() string                     { return "proto" }
func (rawCodec) Marshal(from any) ([]byte, error) { return *from.(*[]byte), nil }

func (rawCodec) Unmarshal(data []byte, into any) error {
	*into.(*[]byte) = append([]byte(nil), data...)
	return nil
}

func keyPair(t *testing.T, dir, bureau, name string) tls.Certificate {
	t.Helper()
	base := filepath.Join(dir, bureau, name)
	return must(tls.LoadX509KeyPair(base+".pem", base+".key"))(t)
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	return listener
}

func startProxy(t *testing.T, opts ...grpc.ServerOption) *proxy {
	t.Helper()
	return startProxyAs(t, keyPair(t, sharedDir(t), "hefei", "node"), opts...)
}

func startProxyAs(t *testing.T, certificate tls.Certificate, opts ...grpc.ServerOption) *proxy {
	t.Helper()
	dir := sharedDir(t)
	return startProxyOf(t, dir, configOf(t, dir, "hefei"), certificate, opts...)
}

// startProxyOf starts a proxy for the ledger in dir. The first endpoint of config must be Hefei's member.
func startProxyOf(
	t *testing.T, dir string, config muniment.Config, certificate tls.Certificate, opts ...grpc.ServerOption,
) *proxy {
	t.Helper()
	p := &proxy{config: config}
	p.set(nil)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(filepath.Join(dir, "hefei", "ca.pem")))(t))
	upstream := &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{keyPair(t, dir, "hefei", "client")}}
	p.upstream = must(grpc.NewClient(p.config.Endpoints[0], grpc.WithNoProxy(),
		grpc.WithTransportCredentials(credentials.NewTLS(upstream))))(t)
	server := grpc.NewServer(append(opts, grpc.Creds(credentials.NewServerTLSFromCert(&certificate)),
		grpc.ForceServerCodec(rawCodec{}), grpc.UnknownServiceHandler(p.forward))...)
	listener := listen(t)
	go server.Serve(listener)
	t.Cleanup(func() {
		server.Stop()
		p.upstream.Close()
	})
	p.config.Endpoints = []string{listener.Addr().String(), listener.Addr().String()}
	return p
}

// set replaces the interceptor, and resets the counts of calls.
func (p *proxy) set(intercept interceptor) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.intercept, p.calls = intercept, map[string]int{}
}

func (p *proxy) count(method string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.calls[method]
}

// callName returns the name that the client's errors give to a gRPC method.
func callName(fullMethod string) string {
	if method := path.Base(fullMethod); method != "SubmitEach" {
		return method
	}
	return "Submit"
}

func (p *proxy) forward(_ any, client grpc.ServerStream) error {
	fullMethod, _ := grpc.MethodFromServerStream(client)
	method, ctx := callName(fullMethod), client.Context()
	p.mu.Lock()
	p.calls[method]++
	intercept := p.intercept
	p.mu.Unlock()
	member, err := p.upstream.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true},
		fullMethod, grpc.ForceCodec(rawCodec{}))
	if err != nil {
		return err
	}
	go func() {
		defer member.CloseSend()
		for {
			var request []byte
			if client.RecvMsg(&request) != nil || member.SendMsg(&request) != nil {
				return
			}
		}
	}()
	for {
		var response []byte
		if err = member.RecvMsg(&response); err == io.EOF {
			return nil
		}
		if err == nil && intercept != nil {
			response, err = intercept(ctx, method, response)
		}
		if err == nil {
			err = client.SendMsg(&response)
		}
		if err != nil {
			return err
		}
	}
}

// hang is an interceptor that never responds.
func hang(ctx context.Context, _ string, _ []byte) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}
