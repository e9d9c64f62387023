package verify

import (
	"bytes"
	"errors"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
	"muniment.example/muniment/internal/suite"
)

// The lengths of the records that the ledger writes itself.
var ledgerRecordBytes = map[munimentv1.Kind]int{
	munimentv1.Kind_KIND_DERIVED: 121,
	munimentv1.Kind_KIND_PRUNE:   9,
}

var bodies = (*munimentv1.Record)(nil).ProtoReflect().Descriptor().Oneofs().ByName("body")

// A Leaf is one record of the ledger, with what the ledger states about it.
type Leaf struct {
	// Index is the record's position in the ledger, and its name.
	Index uint64
	Kind  munimentv1.Kind
	// Submitter is the number of the bureau that submitted the record, or 0 for the ledger itself.
	Submitter uint32
	// AcceptedAt is when the ledger accepted the record.
	AcceptedAt time.Time
	// OccurredAt is when the action happened, as the submitter claims.
	OccurredAt time.Time
	// Flags holds the rules that the record broke. See also [Leaf.Judged].
	Flags Flags
	// Digest identifies the record's content.
	Digest Hash
	// Withheld reports that the reader may not see the record.
	Withheld bool
	// Record is nil if the record is withheld, or if the ledger wrote it.
	Record *munimentv1.Record

	stub stub
}

// CheckLeaf checks that the parts of a record in a read response belong together. It does not show that the
// record is in the ledger: [Trust.VerifyInclusion] and [Trust.VerifyPage] do.
func (t *Trust) CheckLeaf(stored *munimentv1.StoredRecord) (*Leaf, error) {
	var open *munimentv1.OpenRecord
	var withheld *munimentv1.WithheldRecord
	if content := stored.GetContent(); content != nil {
		open = &munimentv1.OpenRecord{Blind: content.Blind, Record: content.Record}
	}
	if stored.GetWithheld() {
		withheld = &munimentv1.WithheldRecord{RecordDigest: stored.RecordDigest, TermsDigest: stored.TermsDigest}
	}
	if err := checkLeafForm(stored.GetStub(), open, withheld); err != nil {
		return nil, at(StepFormat, err)
	}
	leaf, err := t.checkLeaf(stored.LeafIndex, stored.Stub, open, withheld)
	if err != nil {
		return nil, err
	}
	if s := &leaf.stub; stored.Kind != s.kind() || stored.Submitter != s.submitter() ||
		stored.AcceptedAtMs != s.acceptedAtMs() || stored.OccurredAtMs != s.occurredAtMs() ||
		Flags(stored.Verdict.GetBits()) != s.flags() || stored.Rules != uint32(s.rules()) {
		return nil, at(StepStub, tampered("the fields of leaf %d contradict its stub", leaf.Index))
	}
	return leaf, nil
}

// VerifyInclusion checks that path proves that a leaf is in the tree of a checkpoint.
func (t *Trust) VerifyInclusion(leaf *Leaf, c *Checkpoint, path [][]byte) error {
	tree := t.suite.Ledger
	if !tree.Includes(c.Size, c.Root[:], leaf.Index, tree.HashLeaf(leaf.stub[:]), path) {
		return at(StepInclusion, tampered("the path does not lead from leaf %d to %v", leaf.Index, c))
	}
	return nil
}

// VerifyPage checks that a multiproof proves that ascending leaves are in the tree of a checkpoint.
func (t *Trust) VerifyPage(leaves []*Leaf, c *Checkpoint, multiproof [][]byte) error {
	tree := t.suite.Ledger
	indexes, hashes := make([]uint64, len(leaves)), make([][]byte, len(leaves))
	for i, leaf := range leaves {
		indexes[i], hashes[i] = leaf.Index, tree.HashLeaf(leaf.stub[:])
	}
	if !tree.IncludesAll(c.Size, c.Root[:], indexes, hashes, multiproof) {
		return at(StepInclusion, tampered("the multiproof does not lead from %d leaves to %v", len(leaves), c))
	}
	return nil
}

// checkLeafForm checks presence and lengths (row 7).
func checkLeafForm(stub []byte, open *munimentv1.OpenRecord, withheld *munimentv1.WithheldRecord) error {
	switch {
	case len(stub) != stubBytes:
		return malformed("a stub has %d bytes, not %d", len(stub), stubBytes)
	case (open == nil) == (withheld == nil):
		return malformed("a record must be either open or withheld")
	case open != nil && len(open.Blind) != blindBytes:
		return malformed("a blind has %d bytes, not %d", len(open.Blind), blindBytes)
	case withheld != nil && !suite.AreHashes([][]byte{withheld.RecordDigest, withheld.TermsDigest}):
		return malformed("a digest of a withheld record does not have %d bytes", suite.Size)
	}
	return nil
}

