package muniment

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// maxPermitSubmissions ends a call whose record passes every check, but fails its condition each time.
const maxPermitSubmissions = 3

// A permitter takes the steps of "Permits" in docs/clients/README.md, for a [Client] or a fake.
type permitter struct {
	ledger SharingClient
	// checksFirst is set for a fake, which does not judge the condition.
	checksFirst bool
	now         func() time.Time
	log         *slog.Logger
	// startRepair runs the repair of a lost permit, or says why it cannot.
	startRepair func(repair func()) error

	grants grantCache
}

func (p *permitter) request(ctx context.Context, planned Record, opts []SubmitOption) (*Permit, error) {
	planned, err := asPlanned(planned, opts)
	if err != nil {
		return nil, err
	}

	var record Record
	if p.checksFirst {
		record, err = p.check(ctx, planned)
	} else {
		record, err = p.citeAndDate(ctx, planned)
	}
	if err != nil {
		return nil, err
	}

	for submissions := 1; ; submissions++ {
		permit, refusal := p.submit(ctx, record, IsCommitOnly(opts...))
		if !errors.Is(refusal, ErrConditionFailed) {
			return permit, refusal
		}

		// The grant or the clock may have been out of date.
		record, err = p.check(ctx, planned)
		if err != nil {
			return nil, err
		}
		if submissions == maxPermitSubmissions {
			return nil, refusal
		}
	}
}

// asPlanned checks the caller's arguments. The body of its result is an [AccessExecuted] or a [LicenceUsed].
func asPlanned(record Record, opts []SubmitOption) (Record, error) {
	invalid := func(why string) error { return fmt.Errorf("muniment: %w: %s", ErrInvalidRecord, why) }

	if _, hasCondition := ConditionOf(opts...); hasCondition {
		return Record{}, errors.New("muniment: a permit has its own condition: leave out IfUnchangedSince")
	}
	if !record.OccurredAt.IsZero() || record.Stream != "" {
		return Record{}, invalid("a permit is dated when it is submitted: leave out OccurredAt and Stream")
	}

	// The message also covers a body that is a pointer or Generated.
	message, err := record.Message()
	if err != nil {
		return Record{}, err
	}
	if use := message.GetLicenceUsed(); use != nil {
		record.Body = licenceUsedFrom(use)
		return record, nil
	}

	access := message.GetAccessExecuted()
	if access == nil {
		return Record{}, invalid(fmt.Sprintf("Permit needs an access or the use of a licence, not %T", record.Body))
	}
	if access.Side == SideConsumer {
		return Record{}, invalid("the access is the consumer's side, and a permit is for the side that serves: " +
			"check the access, make the call, and then submit the record")
	}
	if access.Outcome != 0 && access.Outcome != OutcomeSucceeded {
		return Record{}, invalid("a permit is for an access that succeeds: leave out Outcome")
	}

	access.Outcome = OutcomeSucceeded
	record.Body = accessExecutedFrom(access)
	return record, nil
}

// citeAndDate returns the record to submit first.
func (p *permitter) citeAndDate(ctx context.Context, record Record) (Record, error) {
	if access, ok := record.Body.(AccessExecuted); ok && access.Authorisation == nil {
		grant, err := p.likelyGrant(ctx, record, access)
		if err != nil {
			return Record{}, err
		}
		access.Authorisation = grant
		record.Body = access
	}

	record.OccurredAt = p.now().Truncate(time.Millisecond)
	return record, nil
}

// likelyGrant returns the remembered grant if that is recent, or if a search gets no answer soon.
func (p *permitter) likelyGrant(ctx context.Context, planned Record, access AccessExecuted) (*uint64, error) {
	remembered, isRecent := p.grants.get(access)
	if isRecent {
		return remembered, nil
	}
	if remembered == nil {
		found, err := p.search(ctx, planned)
		return found.Closest, err
	}

	brief, cancel := context.WithTimeout(ctx, refreshPatience)
	defer cancel()
	if found, err := p.search(brief, planned); err == nil {
		return found.Closest, nil
	}

	p.grants.set(access, remembered)
	return remembered, ctx.Err()
}

// search finds the grant of an access, and remembers it.
func (p *permitter) search(ctx context.Context, planned Record) (FoundAuthorisation, error) {
	found, err := p.ledger.FindAuthorisation(ctx, planned)
	if err == nil {
		p.grants.set(planned.Body.(AccessExecuted), found.Closest)
	}
	return found, err
}

// submit appends the record if it is allowed. No error that it returns can be resumed: that would leave a record of
// data that nobody served.
func (p *permitter) submit(ctx context.Context, record Record, commitOnly bool) (*Permit, error) {
	opts := []SubmitOption{partOfPermit, ifAllowed}
	if commitOnly {
		opts = append(opts, CommitOnly())
	}

	result, err := p.ledger.Submit(ctx, record, opts...)
	switch err := err.(type) {
	case nil:
		return &Permit{Record: record, Result: result, ledger: p.ledger}, nil
	case *UnknownOutcomeError:
		p.repairLater(ctx, record, err)
		return nil, lostPermit(err.Last)
	case *NoReceiptError:
		p.repairLater(ctx, record, err)
		return nil, lostPermit(err.Last)
	default:
		return nil, err
	}
}

// ifAllowed makes the ledger refuse a record with [ErrConditionFailed] unless a check would allow it.
func ifAllowed(w *write) { w.ifAllowed = true }

// partOfPermit lets a write start while the client is closing, since Close waits for its permit.
func partOfPermit(w *write) { w.partOfPermit = true }
