package suite

import (
	"encoding/binary"
	"testing"

	"muniment.example/muniment/internal/testenv"
)

// treeCase is a proof in a tree whose leaf i is the number i.
type treeCase struct {
	Name                  string
	Index, Size, From, To uint64
	Leaves                []uint64
	Leaf, Root            testenv.Hex
	Path, Proof           []testenv.Hex
}

func leaf(tree Tree, index uint64) []byte {
	return tree.HashLeaf(binary.BigEndian.AppendUint64(nil, index))
}

func root(tree Tree, size uint64) []byte {
	var leaves [][]byte
	for index := range size {
		leaves = append(leaves, leaf(tree, index))
	}
	return tree.Root(leaves)
}

func checkVectors(t *testing.T, file string, verify func(Tree, treeCase) bool) {
	testenv.SuiteVectors(t, file, func(t *testing.T, name string, vectors struct{ Valid, Refused []treeCase }) {
		for want, cases := range map[bool][]treeCase{true: vectors.Valid, false: vectors.Refused} {
			if len(cases) == 0 {
				t.Fatal("no vectors")
			}
			for _, c := range cases {
				if got := verify(ByName(name).Ledger, c); got != want {
					t.Errorf("%+v: got %v, want %v", c, got, want)
				}
			}
		}
	})
}

func TestInclusionVectors(t *testing.T) {
	checkVectors(t, "inclusion", func(tree Tree, c treeCase) bool {
		if c.Root == nil {
			c.Leaf, c.Root = leaf(tree, c.Index), root(tree, c.Size)
		}
		return tree.Includes(c.Size, c.Root, c.Index, c.Leaf, testenv.Bytes(c.Path))
	})
}

func TestConsistencyVectors(t *testing.T) {
	checkVectors(t, "consistency", func(tree Tree, c treeCase) bool {
		return tree.Extends(c.To, root(tree, c.To), c.From, root(tree, c.From), testenv.Bytes(c.Path))
	})
}

func TestMultiproofVectors(t *testing.T) {
	checkVectors(t, "multiproof", func(tree Tree, c treeCase) bool {
		var leaves [][]byte
		for _, index := range c.Leaves {
			leaves = append(leaves, leaf(tree, index))
		}
		return tree.IncludesAll(c.Size, root(tree, c.Size), c.Leaves, leaves, testenv.Bytes(c.Proof))
	})
}
