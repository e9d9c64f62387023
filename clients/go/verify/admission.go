package verify

import (
	"bytes"
	"encoding/binary"
	"slices"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

const (
	statementBytes = 173
	// signedWindowMs is how far the time of a signature may be from the time of its leaf.
	signedWindowMs = 120_000
)

// admissions checks who signed for the leaves of one receipt.
type admissions struct {
	trust      *Trust
	epochs     epochs
	checkpoint *Checkpoint
}

// verify takes rows 26 to 33.
func (a admissions) verify(leaf *Leaf, extra *munimentv1.ReceiptExtra) error {
	if leaf.Submitter == 0 {
		if extra.Admission != nil || extra.Binding != nil {
			return tampered("a record of the ledger has an admission or a binding")
		}
		return nil
	}
	key, bureau, err := a.signer(leaf, extra.Admission)
	switch {
	case err != nil:
		return err
	case bureau == 0 && extra.Binding == nil:
		return undecidable("the key that signed is not a member's, and the receipt does not have its binding")
	case bureau == 0:
		return a.verifyBinding(extra.Binding, key, leaf)
	case bureau != leaf.Submitter:
		return tampered("the node of bureau %d signed for a record of bureau %d", bureau, leaf.Submitter)
	case extra.Binding != nil:
		return tampered("a member's node signed, but the receipt has a binding")
	}
	return nil
}

// signer takes rows 27 to 29. It returns the key that signed for a leaf, and the bureau whose node has that
// key, or 0.
func (a admissions) signer(leaf *Leaf, proof *munimentv1.AdmissionProof) (key Hash, bureau uint32, err error) {
	statement := proof.GetStatement()
	switch {
	case len(statement) == 0 || statement[0] == 0:
		return key, 0, tampered("the admission is missing or has version 0")
	case statement[0] > 1:
		return key, 0, undecidable("the admission has the later version %d", statement[0])
	case len(statement) != statementBytes:
		return key, 0, tampered("the admission's statement has %d bytes, not %d", len(statement), statementBytes)
	}
	signedAt, records := binary.BigEndian.Uint64(statement[1:]), binary.BigEndian.Uint32(statement[9:])
	root, key, signature := statement[45:77], Hash(statement[77:109]), statement[109:]
	acceptedAt, tree := leaf.stub.acceptedAtMs(), a.trust.suite.Admission
	message := slices.Concat([]byte("muniment/v1/admission\x00"+a.trust.origin+"\n"), statement[:109])
	switch {
	case max(signedAt, acceptedAt)-min(signedAt, acceptedAt) > signedWindowMs:
		return key, 0, tampered("the admission was not signed within two minutes of leaf %d", leaf.Index)
	case !tree.Includes(uint64(records), root, uint64(proof.Position), tree.HashLeaf(leaf.Digest[:]), proof.Path):
		return key, 0, tampered("the admission does not contain leaf %d", leaf.Index)
	case !a.trust.signatures.isSigned(key[:], message, signature):
		return key, 0, tampered("the admission's signature is invalid")
	}
	list, err := a.epochs.atLeaf(leaf.Index)
	if err != nil {
		return key, 0, err
	}
	return key, list.bureauOf(key), nil
}

// verifyBinding checks that an earlier leaf bound key to the submitter of signed (rows 31 to 33).
func (a admissions) verifyBinding(binding *munimentv1.KeyBinding, key Hash, signed *Leaf) error {
	if binding.LeafIndex >= signed.Index {
		return tampered("the key was bound after the record")
	}
	leaf, err := a.trust.checkLeaf(binding.LeafIndex, binding.Stub, binding.Record, nil)
	if err != nil {
		return err
	}
	if err := a.trust.VerifyInclusion(leaf, a.checkpoint, binding.Path); err != nil {
		return err
	}
	bound := leaf.Record.GetCertificateBound()
	if bound == nil || bound.Bureau != signed.Submitter {
		return tampered("leaf %d does not bind a key to bureau %d", leaf.Index, signed.Submitter)
	}
	if leaf.Submitter != signed.Submitter {
		list, err := a.epochs.atLeaf(leaf.Index)
		if err != nil {
			return err
		}
		if list.hasBureau(signed.Submitter) {
			return tampered("bureau %d bound a key to bureau %d, which has a member", leaf.Submitter, bound.Bureau)
		}
	}
	if !bytes.Equal(bound.AdmissionKey, key[:]) {
		return tampered("leaf %d binds another key", leaf.Index)
	}
	acceptedAt, until := signed.stub.acceptedAtMs(), bound.Valid.GetToMs()
	if acceptedAt < bound.Valid.GetFromMs() || until != 0 && acceptedAt >= until {
		return tampered("the binding was not valid when the record was accepted")
	}
	_, bureau, err := a.signer(leaf, binding.Admission)
	if err == nil && bureau != leaf.Submitter {
		return tampered("the node of bureau %d did not sign for the binding", leaf.Submitter)
	}
	return err
}
