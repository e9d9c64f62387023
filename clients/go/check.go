package muniment

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/verify"
)

// An AccessCheck is one member's statement about an access that has not been recorded. It is no promise: a
// revocation may be recorded a moment later.
type AccessCheck struct {
	// Flags holds the flags that the record would get. It is zero if the access breaks no rule.
	Flags verify.Flags
	// JudgedAt is the time for which the rules were evaluated.
	JudgedAt time.Time
	// Proven is always false, because a check has no proof.
	Proven bool
}

// checkDetails is the rest of a member's response. More fields in AccessCheck would break its unkeyed literals.
type checkDetails struct {
	settled bool
	// lastSettled is zero, unless a stale check could not settle a recent instant. The access is then allowed at this
	// earlier one too.
	lastSettled   time.Time
	licenceStatus LicenceStatus
}

// withDetails makes CheckAccess fill in the details, and ask for a settled instant unless the record has a time. As an
// option, it also passes through a LedgerClient that wraps a Client.
func withDetails(details *checkDetails) ReadOption {
	return func(o *readOptions) { o.details = details }
}

// CheckAccess asks which flags a record would get if it were submitted now. It writes nothing. For an access
// that you will record, use [CheckAndDate]. A licence that was never issued gets no flags, so use [CheckLicence] for
// licences.
//
// The body must be an [AccessExecuted], a [DataDelivered] or a [LicenceUsed]; its Exchange may be empty. Of
// the record's other fields, the time, actor, visibility, supervisor, stream and sequence are used, and all are
// optional. Gaps and reuse in a stream are not checked.
func (c *Client) CheckAccess(ctx context.Context, record Record, opts ...ReadOption) (AccessCheck, error) {
	options := readOptionsOf(opts)
	request, err := checkRequest(record, options)
	if err != nil {
		return AccessCheck{}, err
	}

	ctx, cancel := c.withDeadline(ctx)
	defer cancel()
	var response munimentv1.CheckAccessResponse
	from, err := c.read(ctx, "CheckAccess", request, &response)
	if err != nil {
		return AccessCheck{}, err
	}
	if response.Verdict == nil {
		return AccessCheck{}, from.invalid("the response has no verdict")
	}

	if options.details != nil {
		if err := requireDetails(request, &response); err != nil {
			return AccessCheck{}, from.tooOld(err)
		}
		*options.details = detailsOf(&response)
	}
	return AccessCheck{Flags: verify.Flags(response.Verdict.Bits), JudgedAt: fromMillis(response.JudgedAtMs)}, nil
}

// requireDetails says what is missing from the response to a request with Settle. A member need not settle a check
// that is denied, or that is for a given time.
func requireDetails(request *munimentv1.CheckAccessRequest, response *munimentv1.CheckAccessResponse) error {
	mustSettle := request.OccurredAt == nil && response.Verdict.Bits == 0
	hasSettledInstant := response.Settled || response.LastSettledMs != nil
	if mustSettle && !hasSettledInstant {
		return errors.New("the member did not settle the check")
	}

	hasStatus := response.LicenceStatus != munimentv1.LicenceStatus_LICENCE_STATUS_UNSPECIFIED
	if request.GetLicenceUsed() != nil && !hasStatus {
		return errors.New("the member gave no status for the licence")
	}
	return nil
}

func detailsOf(response *munimentv1.CheckAccessResponse) checkDetails {
	details := checkDetails{settled: response.Settled, licenceStatus: licenceStatusFrom(response.LicenceStatus)}
	if response.LastSettledMs != nil {
		details.lastSettled = fromMillis(*response.LastSettledMs)
	}
	return details
}

func checkRequest(record Record, options readOptions) (*munimentv1.CheckAccessRequest, error) {
	var e encoder
	message := record.toMessage(&e)
	request := &munimentv1.CheckAccessRequest{
		OccurredAt: message.OccurredAt, Actor: message.Actor, StaleOk: options.staleOK, Settle: options.details != nil,
		Visibility: message.Visibility, Supervisor: message.Supervisor, Stream: message.Stream,
	}

	switch body := message.Body.(type) {
	case *munimentv1.Record_AccessExecuted:
		request.Access = &munimentv1.CheckAccessRequest_AccessExecuted{AccessExecuted: body.AccessExecuted}
	case *munimentv1.Record_DataDelivered:
		request.Access = &munimentv1.CheckAccessRequest_DataDelivered{DataDelivered: body.DataDelivered}
	case *munimentv1.Record_LicenceUsed:
		request.Access = &munimentv1.CheckAccessRequest_LicenceUsed{LicenceUsed: body.LicenceUsed}
	default:
		e.fail("CheckAccess needs an access, a delivery or the use of a licence, not %T", record.Body)
	}

	// gRPC would report a request that cannot be encoded like a broken connection.
	if _, err := proto.Marshal(request); err != nil {
		e.fail("%v", err)
	}
	if e.err != nil {
		return nil, fmt.Errorf("muniment: %w", e.err)
	}
	return request, nil
}
