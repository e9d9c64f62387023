package outbox

import (
	"log/slog"
	"testing"
	"time"
)

func TestWhenTheFenceCloses(t *testing.T) {
	running := origin{database: "a", incarnation: "1", isChecked: true}
	for name, c := range map[string]struct {
		before, now origin
		waits       bool
	}{
		"a relay starts":                   {now: running},
		"the first relay of new tables":    {now: origin{database: "a", isNew: true}},
		"a relay starts on a restore":      {now: origin{database: "a", isRestored: true, isNew: true}, waits: true},
		"it starts on an unchecked backup": {now: origin{database: "a"}, waits: true},
		"another relay requests a check":   {running, origin{database: "a", incarnation: "2"}, false},
		"an unchecked backup is restored":  {running, origin{database: "b", incarnation: "2", isNew: true}, true},
		"only the rows are restored":       {running, origin{database: "a", incarnation: "2", isRestored: true}, true},
	} {
		f := fence{log: slog.New(slog.DiscardHandler), seen: c.before}
		if f.note(c.now); f.opensAt.IsZero() == c.waits {
			t.Errorf("%s: got the wait %v, want %v", name, !c.waits, c.waits)
		}
	}
}

func TestTheFenceOpensOnlyAfterTheLedgerHasPassedEveryDeadline(t *testing.T) {
	f := fence{log: slog.New(slog.DiscardHandler)}
	f.note(origin{database: "a"})
	expect := func(ledgerTimeMs uint64, want bool) {
		t.Helper()
		if got, err := f.isOpen(func() (uint64, error) { return ledgerTimeMs, nil }); got != want || err != nil {
			t.Fatalf("at %d: got %v, %v, want %v", ledgerTimeMs, got, err, want)
		}
	}
	expect(1000, false)
	expect(1001+lifetimeMs, false)
	f.opensAt = time.Now()
	expect(1000+lifetimeMs, false)
	expect(1001+lifetimeMs, true)
}
