package suite

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/transparency-dev/merkle/proof"
)

// MaxTreeSize is the largest number of leaves in a tree.
const MaxTreeSize = 1 << 62

// A hashFunc hashes the concatenation of its arguments in one domain.
type hashFunc func(left, right []byte) []byte

// A Tree is a Merkle tree with the shape of RFC 9162. It implements merkle.LogHasher.
type Tree struct {
	leaf, node hashFunc
	empty      []byte
}

// Size returns the length of a hash in bytes.
func (t Tree) Size() int { return Size }

// EmptyRoot returns the root of a tree without leaves.
func (t Tree) EmptyRoot() []byte { return t.empty }

// HashLeaf returns the hash of a leaf's input.
func (t Tree) HashLeaf(input []byte) []byte { return t.leaf(input, nil) }

// HashChildren returns the hash of an inner node.
func (t Tree) HashChildren(left, right []byte) []byte { return t.node(left, right) }

// Root returns the root of the tree over these leaf hashes.
func (t Tree) Root(leaves [][]byte) []byte {
	switch len(leaves) {
	case 0:
		return t.empty
	case 1:
		return leaves[0]
	}
	middle := split(uint64(len(leaves)))
	return t.node(t.Root(leaves[:middle]), t.Root(leaves[middle:]))
}

// Includes reports whether path leads from the leaf hash at index to the root of a tree of this size.
func (t Tree) Includes(size uint64, root []byte, index uint64, leaf []byte, path [][]byte) bool {
	return size <= MaxTreeSize && AreHashes(path) &&
		proof.VerifyInclusion(t, index, size, leaf, path, root) == nil
}

// Extends reports whether path proves that the tree of size and root begins with the older tree.
func (t Tree) Extends(size uint64, root []byte, oldSize uint64, oldRoot []byte, path [][]byte) bool {
	if oldSize == 0 && !bytes.Equal(oldRoot, t.empty) {
		return false
	}
	return AreHashes(path) && proof.VerifyConsistency(t, oldSize, size, path, oldRoot, root) == nil
}

// IncludesAll reports whether hashes is the multiproof of these leaf hashes at these ascending indexes.
func (t Tree) IncludesAll(size uint64, root []byte, indexes []uint64, leaves, hashes [][]byte) bool {
	complete := AreHashes(hashes)
	var walk func(start, end uint64) []byte
	walk = func(start, end uint64) (hash []byte) {
		switch wanted := len(indexes) > 0 && start <= indexes[0] && indexes[0] < end; {
		case !wanted && len(hashes) == 0:
			complete = false
		case !wanted:
			hash, hashes = hashes[0], hashes[1:]
		case end-start == 1:
			hash, leaves, indexes = leaves[0], leaves[1:], indexes[1:]
		default:
			middle := start + split(end-start)
			hash = t.node(walk(start, middle), walk(middle, end))
		}
		return hash
	}
	// An index that is repeated, out of order or outside the tree is left over.
	return bytes.Equal(walk(0, size), root) && complete && len(indexes) == 0 && len(hashes) == 0
}

// AreHashes reports whether every element has the length of a digest.
func AreHashes(path [][]byte) bool {
	return !slices.ContainsFunc(path, func(hash []byte) bool { return len(hash) != Size })
}

// split returns the largest power of two below n, for n > 1.
func split(n uint64) uint64 { return 1 << (bits.Len64(n-1) - 1) }
