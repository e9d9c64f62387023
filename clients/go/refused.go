package muniment

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A RefusedError is a member's refusal of a call, or of one record.
type RefusedError struct {
	// Method is the gRPC method, or "Submit" for SubmitEach. Endpoint is the member that refused.
	Method, Endpoint string
	Reason           Reason
	Code             codes.Code
	Message          string
	// Violations lists the fields, conditions or quotas concerned.
	Violations []Violation
	// Metadata has the keys that docs/reference/errors.md lists.
	Metadata map[string]string
	// RetryAfter is the delay that the member asks for, or 0.
	RetryAfter time.Duration
}

// A Violation is one cause of a refusal.
type Violation struct {
	// Subject is the path of a field, or the name of a condition or a quota.
	Subject     string
	Description string
}

func (e *RefusedError) Error() string {
	text := fmt.Sprintf("muniment: %s at %s: %s: %s", e.Method, e.Endpoint, e.Reason, e.Message)
	for _, violation := range e.Violations {
		if !strings.Contains(e.Message, violation.Description) {
			text += fmt.Sprintf("; %s: %s", violation.Subject, violation.Description)
		}
	}
	return text
}

// Unwrap returns the reason.
func (e *RefusedError) Unwrap() error { return e.Reason }

// refusal decodes a status. It returns nil for one that did not come from a member.
func (o origin) refusal(s *status.Status) *RefusedError {
	e := &RefusedError{Method: o.method, Endpoint: o.endpoint, Code: s.Code(), Message: s.Message()}
	for _, detail := range s.Details() {
		switch detail := detail.(type) {
		case *errdetails.ErrorInfo:
			if detail.Domain == "muniment" {
				e.Reason, e.Metadata = Reason(detail.Reason), detail.Metadata
			}
		case *errdetails.RetryInfo:
			e.RetryAfter = detail.RetryDelay.AsDuration()
		case *errdetails.BadRequest:
			for _, v := range detail.FieldViolations {
				e.Violations = append(e.Violations, Violation{v.Field, v.Description})
			}
		case *errdetails.PreconditionFailure:
			for _, v := range detail.Violations {
				e.Violations = append(e.Violations, Violation{v.Subject, v.Description})
			}
		case *errdetails.QuotaFailure:
			for _, v := range detail.Violations {
				e.Violations = append(e.Violations, Violation{v.Subject, v.Description})
			}
		}
	}
	if e.Reason == "" {
		return nil
	}
	return e
}

func (e *RefusedError) number(key string) (uint64, bool) {
	number, err := strconv.ParseUint(e.Metadata[key], 10, 64)
	return number, err == nil
}

func (e *RefusedError) is(reasons ...Reason) bool { return slices.Contains(reasons, e.Reason) }

// isTransient reports whether the same call may succeed later, or at another member.
func (e *RefusedError) isTransient() bool {
	return e.Code == codes.Unavailable || e.is(ErrRateLimited, ErrSlowReader, ErrDamaged, ErrInternal)
}

// isOfCluster reports whether a transient refusal would be the same at any other member. NOT_LEADER, NO_QUORUM
// and OUTCOME_UNKNOWN would not: the member may be cut off from a majority that the client can reach.
func (e *RefusedError) isOfCluster() bool {
	return e.is(ErrRateLimited, ErrOverloaded, ErrStorageFull, ErrSlowReader)
}

func (e *RefusedError) mayHaveWritten() bool {
	return e.is(ErrOutcomeUnknown, ErrSlowReader, ErrDamaged, ErrInternal)
}

// isOfContent reports whether the refusal shows that no earlier attempt wrote the record either. The ledger
// recognises a duplicate before it judges a decision.
func (e *RefusedError) isOfContent() bool {
	return e.Code == codes.InvalidArgument || e.is(ErrDecisionRefused, ErrConditionFailed)
}

// isOfTime reports whether the request ID or the signature was too far from the ledger's time.
func (e *RefusedError) isOfTime() bool { return e.is(ErrExpired, ErrClientClock) }
