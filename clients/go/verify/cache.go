package verify

import (
	"crypto/ed25519"
	"sync"
)

// maxCachedSignatures is the size of each of a cache's two generations.
const maxCachedSignatures = 512

// Caching returns a copy that remembers which recent signatures were valid. It is faster for receipts that share a
// checkpoint or an admission, as those of concurrent writes do, and accepts exactly the same ones.
func (t *Trust) Caching() *Trust {
	caching := *t
	caching.signatures = new(signatureCache)
	return &caching
}

// A signatureCache verifies signatures, and remembers the results unless it is nil.
type signatureCache struct {
	mu sync.Mutex
	// The keys are the public key, the signature and the message. The first two have fixed lengths. Calls for the same
	// signature wait for one verification.
	young, old map[string]func() bool
}

// isSigned reports whether the key is acceptable and has signed the message.
func (c *signatureCache) isSigned(key ed25519.PublicKey, message, signature []byte) bool {
	verify := func() bool { return isAcceptableKey(key) && isSigned(key, message, signature) }
	if c == nil || len(key) != ed25519.PublicKeySize || len(signature) != ed25519.SignatureSize {
		return verify()
	}
	name := string(key) + string(signature) + string(message)
	c.mu.Lock()
	result := c.young[name]
	if result == nil {
		result = c.old[name]
	}
	if result == nil {
		if c.young == nil || len(c.young) == maxCachedSignatures {
			c.old, c.young = c.young, map[string]func() bool{}
		}
		result = sync.OnceValue(verify)
		c.young[name] = result
	}
	c.mu.Unlock()
	return result()
}
