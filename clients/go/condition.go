package muniment

import (
	"context"
	"encoding/binary"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// TreeSize returns the number of leaves in the ledger, for [IfUnchangedSince]. Call it before the reads on which the
// decision rests: they then reflect at least these leaves, unless they [AllowStale]. It rests on one member's word.
func (c *Client) TreeSize(ctx context.Context) (uint64, error) {
	ctx, cancel := c.withDeadline(ctx)
	defer cancel()

	var response munimentv1.ListPartiesResponse
	if _, err := c.read(ctx, "ListParties", &munimentv1.ListPartiesRequest{}, &response); err != nil {
		return 0, err
	}
	return response.Header.GetTreeSize(), nil
}

// IfUnchangedSince makes the ledger refuse a decision with [ErrConditionFailed] if a record beyond this
// [Client.TreeSize] has changed its grant, entry, licence or case. It needs rules version 6.
//
// The records of a batch do not count as changes for each other, but those of [Client.SubmitStream] do.
// docs/reference/rules.md, "Conditions", lists what counts, and what is appended anyway.
func IfUnchangedSince(size uint64) SubmitOption {
	return func(w *write) { w.condition = &size }
}

// ConditionOf tells an implementation of [LedgerClient] the size of [IfUnchangedSince], if the options include it.
func ConditionOf(opts ...SubmitOption) (size uint64, ok bool) {
	condition := newWrite("", opts).condition
	if condition == nil {
		return 0, false
	}
	return *condition, true
}

// newRequestID returns an ID that states the write's condition.
func (w *write) newRequestID(clock *clock) requestID {
	id := clock.newRequestID()
	switch {
	case w.ifAllowed:
		return id.ifAllowed()
	case w.condition != nil:
		return id.ifUnchangedSince(*w.condition)
	default:
		return id
	}
}

// ifAllowed turns the ID into the UUIDv8 of a permit.
func (id requestID) ifAllowed() requestID {
	id[6] = 0x82
	return id
}

// ifUnchangedSince turns the ID into a UUIDv8 with the size in five bytes. A larger size counts as the largest that
// fits, which can only refuse more.
func (id requestID) ifUnchangedSince(size uint64) requestID {
	id[6] = 0x81
	copy(id[9:14], binary.BigEndian.AppendUint64(nil, min(size, 1<<40-1))[3:])
	return id
}
