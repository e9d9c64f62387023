package verify

import (
	"errors"
	"fmt"
)

// An Outcome classifies a failed verification. Its value is the exit code of `muniment verify`.
// Test for one with [errors.Is].
type Outcome int

const (
	// ErrMalformed means that the input is not a well-formed receipt, answer, checkpoint or trust file.
	ErrMalformed Outcome = 2
	// ErrTampered means that the parts contradict each other, their signatures or the trust file.
	ErrTampered Outcome = 3
	// ErrUndecidable means that this verifier or this trust file cannot decide; a newer one may. It is
	// evidence neither for nor against the input.
	ErrUndecidable Outcome = 5
)

func (o Outcome) Error() string {
	switch o {
	case ErrMalformed:
		return "malformed"
	case ErrTampered:
		return "tampered"
	}
	return "undecidable"
}

// A Step names a group of checks.
type Step string

// The steps, in the order in which they are taken.
const (
	StepTrust        Step = "trust"
	StepFormat       Step = "format"
	StepLedger       Step = "ledger"
	StepStub         Step = "stub"
	StepRecord       Step = "record"
	StepContent      Step = "content"
	StepInclusion    Step = "inclusion"
	StepHandover     Step = "handover"
	StepMembers      Step = "members"
	StepCosignatures Step = "cosignatures"
	StepAdmission    Step = "admission"
	// StepConsistency compares two checkpoints. It is not part of verifying a receipt.
	StepConsistency Step = "consistency"
)

// The steps that only answers have.
const (
	StepStatement  Step = "statement"
	StepQuestion   Step = "question"
	StepRange      Step = "range"
	StepLeaves     Step = "leaves"
	StepSignatures Step = "signatures"
	StepMatch      Step = "match"
)

// An Error describes the first check that failed.
type Error struct {
	Outcome Outcome
	Step    Step
	Reason  string
}

func (e *Error) Error() string { return fmt.Sprintf("%v at step %s: %s", e.Outcome, e.Step, e.Reason) }

// Unwrap returns the outcome.
func (e *Error) Unwrap() error { return e.Outcome }

func malformed(format string, args ...any) error {
	return &Error{Outcome: ErrMalformed, Reason: fmt.Sprintf(format, args...)}
}

func tampered(format string, args ...any) error {
	return &Error{Outcome: ErrTampered, Reason: fmt.Sprintf(format, args...)}
}

func undecidable(format string, args ...any) error {
	return &Error{Outcome: ErrUndecidable, Reason: fmt.Sprintf(format, args...)}
}

// at attributes a failure to a step.
func at(step Step, err error) error {
	if failure, ok := errors.AsType[*Error](err); ok {
		failure.Step = step
	}
	return err
}
