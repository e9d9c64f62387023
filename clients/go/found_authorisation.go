package muniment

import (
	"context"
	"fmt"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/citation"
	"muniment.example/muniment/verify"
)

// A FoundAuthorisation is the result of [Client.FindAuthorisation]. It rests on one member's word.
type FoundAuthorisation struct {
	// Record is the planned record, citing Closest. Pass it to [CheckAndDate], which says whether to serve the data.
	Record Record
	// Closest is the leaf of the grant that fits best. Unless the record is Covered, that grant may be revoked, or for
	// another purpose. It is nil if the caller may read no grant of the data set between these parties.
	Closest *uint64
	// Flags holds the flags that Record would get.
	Flags verify.Flags
	// Unconfirmed is the leaf of a closer grant that another party gave to the provider, or nil. Cite it instead if the
	// provider passes on that party's data, and ignore it if the data is the provider's own.
	Unconfirmed *uint64
}

// Covered reports whether a grant was found under which the record gets no flags. A missing purpose raises no flag:
// [CheckAndDate] reports it.
func (f FoundAuthorisation) Covered() bool {
	return f.Closest != nil && f.Flags == 0
}

// FindAuthorisation finds the newest grant that covers an access or a delivery, or else the one that comes closest. It
// judges at the record's time, or now if there is none, and replaces any citation. Nothing is written.
//
// It is no error if no grant covers the record: see [FoundAuthorisation.Covered].
func (c *Client) FindAuthorisation(ctx context.Context, planned Record, opts ...ReadOption) (FoundAuthorisation, error) {
	uncited, err := planned.citing(nil)
	if err != nil {
		return FoundAuthorisation{}, err
	}
	check, err := checkRequest(uncited, readOptionsOf(opts))
	if err != nil {
		return FoundAuthorisation{}, err
	}

	ctx, cancel := c.withDeadline(ctx)
	defer cancel()
	var response munimentv1.FindAuthorisationResponse
	from, err := c.read(ctx, "FindAuthorisation", &munimentv1.FindAuthorisationRequest{Check: check}, &response)
	if err != nil {
		return FoundAuthorisation{}, err
	}
	if response.Verdict == nil {
		return FoundAuthorisation{}, from.invalid("the response has no verdict")
	}

	closest := optionalLeaf(response.Authorisation)
	cited, err := planned.citing(closest)
	if err != nil {
		return FoundAuthorisation{}, err
	}
	return FoundAuthorisation{
		Record:      cited,
		Closest:     closest,
		Flags:       verify.Flags(response.Verdict.Bits),
		Unconfirmed: optionalLeaf(response.Unconfirmed),
	}, nil
}

// citing also accepts a body that is a pointer or Generated, and leaves it unchanged.
func (r Record) citing(grant *uint64) (Record, error) {
	message, err := r.Message()
	if err != nil {
		return Record{}, err
	}
	if err := citation.Set(message, grant); err != nil {
		return Record{}, fmt.Errorf("muniment: %w: %v, not %T", ErrInvalidRecord, err, r.Body)
	}

	r.Body = recordFromMessage(message).Body
	return r, nil
}
