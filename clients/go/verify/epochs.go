package verify

import (
	"errors"
	"math"
	"slices"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// epochs holds the member lists of consecutive epochs, at least one. All lookups of members go through it.
type epochs []*memberList

func (e epochs) newest() *memberList { return e[len(e)-1] }

// byNumber returns the list of an epoch, or nil.
func (e epochs) byNumber(epoch uint64) *memberList {
	if epoch < e[0].epoch || epoch > e.newest().epoch {
		return nil
	}
	return e[epoch-e[0].epoch]
}

// atLeaf returns the list in force at a leaf (row 29).
func (e epochs) atLeaf(index uint64) (*memberList, error) {
	for _, list := range slices.Backward(e) {
		if list.from <= index {
			return list, nil
		}
	}
	return nil, undecidable("the trust file does not have the members at leaf %d", index)
}

// of returns the list that must have signed a checkpoint (rows 23 and 24).
func (e epochs) of(c *Checkpoint) (*memberList, error) {
	list, next := e.byNumber(c.Epoch), e.byNumber(c.Epoch+1)
	switch {
	case list == nil:
		return nil, undecidable("the trust file does not have the members of epoch %d", c.Epoch)
	case list.digest != c.membersDigest && !e.namesKeyOf(c):
		return nil, undecidable("no known key signed the checkpoint: it is forged, or of another ledger with the same origin")
	case list.digest != c.membersDigest:
		return nil, tampered("the checkpoint names another member list than that of epoch %d", c.Epoch)
	case c.Size < list.from || next != nil && c.Size >= next.from:
		return nil, tampered("size %d is outside epoch %d", c.Size, c.Epoch)
	case list.last != nil && (c.Size > list.last.Size || c.Size == list.last.Size && c.Root != list.last.Root):
		return nil, tampered("the checkpoint contradicts the last one of epoch %d", c.Epoch)
	}
	return list, nil
}

// namesKeyOf reports whether a signature line of the checkpoint has the name and ID of a member's key.
func (e epochs) namesKeyOf(c *Checkpoint) bool {
	for _, list := range e {
		for _, member := range list.members {
			for _, key := range member.keys {
				if slices.ContainsFunc(c.signatures, func(s signature) bool { return s.signer == key.signer }) {
					return true
				}
			}
		}
	}
	return false
}

// isOtherEpoch reports whether a checkpoint that is valid under known is neither of the trust file's newest
// epoch nor the last checkpoint of its own.
func (t *Trust) isOtherEpoch(c *Checkpoint, known epochs) bool {
	last := known.byNumber(c.Epoch).last
	return c.Epoch != t.NewestEpoch() && (last == nil || last.Size != c.Size)
}

// A handover is the member list of a new epoch, with a checkpoint that the old and new members signed.
type handover struct {
	members    string
	checkpoint *Checkpoint
}

func parseHandovers(messages []*munimentv1.Handover) (handovers []handover, _ error) {
	for _, h := range messages {
		checkpoint, err := parseCheckpoint(string(h.GetCheckpoint()))
		if err != nil {
			return nil, err
		}
		handovers = append(handovers, handover{string(h.GetMembers()), checkpoint})
	}
	return handovers, nil
}

// NewestEpoch returns the number of the newest member list.
func (t *Trust) NewestEpoch() uint64 { return t.epochs.newest().epoch }

// FileEpoch returns the last epoch of the trust file itself, without those that [Trust.WithHandovers] added.
func (t *Trust) FileEpoch() uint64 { return t.fileEpoch }

// EpochOf returns the epoch that a checkpoint note claims, or 0 if the note is malformed or of another
// ledger. It verifies no signature.
func (t *Trust) EpochOf(note []byte) uint64 {
	c, err := parseCheckpoint(string(note))
	if err != nil || t.checkLedger(c) != nil {
		return 0
	}
	return c.Epoch
}

// WithHandovers returns a copy that also has the later epochs that ascending handovers prove. Handovers to
// known epochs are skipped. An error is an [*Error].
func (t *Trust) WithHandovers(messages []*munimentv1.Handover) (*Trust, error) {
	handovers, err := parseHandovers(messages)
	if err != nil {
		return nil, at(StepFormat, err)
	}
	later := *t
	if later.epochs, err = t.epochsAfter(handovers, math.MaxUint64); err != nil {
		return nil, at(StepHandover, err)
	}
	return &later, nil
}

// epochsAfter returns the trusted epochs and those that the handovers add (rows 19 to 22).
func (t *Trust) epochsAfter(handovers []handover, lastEpoch uint64) (epochs, error) {
	known := slices.Clip(t.epochs)
	for i, h := range handovers {
		epoch, newest := h.checkpoint.Epoch, known.newest()
		switch {
		case epoch > lastEpoch || i > 0 && epoch <= handovers[i-1].checkpoint.Epoch:
			return nil, tampered("the handover to epoch %d is out of order", epoch)
		case epoch <= newest.epoch:
			continue
		case epoch != newest.epoch+1:
			return nil, undecidable("the handover to epoch %d is missing", newest.epoch+1)
		}
		list, err := t.verifyHandover(h, newest)
		if err != nil {
			return nil, err
		}
		known = append(known, list)
	}
	return known, nil
}

func (t *Trust) verifyHandover(h handover, old *memberList) (*memberList, error) {
	c := h.checkpoint
	if err := t.checkLedger(c); err != nil {
		return nil, err
	}
	list, err := parseMemberList(h.members, t.suite)
	switch {
	case errors.Is(err, ErrMalformed):
		// Members do not sign a malformed list.
		return nil, tampered("%s", err.(*Error).Reason)
	case err != nil:
		return nil, err
	case list.origin != old.origin || list.epoch != old.epoch+1 || list.from <= old.from || list.from > c.Size:
		return nil, tampered("the member list does not follow that of epoch %d", old.epoch)
	case list.digest != c.membersDigest:
		return nil, tampered("the handover's checkpoint names another member list")
	case !c.signaturesAscend():
		return nil, tampered("the handover's signature lines do not ascend")
	}
	for _, signers := range []*memberList{old, list} {
		if _, err := c.cosignedBy(signers, t.signatures); err != nil {
			return nil, err
		}
	}
	return list, nil
}
