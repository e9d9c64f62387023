package verify

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"muniment.example/muniment/internal/suite"
)

const (
	maxNoteBytes    = 1_000_000
	maxSignatures   = 100
	maxOriginBytes  = 255
	maxKeyNameBytes = 320
)

// A Checkpoint is a state of the ledger's tree that a quorum of its members cosigned.
type Checkpoint struct {
	// Size is the number of leaves.
	Size uint64
	Root Hash
	// Epoch is the number of the member list that signed.
	Epoch uint64
	// ExistedBy is a time by which the tree existed. Neither one cosigner nor the tolerated number of faulty
	// ones can make it too early.
	ExistedBy time.Time
	// Note is the text of the checkpoint with its signatures.
	Note string

	body, origin, suite string
	membersDigest       Hash
	signatures          []signature
}

type signature struct {
	signer
	value []byte
}

// String returns the size and the root.
func (c *Checkpoint) String() string { return fmt.Sprintf("size %d root %v", c.Size, c.Root) }

// VerifyCheckpoint checks that a quorum of the ledger's members cosigned a checkpoint note.
func (t *Trust) VerifyCheckpoint(note []byte) (*Checkpoint, error) {
	c, err := parseCheckpoint(string(note))
	if err != nil {
		return nil, at(StepFormat, err)
	}
	if err := t.checkLedger(c); err != nil {
		return nil, at(StepLedger, err)
	}
	if err := c.verify(t.epochs, t.signatures); err != nil {
		return nil, err
	}
	return c, nil
}

// VerifyConsistency checks that path proves that the tree of newer begins with the tree of older.
func (t *Trust) VerifyConsistency(older, newer *Checkpoint, path [][]byte) error {
	if !t.suite.Ledger.Extends(newer.Size, newer.Root[:], older.Size, older.Root[:], path) {
		return at(StepConsistency, tampered("the tree of %v does not begin with the tree of %v", newer, older))
	}
	return nil
}

func (t *Trust) checkLedger(c *Checkpoint) error {
	if c.origin != t.origin || c.suite != t.suite.Name {
		return undecidable("the checkpoint is of ledger %s (%s), but the trust file is for %s (%s)",
			c.origin, c.suite, t.origin, t.suite.Name)
	}
	return nil
}

// verify takes rows 23 to 25 and sets ExistedBy.
func (c *Checkpoint) verify(known epochs, cache *signatureCache) error {
	list, err := known.of(c)
	if err != nil {
		return at(StepMembers, err)
	}
	times, err := c.cosignedBy(list, cache)
	if err != nil {
		return at(StepCosignatures, err)
	}
	// A cosignature's time is truncated to the second.
	second := times[min(list.quorum, max(list.faults, 1)+1)-1]
	c.ExistedBy = time.Unix(second, int64(time.Second-time.Millisecond)).UTC()
	return nil
}

// cosignedBy checks that the checkpoint is valid under a member list. It returns the times of the
// cosignatures in seconds, ascending.
func (c *Checkpoint) cosignedBy(list *memberList, cache *signatureCache) ([]int64, error) {
	var times []int64
	for _, member := range list.members {
		for _, key := range member.keys {
			i := slices.IndexFunc(c.signatures, func(s signature) bool { return s.signer == key.signer })
			if i < 0 {
				continue
			}
			second, ok := c.checkSignature(key, c.signatures[i].value, cache)
			if !ok {
				return nil, tampered("the signature of bureau %d is invalid", member.bureau)
			}
			if key.keyType != logKey {
				times = append(times, second)
			}
		}
	}
	if len(times) < list.quorum {
		return nil, tampered("%d bureaus cosigned, but %d must", len(times), list.quorum)
	}
	slices.Sort(times)
	return times, nil
}

func (c *Checkpoint) checkSignature(key verifierKey, value []byte, cache *signatureCache) (second int64, ok bool) {
	if key.keyType == logKey {
		return 0, cache.isSigned(key.public, []byte(c.body), value)
	}
	if len(value) < 8 {
		return 0, false
	}
	title, stated := "muniment-cosignature/v1", binary.BigEndian.Uint64(value)
	if key.keyType == c2spKey {
		title = "cosignature/v1"
	}
	message := fmt.Appendf(nil, "%s\ntime %d\n%s", title, stated, c.body)
	return int64(stated), stated <= math.MaxInt64 && cache.isSigned(key.public, message, value[8:])
}

func (c *Checkpoint) signaturesAscend() bool {
	return slices.IsSortedFunc(c.signatures, func(a, b signature) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.id, b.id))
	})
}

// parseCheckpoint reads the form of a note and then its body (rows 3 and 4).
func parseCheckpoint(note string) (*Checkpoint, error) {
	if err := checkText("checkpoint", note, maxNoteBytes); err != nil {
		return nil, err
	}
	end := strings.LastIndex(note, "\n\n")
	if end < 0 {
		return nil, malformed("the checkpoint has no signatures")
	}
	c := &Checkpoint{Note: note, body: note[:end+1]}
	if err := c.parseSignatures(splitLines(note[end+2:])); err != nil {
		return nil, err
	}
	return c, c.parseBody(splitLines(c.body))
}

func (c *Checkpoint) parseSignatures(lines []string) error {
	if len(lines) > maxSignatures {
		return malformed("the checkpoint has more than %d signatures", maxSignatures)
	}
	for i, line := range lines {
		rest, hasDash := strings.CutPrefix(line, "\u2014 ")
		name, encoded, _ := strings.Cut(rest, " ")
		blob, ok := parseBase64(encoded)
		if !hasDash || !isName(name, maxKeyNameBytes) || !ok || len(blob) < 5 {
			return malformed("signature line %d is invalid", i+1)
		}
		by := signer{name, string(blob[:4])}
		if slices.ContainsFunc(c.signatures, func(s signature) bool { return s.signer == by }) {
			return malformed("the key %s signed twice", name)
		}
		c.signatures = append(c.signatures, signature{by, blob[4:]})
	}
	return nil
}

func (c *Checkpoint) parseBody(lines []string) error {
	if len(lines) < 4 {
		return malformed("the checkpoint has fewer than four lines")
	}
	var isSize, isRoot bool
	c.origin, c.suite = lines[0], c2spSuite
	c.Size, isSize = parseDecimal(lines[1])
	c.Root, isRoot = parseHash(lines[2])
	if !isName(c.origin, maxOriginBytes) || !isSize || c.Size > suite.MaxTreeSize || !isRoot {
		return malformed("the checkpoint has an invalid origin, size or root")
	}
	lines = lines[3:]
	if name, ok := strings.CutPrefix(lines[0], "suite "); ok {
		if name == c2spSuite || suite.ByName(name) == nil {
			return undecidable("the checkpoint has the unknown suite %.80q", name)
		}
		if c.suite, lines = name, lines[1:]; len(lines) == 0 {
			return malformed("the checkpoint does not name its members")
		}
	}
	members, ok := strings.CutPrefix(lines[0], "members ")
	if !ok {
		return undecidable("the checkpoint has a line of a later format: %.80q", lines[0])
	}
	epoch, digest, _ := strings.Cut(members, " ")
	var isEpoch, isDigest bool
	c.Epoch, isEpoch = parseDecimal(epoch)
	c.membersDigest, isDigest = parseHash(digest)
	if !isEpoch || !isDigest {
		return malformed("the checkpoint has an invalid members line")
	}
	if len(lines) > 1 {
		return undecidable("the checkpoint has a line of a later format: %.80q", lines[1])
	}
	return nil
}
