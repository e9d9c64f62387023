package muniment

import (
	"context"
	"iter"

	"muniment.example/muniment/verify"
)

// A LedgerClient has the calls with which a service records what it does. Depend on it, and pass a [*Client] in
// production and a munimenttest.Fake in unit tests. Lists, queries and watches need a real ledger.
//
// Later releases may add methods. An implementation of your own should embed a LedgerClient.
type LedgerClient interface {
	Submit(ctx context.Context, record Record, opts ...SubmitOption) (Result, error)
	SubmitBatch(ctx context.Context, records []Record, opts ...SubmitOption) ([]Result, error)
	SubmitStream(ctx context.Context, records iter.Seq[Record], opts ...SubmitOption) iter.Seq2[Result, error]
	Resume(ctx context.Context, unknown *UnknownOutcomeError) ([]Result, error)
	CheckAccess(ctx context.Context, record Record, opts ...ReadOption) (AccessCheck, error)
	Get(ctx context.Context, leaf uint64, opts ...ReadOption) (Entry, error)
	Receipt(ctx context.Context, leaf uint64) (*verify.Receipt, error)
	Close() error
}

// A SharingClient is a [LedgerClient] that also finds grants, as a [*Client] and a munimenttest.Fake do.
type SharingClient interface {
	LedgerClient
	FindAuthorisation(ctx context.Context, planned Record, opts ...ReadOption) (FoundAuthorisation, error)
}

// A PermitClient is a [SharingClient] that also gives permits, as a [*Client] and a munimenttest.Fake do. A fake of your
// own can use [PermitFrom].
type PermitClient interface {
	SharingClient
	Permit(ctx context.Context, planned Record, opts ...SubmitOption) (*Permit, error)
}

var _ PermitClient = (*Client)(nil)

// IsCommitOnly tells an implementation of [LedgerClient] whether the options include [CommitOnly].
func IsCommitOnly(opts ...SubmitOption) bool { return newWrite("", opts).commitOnly }

// ReportSettled lets a fake [LedgerClient] declare that no later record can affect its check. Otherwise [CheckAndDate]
// and [CheckLicence] cannot date an allowed record, and fail. Call it in CheckAccess, with that call's options. An
// implementation that wraps a client must pass the options on instead.
func ReportSettled(opts ...ReadOption) {
	if details := readOptionsOf(opts).details; details != nil {
		details.settled = true
	}
}

// ReportLicenceStatus lets a fake [LedgerClient] give [CheckLicence] a status. Call it as you call [ReportSettled].
// Without it, the status is [LicenceStatusCannotTell].
func ReportLicenceStatus(status LicenceStatus, opts ...ReadOption) {
	if details := readOptionsOf(opts).details; details != nil {
		details.licenceStatus = status
	}
}
