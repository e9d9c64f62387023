package outbox

import (
	"encoding/binary"
	"encoding/hex"
	"testing"

	"muniment.example/muniment"
)

// The Java library's test has the same value, which was computed with Python.
func TestTheRequestIDIsTheSameInEveryLibrary(t *testing.T) {
	id := windowAt(1_800_000_000_000).requestID([16]byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15})
	if got, want := hex.EncodeToString(id[:]), "01a3185b6580787eb6a5b3907731e22a"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTheLedgerAcceptsOnlyTheIDOfItsWindow(t *testing.T) {
	const start = 7_500_000 * windowMs
	for _, now := range []int64{start - 1, start, start + 1, start + windowMs - 1, start + windowMs} {
		current := windowAt(uint64(now))
		for w := current - 1; w <= current+1; w++ {
			id := w.requestID([16]byte{})
			distance := int64(binary.BigEndian.Uint64(id[:])>>16) - now
			if isAccepted := max(distance, -distance) <= 120_000; isAccepted != (w == current) {
				t.Errorf("at %d, the ID of window %d is %d ms away", now, w, distance)
			}
		}
	}
}

func TestOnlyAnExpiredRequestIDGivesTheWindow(t *testing.T) {
	for _, test := range []struct {
		reason muniment.Reason
		field  string
		want   window
	}{
		{muniment.ErrExpired, "request_id", 2},
		{muniment.ErrExpired, "admission", 0},
		{muniment.ErrClientClock, "request_id", 0},
	} {
		err := &muniment.RefusedError{
			Reason: test.reason, Violations: []muniment.Violation{{Subject: test.field}},
			Metadata: map[string]string{"ledger_time_ms": "480002"},
		}
		if got := windowOfExpiry(err); got != test.want {
			t.Errorf("%s of %s: got window %d, want %d", test.reason, test.field, got, test.want)
		}
	}
}
