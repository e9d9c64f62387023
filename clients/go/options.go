package muniment

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"

	"muniment.example/muniment/verify"
)

// An Option changes a default of [New] or [Open].
type Option func(*options)

type options struct {
	timeout      time.Duration
	closeTimeout time.Duration
	streamKey    []byte
	log          *slog.Logger
	dial         func(ctx context.Context, network, address string) (net.Conn, error)
	hooks        []grpc.DialOption

	shortReceipts bool

	// Each of these replaces files of the [Config], unless it is nil.
	certificate  func() (tls.Certificate, error)
	authorities  func() (map[string]*x509.CertPool, error)
	trust        *verify.Trust
	admissionKey func() (ed25519.PrivateKey, error)
}

// WithTimeout sets the time limit of a call whose context has no deadline, including its retries. For a
// list, a watch or a stream, it limits the time without progress. The default is 30 seconds.
func WithTimeout(timeout time.Duration) Option {
	return func(o *options) { o.timeout = timeout }
}

// WithCloseTimeout limits how long [Client.Close] waits for running writes. The default is 20 seconds. With 0,
// they fail at once.
func WithCloseTimeout(timeout time.Duration) Option {
	return func(o *options) { o.closeTimeout = timeout }
}

// WithStreamKey sets the 32 bytes of the stream key, instead of reading them from [Config.StreamKey].
func WithStreamKey(key []byte) Option {
	return func(o *options) { o.streamKey = append([]byte{}, key...) }
}

// WithShortReceipts replaces [Config.ShortReceipts].
func WithShortReceipts(short bool) Option {
	return func(o *options) { o.shortReceipts = short }
}

// WithLogger sets where the client reports unavailable members and credentials that it cannot reload. The
// default is [slog.Default].
func WithLogger(log *slog.Logger) Option {
	return func(o *options) { o.log = log }
}

// WithDialer sets the function that opens TCP connections. The client adds TLS.
func WithDialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) Option {
	return func(o *options) { o.dial = dial }
}

// WithCertificate supplies the client's certificate chain and key, instead of [Config.Certificate] and
// [Config.Key]. The key may be any [crypto.Signer].
//
// [New] calls current, and so does each new connection, which is how a renewed certificate takes effect. It
// should return at once. If a later call fails, the client logs the error and keeps the previous value.
func WithCertificate(current func() (tls.Certificate, error)) Option {
	return func(o *options) { o.certificate = current }
}

// WithAuthorities supplies the CAs of each SPIFFE trust domain, instead of [Config.Authorities]. The empty
// domain stands for that of the client's certificate. The client calls current as [WithCertificate] describes.
func WithAuthorities(current func() (map[string]*x509.CertPool, error)) Option {
	return func(o *options) { o.authorities = current }
}

// WithTrust supplies the trust file, from [verify.ParseTrust], instead of [Config.Trust]. It needs no renewal:
// the client learns later epochs from their handovers.
func WithTrust(trust *verify.Trust) Option {
	return func(o *options) { o.trust = trust }
}

// WithAdmissionKey supplies the bound key, from [ParseAdmissionKey], instead of [Config.AdmissionKey].
//
// [New] calls current, and so does each write that the client signs. It should return at once. If a later call
// fails, the client logs the error and keeps the previous key.
func WithAdmissionKey(current func() (ed25519.PrivateKey, error)) Option {
	return func(o *options) { o.admissionKey = current }
}

// WithUnaryInterceptors adds gRPC interceptors, of which the first is the outermost.
//
// They see each attempt of a call with the values of the caller's context, and also the client's own requests:
// for proofs, and to probe an unavailable member. The connection's Target is "passthrough:///" and the endpoint.
// The client treats an interceptor's error like one from the network, so a write's outcome is then unknown.
//
// Concurrent calls of [Client.Submit] may share one call of SubmitEach, which has the values of the first one's context.
func WithUnaryInterceptors(interceptors ...grpc.UnaryClientInterceptor) Option {
	return func(o *options) { o.hooks = append(o.hooks, grpc.WithChainUnaryInterceptor(interceptors...)) }
}

// WithStreamInterceptors is like [WithUnaryInterceptors], for [Client.SubmitStream] and [Client.Watch]. The
// client ends these calls by cancelling their context, even after success.
func WithStreamInterceptors(interceptors ...grpc.StreamClientInterceptor) Option {
	return func(o *options) { o.hooks = append(o.hooks, grpc.WithChainStreamInterceptor(interceptors...)) }
}

// WithStatsHandler adds a gRPC stats handler, such as OpenTelemetry's. It sees the same calls as interceptors.
func WithStatsHandler(handler stats.Handler) Option {
	return func(o *options) { o.hooks = append(o.hooks, grpc.WithStatsHandler(handler)) }
}
