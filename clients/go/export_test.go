package muniment

import (
	"context"
	"time"

	"muniment.example/muniment/verify"
)

// Accept makes the client behave as if a member had sent these checkpoints.
func (c *Client) Accept(ctx context.Context, checkpoints ...*verify.Checkpoint) error {
	var offers []offer
	for _, checkpoint := range checkpoints {
		offers = append(offers, offer{checkpoint, origin{}})
	}
	return c.accept(ctx, offers...)
}

// CallsAtThePin counts the calls that compare checkpoints with the pin, or wait to do so.
func (c *Client) CallsAtThePin() int {
	c.pin.mu.Lock()
	defer c.pin.mu.Unlock()
	return len(c.pin.waiting)
}

// DelayGroups makes single writes wait until a call that is in flight returns, however long that takes.
func (c *Client) DelayGroups() {
	c.combiner.mu.Lock()
	defer c.combiner.mu.Unlock()

	for _, lane := range c.combiner.lanes {
		lane.lastSent = time.Now().Add(time.Hour)
	}
}

// WaitingWrites counts the single writes whose group is not sent yet.
func (c *Client) WaitingWrites() (count int) {
	c.combiner.mu.Lock()
	defer c.combiner.mu.Unlock()

	for _, lane := range c.combiner.lanes {
		if lane.waiting != nil {
			count += len(lane.waiting.submissions)
		}
	}
	return count
}

// SkewClock makes the client behave as if the machine's clock were off by this much.
func (c *Client) SkewClock(offset time.Duration) { c.clock.offset.Store(int64(offset)) }

// AgeRequestIDs makes a write look as if its first attempt had been this long ago.
func (e *UnknownOutcomeError) AgeRequestIDs(age time.Duration) {
	var past clock
	past.offset.Store(-int64(age))
	e.write.id = e.write.newRequestID(&past)
	for _, record := range e.write.records {
		record.id = e.write.newRequestID(&past)
	}
}
