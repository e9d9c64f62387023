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
	// Call reconcile directly, because accept skips a checkpoint that was verified recently. A member that
	// was rolled back may offer just such an old checkpoint, so it must be compared with the pin again.
	if err := c.reconcile(ctx, []offer{{offered, from}}, false); err != nil {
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
	if areRecent, _ := c.pin.areRecent(offers); areRecent {
		return nil
	}
	return c.reconcile(ctx, offers, true)
}

// awaitTurn returns false if mayReuse is set and another call has done the work. Such a call leaves the queue at
// once, and waits for no later write of the file.
func (c *Client) awaitTurn(ctx context.Context, offers []offer, mayReuse bool) (hasTurn bool, _ error) {
	for {
		areRecent, changed := c.pin.areRecent(offers)
		if !mayReuse {
			changed = nil // Waking up would only lose the call's place in the queue.
		} else if areRecent {
			return false, nil
		}
		select {
		case c.pin.turn <- struct{}{}:
			return true, nil
		case <-changed:
		case <-ctx.Done():
			return false, contextError(ctx, offers[0].from.method)
		}
	}
}

// reconcile compares the pin's file and the offers with the pin, and stores the newest of them. It includes the
// offers of all calls that are waiting, so that they share one write. With mayReuse, earlier proofs count.
func (c *Client) reconcile(ctx context.Context, offers []offer, mayReuse bool) error {
	if _, err := c.pinned(ctx); err != nil {
		return err
	}
	from := offers[0].from
	defer c.pin.enqueue(offers)()
	if hasTurn, err := c.awaitTurn(ctx, offers, mayReuse); !hasTurn {
		return err
	}
	defer func() { <-c.pin.turn }()
	areRecent, _ := c.pin.areRecent(offers)
	for done := areRecent && mayReuse; !done; {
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
		if all, err = c.advance(ctx, all, mayReuse); err != nil {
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
func (c *Client) advance(ctx context.Context, offers []offer, mayReuse bool) ([]offer, error) {
	if pinned := c.pin.get(); pinned != nil {
		offers = slices.Insert(offers, 0, offer{pinned, offers[0].from})
	}
	slices.SortStableFunc(offers, func(a, b offer) int { return cmp.Compare(a.Size, b.Size) })
	offers = slices.CompactFunc(offers, func(a, b offer) bool { return isSameTree(a.Checkpoint, b.Checkpoint) })
	newest := offers[len(offers)-1].Checkpoint
	var unproven []*verify.Checkpoint
	for i, next := range offers[1:] {
		known := offers[i].Checkpoint
		if next.Size == known.Size {
			return nil, next.from.invalid("%w: a checkpoint of %v was cosigned, but the member offered %v",
				ErrForked, known, next.Checkpoint)
		}
		// The next one is proven in its own turn.
		if !mayReuse || !c.hasProof(known, next.Checkpoint) && !c.hasProof(known, newest) {
			unproven = append(unproven, known)
		}
	}
	errs := make([]error, len(unproven))
	inParallel(len(unproven), func(i int) { errs[i] = c.proveConsistent(ctx, unproven[i], newest) })
	if i := slices.IndexFunc(errs, isVerification); i >= 0 {
		return nil, errs[i]
	}
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	c.pin.set(newest)
	return offers, nil
}

// hasProof reports whether a valid consistency proof came with a receipt.
func (c *Client) hasProof(older, newer *verify.Checkpoint) bool {
	path, isKept := c.offered.path(older.Size, newer.Size)
	return isKept && c.Trust().VerifyConsistency(older, newer, path) == nil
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
