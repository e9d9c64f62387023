package muniment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"muniment.example/muniment/internal/transport"
)

const (
	minPause = 50 * time.Millisecond
	maxPause = time.Second
	// failoverTimeout limits an attempt that waits for a quorum, if another member could take the call. A member
	// that is cut off from its peers would keep it waiting for longer.
	failoverTimeout = 10 * time.Second
)

// A retrier chooses the member for each attempt of one call, and decides when to give up.
//
// Attempts run in rounds. A round tries each eligible member at most once, and a pause separates rounds.
type retrier struct {
	client  *Client
	method  string
	isWrite bool
	// trustedOnly restricts the call to the [trustedBureau].
	trustedOnly bool

	// The current round.
	tried      []*transport.Member
	endRound   bool
	retryAfter time.Duration
	// reached and unreached report whether a member accepted a connection, and whether one was unreachable.
	reached, unreached bool
	// certificateErr is a member's refusal of the certificate, and ownRefused marks one by the own member.
	certificateErr error
	ownRefused     bool

	backoff time.Duration
	// mayHaveWritten reports that an attempt of a write has an unknown outcome.
	mayHaveWritten bool
	// keyErr is another bureau's refusal of the admission key. The call then waits for the own member.
	keyErr *RefusedError
	// refusal is the latest refusal, and last the latest failure of any kind.
	refusal *RefusedError
	last    error
	// refuted is a member's invalid proof. The round then asks all other members, and is the last one.
	refuted error
}

func (c *Client) reading(method string, request proto.Message) *retrier {
	return &retrier{client: c, method: method, trustedOnly: !hasProof(request)}
}

func (c *Client) writing(method string) *retrier {
	return &retrier{client: c, method: method, isWrite: true, trustedOnly: c.writesToTrustedOnly}
}

// next returns the connection for the next attempt, or the error of the call.
func (r *retrier) next(ctx context.Context) (*transport.Conn, error) {
	for {
		if err := r.checkOpen(ctx); err != nil {
			return nil, err
		}
		member, known := r.choose()
		if member == nil {
			if err := r.nextRound(ctx); err != nil {
				return nil, err
			}
			continue
		}
		deadline, _ := ctx.Deadline()
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout(deadline))
		conn, err := member.Connect(attempt)
		cancel()
		if err == nil && !conn.Own && !known.Foreign {
			continue // Another member may be the own one: choose again.
		}
		r.tried = append(r.tried, member)
		if err == nil && r.excludes(statusOf(conn)) {
			continue // Another bureau's member has taken this address.
		}
		if err == nil {
			r.reached = true
			return conn, nil
		}
		if errors.Is(err, ErrCertificateRefused) {
			r.certificateErr = fmt.Errorf("muniment: %s at %s: %w", r.method, member.Address, err)
			r.ownRefused = r.ownRefused || member.Status().Own
		} else {
			r.unreached = true
		}
		r.blame(ctx, member, err)
	}
}

func statusOf(conn *transport.Conn) transport.Status {
	return transport.Status{Own: conn.Own, Foreign: !conn.Own, Domain: conn.Domain}
}

// choose returns the best member that this round has not tried, or nil.
func (r *retrier) choose() (best *transport.Member, known transport.Status) {
	if r.endRound && r.refuted == nil {
		return nil, known
	}
	for member, s := range r.eligible {
		if !slices.Contains(r.tried, member) && (best == nil || rank(s) < rank(known)) {
			best, known = member, s
		}
	}
	return best, known
}

// rank orders members: the own bureau's, then unknown ones, then the others. Avoided ones follow in that order.
func rank(s transport.Status) (rank int) {
	switch {
	case s.Foreign:
		rank = 2
	case !s.Own:
		rank = 1
	}
	if s.Avoided {
		rank += 3
	}
	return rank
}

// eligible yields the members that may take the call.
func (r *retrier) eligible(yield func(*transport.Member, transport.Status) bool) {
	// Without any own member, an unsigned write goes to another one, whose refusal explains the remedy.
	usesForeign := !r.isWrite || r.client.admissionKey != nil && r.keyErr == nil || !r.mayHaveOwnMember()
	for _, member := range r.client.pool.Members {
		status := member.Status()
		isEligible := (usesForeign || !status.Foreign) && !r.excludes(status)
		if isEligible && !yield(member, status) {
			return
		}
	}
}

func (r *retrier) excludes(member transport.Status) bool {
	return r.trustedOnly && r.client.trusted.excludes(member)
}

// hasAlternativeTo reports whether another member, which is not avoided, may take the call.
func (r *retrier) hasAlternativeTo(current *transport.Member) bool {
	for member, s := range r.eligible {
		if member != current && !s.Avoided {
			return true
		}
	}
	return false
}

func (r *retrier) mayHaveOwnMember() bool {
	return slices.ContainsFunc(r.client.pool.Members, func(m *transport.Member) bool { return !m.Status().Foreign })
}

