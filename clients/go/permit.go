package muniment

import (
	"context"
	"log/slog"
	"time"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

const methodPermit = "Permit"

// A Permit is a record that the ledger appended only because it was allowed. Serve the data once you have it.
type Permit struct {
	// Record is the planned record with its time and, for an access, its grant and outcome.
	Record Record
	// Result has the record's leaf, and its receipt unless the call was [CommitOnly].
	Result Result

	ledger LedgerClient
}

// Permit records an access or the use of a licence before it happens, and only if it is allowed. Serve the data only if
// the error is nil. Concurrent callers then cannot exceed a quota. It needs rules version 6.
//
// The record must have no time and no stream. An access must be the provider's side. It gets [OutcomeSucceeded], and
// the client finds its grant unless it cites one. Of the options, only [CommitOnly] applies.
//
// If the record is not allowed, the error is a [*DeniedError]. After [ErrPermitLost] or a [*VerificationError], the
// record may be in the ledger. The client then corrects it as not served in the background, and [Client.Close] waits
// for that as for any write.
func (c *Client) Permit(ctx context.Context, planned Record, opts ...SubmitOption) (*Permit, error) {
	if err := c.pending.add(methodPermit); err != nil {
		return nil, err
	}
	defer c.pending.done()

	ctx, cancel := c.withDeadline(ctx)
	defer cancel()
	return c.permits.request(ctx, planned, opts)
}

// PermitFrom lets a fake [SharingClient] implement [PermitClient]. A fake need not know the permit's condition, because
// the record is checked before it is submitted. A record that is not served is corrected before PermitFrom returns.
func PermitFrom(ctx context.Context, fake SharingClient, planned Record, opts ...SubmitOption) (*Permit, error) {
	permits := permitter{
		ledger:      fake,
		checksFirst: true,
		now:         time.Now,
		log:         slog.Default(),
		startRepair: func(repair func()) error { repair(); return nil },
	}
	return permits.request(ctx, planned, opts)
}

// NotServed corrects the record, if you served none of the data after all. An access then has [OutcomeFailed], which
// frees its rows, and a licence was only [LicenceUseChecked]. The reason is free text without personal data.
//
// It waits for the commit, and has the errors of [Client.Submit].
func (p *Permit) NotServed(ctx context.Context, reason string) error {
	_, err := p.ledger.Submit(ctx, notServed(p.Record, p.Result.Leaf, reason), CommitOnly())
	return err
}

// notServed returns the correction of the permit's record at this leaf.
func notServed(permitted Record, leaf uint64, reason string) Record {
	correction := &munimentv1.Corrected{Target: leafMessage(&leaf), Reason: reason}
	if _, isLicence := permitted.Body.(LicenceUsed); isLicence {
		correction.Field = "mode"
		correction.Value = LicenceUseChecked.String()
	} else {
		correction.Field = "outcome"
		correction.Value = OutcomeFailed.String()
	}

	return Record{
		Body:       Generated{correction},
		Actor:      permitted.Actor,
		Region:     permitted.Region,
		Visibility: permitted.Visibility,
		Supervisor: permitted.Supervisor,
	}
}
