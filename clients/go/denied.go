package muniment

import (
	"fmt"
	"strings"

	"muniment.example/muniment/verify"
)

// A DeniedError says why [Client.Permit] gave no permit for a record. It rests on one member's word.
type DeniedError struct {
	// Flags holds the flags that the check found. An unknown licence raises none.
	Flags verify.Flags
	// PurposeMissing is set if the grant limits purposes, but the access states none.
	PurposeMissing bool
	// ItemsMissing is set if Flags has A06 because the grant limits items, but the access names none.
	ItemsMissing bool
	// Unconfirmed is the leaf of a grant that the search did not cite, or nil. See [FoundAuthorisation].
	Unconfirmed *uint64

	// LicenceStatus is the status of the licence. It is nil for an access.
	LicenceStatus *LicenceStatus
	// ConsentMissing is set if the licence needs its holder's consent, but the use has no ConsentDigest.
	ConsentMissing bool

	// Attempt is the leaf that records the attempt, as a refused access or as a licence that was only checked. It is
	// nil if consent is missing, or if that write failed.
	Attempt *uint64
}

func (e *DeniedError) Error() string {
	var reasons []string
	if status := e.LicenceStatus; status != nil && *status != LicenceStatusValid {
		reasons = append(reasons, fmt.Sprintf("the licence's status is %q", status))
	}
	for flag := range e.Flags.All() {
		if flag == verify.A06 && e.ItemsMissing {
			reasons = append(reasons, "A06 (the grant limits items, so name them)")
		} else {
			reasons = append(reasons, flag.String())
		}
	}
	if e.PurposeMissing {
		reasons = append(reasons, "the grant limits purposes, so state one")
	}
	if e.Unconfirmed != nil {
		reasons = append(reasons, fmt.Sprintf("if the data is passed on, cite the grant at leaf %d", *e.Unconfirmed))
	}
	return "muniment: the permit is denied: " + strings.Join(reasons, "; ")
}
