package transport

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
)

// ErrCertificateRefused reports a TLS alert about the client's certificate.
var ErrCertificateRefused = errors.New("the member refused this client's certificate")

// A secureConn is a TLS connection that remembers how its first read ended.
//
// In TLS 1.3, the client's handshake ends before the server has seen its certificate. A refusal arrives as an
// alert in place of the first data, and gRPC would report it like any broken connection.
type secureConn struct {
	net.Conn
	reader    *bufio.Reader
	firstRead func() error
	onClose   func()
}

func newSecureConn(conn *tls.Conn) *secureConn {
	reader := bufio.NewReader(conn)
	return &secureConn{Conn: conn, reader: reader, firstRead: sync.OnceValue(func() error {
		_, err := reader.Peek(1)
		return err
	})}
}

func (c *secureConn) Read(p []byte) (int, error) {
	if err := c.firstRead(); err != nil {
		return 0, err
	}
	return c.reader.Read(p)
}

func (c *secureConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err != nil {
		_ = c.firstRead() // Reads the member's alert, if any, before gRPC closes the connection.
	}
	return n, err
}

func (c *secureConn) Close() error {
	defer c.onClose()
	return c.Conn.Close()
}

// whyRefused explains a connection that was closed before the member accepted it.
func (c *secureConn) whyRefused() error {
	alert, ok := errors.AsType[*net.OpError](c.firstRead())
	switch {
	case !ok || alert.Op != "remote error":
		return errors.New("the member closed the connection: it is shutting down, or at a connection limit")
	case isAboutCertificate(alert.Err):
		return fmt.Errorf("%w (%v): check that your bureau's CA issued it for its trust domain, "+
			"and that it is neither expired nor revoked", ErrCertificateRefused, alert.Err)
	}
	return alert
}

// certificateAlerts are the alerts of RFC 8446 section 6.2 that concern the client's certificate.
var certificateAlerts = []tls.AlertError{42, 43, 44, 45, 46, 48, 49, 51, 116}

// isAboutCertificate compares texts, because crypto/tls does not export the type of a received alert.
func isAboutCertificate(received error) bool {
	return slices.ContainsFunc(certificateAlerts, func(alert tls.AlertError) bool {
		return alert.Error() == received.Error()
	})
}
