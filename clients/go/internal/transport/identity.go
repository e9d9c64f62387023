package transport

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"sync"
)

// A CertificateSource returns the client's current certificate chain and key.
type CertificateSource func() (tls.Certificate, error)

// An AuthoritySource returns the current CAs of each trust domain. An empty domain stands for that of the
// client's certificate.
type AuthoritySource func() (map[string]*x509.CertPool, error)

// An Identity holds a client's certificate and the CAs that it accepts, as last read from their sources.
type Identity struct {
	certificateSource CertificateSource
	authoritySource   AuthoritySource

	mu          sync.Mutex
	certificate *tls.Certificate
	id          spiffeID
	roots       map[string]*x509.CertPool
}

// LoadIdentity reads the sources.
func LoadIdentity(certificate CertificateSource, authorities AuthoritySource) (*Identity, error) {
	identity := &Identity{certificateSource: certificate, authoritySource: authorities}
	if err := identity.reload(); err != nil {
		return nil, err
	}
	return identity, nil
}

// IsOutside reports whether the certificate is that of a bureau without a member.
func (i *Identity) IsOutside() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.id.role == "outside"
}

// Scope returns the party names and prefixes of a department's certificate. It is nil for a whole bureau's.
func (i *Identity) Scope() []string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.id.scope
}

// reload reads the sources again. A key pair or a set of CAs that cannot be used, as in the middle of a
// rotation, leaves the previous one in place.
func (i *Identity) reload() error {
	i.mu.Lock()
	defer i.mu.Unlock()
	return errors.Join(i.readPair(), i.readAuthorities())
}

func (i *Identity) readPair() error {
	pair, err := i.certificateSource()
	if err != nil {
		return err
	}
	if len(pair.Certificate) == 0 || pair.PrivateKey == nil {
		return errors.New("the client's certificate or its key is empty: supply both")
	}
	var id spiffeID
	if pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0]); err == nil {
		id, err = spiffeIDOf(pair.Leaf)
	}
	if err != nil {
		return fmt.Errorf("the client's certificate: %w", err)
	}
	i.certificate, i.id = &pair, id
	return nil
}

func (i *Identity) readAuthorities() error {
	given, err := i.authoritySource()
	if err != nil {
		return err
	}
	if len(given) == 0 {
		return errors.New("there is no authority: supply the CA of at least one member's bureau")
	}
	roots := map[string]*x509.CertPool{}
	for domain, pool := range given {
		switch domain = cmp.Or(domain, i.id.domain); {
		case pool == nil:
			return fmt.Errorf("the authority of trust domain %q is nil: supply its CA", domain)
		case roots[domain] != nil:
			return errTwoAuthorities(domain)
		}
		roots[domain] = pool.Clone()
	}
	i.roots = roots
	return nil
}

func errTwoAuthorities(domain string) error {
	return fmt.Errorf("trust domain %q has two authorities: put its certificates in one", domain)
}

// A Peer is the bureau of the member at the other end of a connection.
type Peer struct {
	// Domain is the trust domain of its certificate.
	Domain string
	// Own reports whether the member belongs to the client's bureau.
	Own bool
}

// config returns the TLS configuration of one connection. The handshake sets *peer if the member's
// certificate is valid.
func (i *Identity) config(host string, peer *Peer) *tls.Config {
	i.mu.Lock()
	certificate, ownDomain, roots := i.certificate, i.id.domain, i.roots
	i.mu.Unlock()
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: []string{"h2"},
		// For proxies that route by name. crypto/tls sends none for an IP address.
		ServerName: host,
		// Certificates would be sent only if the server names their issuer.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return certificate, nil
		},
		// VerifyConnection replaces the check of the host name, which says nothing about who runs a node.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			domain, err := verifyNode(state.PeerCertificates, roots)
			if err == nil {
				*peer = Peer{Domain: domain, Own: domain == ownDomain}
			}
			return err
		},
	}
}

// verifyNode checks that a chain names a node and leads to the CA of that node's own trust domain, so that
// no bureau can issue certificates for another bureau's nodes. It returns the trust domain.
func verifyNode(chain []*x509.Certificate, roots map[string]*x509.CertPool) (string, error) {
	id, err := spiffeIDOf(chain[0])
	switch {
	case err != nil:
		return "", fmt.Errorf("the server's certificate: %w", err)
	case id.role != "node" || id.scope != nil:
		return "", fmt.Errorf("the server's certificate names %s, which is not a node", chain[0].URIs[0])
	case roots[id.domain] == nil:
		return "", fmt.Errorf("no CA is configured for the node's trust domain %q", id.domain)
	}
	options := x509.VerifyOptions{Roots: roots[id.domain], Intermediates: x509.NewCertPool()}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return "", fmt.Errorf("the certificate of %s: %w", chain[0].URIs[0], err)
	}
	return id.domain, nil
}

const optionalScope = `(?:/acts-for((?:/[\w.-]+)+))?`

var (
	spiffeURI  = regexp.MustCompile(`^spiffe://([\w.-]{1,255})/([\w.-]{1,255})/[\w.-]{1,255}` + optionalScope + `$`)
	dotSegment = regexp.MustCompile(`/\.\.?(/|$)`)
)

// A spiffeID is the one URI in a certificate. Nodes judge the entries of a scope.
type spiffeID struct {
	domain, role string
	scope        []string
}

func spiffeIDOf(certificate *x509.Certificate) (spiffeID, error) {
	if len(certificate.URIs) != 1 {
		return spiffeID{}, fmt.Errorf("it has %d URI names, but needs exactly one", len(certificate.URIs))
	}
	uri := certificate.URIs[0].String()
	parts := spiffeURI.FindStringSubmatch(uri)
	if parts == nil || dotSegment.MatchString(uri) {
		return spiffeID{}, fmt.Errorf("its URI %.120q is not spiffe://<trust domain>/<role>/<name>", uri)
	}

	id := spiffeID{domain: parts[1], role: parts[2]}
	for _, segment := range strings.Split(parts[3], "/")[1:] {
		entry, err := url.PathUnescape(strings.ReplaceAll(segment, "_", "%"))
		if err != nil {
			return spiffeID{}, fmt.Errorf("its URI %.120q has an invalid scope: see docs/operate/departments.md", uri)
		}
		id.scope = append(id.scope, entry)
	}
	return id, nil
}