// checkLeaf takes rows 9 to 17, after checkLeafForm.
func (t *Trust) checkLeaf(
	index uint64, rawStub []byte, open *munimentv1.OpenRecord, withheld *munimentv1.WithheldRecord,
) (*Leaf, error) {
	leaf := &Leaf{Index: index, Withheld: open == nil, stub: stub(rawStub)}
	s := &leaf.stub
	if err := s.check(); err != nil {
		return nil, at(StepStub, err)
	}
	leaf.Kind, leaf.Submitter, leaf.Flags = s.kind(), s.submitter(), s.flags()
	leaf.AcceptedAt = time.UnixMilli(int64(s.acceptedAtMs())).UTC()
	leaf.OccurredAt = time.UnixMilli(int64(s.occurredAtMs())).UTC()
	var err error
	if leaf.Record, err = t.checkRecord(s, open); err != nil {
		return nil, at(StepRecord, err)
	}
	var terms Hash
	if leaf.Withheld {
		leaf.Digest, terms = Hash(withheld.RecordDigest), Hash(withheld.TermsDigest)
	} else {
		leaf.Digest = t.suite.Digest("record", open.Blind, open.Record)
		terms = termsDigest(t.suite, s, open.Blind, leaf.Record)
	}
	if t.suite.Digest("content", leaf.Digest[:], terms[:]) != s.content() {
		return nil, at(StepContent, tampered("the stub of leaf %d belongs to another record", index))
	}
	return leaf, nil
}

// checkRecord takes rows 11 to 16. It returns the record if that is open and a bureau submitted it.
func (t *Trust) checkRecord(s *stub, open *munimentv1.OpenRecord) (*munimentv1.Record, error) {
	byLedger := s.kind() >= firstLedgerKind
	switch {
	case byLedger != (s.submitter() == 0):
		return nil, tampered("submitter %d cannot write a record of kind %d", s.submitter(), s.kind())
	case byLedger && (s.occurredAtMs() != s.acceptedAtMs() || s.has(impreciseBit)):
		return nil, tampered("a record of the ledger did not occur when it was accepted")
	case open == nil:
		return nil, nil
	case !isKnown(s.kind()):
		return nil, undecidable("the kind %d is unknown", s.kind())
	case !byLedger:
		return t.decodeRecord(s, open.Record)
	case len(open.Record) != ledgerRecordBytes[s.kind()] || [blindBytes]byte(open.Blind) != [blindBytes]byte{}:
		return nil, tampered("a record of the ledger has the wrong length, or a blind")
	case s.kind() == munimentv1.Kind_KIND_PRUNE && open.Record[0] > highestClass:
		return nil, undecidable("the retention class %d is unknown", open.Record[0])
	}
	return nil, nil
}

func (t *Trust) decodeRecord(s *stub, data []byte) (*munimentv1.Record, error) {
	record := new(munimentv1.Record)
	switch err := canonical.Unmarshal(data, record); {
	case errors.Is(err, canonical.ErrLaterSchema):
		return nil, undecidable("the record %v", err)
	case err != nil:
		return nil, tampered("the record %v", err)
	case record.SchemaVersion > 1:
		return nil, undecidable("the record has the later schema version %d", record.SchemaVersion)
	case !bytes.Equal(record.LedgerId, t.ledgerID[:]):
		return nil, undecidable("the record is of ledger %.32x, but the trust file is for %v",
			record.LedgerId, t.ledgerID)
	case munimentv1.Visibility_name[int32(record.Visibility)] == "":
		return nil, undecidable("the visibility %d is unknown", record.Visibility)
	}
	body := record.ProtoReflect().WhichOneof(bodies)
	from, until := record.OccurredAt.GetFromMs(), record.OccurredAt.GetUntilMs()
	if body == nil || munimentv1.Kind(body.Number()) != s.kind() || record.Submitter != s.submitter() ||
		from != s.occurredAtMs() || (until > from && until-from > 1) != s.has(impreciseBit) ||
		record.Historic != s.has(historicBit) || (record.Visibility != 0) != s.has(confidentialBit) {
		return nil, tampered("the record contradicts its stub in kind, submitter, time or visibility")
	}
	return record, nil
}

func isKnown(kind munimentv1.Kind) bool {
	return ledgerRecordBytes[kind] > 0 || bodies.Fields().ByNumber(protoreflect.FieldNumber(kind)) != nil
}

// bodyOf returns the body of a record that decodeRecord accepted.
func bodyOf(record *munimentv1.Record) protoreflect.Message {
	message := record.ProtoReflect()
	return message.Get(message.WhichOneof(bodies)).Message()
}
