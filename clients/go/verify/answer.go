package verify

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
	"muniment.example/muniment/internal/suite"
)

const maxPageRecords = 1000

// An Answer proves that exactly the leaves of its pages match a question, among all leaves of a checkpoint.
// It does not show who signed for each record: a [Receipt] does.
type Answer struct {
	// Question is never nil. Check that it is the question that you want answered.
	Question   *munimentv1.Question
	Checkpoint *Checkpoint
	// Signers holds the numbers of the bureaus that signed any page, ascending. Each page has a quorum of them.
	Signers []uint32
	// OtherEpoch is the same warning as in a [Receipt].
	OtherEpoch bool
}

// An AnswerVerifier verifies the pages of one answer in order. Its failed checks are of type [*Error].
type AnswerVerifier struct {
	trust      *Trust
	checkpoint *Checkpoint
	members    *memberList
	otherEpoch bool
	matcher    *matcher
	question   Hash

	next        uint64
	signers     map[uint32]bool
	hasUnsigned bool
}

// QuestionDigest returns the digest by which statements name a question.
func (t *Trust) QuestionDigest(question *munimentv1.Question) (Hash, error) {
	// A question has no oneof, so Go encodes it in canonical form. Protobuf does not promise that.
	data, err := proto.Marshal(question)
	if err == nil {
		err = canonical.Check(data, question.ProtoReflect().Descriptor())
	}
	if err != nil {
		return Hash{}, at(StepFormat, malformed("the question cannot be encoded: %v", err))
	}
	return t.suite.Digest("question", data), nil
}

// NewAnswerVerifier verifies the checkpoint of an answer, and returns the verifier of its pages.
func (t *Trust) NewAnswerVerifier(head *munimentv1.AnswerHead) (*AnswerVerifier, error) {
	question := proto.CloneOf(cmp.Or(head.GetQuestion(), new(munimentv1.Question)))
	digest, err := t.QuestionDigest(question)
	if err != nil {
		return nil, err
	}
	checkpoint, err := parseCheckpoint(string(head.GetCheckpoint()))
	if err != nil {
		return nil, at(StepFormat, err)
	}
	handovers, err := parseHandovers(head.Handovers)
	if err != nil {
		return nil, at(StepFormat, err)
	}
	if err := t.checkLedger(checkpoint); err != nil {
		return nil, at(StepLedger, err)
	}
	known, err := t.epochsAfter(handovers, checkpoint.Epoch)
	if err != nil {
		return nil, at(StepHandover, err)
	}
	if err := checkpoint.verify(known, t.signatures); err != nil {
		return nil, err
	}
	return &AnswerVerifier{
		trust: t, checkpoint: checkpoint, members: known.byNumber(checkpoint.Epoch),
		otherEpoch: t.isOtherEpoch(checkpoint, known),
		matcher:    newMatcher(t.suite, question), question: digest, signers: map[uint32]bool{},
	}, nil
}

// NextLeaf returns where the next page must start, or false once the pages cover the checkpoint's tree.
func (v *AnswerVerifier) NextLeaf() (uint64, bool) { return v.next, v.next < v.checkpoint.Size }

// Signers returns the numbers of the bureaus that signed any page so far, ascending.
func (v *AnswerVerifier) Signers() []uint32 { return slices.Sorted(maps.Keys(v.signers)) }

// Page verifies the next page, and returns its leaves. An error leaves the verifier unchanged.
func (v *AnswerVerifier) Page(page *munimentv1.AnswerPage) ([]*Leaf, error) {
	return v.page(page, true)
}

// UnsignedPage is like [AnswerVerifier.Page], but ignores the signatures. Each leaf is still proven, but not
// that none is missing, so [AnswerVerifier.Finish] then fails.
func (v *AnswerVerifier) UnsignedPage(page *munimentv1.AnswerPage) ([]*Leaf, error) {
	return v.page(page, false)
}

// Finish checks that signed pages cover the checkpoint's tree, and returns what they prove.
func (v *AnswerVerifier) Finish() (*Answer, error) {
	if next, more := v.NextLeaf(); more {
		return nil, at(StepRange, tampered("the pages end at leaf %d of %d", next, v.checkpoint.Size))
	}
	if v.hasUnsigned {
		return nil, at(StepSignatures, undecidable("the signatures of a page were not checked"))
	}
	return &Answer{
		Question: v.matcher.question, Checkpoint: v.checkpoint, Signers: v.Signers(), OtherEpoch: v.otherEpoch,
	}, nil
}

