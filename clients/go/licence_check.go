package muniment

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"muniment.example/muniment/verify"
)

// reportingFlags are those of a late or early report. They say nothing about a licence at a given time.
var reportingFlags = verify.FlagsOf(verify.T01, verify.T02)

// A LicenceCheck is the result of [CheckLicence]. It rests on one member's word: a receipt proves that the use was
// recorded, but not the status.
type LicenceCheck struct {
	// Status says whether the licence is in force at JudgedAt.
	Status LicenceStatus
	// Flags holds the flags that the check found, except T01 and T02. An unknown licence raises none.
	Flags verify.Flags
	// JudgedAt is the time for which the licence was checked.
	JudgedAt time.Time
	// Record is the use, dated as it was judged. Without [RecordUse], submit it yourself or add it to the outbox.
	// It is nil if consent is missing, or if the check was for a given time.
	Record *Record
	// Recorded has the leaf and the receipt if this call recorded the use, and is nil otherwise.
	Recorded *Result
}

// Allowed reports whether the licence is valid, and this use of it breaks no rule.
func (c LicenceCheck) Allowed() bool {
	return c.Status == LicenceStatusValid && c.Flags == 0
}

// ConsentMissing reports whether the licence needs its holder's consent, but the use has no ConsentDigest.
func (c LicenceCheck) ConsentMissing() bool {
	return c.Flags.Has(verify.L02)
}

// A LicenceOption changes a default of [CheckLicence].
type LicenceOption func(*licenceOptions)

type licenceOptions struct {
	recordUse bool
	submit    []SubmitOption
}

// RecordUse makes [CheckLicence] submit the use with these options. The record must have an actor, and no time.
//
// A use that is not allowed is recorded with the mode [LicenceUseChecked], so an invalid licence does not count against
// your bureau. If consent is missing, nothing is recorded, because that would count in any mode.
func RecordUse(opts ...SubmitOption) LicenceOption {
	return func(o *licenceOptions) {
		o.recordUse = true
		o.submit = opts
	}
}

// CheckLicence asks whether a licence is valid. One that is not valid, or unknown, is no error: see
// [LicenceCheck.Allowed]. The check is linearizable, so it needs a majority.
//
// The record's body must be a [LicenceUsed], whose Mode defaults to [LicenceUseChecked]. The licence is checked at the
// record's time. Without one, it is checked now, and the use is dated as by [CheckAndDate].
//
// Nothing is written without [RecordUse]. If that write fails, the check is returned with the error of [Client.Submit].
func CheckLicence(
	ctx context.Context, client LedgerClient, planned Record, opts ...LicenceOption,
) (LicenceCheck, error) {
	var options licenceOptions
	for _, opt := range opts {
		opt(&options)
	}
	if options.recordUse && !planned.OccurredAt.IsZero() {
		return LicenceCheck{}, fmt.Errorf(
			"muniment: %w: with RecordUse, OccurredAt is set by the check: leave it out", ErrInvalidRecord)
	}

	checked, err := judgeLicence(ctx, client, planned)
	if err != nil {
		return LicenceCheck{}, err
	}
	if !options.recordUse || checked.Record == nil {
		return checked, nil
	}

	result, err := client.Submit(ctx, *checked.Record, options.submit...)
	if err != nil {
		return checked, err
	}
	checked.Recorded = &result
	return checked, nil
}

// judgeLicence is the part of CheckLicence that writes nothing.
func judgeLicence(ctx context.Context, client LedgerClient, record Record) (LicenceCheck, error) {
	use, err := licenceUseOf(record)
	if err != nil {
		return LicenceCheck{}, err
	}
	use.Mode = cmp.Or(use.Mode, LicenceUseChecked)
	record.Body = use

	var details checkDetails
	check, err := client.CheckAccess(ctx, record, withDetails(&details))
	if err != nil {
		return LicenceCheck{}, err
	}

	checked := LicenceCheck{Status: details.licenceStatus, Flags: check.Flags &^ reportingFlags, JudgedAt: check.JudgedAt}
	hasGivenTime := !record.OccurredAt.IsZero()
	if hasGivenTime || checked.ConsentMissing() {
		return checked, nil
	}

	if !checked.Allowed() {
		use.Mode = LicenceUseChecked
		record.Body = use
	}

	record, err = dateAsJudged(record, client, check, details)
	if err != nil {
		return LicenceCheck{}, err
	}
	checked.Record = &record
	return checked, nil
}

// licenceUseOf also accepts a body that is a pointer or Generated.
func licenceUseOf(record Record) (LicenceUsed, error) {
	message, err := record.Message()
	if err != nil {
		return LicenceUsed{}, err
	}

	use := message.GetLicenceUsed()
	if use == nil {
		return LicenceUsed{}, fmt.Errorf(
			"muniment: %w: CheckLicence needs the use of a licence, not %T", ErrInvalidRecord, record.Body)
	}
	return licenceUsedFrom(use), nil
}
