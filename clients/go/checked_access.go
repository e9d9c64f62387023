package muniment

import (
	"context"
	"fmt"
	"time"

	"muniment.example/muniment/verify"
)

// unlistedPurpose is in no grant, so it gets A08 exactly if the grant limits purposes. It is never recorded.
const unlistedPurpose = "muniment:unstated"

// A CheckedAccess is the result of [CheckAndDate]. It rests on one member's word.
type CheckedAccess struct {
	// Record is the record with its time. Submit this one, or add it to the outbox.
	Record Record
	// Flags holds the flags that the check found. It is zero if the access is allowed.
	Flags verify.Flags
	// PurposeMissing is set if the grant limits purposes, but the access states none. The rules raise no flag for
	// that.
	PurposeMissing bool
}

// CheckAndDate checks an access, a delivery or the use of a licence that is about to happen, and returns its
// record, dated as it was judged. A revocation that the check did not see does not flag that record. Prefer
// [Client.Permit] if you can record before you serve.
//
// The record must have no time. Nothing is recorded. The check is linearizable, so it needs a majority.
// A client that wraps another must pass on the options of CheckAccess, and a fake must call [ReportSettled].
//
// An access without a purpose is checked with the purpose "muniment:unstated". If that gets A08, it is checked
// again as it is.
//
// The check gives L01 to an unknown licence too, whose record gets no flag. [CheckLicence] tells why a licence is not
// valid.
func CheckAndDate(ctx context.Context, client LedgerClient, record Record) (CheckedAccess, error) {
	if !record.OccurredAt.IsZero() {
		return CheckedAccess{}, fmt.Errorf("muniment: %w: OccurredAt is set by the check: leave it out", ErrInvalidRecord)
	}
	probe, hasNoPurpose, err := withUnlistedPurpose(record)
	if err != nil {
		return CheckedAccess{}, err
	}

	var details checkDetails
	check, err := client.CheckAccess(ctx, probe, withDetails(&details))
	if err != nil {
		return CheckedAccess{}, err
	}
	purposeMissing := hasNoPurpose && check.Flags.Has(verify.A08)
	if purposeMissing {
		if check, err = client.CheckAccess(ctx, record, withDetails(&details)); err != nil {
			return CheckedAccess{}, err
		}
	}

	record, err = dateAsJudged(record, client, check, details)
	if err != nil {
		return CheckedAccess{}, err
	}

	if details.licenceStatus == LicenceStatusUnknown {
		check.Flags |= verify.FlagsOf(verify.L01)
	}
	return CheckedAccess{Record: record, Flags: check.Flags, PurposeMissing: purposeMissing}, nil
}

// withUnlistedPurpose changes only an access without a purpose.
func withUnlistedPurpose(record Record) (probe Record, changed bool, err error) {
	// The message also covers a body that is a pointer or Generated.
	message, err := record.Message()
	if err != nil {
		return Record{}, false, err
	}
	access := message.GetAccessExecuted()
	if access == nil || access.Purpose != "" {
		return record, false, nil
	}

	access.Purpose = unlistedPurpose
	record.Body = accessExecutedFrom(access)
	return record, true, nil
}

// dateAsJudged returns the record with the time that this client's check allows it to claim.
//
// A revocation applies from when the leader accepted it, which is before any check can see it. So an allowed access
// must claim a settled instant, which precedes every change that the check has not seen. After a stale check, it may
// claim a span that starts with such an instant, because the rules judge a span by its most favourable instant.
func dateAsJudged(record Record, client LedgerClient, check AccessCheck, details checkDetails) (Record, error) {
	judgedAt := check.JudgedAt.Truncate(time.Millisecond)
	isDenied := check.Flags != 0

	switch {
	case details.settled || isDenied:
		record.OccurredAt = judgedAt
		record.OccurredBefore = time.Time{}
	case !details.lastSettled.IsZero():
		record.OccurredAt = details.lastSettled
		record.OccurredBefore = judgedAt.Add(time.Millisecond)
	default:
		// A Client reports an unsettled response itself, so the options did not reach one.
		return Record{}, fmt.Errorf("muniment: the check is not settled: %T must pass on the options of CheckAccess "+
			"to the client that it wraps, or call ReportSettled if it is a fake", client)
	}
	return record, nil
}
