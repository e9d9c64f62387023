package muniment_test

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// intercepting returns an option that lets a test make, change or fail each unary call.
func intercepting(intercept func(request any, invoke func() error) error) muniment.Option {
	return muniment.WithUnaryInterceptors(func(
		ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption,
	) error {
		return intercept(request, func() error { return invoke(ctx, method, request, reply, conn, opts...) })
	})
}

// atAnotherBureau returns Hefei's context with a bound key, and with Bozhou's member as its only endpoint.
func atAnotherBureau(t *testing.T) muniment.Config {
	config := behindProxy(t, startProxy(t))
	config.Endpoints = config.Endpoints[1:]
	return config
}

func TestEachCallerOfAGroupHasItsOwnOutcome(t *testing.T) {
	t.Parallel()
	own := configOf(t, sharedDir(t), "hefei")
	own.Endpoints = own.Endpoints[:1]

	t.Run("unsigned", func(t *testing.T) { testOneGroup(t, own, false) })
	t.Run("signed", func(t *testing.T) { testOneGroup(t, atAnotherBureau(t), false) })
	t.Run("unsigned with a malformed record", func(t *testing.T) { testOneGroup(t, own, true) })
	t.Run("signed with a malformed record", func(t *testing.T) { testOneGroup(t, atAnotherBureau(t), true) })
}

// testOneGroup holds a first call until all other callers wait for it.
func testOneGroup(t *testing.T, config muniment.Config, hasMalformed bool) {
	var held atomic.Int64
	var callSizes sync.Map
	release := make(chan struct{})
	client := connect(t, config, hold("Submit", &held, release), intercepting(func(request any, invoke func() error) error {
		if each, ok := request.(*munimentv1.SubmitEachRequest); ok {
			callSizes.Store(len(each.Items), true)
		}
		return invoke()
	}))

	var callers sync.WaitGroup
	defer callers.Wait()
	start := func(ctx context.Context, record muniment.Record) func() (muniment.Result, error) {
		submit := sync.OnceValues(func() (muniment.Result, error) { return client.Submit(ctx, record) })
		callers.Go(func() { submit() })
		return submit
	}

	start(t.Context(), accesses(1)[0])
	eventually(t, "the first call", func() bool { return held.Load() == 1 })
	client.DelayGroups()

	// The caller that cancels is the group's first, whose context the call might inherit.
	cancellable, cancel := context.WithCancel(t.Context())
	defer cancel()
	cancelled := start(cancellable, accesses(1)[0])
	eventually(t, "a group", func() bool { return client.WaitingWrites() == 1 })

	records := accesses(5)
	var written []func() (muniment.Result, error)
	for _, record := range records {
		written = append(written, start(t.Context(), record))
	}
	refused := start(t.Context(), muniment.Record{Body: muniment.AuthorisationRevoked{Authorisation: 1 << 40}})
	size := len(records) + 2

	var malformed func() (muniment.Result, error)
	if hasMalformed {
		malformed = start(t.Context(), access(""))
		size++
	}
	eventually(t, "all callers", func() bool { return client.WaitingWrites() == size })

	cancel()
	wantIs(t, wantAs[*muniment.UnknownOutcomeError](t, errorOf(cancelled())), context.Canceled)
	close(release)

	refusal := wantAs[*muniment.RefusedError](t, errorOf(refused()))
	if refusal.Reason != muniment.ErrDecisionRefused || refusal.Method != "Submit" {
		t.Errorf("the revocation ended with %v", refusal)
	}
	if hasMalformed {
		wantIs(t, errorOf(malformed()), muniment.ErrInvalidRecord)
	}
	for i, result := range written {
		receipt := must(result())(t).Receipt
		isOwnRecord := receipt.Record.GetAccessExecuted().GetExchange() == exchangeOf(&records[i])
		if !isOwnRecord || receipt.SignedByClient != (config.AdmissionKey != "") {
			t.Errorf("caller %d has the receipt of %+v", i, receipt.Leaf)
		}
	}

	wantWritten(t, sharedClient(t), 1, records...)
	if _, isCombined := callSizes.Load(size); !isCombined {
		t.Errorf("no call had all %d records", size)
	}
}

func TestATransientErrorOfOneItemIsRetried(t *testing.T) {
	t.Parallel()
	info := &errdetails.ErrorInfo{Domain: "muniment", Reason: string(muniment.ErrOutcomeUnknown)}
	unknown := must(status.New(codes.Unavailable, "the leader has changed").WithDetails(info))(t).Proto()

	member := startProxy(t)
	member.set(rewrite("Submit", func(r *munimentv1.SubmitEachResponse) {
		if member.count("Submit") == 1 {
			r.Results[0].Result = &munimentv1.SubmitResult_Error{Error: unknown}
		}
	}))

	if result := must(connect(t, member.config).Submit(t.Context(), accesses(1)[0]))(t); !result.Duplicate {
		t.Errorf("got %+v, want the result of a second attempt", result)
	}
}

func TestAReceiptThatDidNotFitIsFetchedFromTheSameMember(t *testing.T) {
	t.Parallel()
	member := startOwnProxy(t)
	member.set(rewrite("Submit", func(r *munimentv1.SubmitEachResponse) {
		if submitted := r.Results[0].GetSubmitted(); submitted != nil {
			submitted.Receipt = nil
		}
	}))

	log := new(logCounter)
	result := must(connect(t, member.config, muniment.WithLogger(slog.New(log))).Submit(t.Context(), accesses(1)[0]))(t)
	if !result.Proven || member.count("GetReceipt") != 1 || log.unavailable.Load() != 0 {
		t.Errorf("got %+v, and the member was avoided %d times", result, log.unavailable.Load())
	}
}
