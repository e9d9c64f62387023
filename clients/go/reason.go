package muniment

// A Reason is why a member refused a call. Test for one with errors.Is:
//
//	if errors.Is(err, muniment.ErrNotFound) { ... }
//
// The client also uses [ErrInvalidRecord], [ErrRecordTooLarge] and [ErrNotCanonical] for records that it
// refuses to send.
type Reason string

func (r Reason) Error() string { return string(r) }

// The reasons. docs/reference/errors.md gives the meaning and the remedy of each.
const (
	ErrNotLeader              Reason = "NOT_LEADER"
	ErrNoQuorum               Reason = "NO_QUORUM"
	ErrOutcomeUnknown         Reason = "OUTCOME_UNKNOWN"
	ErrRequestIDRequired      Reason = "REQUEST_ID_REQUIRED"
	ErrRequestIDReused        Reason = "REQUEST_ID_REUSED"
	ErrRecordTooLarge         Reason = "RECORD_TOO_LARGE"
	ErrPersonalData           Reason = "PERSONAL_DATA"
	ErrUnknownBureau          Reason = "UNKNOWN_BUREAU"
	ErrBadSignature           Reason = "BAD_SIGNATURE"
	ErrNotCanonical           Reason = "NOT_CANONICAL"
	ErrExpired                Reason = "EXPIRED"
	ErrClientClock            Reason = "CLIENT_CLOCK"
	ErrClockUnsynced          Reason = "CLOCK_UNSYNCED"
	ErrDiskRolledBack         Reason = "DISK_ROLLED_BACK"
	ErrRulesVersion           Reason = "RULES_VERSION"
	ErrRateLimited            Reason = "RATE_LIMITED"
	ErrOverloaded             Reason = "OVERLOADED"
	ErrStorageFull            Reason = "STORAGE_FULL"
	ErrHalted                 Reason = "HALTED"
	ErrMemberNotCaughtUp      Reason = "MEMBER_NOT_CAUGHT_UP"
	ErrUnsafeMembershipChange Reason = "UNSAFE_MEMBERSHIP_CHANGE"
	ErrLedgerIDMismatch       Reason = "LEDGER_ID_MISMATCH"
	ErrResumePointUnavailable Reason = "RESUME_POINT_UNAVAILABLE"
	ErrAttributionRequired    Reason = "ATTRIBUTION_REQUIRED"
	ErrInvalidRecord          Reason = "INVALID_RECORD"
	ErrInvalidIdentifier      Reason = "INVALID_IDENTIFIER"
	ErrDecisionRefused        Reason = "DECISION_REFUSED"
	ErrNotPermitted           Reason = "NOT_PERMITTED"
	ErrNotFound               Reason = "NOT_FOUND"
	ErrInvalidRequest         Reason = "INVALID_REQUEST"
	ErrUnauthenticated        Reason = "UNAUTHENTICATED"
	ErrSlowReader             Reason = "SLOW_READER"
	ErrDamaged                Reason = "DAMAGED"
	ErrInternal               Reason = "INTERNAL"
	ErrConditionFailed        Reason = "CONDITION_FAILED"
	ErrPruned                 Reason = "PRUNED"
)
