package munimenttest_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"muniment.example/muniment"
	"muniment.example/muniment/munimenttest"
	"muniment.example/muniment/verify"
)

func entry(title string) muniment.Record {
	return muniment.Record{Body: muniment.CataloguePublished{
		DataSet: "dataset:lawyers", Provider: "bureau:hefei", Title: title, ShareClass: muniment.ShareClassConditional,
	}}
}

// publish is the service under test.
func publish(ctx context.Context, ledger muniment.LedgerClient, title string) error {
	_, err := ledger.Submit(ctx, entry(title))
	if unknown, ok := errors.AsType[*muniment.UnknownOutcomeError](err); ok {
		_, err = ledger.Resume(ctx, unknown)
	}
	return err
}

func TestAResumedWriteIsAppendedOnce(t *testing.T) {
	ledger := new(munimenttest.Fake)
	ledger.LoseNextResponse()
	if err := publish(t.Context(), ledger, "Lawyers"); err != nil || len(ledger.Records()) != 1 {
		t.Errorf("got %v, and the records %v", err, ledger.Records())
	}

	ledger.FailNext(&muniment.UnknownOutcomeError{Records: 1})
	if err := publish(t.Context(), ledger, "Notaries"); err != nil || len(ledger.Records()) != 2 {
		t.Errorf("got %v, and the records %v", err, ledger.Records())
	}
}

func TestTheFakeFailsAsItIsTold(t *testing.T) {
	ctx, ledger := t.Context(), &munimenttest.Fake{Judge: func(record muniment.Record) (verify.Flags, error) {
		if record.Body.(muniment.CataloguePublished).Title == "refused" {
			return 0, &muniment.RefusedError{Reason: muniment.ErrDecisionRefused}
		}
		return verify.FlagsOf(verify.A01), nil
	}}
	ledger.FailNext(muniment.ErrUnavailable)
	if err := publish(ctx, ledger, "down"); !errors.Is(err, muniment.ErrUnavailable) {
		t.Errorf("after FailNext: %v", err)
	}
	if err := publish(ctx, ledger, ""); !errors.Is(err, muniment.ErrInvalidRecord) {
		t.Errorf("without a title: %v", err)
	}
	records := []muniment.Record{entry("first"), entry("refused"), entry("last")}
	results, err := ledger.SubmitBatch(ctx, records, muniment.CommitOnly())
	if !errors.Is(err, muniment.ErrDecisionRefused) || results[2].Leaf != 1 || results[2].Proven || results[2].Flags == 0 {
		t.Errorf("the batch gave %+v, %v", results, err)
	}
	ledger.WithholdNextReceipt()
	var errs []error
	for _, err := range ledger.SubmitStream(ctx, slices.Values(records)) {
		errs = append(errs, err)
	}
	late, ok := errors.AsType[*muniment.NoReceiptError](errs[0])
	if !ok || len(errs) != 2 || len(ledger.Records()) != 3 {
		t.Fatalf("the stream gave %v, and the records are %v", errs, ledger.Records())
	}
	if read, err := ledger.Get(ctx, late.Result.Leaf); err != nil || read.Kind != muniment.KindCataloguePublished {
		t.Errorf("read %+v, %v", read, err)
	}
}

func TestAnyLaterLeafFailsACondition(t *testing.T) {
	ctx, ledger := t.Context(), new(munimenttest.Fake)
	batch := []muniment.Record{entry("first"), entry("second")}
	if _, err := ledger.SubmitBatch(ctx, batch, muniment.IfUnchangedSince(0)); err != nil {
		t.Fatal(err)
	}

	_, err := ledger.Submit(ctx, entry("stale"), muniment.IfUnchangedSince(1))
	if !errors.Is(err, muniment.ErrConditionFailed) {
		t.Errorf("a stale record gave %v", err)
	}

	size, err := ledger.TreeSize(ctx)
	if size != 2 || err != nil {
		t.Fatalf("the size is %d, %v", size, err)
	}
	if _, err := ledger.Submit(ctx, entry("current"), muniment.IfUnchangedSince(size)); err != nil {
		t.Errorf("a current record gave %v", err)
	}
}

func TestAFakeReceiptIsNoEvidence(t *testing.T) {
	result, err := new(munimenttest.Fake).Submit(t.Context(), entry("Lawyers"))
	trust, trustErr := verify.LoadTrust("../verify/testdata/trust.json")
	if err := errors.Join(err, trustErr); err != nil {
		t.Fatal(err)
	}
	_, err = trust.VerifyReceipt(result.Receipt.Text)
	if failure, ok := errors.AsType[*verify.Error](err); !ok || failure.Step != verify.StepFormat {
		t.Errorf("got %v, want a failure that no trust file changes", err)
	}
}
