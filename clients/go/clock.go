package muniment

import (
	"crypto/rand"
	"encoding/binary"
	"sync/atomic"
	"time"
)

const (
	// clockTolerance is how far the local clock may be off before the ledger's time is used instead.
	clockTolerance = 30 * time.Second
	// requestIDLifetime is how far the time in a request ID may be from the ledger's.
	requestIDLifetime = 2 * time.Minute
)

// A clock gives the time for request IDs and signatures, which the ledger compares with its own.
type clock struct {
	offset atomic.Int64
}

func (c *clock) now() time.Time { return time.Now().Add(time.Duration(c.offset.Load())) }

// follow adopts the ledger's time if the local clock is far from it.
func (c *clock) follow(ledgerTime time.Time) {
	offset := time.Until(ledgerTime)
	if offset.Abs() <= clockTolerance {
		offset = 0
	}
	c.offset.Store(int64(offset))
}

// A requestID is the UUID under which the ledger recognises a retry.
type requestID [16]byte

func (c *clock) newRequestID() (id requestID) {
	binary.BigEndian.PutUint64(id[:], uint64(c.now().UnixMilli())<<16)
	rand.Read(id[6:])
	id[6] = 0x70 | id[6]&0x0f // Version.
	id[8] = 0x80 | id[8]&0x3f // Variant.
	return id
}

func (c *clock) hasExpired(id requestID) bool {
	created := time.UnixMilli(int64(binary.BigEndian.Uint64(id[:]) >> 16))
	return c.now().Sub(created).Abs() > requestIDLifetime
}
