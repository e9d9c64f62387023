package muniment

import (
	"context"
	"iter"
	"time"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/transport"
)

const (
	methodWatch = "WatchRecords"
	// maxWatchSilence is longer than the 10 seconds after which a member reports that nothing happened.
	maxWatchSilence = 15 * time.Second
)

// A WatchOption changes a default of [Client.Watch].
type WatchOption func(*watch)

// OnProgress calls report, between iterations, with the leaf from which a later watch can resume. Use it
// with a query that selects few records, so that a resumed watch need not scan the skipped ones again.
func OnProgress(report func(next uint64)) WatchOption {
	return func(w *watch) { w.onProgress = report }
}

// Watch yields the records that a query selects, in order: first the existing ones, then new ones as the
// members cosign them. Every entry is proven. If a member fails, the watch continues at another without gaps
// or repetitions. To resume in a later process, set Query.From to the last entry's Leaf plus one.
//
// The watch ends at Query.Until, or with an error: when ctx ends, when no member responds within the client's
// timeout, or when a check fails.
func (c *Client) Watch(ctx context.Context, query Query, opts ...WatchOption) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		w := watch{
			cursor:     cursor{client: c, next: query.From, isFiltered: query.filter() != nil},
			query:      query,
			retrier:    c.reading(methodWatch),
			yield:      yield,
			onProgress: func(uint64) {},
		}
		for _, opt := range opts {
			opt(&w)
		}
		if query.isEmpty() {
			return
		}
		if err := w.run(ctx); err != errStopped {
			yield(Entry{}, err)
		}
	}
}

type watch struct {
	cursor
	query      Query
	retrier    *retrier
	yield      func(Entry, error) bool
	onProgress func(next uint64)
	// deadline is when the watch gives up, unless a member responds.
	deadline time.Time
}

func (w *watch) run(ctx context.Context) error {
	w.deadline = time.Now().Add(w.client.timeout)
	for {
		limited, cancel := context.WithDeadline(ctx, w.deadline)
		pinned, err := w.client.pinned(limited)
		if err != nil {
			cancel()
			return err
		}
		conn, err := w.retrier.next(limited)
		cancel()
		if err == nil {
			err = w.follow(ctx, conn)
		}
		if err != nil && pinned != nil && w.next <= pinned.Size {
			return asRollback(err, ErrResumePointUnavailable, pinned)
		}
		if err != nil {
			return err
		}
	}
}

// follow runs one call. It returns nil if the watch should go on with another.
func (w *watch) follow(ctx context.Context, conn *transport.Conn) error {
	callCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(attemptTimeout(w.deadline), cancel) // The first message is sent at once.
	defer silence.Stop()
	call, err := conn.Stream(callCtx, methodWatch)
	if err != nil {
		return w.retrier.failed(ctx, conn, err)
	}
	// If sending fails, Receive returns the reason.
	_ = call.SendMsg(&munimentv1.WatchRecordsRequest{FromLeaf: w.next, Filter: w.query.filter()})
	_ = call.CloseSend()
	for responded := false; ; responded = true {
		var message munimentv1.WatchRecordsResponse
		err := call.Receive(&message)
		if !silence.Stop() && err != nil {
			err = errSilent
		}
		if err != nil {
			if responded {
				w.deadline = time.Now().Add(w.client.timeout)
			}
			return w.retrier.failed(ctx, conn, err)
		}
		w.retrier.progressed(conn)
		if err := w.deliver(ctx, origin{methodWatch, conn.Member.Address}, &message); err != nil {
			return err
		}
		silence.Reset(maxWatchSilence)
	}
}

func (w *watch) deliver(ctx context.Context, from origin, message *munimentv1.WatchRecordsResponse) error {
	entries, err := w.check(ctx, from, message)
	if err != nil {
		return err
	}
	until := w.query.Until
	for _, entry := range entries {
		if until != 0 && entry.Leaf >= until || !w.yield(entry, nil) {
			return errStopped
		}
	}
	if until != 0 && w.next >= until {
		return errStopped
	}
	w.onProgress(w.next)
	return nil
}

func (w *watch) check(ctx context.Context, from origin, message *munimentv1.WatchRecordsResponse) ([]Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, w.client.timeout)
	defer cancel()
	if err := w.client.checkHeader(from, message); err != nil {
		return nil, err
	}
	entries, err := w.page(ctx, from, message.Records, message.Proof)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if !entry.Proven {
			return nil, from.invalid("leaf %d has no proof of inclusion in a cosigned tree", entry.Leaf)
		}
	}
	if message.NextLeaf < w.next || message.NextLeaf > w.next && !w.isFiltered {
		return nil, from.invalid("the watch continues at leaf %d, but leaf %d is due", message.NextLeaf, w.next)
	}
	w.next = message.NextLeaf
	return entries, nil
}
