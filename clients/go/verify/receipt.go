package verify

import (
	"strings"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/suite"
)

const (
	maxReceiptBytes = 4 << 20
	maxPathHashes   = 62
)

var suiteOfTitle = map[string]string{
	"c2sp.org/tlog-proof@v1":   c2spSuite,
	"muniment/proof@v1 blake3": "blake3",
	"muniment/proof@v1 sm3":    "sm3",
}

// A Receipt proves that a record is in the ledger, which bureau signed for it, and that it existed between
// AcceptedAt and Checkpoint.ExistedBy. It does not prove that the record is true, or that it had an effect.
type Receipt struct {
	Leaf
	Checkpoint *Checkpoint
	// SignedByClient reports that a client's bound key signed for the record, not its bureau's node.
	SignedByClient bool
	// OtherEpoch warns that the checkpoint is neither of the trust file's newest epoch nor the known last
	// checkpoint of its own. Anyone with a quorum of a past epoch's keys can forge such a receipt.
	OtherEpoch bool
	// Text is the receipt itself. Store it to verify it again later.
	Text []byte
}

// VerifyReceipt verifies a receipt, and returns what it proves. An error is an [*Error].
func (t *Trust) VerifyReceipt(text []byte) (*Receipt, error) {
	parts, err := parseReceipt(string(text))
	if err != nil {
		return nil, at(StepFormat, err)
	}
	checkpoint, extra := parts.checkpoint, parts.extra
	if parts.suite != t.suite.Name {
		return nil, at(StepLedger, undecidable("the receipt has the suite %s, not %s", parts.suite, t.suite.Name))
	}
	if err := t.checkLedger(checkpoint); err != nil {
		return nil, at(StepLedger, err)
	}
	leaf, err := t.checkLeaf(parts.index, extra.Stub, extra.GetOpen(), extra.GetWithheld())
	if err != nil {
		return nil, err
	}
	if err := t.VerifyInclusion(leaf, checkpoint, parts.path); err != nil {
		return nil, err
	}
	known, err := t.epochsAfter(parts.handovers, checkpoint.Epoch)
	if err != nil {
		return nil, at(StepHandover, err)
	}
	if err := checkpoint.verify(known, t.signatures); err != nil {
		return nil, err
	}
	if err := (admissions{t, known, checkpoint}).verify(leaf, extra); err != nil {
		return nil, at(StepAdmission, err)
	}
	return &Receipt{
		Leaf:           *leaf,
		Checkpoint:     checkpoint,
		SignedByClient: extra.Binding != nil,
		OtherEpoch:     t.isOtherEpoch(checkpoint, known),
		Text:           text,
	}, nil
}

// receiptParts is a receipt that is well-formed but not yet verified.
type receiptParts struct {
	suite      string
	index      uint64
	path       [][]byte
	checkpoint *Checkpoint
	extra      *munimentv1.ReceiptExtra
	handovers  []handover
}

// parseReceipt takes rows 1 to 7.
func parseReceipt(text string) (*receiptParts, error) {
	if err := checkText("receipt", text, maxReceiptBytes); err != nil {
		return nil, err
	}
	title, rest, _ := strings.Cut(text, "\n")
	parts := &receiptParts{suite: suiteOfTitle[title], extra: new(munimentv1.ReceiptExtra)}
	if parts.suite == "" {
		if strings.HasPrefix(title, "c2sp.org/tlog-proof@") || strings.HasPrefix(title, "muniment/proof@") {
			return nil, undecidable("the receipt has the later format %.80q", title)
		}
		return nil, malformed("%.80q is not the first line of a receipt", title)
	}
	proof, note, _ := strings.Cut(rest, "\n\n")
	extra, err := parts.parseProof(strings.Split(proof, "\n"))
	if err != nil {
		return nil, err
	}
	if parts.checkpoint, err = parseCheckpoint(note); err != nil {
		return nil, err
	}
	if !parts.checkpoint.signaturesAscend() {
		return nil, malformed("the signature lines do not ascend")
	}
	return parts, parts.parseExtra(extra)
}

// parseProof reads the lines between the title and the checkpoint. It returns the bytes of the extra line.
func (p *receiptParts) parseProof(lines []string) ([]byte, error) {
	if len(lines) < 2 || len(lines) > 2+maxPathHashes {
		return nil, malformed("the receipt lacks its extra or index line, or its path is too long")
	}
	encoded, hasExtra := strings.CutPrefix(lines[0], "extra ")
	extra, ok := parseBase64(encoded)
	if !hasExtra || !ok {
		return nil, malformed("line 2 is not an extra line in canonical base64")
	}
	index, hasIndex := strings.CutPrefix(lines[1], "index ")
	if p.index, ok = parseDecimal(index); !hasIndex || !ok {
		return nil, malformed("line 3 is not an index line")
	}
	for i, line := range lines[2:] {
		hash, ok := parseHash(line)
		if !ok {
			return nil, malformed("line %d is not a hash", i+4)
		}
		p.path = append(p.path, hash[:])
	}
	return extra, nil
}

func (p *receiptParts) parseExtra(data []byte) (err error) {
	extra := p.extra
	if err := parseMessage("the extra line", data, extra); err != nil {
		return err
	}
	if err := checkLeafForm(extra.Stub, extra.GetOpen(), extra.GetWithheld()); err != nil {
		return err
	}
	binding := extra.Binding
	if binding != nil {
		if err := checkLeafForm(binding.Stub, binding.Record, nil); err != nil {
			return err
		}
		if binding.Admission == nil {
			return malformed("the binding has no admission")
		}
	}
	paths := [][][]byte{extra.Admission.GetPath(), binding.GetPath(), binding.GetAdmission().GetPath()}
	for _, path := range paths {
		if len(path) > maxPathHashes || !suite.AreHashes(path) {
			return malformed("a path is too long, or has an element that is not a hash")
		}
	}
	p.handovers, err = parseHandovers(extra.Handovers)
	return err
}
