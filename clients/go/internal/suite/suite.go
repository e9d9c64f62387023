// Package suite implements a ledger's hash suites and the Merkle trees built from them.
// docs/reference/data-format.md specifies both, in the sections "Suites", "Trees" and "Digests".
package suite

import (
	"crypto/sha256"
	"sync"

	"github.com/emmansun/gmsm/sm3"
	"github.com/zeebo/blake3"
)

// Size is the length of every digest, in bytes.
const Size = 32

// A Suite is one hash function and its trees.
type Suite struct {
	Name string
	// Sum is the plain hash.
	Sum func([]byte) [Size]byte
	// Ledger is the tree over stubs. Admission is the tree over the record digests of one admission.
	Ledger, Admission Tree
}

var suites = map[string]*Suite{
	"blake3": {
		Name:      "blake3",
		Sum:       blake3.Sum256,
		Ledger:    keyedTree("muniment v1"),
		Admission: keyedTree("muniment v1 admission"),
	},
	"sha256": prefixed("sha256", sha256.Sum256),
	"sm3":    prefixed("sm3", sm3.Sum),
}

// ByName returns the suite with this name, or nil.
func ByName(name string) *Suite { return suites[name] }

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Digest hashes "muniment/v1/", the label, a NUL byte and the parts.
func (s *Suite) Digest(label string, parts ...[]byte) [Size]byte {
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	input := append((*buffer)[:0], "muniment/v1/"...)
	input = append(append(input, label...), 0)
	for _, part := range parts {
		input = append(input, part...)
	}
	*buffer = input
	return s.Sum(input)
}

// prefixed returns a suite that separates domains by a first byte, as RFC 9162 does.
func prefixed(name string, sum func([]byte) [Size]byte) *Suite {
	domain := func(prefix byte) hashFunc {
		return func(left, right []byte) []byte {
			input := append(make([]byte, 0, 1+2*Size), prefix)
			hash := sum(append(append(input, left...), right...))
			return hash[:]
		}
	}
	empty := sum(nil)
	return &Suite{
		Name:      name,
		Sum:       sum,
		Ledger:    Tree{leaf: domain(0x00), node: domain(0x01), empty: empty[:]},
		Admission: Tree{leaf: domain(0x40), node: domain(0x41), empty: empty[:]},
	}
}

// keyedTree returns a tree that separates domains by BLAKE3 keys.
func keyedTree(context string) Tree {
	node := keyed(context + " node")
	return Tree{leaf: keyed(context + " leaf"), node: node, empty: node(nil, nil)}
}

func keyed(context string) hashFunc {
	key := make([]byte, Size)
	blake3.DeriveKey(context, nil, key)
	// A hasher takes about 10 KiB.
	hashers := &sync.Pool{New: func() any {
		hasher, _ := blake3.NewKeyed(key) // Fails only for a key of another length.
		return hasher
	}}
	return func(left, right []byte) []byte {
		hasher := hashers.Get().(*blake3.Hasher)
		defer hashers.Put(hasher)
		hasher.Reset()
		hasher.Write(left)
		hasher.Write(right)
		return hasher.Sum(make([]byte, 0, Size))
	}
}
