package muniment_test

import (
	"context"
	"maps"
	"sync"
	"testing"

	"google.golang.org/grpc"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/verify"
)

// sentEpochs collects the trusted epochs in a client's requests for receipts.
type sentEpochs struct {
	mu   sync.Mutex
	sent map[sentEpoch]bool
}

type sentEpoch struct {
	method string
	epoch  uint64
}

func (s *sentEpochs) intercept(
	ctx context.Context, method string, request, response any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
	opts ...grpc.CallOption,
) error {
	s.mu.Lock()
	switch request := request.(type) {
	case *munimentv1.SubmitEachRequest:
		s.sent[sentEpoch{"Submit", request.TrustedEpoch}] = true
	case *munimentv1.GetReceiptRequest:
		s.sent[sentEpoch{"GetReceipt", request.TrustedEpoch}] = true
	}
	s.mu.Unlock()

	return invoke(ctx, method, request, response, conn, opts...)
}

// receiptsOfEveryCall returns the receipts of a write, a batch and a read.
func receiptsOfEveryCall(t *testing.T, client *muniment.Client) []*verify.Receipt {
	t.Helper()
	written := must(client.Submit(t.Context(), accesses(1)[0]))(t).Receipt
	receipts := []*verify.Receipt{written}

	for _, result := range must(client.SubmitBatch(t.Context(), accesses(2)))(t) {
		receipts = append(receipts, result.Receipt)
	}

	return append(receipts, must(client.Receipt(t.Context(), written.Index))(t))
}

// testTrustedEpochs needs a ledger in epoch 2, and a context whose trust file ends at epoch 1.
func testTrustedEpochs(t *testing.T, ordinary muniment.Config) {
	short := ordinary
	short.ShortReceipts = true

	learner := connect(t, ordinary)
	must(learner.Checkpoint(t.Context()))(t)

	for name, c := range map[string]struct {
		config muniment.Config
		opts   []muniment.Option
		want   uint64
	}{
		"by default":                  {ordinary, nil, 0},
		"by the context":              {short, nil, 1},
		"by the option":               {ordinary, []muniment.Option{muniment.WithShortReceipts(true)}, 1},
		"with the option off":         {short, []muniment.Option{muniment.WithShortReceipts(false)}, 0},
		"with another client's trust": {short, []muniment.Option{muniment.WithTrust(learner.Trust())}, 1},
	} {
		epochs := sentEpochs{sent: map[sentEpoch]bool{}}
		client := connect(t, c.config, append(c.opts, muniment.WithUnaryInterceptors(epochs.intercept))...)

		receiptsOfEveryCall(t, client)
		if learned := client.Trust().NewestEpoch(); learned != 2 {
			t.Fatalf("%s: the client is in epoch %d", name, learned)
		}
		receiptsOfEveryCall(t, client)

		want := map[sentEpoch]bool{{"Submit", c.want}: true, {"GetReceipt", c.want}: true}
		if !maps.Equal(epochs.sent, want) {
			t.Errorf("%s: sent %v, want %v", name, epochs.sent, want)
		}
	}
}

// testShortReceipts needs a ledger in epoch 2, and contexts whose trust files end at epochs 0 and 1.
func testShortReceipts(t *testing.T, founders, second muniment.Config) {
	earlier := must(verify.LoadTrust(founders.Trust))(t)
	named := must(verify.LoadTrust(second.Trust))(t)

	for _, receipt := range receiptsOfEveryCall(t, connect(t, second, muniment.WithShortReceipts(true))) {
		must(named.VerifyReceipt(receipt.Text))(t)

		_, err := earlier.VerifyReceipt(receipt.Text)
		wantIs(t, err, verify.ErrUndecidable)
	}
}
