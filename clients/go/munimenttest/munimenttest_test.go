package munimenttest_test

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"muniment.example/muniment"
	"muniment.example/muniment/munimenttest"
)

func TestPublish(t *testing.T) {
	ledger := munimenttest.Start(t)
	client := ledger.Client(t, "hefei")
	result, err := client.Submit(t.Context(), muniment.Record{Body: muniment.CataloguePublished{
		DataSet: "catalogue:307009001/15", Provider: "bureau:hefei", Title: "Lawyers",
		ShareClass: muniment.ShareClassConditional,
	}})
	if err != nil || !result.Proven {
		t.Fatalf("got %+v, %v", result, err)
	}
}

func TestCloseDeletesTheLedger(t *testing.T) {
	ledger, err := munimenttest.Launch(t.Context(), munimenttest.WithMembers(1))
	if err != nil {
		t.Fatal(err)
	}
	_, before := os.Stat(ledger.TrustFile())
	if err := errors.Join(before, ledger.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(ledger.TrustFile()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after Close: %v", err)
	}
}

func TestAFailureToStartHasItsCause(t *testing.T) {
	_, err := munimenttest.Launch(t.Context(), munimenttest.WithSuite("md5"))
	if err == nil || !strings.Contains(err.Error(), "md5") {
		t.Errorf("with an unknown suite: %v", err)
	}
	t.Setenv("MUNIMENTD", "no-such-munimentd")
	if _, err = munimenttest.Launch(t.Context()); err == nil || !strings.Contains(err.Error(), "set MUNIMENTD") {
		t.Errorf("without the program: %v", err)
	}
}
