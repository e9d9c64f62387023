package outbox

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/relayed"
)

// isFaultOfRow reports whether an error is a refusal that other rows would not get.
func isFaultOfRow(ctx context.Context, ledger relayed.Ledger, err error) bool {
	reason, _ := errors.AsType[muniment.Reason](err)
	refusal, _ := errors.AsType[*muniment.RefusedError](err)
	switch reason {
	case muniment.ErrInvalidRecord, muniment.ErrInvalidIdentifier, muniment.ErrPersonalData, muniment.ErrNotCanonical,
		muniment.ErrRecordTooLarge, muniment.ErrUnsafeMembershipChange, muniment.ErrConditionFailed:
		return true
	case muniment.ErrDecisionRefused: // Except for a repeat of an attempt that was refused for any reason.
		return !violates(refusal, "request_id")
	case muniment.ErrClientClock: // A decision is dated in the future.
		return violates(refusal, "occurred_at")
	case muniment.ErrNotPermitted: // It names no field, so the cause may be the row's kind or parties, or the certificate.
		return mayWrite(ctx, ledger)
	}
	return false
}

func violates(refusal *muniment.RefusedError, field string) bool {
	return refusal != nil &&
		slices.ContainsFunc(refusal.Violations, func(v muniment.Violation) bool { return v.Subject == field })
}

// mayWrite reports whether the certificate is shown to allow an ordinary record. A member looks at the request ID
// only after the caller's rights.
func mayWrite(ctx context.Context, ledger relayed.Ledger) bool {
	// A department may report only in its own names.
	providers := ledger.Scope()
	if providers == nil {
		providers = []string{"bureau:probe"}
	}

	return slices.ContainsFunc(providers, func(provider string) bool {
		_, encoded, err := encode(probe(strings.ReplaceAll(provider, "*", "probe")))
		if err == nil {
			_, err = ledger.Submit(ctx, window(0).requestID([16]byte{}), relayed.Record{Bytes: encoded})
		}
		return errors.Is(err, muniment.ErrExpired)
	})
}

// probe returns an ordinary record. Submit it only under a request ID from 1970, which the ledger never accepts.
func probe(provider string) muniment.Record {
	return muniment.Record{
		OccurredAt: time.Now(), Actor: muniment.Actor{System: "system:outbox-relay"},
		Body: muniment.AccessExecuted{
			Side: muniment.SideProvider, Exchange: "probe", Provider: provider, Consumer: "bureau:other",
			DataSet: "dataset:probe",
		},
	}
}