func (v *AnswerVerifier) page(page *munimentv1.AnswerPage, needsSignatures bool) ([]*Leaf, error) {
	s, err := checkPageForm(page)
	if err != nil {
		return nil, at(StepFormat, err)
	}
	if err := v.checkStatement(s, page.Records); err != nil {
		return nil, err
	}
	var signatures []*munimentv1.AnswerSignature
	if needsSignatures {
		signatures = page.Signatures
		if err := v.checkSignatures(s, signatures); err != nil {
			return nil, at(StepSignatures, err)
		}
	}
	leaves, err := v.checkRecords(page)
	if err != nil {
		return nil, err
	}
	v.next, v.hasUnsigned = s.until(), v.hasUnsigned || !needsSignatures
	for _, signature := range signatures {
		v.signers[signature.Bureau] = true
	}
	return leaves, nil
}

// checkPageForm checks presence and lengths, and returns the page's statement.
func checkPageForm(page *munimentv1.AnswerPage) (*answerStatement, error) {
	s, err := parseAnswerStatement(page.GetStatement())
	switch {
	case err != nil:
		return nil, err
	case len(page.Records) > maxPageRecords:
		return nil, malformed("a page has more than %d records", maxPageRecords)
	case !suite.AreHashes(page.Hashes):
		return nil, malformed("a page's multiproof has an element that is not a hash")
	}
	for _, record := range page.Records {
		if err := checkLeafForm(record.GetStub(), record.GetOpen(), record.GetWithheld()); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (v *AnswerVerifier) checkStatement(s *answerStatement, records []*munimentv1.AnswerRecord) error {
	switch c := v.checkpoint; {
	case s.ledgerID() != v.trust.ledgerID || s.size() != c.Size || s.root() != c.Root:
		return at(StepStatement, tampered("a page is about another ledger or checkpoint"))
	case s.question() != v.question:
		return at(StepQuestion, tampered("a page answers another question"))
	case s.from() != v.next || s.from() >= s.until() || s.until() > c.Size:
		return at(StepRange, tampered("a page covers leaves %d to %d of %d, but the next one must start at %d",
			s.from(), s.until(), c.Size, v.next))
	}
	var indexes []byte
	least := s.from()
	for _, record := range records {
		if record.LeafIndex < least || record.LeafIndex >= s.until() {
			return at(StepLeaves, tampered("leaf %d is out of order, or outside its page", record.LeafIndex))
		}
		indexes, least = binary.BigEndian.AppendUint64(indexes, record.LeafIndex), record.LeafIndex+1
	}
	if s.count() != uint64(len(records)) || s.leaves() != v.trust.suite.Digest("leaves", indexes) {
		return at(StepLeaves,
			tampered("a page's %d records are not the %d that its statement names", len(records), s.count()))
	}
	return nil
}

func (v *AnswerVerifier) checkSignatures(s *answerStatement, signatures []*munimentv1.AnswerSignature) error {
	input, members := s.signingInput(v.members.origin), v.members.members
	for i, signature := range signatures {
		bureau := signature.GetBureau()
		if i > 0 && bureau <= signatures[i-1].Bureau {
			return tampered("a page's signatures do not ascend by bureau")
		}
		signer := slices.IndexFunc(members, func(m member) bool { return m.bureau == bureau })
		if signer < 0 || !isSigned(members[signer].admissionKey[:], input, signature.Signature) {
			return tampered("the signature of bureau %d is not valid for a page", bureau)
		}
	}
	if len(signatures) < v.members.quorum {
		return tampered("%d bureaus signed a page, but %d must", len(signatures), v.members.quorum)
	}
	return nil
}

// checkRecords checks that a page's records match the question, and are in the checkpoint's tree.
func (v *AnswerVerifier) checkRecords(page *munimentv1.AnswerPage) ([]*Leaf, error) {
	leaves := make([]*Leaf, len(page.Records))
	for i, record := range page.Records {
		leaf, err := v.trust.checkLeaf(record.LeafIndex, record.Stub, record.GetOpen(), record.GetWithheld())
		if err != nil {
			return nil, fmt.Errorf("leaf %d: %w", record.LeafIndex, err)
		}
		if err := v.matcher.check(leaf); err != nil {
			return nil, at(StepMatch, err)
		}
		leaves[i] = leaf
	}
	if len(leaves) > 0 || len(page.Hashes) > 0 {
		if err := v.trust.VerifyPage(leaves, v.checkpoint, page.Hashes); err != nil {
			return nil, err
		}
	}
	return leaves, nil
}
