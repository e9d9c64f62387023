package muniment_test

import (
	"testing"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/verify"
)

func TestCheckAccessJudgesStreamAndVisibility(t *testing.T) {
	t.Parallel()
	client, record := sharedClient(t), accesses(1)[0]
	want := func(record muniment.Record, flag verify.Flag, raised bool) {
		t.Helper()
		if flags := must(client.CheckAccess(t.Context(), record))(t).Flags; flags.Has(flag) != raised {
			t.Errorf("got %v; want %v raised: %v", flags, flag, raised)
		}
	}
	hidden := record
	hidden.Visibility, hidden.Supervisor = muniment.VisibilityHidden, 2
	want(record, verify.V01, false)
	want(hidden, verify.V01, true)

	record.Stream, record.OccurredAt = exchangeOf(&record), time.Now()
	must(client.Submit(t.Context(), record))(t)
	record.Sequence++
	want(record, verify.T03, false)
	record.OccurredAt = record.OccurredAt.Add(-time.Hour)
	want(record, verify.T03, true)
}
