package muniment

import (
	"context"
	"errors"
	"fmt"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/verify"
)

// Checkpoint returns the newest cosigned checkpoint, verified and consistent with those seen before. It
// returns [ErrNotFound] while the ledger has none.
func (c *Client) Checkpoint(ctx context.Context) (*verify.Checkpoint, error) {
	ctx, cancel := c.withDeadline(ctx)
	defer cancel()
	return c.checkpoint(ctx, 0)
}

func (c *Client) checkpoint(ctx context.Context, minSize uint64) (*verify.Checkpoint, error) {
	if _, err := c.pinned(ctx); err != nil {
		return nil, err
	}
	var response munimentv1.GetCheckpointResponse
	from, err := c.read(ctx, "GetCheckpoint", &munimentv1.GetCheckpointRequest{MinSize: minSize}, &response)
	if pinned := c.pin.get(); errors.Is(err, ErrNotFound) && pinned != nil {
		// The member may be behind, or the ledger may have lost its leaves.
		if err := c.proveConsistent(ctx, pinned, pinned); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}
	offered, err := c.verifyCheckpoint(ctx, from, response.Checkpoint)
	if err != nil {
		return nil, err
	}
	if offered.Size < minSize {
		return nil, from.invalid("the checkpoint has size %d, but at least %d was requested", offered.Size, minSize)
	}
	// Not accept, which skips recent checkpoints: an old one may be all that a rollback has left.
	if err := c.reconcile(ctx, from, offered, func() bool { return false }); err != nil {
		return nil, err
	}
	return c.pin.get(), nil
}

// pinned returns the newest verified checkpoint, or nil. An earlier process may have stored it in an epoch
// that the trust file lacks: the first call then verifies it.
func (c *Client) pinned(ctx context.Context) (*verify.Checkpoint, error) {
	if newest := c.pin.get(); newest != nil || c.pin.inherited == nil {
		return newest, nil
	}
	if err := c.reach(ctx, c.Trust().EpochOf(c.pin.inherited)); err != nil {
		return nil, err
	}
	inherited, err := c.pin.verify(c.pin.inherited)
	if err != nil {
		return nil, fmt.Errorf("muniment: %w", err)
	}
	return c.pin.setFirst(inherited), nil
}

// accept proves that a verified checkpoint is consistent with the pin, and pins it if it is newer.
func (c *Client) accept(ctx context.Context, from origin, offered *verify.Checkpoint) error {
	isRecent := func() bool { return c.pin.isRecent(offered) }
	if isRecent() {
		return nil
	}
	return c.reconcile(ctx, from, offered, isRecent)
}

// reconcile waits for its turn. Unless isDone reports that another call did the work meanwhile, it then
// compares the pin's file and the offered checkpoint with the pin, and stores the newest of them.
func (c *Client) reconcile(ctx context.Context, from origin, offered *verify.Checkpoint, isDone func() bool) error {
	if _, err := c.pinned(ctx); err != nil {
		return err
	}
	select {
	case c.pin.turn <- struct{}{}:
		defer func() { <-c.pin.turn }()
	case <-ctx.Done():
		return contextError(ctx, from.method)
	}
	for done := isDone(); !done; {
		later, err := c.pin.load()
		if err != nil {
			return fmt.Errorf("muniment: %w", err)
		}
		if later != nil {
			if err := c.reach(ctx, c.Trust().EpochOf(later)); err != nil {
				return err
			}
			continue
		}
		for _, checkpoint := range []*verify.Checkpoint{c.pin.stored, offered} {
			if err := c.advance(ctx, from, checkpoint); err != nil {
				return err
			}
		}
		if done, err = c.pin.store(ctx); err != nil {
			return fmt.Errorf("muniment: store the pinned checkpoint: %w", err)
		}
		if done {
			c.pin.addRecent(offered)
		}
	}
	return nil
}

// advance compares a checkpoint with the pin in memory, and replaces that pin if the checkpoint is newer.
func (c *Client) advance(ctx context.Context, from origin, offered *verify.Checkpoint) error {
	pinned := c.pin.get()
	switch {
	case offered == nil || pinned != nil && isSameTree(pinned, offered):
		return nil
	case pinned == nil:
	case pinned.Size == offered.Size:
		return from.invalid("%w: the pinned checkpoint has %v, but the member offered %v", ErrForked, pinned, offered)
	case offered.Size < pinned.Size:
		return c.proveConsistent(ctx, offered, pinned)
	default:
		if err := c.proveConsistent(ctx, pinned, offered); err != nil {
			return err
		}
	}
	c.pin.set(offered)
	return nil
}

func (c *Client) proveConsistent(ctx context.Context, older, newer *verify.Checkpoint) error {
	if older.Size == 0 {
		return nil
	}
	request := &munimentv1.GetConsistencyProofRequest{FromSize: older.Size, ToSize: newer.Size}
	var response munimentv1.GetConsistencyProofResponse
	from, err := c.read(ctx, "GetConsistencyProof", request, &response)
	if err != nil {
		return asRollback(err, ErrResumePointUnavailable, newer)
	}
	if err := c.Trust().VerifyConsistency(older, newer, response.Path); err != nil {
		return from.invalid("%w, or the member's proof is wrong: %w", ErrForked, err)
	}
	return nil
}

// asRollback turns a refusal for this reason into evidence of a rollback. The refused request must concern
// leaves that the verified checkpoint covers.
func asRollback(err error, reason Reason, verified *verify.Checkpoint) error {
	if refusal, ok := errors.AsType[*RefusedError](err); ok && refusal.is(reason) {
		from := origin{refusal.Method, refusal.Endpoint}
		return from.invalid("%w: a checkpoint of %v was cosigned, but the member responded: %s",
			ErrRolledBack, verified, refusal.Message)
	}
	return err
}
