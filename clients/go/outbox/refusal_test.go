package outbox

import (
	"bytes"
	"context"
	"testing"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/relayed"
)

// A refusingLedger gives every write the same refusal.
type refusingLedger struct {
	relayed.Ledger
	reason muniment.Reason
}

func (refusingLedger) Scope() []string { return nil }

func (l refusingLedger) Submit(context.Context, [16]byte, relayed.Record) (uint64, error) {
	return 0, &muniment.RefusedError{Reason: l.reason}
}

func TestTheWordsOfARefusalDoNotDecideWhoseFaultItIs(t *testing.T) {
	for _, test := range []struct {
		reason, ofProbe muniment.Reason
		field, message  string
		want            bool
	}{
		{reason: muniment.ErrClientClock, field: "occurred_at", want: true},
		{reason: muniment.ErrClientClock, field: "request_id", message: "unlike occurred_at"},
		{reason: muniment.ErrDecisionRefused, field: "data_set", want: true},
		{reason: muniment.ErrDecisionRefused, field: "request_id"},
		{reason: muniment.ErrNotPermitted, ofProbe: muniment.ErrExpired, message: "not for this method", want: true},
		{reason: muniment.ErrNotPermitted, ofProbe: muniment.ErrNotPermitted},
		{reason: muniment.ErrNotPermitted, ofProbe: muniment.ErrNoQuorum},
		{reason: muniment.ErrUnknownBureau, field: "submitter"},
	} {
		err := &muniment.RefusedError{
			Reason: test.reason, Message: test.message, Violations: []muniment.Violation{{Subject: test.field}},
		}
		if got := isFaultOfRow(t.Context(), refusingLedger{reason: test.ofProbe}, err); got != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

// A departmentsLedger permits only the records that name one party.
type departmentsLedger struct {
	relayed.Ledger
	owned string
}

func (departmentsLedger) Scope() []string { return []string{"org:cdc", "org:health-*"} }

func (l departmentsLedger) Submit(_ context.Context, _ [16]byte, record relayed.Record) (uint64, error) {
	if bytes.Contains(record.Bytes, []byte(l.owned)) {
		return 0, &muniment.RefusedError{Reason: muniment.ErrExpired}
	}
	return 0, &muniment.RefusedError{Reason: muniment.ErrNotPermitted}
}

func TestADepartmentsRowIsAtFaultOnlyIfTheBureauOwnsANameInItsScope(t *testing.T) {
	refusal := &muniment.RefusedError{Reason: muniment.ErrNotPermitted}

	for owned, want := range map[string]bool{"org:cdc": true, "org:health-probe": true, "org:police": false} {
		if got := isFaultOfRow(t.Context(), departmentsLedger{owned: owned}, refusal); got != want {
			t.Errorf("%s: got %v", owned, got)
		}
	}
}
