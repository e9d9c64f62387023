package muniment

import (
	"cmp"
	"fmt"

	"google.golang.org/grpc/codes"

	"muniment.example/muniment/internal/validate"
)

// Validate makes every check of a member that needs no ledger state: required fields, limits, identifiers and
// personal data. Call it before you commit to an action that you must record. It needs no client.
//
// It returns a [*RefusedError] with the member's reason, and the field's path as the subject of its violation.
// A value that cannot be encoded at all, such as a time before 1970, gives only [ErrInvalidRecord].
//
// A valid record can still be refused or flagged for what the ledger holds. [Client.Submit] does not call
// Validate, because a newer member may allow more.
func (r Record) Validate() error {
	var e encoder
	message := r.toMessage(&e)
	if e.err != nil && r.Body != nil {
		return fmt.Errorf("muniment: %w", e.err)
	}
	fault := validate.Record(message)
	if fault == nil {
		return nil
	}
	return &RefusedError{
		Method:     "Validate",
		Endpoint:   "the client",
		Reason:     Reason(fault.Reason),
		Code:       codes.InvalidArgument,
		Message:    cmp.Or(fault.Field, "record") + ": " + fault.Detail,
		Violations: []Violation{{fault.Field, fault.Detail}},
	}
}
