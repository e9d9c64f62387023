package transport

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
)

// An Authority is the file with the CA of one trust domain.
type Authority struct {
	TrustDomain, CA string
}

// CertificateFiles reads a certificate chain and its key from PEM files.
func CertificateFiles(certificateFile, keyFile string) CertificateSource {
	return func() (tls.Certificate, error) {
		pair, err := loadPair(certificateFile, keyFile)
		if err != nil {
			return pair, fmt.Errorf("certificate %s with key %s: %w", certificateFile, keyFile, err)
		}
		if _, err := spiffeIDOf(pair.Leaf); err != nil {
			return pair, fmt.Errorf("certificate %s: %w", certificateFile, err)
		}
		return pair, nil
	}
}

func loadPair(certificateFile, keyFile string) (tls.Certificate, error) {
	certificate, certificateErr := readPEM(certificateFile)
	key, keyErr := readPEM(keyFile)
	if err := errors.Join(certificateErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

// AuthorityFiles reads CAs from PEM files.
func AuthorityFiles(authorities []Authority) AuthoritySource {
	return func() (map[string]*x509.CertPool, error) {
		roots := map[string]*x509.CertPool{}
		for _, authority := range authorities {
			if roots[authority.TrustDomain] != nil {
				return nil, errTwoAuthorities(authority.TrustDomain)
			}
			pem, err := readPEM(authority.CA)
			if err != nil {
				return nil, fmt.Errorf("CA: %w", err)
			}
			pool := x509.NewCertPool()
			if !pool.AppendCertsFromPEM(pem) {
				return nil, fmt.Errorf("CA %s has no certificate in PEM form", authority.CA)
			}
			roots[authority.TrustDomain] = pool
		}
		return roots, nil
	}
}

// readPEM drops byte order marks, which would hide the section after them.
func readPEM(file string) ([]byte, error) {
	text, err := os.ReadFile(file)
	return bytes.ReplaceAll(text, []byte("\ufeff"), nil), err
}
