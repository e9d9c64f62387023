package muniment

import (
	"slices"
	"sync"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/suite"
)

const (
	maxProofsOfReceipt = 4
	maxProofBytes      = 125 * suite.Size
	maxOfferedProofs   = 128
)

// offeredProofs keeps the newest consistency proofs that came with receipts. All calls share them, since any call
// may be the one to advance the pin. None is trusted: each is verified when it is used.
type offeredProofs struct {
	mu   sync.Mutex
	kept []*munimentv1.ConsistencyPath
}

// keep skips a malformed proof, as if the member had not sent it.
func (o *offeredProofs) keep(proofs []*munimentv1.ConsistencyPath) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, proof := range proofs[:min(len(proofs), maxProofsOfReceipt)] {
		isWhole := len(proof.Hashes)%suite.Size == 0 && len(proof.Hashes) <= maxProofBytes
		if isWhole && o.find(proof.FromSize, proof.ToSize) == nil {
			o.kept = append(o.kept[max(0, len(o.kept)+1-maxOfferedProofs):], proof)
		}
	}
}

// path returns the unverified proof between two sizes.
func (o *offeredProofs) path(from, to uint64) (_ [][]byte, isKept bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	proof := o.find(from, to)
	return slices.Collect(slices.Chunk(proof.GetHashes(), suite.Size)), proof != nil
}

func (o *offeredProofs) find(from, to uint64) *munimentv1.ConsistencyPath {
	for _, proof := range slices.Backward(o.kept) {
		if proof.FromSize == from && proof.ToSize == to {
			return proof
		}
	}
	return nil
}
