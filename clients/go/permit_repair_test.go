package muniment_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// errNotRetried ends a call at once, without saying whether it has written.
var errNotRetried = status.Error(codes.Aborted, "a proxy gave up")

// failingOnce returns an option that passes the first request of this type to fail.
func failingOnce[Request any](fail func(invoke func() error) error) muniment.Option {
	var hasFailed atomic.Bool
	return intercepting(func(request any, invoke func() error) error {
		if _, ok := request.(Request); ok && !hasFailed.Swap(true) {
			return fail(invoke)
		}
		return invoke()
	})
}

// citingAccess returns an access under a new grant of one row. Its permit needs no search.
func citingAccess(t *testing.T) muniment.AccessExecuted {
	body, grant := grantRows(t, 1)
	body.Authorisation = &grant
	return body
}

// wantRepaired expects a lost permit, whose record is corrected by the time that the client is closed.
func wantRepaired(ctx context.Context, t *testing.T, config muniment.Config, fault muniment.Option) error {
	t.Helper()
	body := citingAccess(t)
	planned := plan(body, "")
	client := connect(t, config, fault, muniment.WithCloseTimeout(patience))

	_, err := client.Permit(ctx, planned, muniment.CommitOnly())
	wantIs(t, err, muniment.ErrPermitLost)
	if _, isResumable := errors.AsType[*muniment.UnknownOutcomeError](err); isResumable {
		t.Errorf("%v can be resumed", err)
	}
	client.Close()

	reader := sharedClient(t)
	leaves := leavesByExchange(t, reader)[exchangeOf(&planned)]
	if len(leaves) != 1 {
		t.Fatalf("the record is at the leaves %v", leaves)
	}
	wantCorrected(t, reader, leaves[0], "outcome=OUTCOME_FAILED")
	must(reader.Permit(t.Context(), plan(body, "")))(t)
	return err
}

func TestAPermitWhoseResponseIsLostIsCorrected(t *testing.T) {
	t.Parallel()
	fault := failingOnce[*munimentv1.SubmitEachRequest](func(invoke func() error) error {
		_ = invoke() // The repair also copes with a failed attempt.
		return errNotRetried
	})
	wantRepaired(t.Context(), t, configOf(t, sharedDir(t), "hefei"), fault)
}

func TestACancelledPermitIsCorrected(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	fault := failingOnce[*munimentv1.SubmitEachRequest](func(invoke func() error) error {
		_ = invoke()
		cancel()
		return status.FromContextError(ctx.Err()).Err()
	})

	wantIs(t, wantRepaired(ctx, t, configOf(t, sharedDir(t), "hefei"), fault), context.Canceled)
}

func TestAPermitFromAnotherBureauNeedsAReceipt(t *testing.T) {
	t.Parallel()
	config := atAnotherBureau(t)
	permit := must(connect(t, config).Permit(t.Context(), plan(citingAccess(t), ""), muniment.CommitOnly()))(t)
	if !permit.Result.Proven {
		t.Errorf("got %+v", permit.Result)
	}

	fault := failingOnce[*munimentv1.GetReceiptRequest](func(func() error) error { return errNotRetried })
	wantRepaired(t.Context(), t, config, fault)
}

func TestAPermitThatIsCertainlyMissingIsNotResent(t *testing.T) {
	t.Parallel()
	planned := plan(citingAccess(t), "")
	fault := failingOnce[*munimentv1.SubmitEachRequest](func(func() error) error { return errNotRetried })
	client := connect(t, configOf(t, sharedDir(t), "hefei"), fault, muniment.WithCloseTimeout(patience))

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := client.Permit(ended, planned)
	if !errors.Is(err, context.Canceled) || errors.Is(err, muniment.ErrPermitLost) {
		t.Errorf("a call that sent nothing ended with %v", err)
	}

	// The repair finds that the request ID has expired, and that the record is missing.
	client.SkewClock(3 * time.Minute)
	wantIs(t, errorOf(client.Permit(t.Context(), planned)), muniment.ErrPermitLost)

	client.Close()
	wantWritten(t, sharedClient(t), 0, planned)
}
