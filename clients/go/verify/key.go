package verify

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"filippo.io/edwards25519"
)

// The types of verifier keys.
const (
	logKey      = "\x01"
	c2spKey     = "\x04"
	munimentKey = "\xffmuniment/v1/cosignature"
)

// A signer is the name and ID by which a signature line refers to its key.
type signer struct{ name, id string }

// A verifierKey verifies signature lines.
type verifierKey struct {
	signer
	keyType string
	public  ed25519.PublicKey
}

// parseVerifierKey reads a key that must have this name and type.
func parseVerifierKey(text, name, keyType string) (verifierKey, error) {
	parts := strings.SplitN(text, "+", 3)
	if len(parts) != 3 || parts[0] != name {
		return verifierKey{}, malformed("%.80q is not a verifier key named %s", text, name)
	}
	blob, ok := parseBase64(parts[2])
	public, hasType := bytes.CutPrefix(blob, []byte(keyType))
	if !ok || !hasType || !isAcceptableKey(public) {
		return verifierKey{}, malformed("the key %s has the wrong type or is not a valid Ed25519 key", name)
	}
	digest := sha256.Sum256(append([]byte(name+"\n"), blob...))
	if hex.EncodeToString(digest[:4]) != parts[1] {
		return verifierKey{}, malformed("the key %s has the wrong key ID", name)
	}
	return verifierKey{signer{name, string(digest[:4])}, keyType, public}, nil
}

// isAcceptableKey reports whether key is the canonical encoding of a point that is not of small order.
func isAcceptableKey(key []byte) bool {
	point, err := new(edwards25519.Point).SetBytes(key)
	return err == nil && bytes.Equal(point.Bytes(), key) && !hasSmallOrder(key)
}

// smallOrder holds the five values of y, in hexadecimal, that points of small order have.
var smallOrder = map[string]bool{
	"0100000000000000000000000000000000000000000000000000000000000000": true,
	"ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f": true,
	"0000000000000000000000000000000000000000000000000000000000000000": true,
	"26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05": true,
	"c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a": true,
}

func hasSmallOrder(point []byte) bool {
	y := [32]byte(point)
	y[31] &= 0x7f // The sign of x.
	return smallOrder[hex.EncodeToString(y[:])]
}

// isSigned verifies a signature by an acceptable key. Unlike crypto/ed25519, it rejects an R of small order.
func isSigned(key ed25519.PublicKey, message, signature []byte) bool {
	return len(signature) == ed25519.SignatureSize && !hasSmallOrder(signature[:32]) &&
		ed25519.Verify(key, message, signature)
}
