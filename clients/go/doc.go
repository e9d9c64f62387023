// Package muniment is the client of a Muniment ledger, a replicated and tamper-evident audit log.
//
// [Open] returns a [Client] for a context that the `muniment` command line wrote. [Client.Submit] appends a
// record and returns its verified receipt. [Client.Get], [Client.List] and [Client.Watch] read records.
// [Client.Query] searches them, and proves that no match is missing. [Client.TagKeys] computes the tags that
// stand for persons.
//
// [Client.Permit] records an access or a licence's use before it happens, and only if it is allowed. A service that
// must record afterwards uses [Client.FindAuthorisation] with [CheckAndDate], or [CheckLicence].
//
// # Verification
//
// The client does not trust the member that responds. It checks every receipt and proof against the trust
// file, and every checkpoint against the last one that it verified. A failed check is a
// [*VerificationError] and is never retried. A result that has no proof says so in its Proven field.
//
// # Deadlines and retries
//
// Every call has a deadline: that of its context, or else the one set by [WithTimeout]. Until then, the
// client retries at the configured members. A retry resends the same bytes, so a record is appended once.
//
// # Errors of writes
//
// These errors mean that the record is or may be in the ledger:
//
//   - [*NoReceiptError]: it is written, but its receipt was not available in time.
//   - [*UnknownOutcomeError]: it may be written. Pass the error to [Client.Resume].
//   - [*VerificationError]: a member responded, but the response cannot be believed.
//
// Any other error means that the call did not write the record. [Client.Permit] describes its own errors.
package muniment
