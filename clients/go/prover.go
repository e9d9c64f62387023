package muniment

import "context"

// A prover completes the outcomes of a stream in the background, while the stream goes on sending.
//
// It works on one group at a time, which keeps the order. A group is everything that was acknowledged while
// the previous one was under way, so a longer round trip makes the groups larger, not the rate lower.
type prover struct {
	client     *Client
	commitOnly bool

	// count is the number of outcomes that are waiting or under way.
	count   int
	waiting []outcome
	// completed receives the group that is under way, and is nil without one. Call advance after receiving.
	completed chan []outcome
}

func (p *prover) add(ctx context.Context, outcomes []outcome) {
	p.waiting, p.count = append(p.waiting, outcomes...), p.count+len(outcomes)
	if p.completed == nil {
		p.advance(ctx, 0)
	}
}

// advance starts the next group, after this many outcomes were received.
func (p *prover) advance(ctx context.Context, received int) {
	p.count, p.completed = p.count-received, nil
	if len(p.waiting) == 0 {
		return
	}
	group, completed := p.waiting, make(chan []outcome, 1)
	p.waiting, p.completed = nil, completed
	go func() {
		ctx, cancel := context.WithTimeout(ctx, p.client.timeout)
		defer cancel()
		p.client.complete(ctx, group, p.commitOnly)
		completed <- group
	}()
}