// nextRound pauses, unless another round would be pointless.
func (r *retrier) nextRound(ctx context.Context) error {
	if r.refuted != nil {
		return r.refuted
	}
	if err := r.client.trusted.checkEndpoints(); err != nil && r.trustedOnly {
		return fmt.Errorf("muniment: %s: %w", r.method, err)
	}
	if r.certificateErr != nil && !r.reached && (r.ownRefused || !r.unreached) {
		return r.certificateErr
	}
	r.backoff = min(max(2*r.backoff, minPause), maxPause)
	// The jitter spreads out clients that failed together.
	pause := max(r.backoff/2+rand.N(r.backoff/2), r.retryAfter)
	r.tried, r.endRound, r.retryAfter = nil, false, 0
	r.reached, r.unreached, r.certificateErr, r.ownRefused = false, false, nil, false
	select {
	case <-time.After(pause):
	case <-ctx.Done():
	case <-r.client.pool.Done():
	}
	return nil
}

// checkOpen returns the error of a call whose context has ended, or whose client is closed.
func (r *retrier) checkOpen(ctx context.Context) error {
	select {
	case <-r.client.pool.Done():
		return closedError(r.method)
	default:
	}
	if ctx.Err() == nil {
		return nil
	}
	err := contextError(ctx, r.method)
	if r.last != nil {
		err = fmt.Errorf("%w; last failure: %v", err, r.last)
	}
	if refusal := cmp.Or(r.keyErr, r.refusal); refusal != nil {
		err = fmt.Errorf("%w; last refusal: %w", err, refusal)
	}
	if r.trustedOnly && errors.Is(err, ErrUnavailable) {
		err = fmt.Errorf("%w; %s", err, r.client.trusted.explanation())
	}
	return err
}

// failed records why an attempt failed. It returns nil if the call should go on, or else its error.
func (r *retrier) failed(ctx context.Context, conn *transport.Conn, err error) error {
	from := origin{r.method, conn.Member.Address}
	refusal, _ := errors.AsType[*RefusedError](err)
	switch {
	case isVerification(err):
		return err
	case errors.Is(err, transport.ErrUndecodable):
		return from.invalid("%w", err)
	case refusal == nil:
		refusal = from.refusal(status.Convert(err))
	}
	if refusal == nil {
		if status.Code(err) == codes.Unimplemented {
			return from.tooOld(fmt.Errorf("the member lacks this call (%w)", err))
		}
		r.mayHaveWritten = r.isWrite
		if !isLost(err) {
			return fmt.Errorf("muniment: %s at %s: %w", r.method, from.endpoint, err)
		}
		r.blame(ctx, conn.Member, err)
		return nil
	}
	r.mayHaveWritten = r.mayHaveWritten || r.isWrite && refusal.mayHaveWritten()
	switch {
	case refusal.is(ErrBadSignature) && r.client.signs(conn) && r.mayHaveOwnMember():
		r.keyErr = refusal
	case refusal.is(ErrNotFound, ErrPruned) && !r.isWrite && r.client.trusted.excludes(statusOf(conn)):
		// Nothing proves that something is absent or deleted.
		r.trustedOnly = true
	case !refusal.isTransient():
		return refusal
	case refusal.isOfCluster():
		r.refusal, r.retryAfter, r.endRound = refusal, refusal.RetryAfter, true
	default:
		r.refusal, r.retryAfter = refusal, refusal.RetryAfter
		conn.Member.Avoid(refusal)
	}
	return nil
}

// blame records that a member did not respond, unless the caller gave up first.
func (r *retrier) blame(ctx context.Context, member *transport.Member, err error) {
	ended := hasEnded(ctx)
	if !ended {
		member.Avoid(err)
	}
	if !ended || r.last == nil {
		r.last = fmt.Errorf("%s: %w", member.Address, err)
	}
}

// progressed starts the retries of a streaming call anew, after a member has responded.
func (r *retrier) progressed() {
	*r = retrier{client: r.client, method: r.method, isWrite: r.isWrite, trustedOnly: r.trustedOnly}
}

// hasEnded reports whether a context has ended. A call can fail for its deadline a moment before the context's
// own timer fires.
func hasEnded(ctx context.Context) bool {
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
		<-ctx.Done()
	}
	return ctx.Err() != nil
}

// isLost reports whether an error that did not come from a member looks like a lost response.
func isLost(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.Unknown, codes.Internal:
		return true
	}
	return errors.Is(err, io.EOF)
}

// attemptTimeout returns half of the time that is left, so that a hanging member leaves time for another.
func attemptTimeout(deadline time.Time) time.Duration {
	return min(max(time.Until(deadline)/2, 4*minPause), defaultTimeout)
}

// timeoutAt returns how long an attempt may wait for this member.
func (r *retrier) timeoutAt(member *transport.Member, deadline time.Time) time.Duration {
	if waitsForQuorum := r.isWrite || r.method == methodReceipt; waitsForQuorum && r.hasAlternativeTo(member) {
		return min(attemptTimeout(deadline), failoverTimeout)
	}
	return attemptTimeout(deadline)
}
