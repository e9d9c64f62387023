package transport

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"sync"
)

// Files names the PEM files of a client's TLS identity.
type Files struct {
	Certificate, Key string
	Authorities      []Authority
}

// An Authority is the CA of one trust domain. An empty domain stands for that of the client's certificate.
type Authority struct {
	TrustDomain, CA string
}

// An Identity holds a client's certificate and the CAs that it accepts, as last read from their files.
type Identity struct {
	files Files

	mu          sync.Mutex
	certificate *tls.Certificate
	domain      string
	roots       map[string]*x509.CertPool
}

// LoadIdentity reads the files.
func LoadIdentity(files Files) (*Identity, error) {
	identity := &Identity{files: files}
	if err := identity.reload(); err != nil {
		return nil, err
	}
	return identity, nil
}

// reload reads the files again. A key pair or a set of CAs that cannot be used, as in the middle of a
// rotation, leaves the previous one in place.
func (i *Identity) reload() error {
	i.mu.Lock()
	defer i.mu.Unlock()
	return errors.Join(i.readPair(), i.readAuthorities())
}

func (i *Identity) readPair() error {
	pair, err := loadPair(i.files.Certificate, i.files.Key)
	if err != nil {
		return fmt.Errorf("certificate %s with key %s: %w", i.files.Certificate, i.files.Key, err)
	}
	domain, _, err := spiffeID(pair.Leaf)
	if err != nil {
		return fmt.Errorf("certificate %s: %w", i.files.Certificate, err)
	}
	i.certificate, i.domain = &pair, domain
	return nil
}

func loadPair(certificateFile, keyFile string) (tls.Certificate, error) {
	certificate, certificateErr := readPEM(certificateFile)
	key, keyErr := readPEM(keyFile)
	if err := errors.Join(certificateErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

// readPEM drops byte order marks, which would hide the section after them.
func readPEM(file string) ([]byte, error) {
	text, err := os.ReadFile(file)
	return bytes.ReplaceAll(text, []byte("\ufeff"), nil), err
}

func (i *Identity) readAuthorities() error {
	roots := map[string]*x509.CertPool{}
	for _, authority := range i.files.Authorities {
		domain := authority.TrustDomain
		if domain == "" {
			domain = i.domain
		}
		if roots[domain] != nil {
			return fmt.Errorf("trust domain %q has two authorities: put its certificates in one file", domain)
		}
		pem, err := readPEM(authority.CA)
		if err != nil {
			return fmt.Errorf("CA: %w", err)
		}
		roots[domain] = x509.NewCertPool()
		if !roots[domain].AppendCertsFromPEM(pem) {
			return fmt.Errorf("CA %s has no certificate in PEM form", authority.CA)
		}
	}
	i.roots = roots
	return nil
}

// config returns the TLS configuration of one connection. The handshake sets *own to whether the member
// belongs to the client's bureau.
func (i *Identity) config(own *bool) *tls.Config {
	i.mu.Lock()
	certificate, ownDomain, roots := i.certificate, i.domain, i.roots
	i.mu.Unlock()
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: []string{"h2"},
		// Certificates would be sent only if the server names their issuer.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return certificate, nil
		},
		// VerifyConnection replaces the check of the host name, which says nothing about who runs a node.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			domain, err := verifyNode(state.PeerCertificates, roots)
			*own = err == nil && domain == ownDomain
			return err
		},
	}
}

// verifyNode checks that a chain names a node and leads to the CA of that node's own trust domain, so that
// no bureau can issue certificates for another bureau's nodes. It returns the trust domain.
func verifyNode(chain []*x509.Certificate, roots map[string]*x509.CertPool) (string, error) {
	domain, role, err := spiffeID(chain[0])
	switch {
	case err != nil:
		return "", fmt.Errorf("the server's certificate: %w", err)
	case role != "node":
		return "", fmt.Errorf("the server's certificate names %s, which is not a node", chain[0].URIs[0])
	case roots[domain] == nil:
		return "", fmt.Errorf("no CA is configured for the node's trust domain %q", domain)
	}
	options := x509.VerifyOptions{Roots: roots[domain], Intermediates: x509.NewCertPool()}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return "", fmt.Errorf("the certificate of %s: %w", chain[0].URIs[0], err)
	}
	return domain, nil
}

var (
	spiffeURI  = regexp.MustCompile(`^spiffe://([\w.-]{1,255})/([\w.-]{1,255})/[\w.-]{1,255}$`)
	dotSegment = regexp.MustCompile(`/\.\.?(/|$)`)
)

func spiffeID(certificate *x509.Certificate) (domain, role string, err error) {
	if len(certificate.URIs) != 1 {
		return "", "", fmt.Errorf("it has %d URI names, but needs exactly one", len(certificate.URIs))
	}
	uri := certificate.URIs[0].String()
	parts := spiffeURI.FindStringSubmatch(uri)
	if parts == nil || dotSegment.MatchString(uri) {
		return "", "", fmt.Errorf("its URI %.120q is not spiffe://<trust domain>/<role>/<name>", uri)
	}
	return parts[1], parts[2], nil
}
