package muniment

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"muniment.example/muniment/internal/suite"
)

// An admissionKey is the bound key with which a client signs its own writes.
type admissionKey struct {
	path string
	log  *slog.Logger

	mu      sync.Mutex
	content []byte // Of the file, when it was last read.
	key     ed25519.PrivateKey
}

func loadAdmissionKey(path string, log *slog.Logger) (*admissionKey, error) {
	k := &admissionKey{path: path, log: log}
	return k, k.reload()
}

// current returns the key that is in the file now, or the previous one if the file cannot be used.
func (k *admissionKey) current() ed25519.PrivateKey {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.reload(); err != nil {
		k.log.Warn("cannot reload the admission key; using the previous one", "error", err)
	}
	return k.key
}

// reload reports a fault only once for each content of the file.
func (k *admissionKey) reload() error {
	content, err := os.ReadFile(k.path)
	if k.key != nil && bytes.Equal(content, k.content) {
		return nil
	}
	k.content = content
	if err != nil {
		return fmt.Errorf("admission key: %w", err)
	}
	if block, _ := pem.Decode(content); block != nil {
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := parsed.(ed25519.PrivateKey); ok {
			k.key = key
			return nil
		}
	}
	return fmt.Errorf("admission key %s is not an Ed25519 key in PKCS #8 PEM form: create one with `muniment key bind`",
		k.path)
}

// A submission is one request ID with its records.
type submission struct {
	id      requestID
	records []*prepared
}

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
