package outbox

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/relayed"
)

const (
	// writeTimeout is how long a relay sends a numbered batch after it has last seen the database.
	writeTimeout = 20 * time.Second
	// lifetimeMs is how much of the ledger's time a batch has until its deadline.
	lifetimeMs = 50_000
	// settlingTime is for ledgers before rules version 4, which ignore deadlines. To writeTimeout, it adds the 30
	// seconds for which a member keeps a silent connection, and the 10 for which it tries to deliver a write.
	settlingTime = writeTimeout + 40*time.Second
)

// A fence keeps a batch that was claimed before a restore from reaching the ledger after the restored tables were
// compared with it. Its positions would then be used twice, which is flagged. So each batch has a deadline, and the
// comparison waits until the ledger's time has passed all deadlines from before the restore.
type fence struct {
	log *slog.Logger
	// seen is what the relay last read from the database.
	seen origin
	// ledgerTimeMs is the latest known time of an applied entry, or 0.
	ledgerTimeMs uint64
	// opensAt is zero while the fence is open.
	opensAt time.Time
	// lastDeadlineMs is 0 until the ledger has reported its time after the restore.
	lastDeadlineMs uint64
}

// note takes the tables' present origin.
func (f *fence) note(o origin) {
	isMoved := o.database != f.seen.database
	if f.seen.database == "" {
		isMoved = !o.isChecked && !o.isNew
	}
	if isMoved || o.isRestored && !f.isSame(o) {
		f.log.Info("the outbox's database may have been restored, so rows wait", "time", settlingTime)
		f.opensAt, f.lastDeadlineMs = time.Now().Add(settlingTime), 0
	}
	f.seen = o
}

func (f *fence) isSame(o origin) bool {
	return o.database == f.seen.database && o.incarnation == f.seen.incarnation
}

// isOpen reports whether the tables may be compared with the ledger.
func (f *fence) isOpen(flush func() (ledgerTimeMs uint64, err error)) (bool, error) {
	if f.opensAt.IsZero() {
		return true, nil
	}
	isSettled := !time.Now().Before(f.opensAt)
	if f.lastDeadlineMs != 0 && !isSettled {
		return false, nil
	}
	ledgerTimeMs, err := flush()
	if err != nil {
		return false, err
	}
	if f.follow(ledgerTimeMs); f.lastDeadlineMs == 0 {
		f.lastDeadlineMs = ledgerTimeMs + lifetimeMs
	}
	if isSettled && ledgerTimeMs > f.lastDeadlineMs {
		f.opensAt = time.Time{}
	}
	return f.opensAt.IsZero(), nil
}

// follow takes the time of an applied entry, and reports whether it is later than the known one.
func (f *fence) follow(ledgerTimeMs uint64) bool {
	isLater := ledgerTimeMs > f.ledgerTimeMs
	f.ledgerTimeMs = max(f.ledgerTimeMs, ledgerTimeMs)
	return isLater
}

// deadline returns the request ID of a batch. Call it before the last look at the database.
func (f *fence) deadline() muniment.SubmitOption {
	var id [16]byte
	binary.BigEndian.PutUint64(id[:], (f.ledgerTimeMs+lifetimeMs)<<16|0x7000)
	copy(id[8:], "\x80expires")
	return relayed.WithRequestID(id).(muniment.SubmitOption)
}

// flush passes a probe through the ledger's log, behind any batch that has yet to commit, and returns its time.
func flush(ctx context.Context, client *muniment.Client) (ledgerTimeMs uint64, err error) {
	expired := relayed.WithRequestID(window(0).requestID([16]byte{})).(muniment.SubmitOption)
	_, err = client.Submit(ctx, probe(), expired)
	if ledgerTimeMs = timeOfExpiry(err); ledgerTimeMs == 0 {
		return 0, fmt.Errorf("outbox: wait for earlier writes: %w", err)
	}
	return ledgerTimeMs, nil
}
