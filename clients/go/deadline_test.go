package muniment_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"muniment.example/muniment"
)

func TestASilentServerEndsTheCallAtTheDeadline(t *testing.T) {
	t.Parallel()
	const timeout = time.Second
	leaf, hanging := cosignedLeaf(t), startProxy(t)
	hanging.set(hang)
	mute := hanging.config
	mute.Endpoints = []string{listen(t).Addr().String()} // Never completes a handshake.
	for name, config := range map[string]muniment.Config{"handshake": mute, "response": hanging.config} {
		for method, call := range calls(leaf) {
			t.Run(name+"/"+method, func(t *testing.T) {
				t.Parallel()
				// The context has no deadline, so the client's timeout applies.
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				defer time.AfterFunc(patience, cancel).Stop()
				start := time.Now()
				err := call(ctx, connect(t, config, muniment.WithTimeout(timeout)))
				if wantIs(t, err, context.DeadlineExceeded); time.Since(start) < timeout {
					t.Errorf("gave up after %v", time.Since(start))
				}
				if isWrite := writers[method] != nil; isWrite && name == "response" && hanging.count(method) > 0 {
					wantAs[*muniment.UnknownOutcomeError](t, err)
				} else if !isWrite || name == "handshake" {
					wantIs(t, err, muniment.ErrUnavailable)
				}
			})
		}
	}
}

func TestAHangingMemberLeavesTimeForAnother(t *testing.T) {
	t.Parallel()
	leaf, p := cosignedLeaf(t), startProxy(t)
	p.set(hang)
	config := p.config
	config.Endpoints = []string{config.Endpoints[0], configOf(t, sharedDir(t), "hefei").Endpoints[0]}
	all, errs := calls(leaf), make(chan error)
	for _, call := range all {
		client := connect(t, config, muniment.WithTimeout(40*time.Second))
		go func() { errs <- call(t.Context(), client) }()
	}
	for range all {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	for method := range all {
		if p.count(method) == 0 {
			t.Errorf("%s did not reach the hanging member", method)
		}
	}
}

// answerDNS responds to one query over TCP. Every name has only this IPv4 address.
func answerDNS(conn net.Conn, address [4]byte) error {
	defer conn.Close()
	var length [2]byte
	_, err := io.ReadFull(conn, length[:])
	query := make([]byte, int(length[0])<<8|int(length[1]))
	_, readErr := io.ReadFull(conn, query)
	var message dnsmessage.Message
	if err := errors.Join(err, readErr, message.Unpack(query)); err != nil {
		return err
	}
	message.Response, message.Authoritative = true, true
	if question := message.Questions[0]; question.Type == dnsmessage.TypeA {
		message.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class, TTL: 3600},
			Body:   &dnsmessage.AResource{A: address},
		}}
	}
	response, err := message.Pack()
	if err == nil {
		_, err = conn.Write(append([]byte{byte(len(response) >> 8), byte(len(response))}, response...))
	}
	return err
}

func TestAHostNameIsResolvedAgainAfterAFailure(t *testing.T) {
	t.Parallel()
	config := configOf(t, sharedDir(t), "hefei")
	_, port, _ := net.SplitHostPort(config.Endpoints[0])
	config.Endpoints = []string{"member.test.:" + port}
	// The name first points to a server that closes every connection, and then to the member.
	stale := must(net.Listen("tcp", "127.0.0.2:"+port))(t)
	defer stale.Close()
	var moved atomic.Bool
	go func() {
		for conn, err := stale.Accept(); err == nil; conn, err = stale.Accept() {
			moved.Store(true)
			conn.Close()
		}
	}()
	resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		address := [4]byte{127, 0, 0, 2}
		if moved.Load() {
			address[3] = 1
		}
		go answerDNS(server, address) // A failure shows as a failed lookup.
		return client, nil
	}}
	client := connect(t, config, muniment.WithDialer((&net.Dialer{Resolver: resolver}).DialContext))
	if must(client.Submit(t.Context(), accesses(1)[0]))(t); !moved.Load() {
		t.Error("the first address was not dialled")
	}
}
