package muniment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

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
	if err := c.reconcile(ctx, []offer{{offered, from}}, func() bool { return false }); err != nil {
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

// An offer is a verified checkpoint from a response, which may not be consistent with the pin.
type offer struct {
	*verify.Checkpoint
	from origin
}

// accept proves that the checkpoints are consistent with the pin, and pins the newest.
func (c *Client) accept(ctx context.Context, offers ...offer) error {
	isDone := func() bool { return c.pin.areRecent(offers) }
	if isDone() {
		return nil
	}
	return c.reconcile(ctx, offers, isDone)
}

// reconcile waits for its turn. Unless isDone reports that another call did the work meanwhile, it then
// compares the pin's file and the offers with the pin, and stores the newest of them. It includes the offers of
// all calls that are waiting, so that they share one round trip and one write.
func (c *Client) reconcile(ctx context.Context, offers []offer, isDone func() bool) error {
	if _, err := c.pinned(ctx); err != nil {
		return err
	}
	from := offers[0].from
	defer c.pin.enqueue(offers)()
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
		all := slices.Concat(offers, c.pin.waitingOffers())
		if c.pin.stored != nil {
			all = append(all, offer{c.pin.stored, from})
		}
		if all, err = c.advance(ctx, all); err != nil {
			return err
		}
		if done, err = c.pin.store(ctx); err != nil {
			return fmt.Errorf("muniment: store the pinned checkpoint: %w", err)
		}
		if done {
			c.pin.addRecent(all)
		}
	}
	return nil
}

// advance proves that the newest of the offers and the pin in memory extends all the others, and makes it that
// pin. It returns them all, in ascending order and without repetitions.
func (c *Client) advance(ctx context.Context, offers []offer) ([]offer, error) {
	if pinned := c.pin.get(); pinned != nil {
		offers = slices.Insert(offers, 0, offer{pinned, offers[0].from})
	}
	slices.SortStableFunc(offers, func(a, b offer) int { return cmp.Compare(a.Size, b.Size) })
	offers = slices.CompactFunc(offers, func(a, b offer) bool { return isSameTree(a.Checkpoint, b.Checkpoint) })
	older, newest := offers[:len(offers)-1], offers[len(offers)-1].Checkpoint
	for i, known := range older {
		if next := offers[i+1]; next.Size == known.Size {
			return nil, next.from.invalid("%w: a checkpoint of %v was cosigned, but the member offered %v",
				ErrForked, known.Checkpoint, next.Checkpoint)
		}
	}
	errs := make([]error, len(older))
	inParallel(len(older), func(i int) { errs[i] = c.proveConsistent(ctx, older[i].Checkpoint, newest) })
	if i := slices.IndexFunc(errs, isVerification); i >= 0 {
		return nil, errs[i]
	}
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	c.pin.set(newest)
	return offers, nil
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
