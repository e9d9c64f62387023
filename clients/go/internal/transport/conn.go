package transport

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/mem"
	protobuf "google.golang.org/protobuf/proto"
)

const (
	service           = "/muniment.v1.LedgerService/"
	keepaliveInterval = 10 * time.Second
	// maxResponseBytes fits the largest receipt and the message around it.
	maxResponseBytes = 4<<20 + 64<<10
)

var (
	// ErrCertificateRefused reports a TLS alert about the client's certificate.
	ErrCertificateRefused = errors.New("the member refused this client's certificate")
	// ErrUndecodable reports a response that is not a message of the expected type.
	ErrUndecodable = errors.New("the response cannot be decoded")
)

// A Conn is one connection that a member has accepted. It never reconnects, so a call on it goes to the
// member whose certificate was checked, and a failure to connect is known to have sent nothing.
type Conn struct {
	Member *Member
	// Own reports whether the member belongs to the client's bureau.
	Own bool

	channel *grpc.ClientConn
}

// Invoke makes a unary call to a method of the ledger's service.
func (c *Conn) Invoke(ctx context.Context, method string, request, response protobuf.Message) error {
	reply := reply{message: response}
	if err := c.channel.Invoke(ctx, service+method, request, &reply); err != nil {
		return err
	}
	return reply.err
}

// Stream starts a streaming call to a method of the ledger's service. Cancel ctx to release it.
func (c *Conn) Stream(ctx context.Context, method string) (Stream, error) {
	stream, err := c.channel.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, service+method)
	return Stream{stream}, err
}

// A Stream is a streaming call.
type Stream struct{ grpc.ClientStream }

// Receive reads the next response.
func (s Stream) Receive(response protobuf.Message) error {
	reply := reply{message: response}
	if err := s.RecvMsg(&reply); err != nil {
		return err
	}
	return reply.err
}

func (c *Conn) isReady() bool { return c.channel.GetState() == connectivity.Ready }

// A reply receives a response. It carries a decoding error past gRPC, which would report it like a broken
// connection.
type reply struct {
	message protobuf.Message
	err     error
}

type replyCodec struct{ encoding.CodecV2 }

func (c replyCodec) Unmarshal(data mem.BufferSlice, target any) error {
	reply := target.(*reply)
	if err := c.CodecV2.Unmarshal(data, reply.message); err != nil {
		reply.err = fmt.Errorf("%w: %v", ErrUndecodable, err)
	}
	return nil
}

// accepted is a TLS connection on which the member has begun to speak HTTP/2.
type accepted struct {
	net.Conn
	reader  *bufio.Reader
	onClose func()
}

func (a *accepted) Read(p []byte) (int, error) { return a.reader.Read(p) }

func (a *accepted) Close() error {
	defer a.onClose()
	return a.Conn.Close()
}

// handshake runs TLS on a new connection and waits for the member's first byte.
//
// In TLS 1.3, the client's handshake ends before the server has seen its certificate. A member that accepts
// the connection sends HTTP/2 settings unprompted, and one that refuses it sends an alert.
func handshake(ctx context.Context, raw net.Conn, config *tls.Config) (*accepted, error) {
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	secure := tls.Client(raw, config)
	reader := bufio.NewReader(secure)
	_, err := reader.Peek(1)
	if !stop() {
		return nil, fmt.Errorf("TLS handshake: %w", ctx.Err())
	}
	if err == nil {
		return &accepted{Conn: secure, reader: reader}, nil
	}
	raw.Close()
	switch alert, ok := errors.AsType[*net.OpError](err); {
	case ok && alert.Op == "remote error" && isAboutCertificate(alert.Err):
		return nil, fmt.Errorf("%w (%v): check that your bureau's CA issued it for its trust domain, "+
			"and that it is neither expired nor revoked", ErrCertificateRefused, alert.Err)
	case errors.Is(err, io.EOF):
		return nil, errors.New("the member closed the connection: it is shutting down, or at a connection limit")
	}
	return nil, err
}

// certificateAlerts are the alerts of RFC 8446 section 6.2 that concern the client's certificate.
var certificateAlerts = []tls.AlertError{42, 43, 44, 45, 46, 48, 49, 51, 116}

func isAboutCertificate(alert error) bool {
	// crypto/tls does not export the type of a received alert.
	return slices.ContainsFunc(certificateAlerts, func(a tls.AlertError) bool { return a.Error() == alert.Error() })
}

// openChannel runs gRPC on a connection. The channel closes with the connection: after a GOAWAY, that is
// when its last call has ended.
func openChannel(ctx context.Context, conn *accepted, onClose func(*grpc.ClientConn)) (*grpc.ClientConn, error) {
	var used atomic.Bool
	channel, err := grpc.NewClient("passthrough:///member.invalid",
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if used.Swap(true) {
				return nil, net.ErrClosed
			}
			return conn, nil
		}),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // The connection is TLS already.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time: keepaliveInterval, Timeout: keepaliveInterval, PermitWithoutStream: true,
		}),
		grpc.WithIdleTimeout(0),
		grpc.WithDefaultCallOptions(
			grpc.MaxCallRecvMsgSize(maxResponseBytes),
			grpc.ForceCodecV2(replyCodec{encoding.GetCodecV2(proto.Name)}),
		),
	)
	if err != nil {
		conn.Conn.Close()
		return nil, err
	}
	conn.onClose = func() { go onClose(channel) }
	channel.Connect()
	for state := channel.GetState(); state != connectivity.Ready; state = channel.GetState() {
		if state == connectivity.Shutdown || !channel.WaitForStateChange(ctx, state) {
			conn.Close()
			return nil, errors.New("the member did not complete the HTTP/2 handshake")
		}
	}
	return channel, nil
}
