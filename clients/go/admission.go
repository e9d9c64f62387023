package muniment

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"muniment.example/muniment/internal/suite"
	"muniment.example/muniment/internal/transport"
)

var errNotAnAdmissionKey = errors.New("is not an Ed25519 key in PKCS #8 PEM form: create one with `muniment key bind`")

// ParseAdmissionKey parses the content of a file that `muniment key bind` wrote, for [WithAdmissionKey].
func ParseAdmissionKey(text []byte) (ed25519.PrivateKey, error) {
	if block, _ := pem.Decode(bytes.TrimPrefix(text, []byte("\ufeff"))); block != nil {
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := parsed.(ed25519.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, fmt.Errorf("muniment: the admission key %w", errNotAnAdmissionKey)
}

func admissionKeyFile(path string) func() (ed25519.PrivateKey, error) {
	return func() (ed25519.PrivateKey, error) {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("admission key: %w", err)
		}
		key, err := ParseAdmissionKey(text)
		if err != nil {
			return nil, fmt.Errorf("admission key %s %w", path, errNotAnAdmissionKey)
		}
		return key, nil
	}
}

// An admissionKey is the bound key with which a client signs its own writes.
type admissionKey struct {
	source func() (ed25519.PrivateKey, error)
	log    *slog.Logger

	mu  sync.Mutex
	key ed25519.PrivateKey
	// isStale reports that the source failed when it was last read.
	isStale bool
}

func loadAdmissionKey(source func() (ed25519.PrivateKey, error), log *slog.Logger) (*admissionKey, error) {
	k := &admissionKey{source: source, log: log}
	return k, k.reload()
}

// current returns the source's key, or the previous one if the source fails. It logs a series of failures once.
func (k *admissionKey) current() ed25519.PrivateKey {
	k.mu.Lock()
	defer k.mu.Unlock()
	err := k.reload()
	if err != nil && !k.isStale {
		k.log.Warn("cannot reload the admission key; using the previous one", "error", err)
	}
	k.isStale = err != nil
	return k.key
}

func (k *admissionKey) reload() error {
	key, err := k.source()
	if err != nil {
		return err
	}
	if len(key) != ed25519.PrivateKeySize {
		return fmt.Errorf("the admission key has %d bytes, not %d: use ParseAdmissionKey", len(key), ed25519.PrivateKeySize)
	}
	k.key = slices.Clone(key)
	return nil
}

// A submission is one request ID with its records.
type submission struct {
	id      requestID
	records []*prepared
}

// signs reports whether a write on this connection needs the client's own signature.
func (c *Client) signs(conn *transport.Conn) bool { return !conn.Own && c.admissionKey != nil }

// sign returns an admission for these submissions, signed now.
func (c *Client) sign(submissions ...submission) []byte {
	return signAdmission(c.admissionKey.current(), c.suite, c.Trust().Origin(), c.clock.now(), submissions)
}

// signAdmission implements "Admission" in docs/reference/data-format.md.
func signAdmission(
	key ed25519.PrivateKey, hashes *suite.Suite, origin string, now time.Time, submissions []submission,
) []byte {
	var entries []byte
	var leaves [][]byte
	for _, s := range submissions {
		entries = binary.BigEndian.AppendUint32(append(entries, s.id[:]...), uint32(len(s.records)))
		for _, record := range s.records {
			leaves = append(leaves, hashes.Admission.HashLeaf(record.digest[:]))
		}
	}
	count := func(n int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(n)) }
	head := binary.BigEndian.AppendUint64([]byte{1}, uint64(now.UnixMilli()))
	tail := slices.Concat(hashes.Admission.Root(leaves), key.Public().(ed25519.PublicKey))
	digest := hashes.Digest("submissions", entries)
	label := []byte("muniment/v1/admission\x00" + origin + "\n")
	signature := ed25519.Sign(key, slices.Concat(label, head, count(len(leaves)), digest[:], tail))
	return slices.Concat(head, count(len(submissions)), entries, tail, signature)
}
