// Package verify checks Muniment's receipts, answers and proofs offline. It needs a trust file and no network,
// and it does not depend on gRPC.
//
// Load the trust file once with [LoadTrust], then call [Trust.VerifyReceipt] or [Trust.VerifyAnswer]. A
// failed check is an [*Error] with the same outcome and step that `muniment verify` reports. The other methods
// of [Trust] check the parts of read responses; the client package calls them for you.
//
// docs/reference/data-format.md specifies the formats. Row numbers in comments refer to the table in its
// section "Verification".
package verify
