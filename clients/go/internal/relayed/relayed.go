// Package relayed gives the outbox's relay the calls of a client that are not public. They leave the bytes, the
// blind and the request ID of a record to the caller, which can then append a record twice by mistake.
package relayed

import (
	"context"
	"time"

	"muniment.example/muniment/verify"
)

// A Record is the content of a row.
type Record struct {
	Blind [16]byte
	// Bytes is a canonical record without schema version, ledger ID and submitter.
	Bytes []byte
}

// A Listed record is one of the client's bureau.
type Listed struct {
	Leaf           uint64
	Blind          [16]byte
	System, Stream string
}

// A Ledger calls only the members of the client's bureau, because nothing proves that a record is absent.
type Ledger interface {
	// Scope returns the party names and prefixes of a department's certificate. It is nil for a whole bureau's.
	Scope() []string
	// Digest returns the digest that the record has in the ledger.
	Digest(record Record) verify.Hash
	// Find returns the unproven leaf of a record. It sees every write that completed before it.
	Find(ctx context.Context, record Record) (leaf uint64, isFound bool, err error)
	// Submit returns the unproven leaf of a record. All attempts have this request ID.
	Submit(ctx context.Context, requestID [16]byte, record Record) (leaf uint64, err error)
	// List passes on the bureau's records that were accepted at or after a time, page by page. A department gets
	// only those that it may read.
	List(ctx context.Context, since time.Time, visit func([]Listed) error) error
}

// Adopt takes a new *muniment.Client, and removes its admission key. Package muniment sets this variable.
var Adopt func(client any) Ledger
