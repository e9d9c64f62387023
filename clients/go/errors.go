package muniment

import (
	"context"
	"errors"
	"fmt"

	"muniment.example/muniment/internal/transport"
)

var (
	// ErrUnavailable means that no member served the call before its deadline. The error also wraps
	// [context.DeadlineExceeded], and the last refusal, if there was one.
	ErrUnavailable = errors.New("no member served the call in time")
	// ErrCertificateRefused means that the members refused the client's certificate in the TLS handshake.
	ErrCertificateRefused = transport.ErrCertificateRefused
	// ErrClosed means that the client is closed.
	ErrClosed = transport.ErrClosed
	// ErrNoOwnNode means that a call must stay in the client's bureau, but every endpoint is another bureau's. Such
	// calls are those whose response has no proof, such as a check, a filtered list or an [Unproven] question.
	ErrNoOwnNode = errors.New("another bureau could falsify this response or learn from the request, and no endpoint " +
		"is a node of the client's own: add your member or replica to the endpoints")
	// ErrNoTrustedMember takes the place of [ErrNoOwnNode] for a bureau without a member. See [Config.TrustedMember].
	ErrNoTrustedMember = errors.New("this response has no proof, so a bureau without a member must name an endpoint's " +
		"trust domain: run `muniment context set NAME --trusted-member DOMAIN` with the one member that you trust")
	// ErrNoStreamKey means that a record has a stream, but the client has no stream key.
	ErrNoStreamKey = errors.New("a record with a stream needs a stream key: " +
		"create one with `muniment context set NAME --stream-key FILE`")
	// ErrSequenceReused means that a record's sequence number is too old to be used, and that the record is not
	// in the ledger. Either another record has that number, or it was skipped and the ledger has forgotten the gap.
	ErrSequenceReused = errors.New("the record is not in the ledger, and its sequence number was used by another " +
		"record or skipped too long ago: if neither the record nor the stream key has changed, " +
		"give it the stream's next number")

	// ErrPermitLost means that [Client.Permit] failed after it had sent the record. If that record is in the ledger,
	// the client corrects it as not served. The error also wraps why the client gave up.
	ErrPermitLost = errors.New("the permit was not confirmed, so do not serve the data")

	// ErrForked is the cause of a [*VerificationError] about two checkpoints that are not shown to be
	// consistent with each other.
	ErrForked = errors.New("the ledger forked")
	// ErrRolledBack is the cause of a [*VerificationError] about a ledger that lacks leaves of a checkpoint
	// that the client verified earlier.
	ErrRolledBack = errors.New("the ledger was rolled back")
)

// contextError returns the error of a call whose context has ended.
func contextError(ctx context.Context, method string) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("muniment: %s: %w", method, ctx.Err())
	}
	return fmt.Errorf("muniment: %s: %w (%w)", method, ErrUnavailable, ctx.Err())
}

// A VerificationError reports a response that fails a check, or that breaks the schema. Either a member is
// faulty or dishonest, or the trust file is the wrong one. The client never retries such a call,
// except that it asks the other members for handovers.
type VerificationError struct {
	// Method is the gRPC method, or "Submit" for SubmitEach. Endpoint is the member that responded.
	Method, Endpoint string
	// Err is the cause. It may wrap a *verify.Error, [ErrForked] or [ErrRolledBack].
	Err error
}

func (e *VerificationError) Error() string {
	return fmt.Sprintf("muniment: %s at %s: verification failed: %v", e.Method, e.Endpoint, e.Err)
}

// Unwrap returns the cause.
func (e *VerificationError) Unwrap() error { return e.Err }

// An origin identifies the call that a response belongs to.
type origin struct{ method, endpoint string }

// invalid returns the error for a response that fails a check.
func (o origin) invalid(format string, args ...any) error {
	return &VerificationError{Method: o.method, Endpoint: o.endpoint, Err: fmt.Errorf(format, args...)}
}

// tooOld returns the error for a member that lacks something which every supported release has.
func (o origin) tooOld(lack error) error {
	return fmt.Errorf("muniment: %s at %s: %w: %w: upgrade the members to 0.6.0 or later first",
		o.method, o.endpoint, errors.ErrUnsupported, lack)
}

func isVerification(err error) bool {
	_, ok := errors.AsType[*VerificationError](err)
	return ok
}

// An UnknownOutcomeError reports a write that may or may not be in the ledger. Do not submit the records
// again, unless they have a stream: pass the error to [Client.Resume].
type UnknownOutcomeError struct {
	// Records is the number of records concerned. In a stream, they directly follow the last result.
	Records int
	// Last is why the client gave up. It describes the last attempt only, so errors.Is and errors.As do not
	// see it, except for a context's error.
	Last error

	write write
}

func (e *UnknownOutcomeError) Error() string {
	return fmt.Sprintf("muniment: the outcome of writing %d record(s) is unknown; pass this error to Resume: %v",
		e.Records, e.Last)
}

// Unwrap returns the context's error, if that ended the call.
func (e *UnknownOutcomeError) Unwrap() error { return contextErrorIn(e.Last) }

// A NoReceiptError reports a record that is in the ledger, but whose receipt was not available in time. Do
// not submit the record again: call [Client.Receipt] with the leaf.
type NoReceiptError struct {
	// Result is the member's acknowledgement, which has the leaf.
	Result Result
	// Last is why the client gave up. As in [UnknownOutcomeError], only a context's error is unwrapped.
	Last error
}

func (e *NoReceiptError) Error() string {
	return fmt.Sprintf("muniment: the record was written as leaf %d, but has no receipt yet; call Receipt later: %v",
		e.Result.Leaf, e.Last)
}

// Unwrap returns the context's error, if that ended the call.
func (e *NoReceiptError) Unwrap() error { return contextErrorIn(e.Last) }

func contextErrorIn(err error) error {
	for _, target := range []error{context.Canceled, context.DeadlineExceeded} {
		if errors.Is(err, target) {
			return target
		}
	}
	return nil
}

// A BatchError reports that some records of a batch failed. The other records are in the ledger.
type BatchError struct {
	// Errors has one element for each record of the batch. It is nil where the record succeeded.
	Errors []error
}

func (e *BatchError) Error() string {
	failed := e.Unwrap()
	for i, err := range e.Errors {
		if err != nil {
			return fmt.Sprintf("muniment: %d of %d records failed; record %d: %v", len(failed), len(e.Errors), i, err)
		}
	}
	return "muniment: no record failed"
}

// Unwrap returns the errors of the records that failed.
func (e *BatchError) Unwrap() (failed []error) {
	for _, err := range e.Errors {
		if err != nil {
			failed = append(failed, err)
		}
	}
	return failed
}
