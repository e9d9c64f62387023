package muniment

import (
	"context"

	"muniment.example/muniment/verify"
)

// check returns the record that a member allows, with its grant and time. Otherwise it records the attempt, and returns
// a [*DeniedError].
func (p *permitter) check(ctx context.Context, planned Record) (Record, error) {
	if _, isLicence := planned.Body.(LicenceUsed); isLicence {
		return p.checkLicence(ctx, planned)
	}
	return p.checkAccess(ctx, planned)
}

func (p *permitter) checkAccess(ctx context.Context, record Record) (Record, error) {
	access := record.Body.(AccessExecuted)
	var unconfirmed *uint64
	if access.Authorisation == nil {
		found, err := p.search(ctx, record)
		if err != nil {
			return Record{}, err
		}
		access.Authorisation = found.Closest
		unconfirmed = found.Unconfirmed
		record.Body = access
	}

	checked, err := CheckAndDate(ctx, p.ledger, record)
	if err != nil {
		return Record{}, err
	}
	if checked.Flags == 0 && !checked.PurposeMissing {
		return checked.Record, nil
	}

	attempt := checked.Record
	attempt.Body = access.refused()
	return Record{}, &DeniedError{
		Flags:          checked.Flags,
		PurposeMissing: checked.PurposeMissing,
		ItemsMissing:   checked.Flags.Has(verify.A06) && len(access.Items) == 0,
		Unconfirmed:    unconfirmed,
		Attempt:        p.recordAttempt(ctx, attempt),
	}
}

// refused returns the access as one that returned nothing.
func (b AccessExecuted) refused() AccessExecuted {
	b.Outcome = OutcomeRefused
	b.Rows = 0
	b.Subjects = 0
	b.ResponseDigest = nil
	b.ResponseBytes = 0
	return b
}

func (p *permitter) checkLicence(ctx context.Context, record Record) (Record, error) {
	checked, err := judgeLicence(ctx, p.ledger, record)
	if err != nil {
		return Record{}, err
	}
	if checked.Allowed() {
		allowed := *checked.Record
		allowed.Body = record.Body // The check has filled in a missing mode.
		return allowed, nil
	}

	denied := &DeniedError{Flags: checked.Flags, LicenceStatus: &checked.Status, ConsentMissing: checked.ConsentMissing()}
	if !denied.ConsentMissing {
		denied.Attempt = p.recordAttempt(ctx, *checked.Record)
	}
	return Record{}, denied
}

// recordAttempt returns the leaf, or nil if the write fails. The permit is denied either way.
func (p *permitter) recordAttempt(ctx context.Context, attempt Record) *uint64 {
	result, err := p.ledger.Submit(ctx, attempt, partOfPermit, CommitOnly())
	if err != nil {
		p.log.Warn("the attempt of a denied permit may not be recorded", "error", err)
		return nil
	}
	return &result.Leaf
}
