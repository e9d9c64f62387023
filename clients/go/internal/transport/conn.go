package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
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

// ErrUndecodable reports a response that is not a message of the expected type.
var ErrUndecodable = errors.New("the response cannot be decoded")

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

// openChannel runs gRPC on a connection, and waits until the member has accepted it. The channel closes with
// the connection: after a GOAWAY, that is when its last call has ended.
func openChannel(ctx context.Context, conn *secureConn, onClose func(*grpc.ClientConn)) (*grpc.ClientConn, error) {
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
			if ctx.Err() != nil {
				return nil, fmt.Errorf("HTTP/2 handshake: %w", ctx.Err())
			}
			return nil, conn.whyRefused()
		}
	}
	return channel, nil
}
