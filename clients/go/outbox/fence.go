package outbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/relayed"
)

const (
	// writeTimeout is how long a relay sends a numbered batch after it has last seen the database.
	writeTimeout = 20 * time.Second
	// settlingTime adds the time for which a member tries to deliver a write.
	settlingTime = writeTimeout + 10*time.Second
)

// A fence keeps a batch that was claimed before a restore from reaching the ledger after the restored tables were
// compared with it. Its positions would then be used twice, which is flagged. Records of a stream do not expire, so
// the relay waits until all relays and members have given up such a batch.
type fence struct {
	log *slog.Logger
	// seen is what the relay last read from the database.
	seen    origin
	opensAt time.Time
	// isFlushed reports that the ledger has applied or dropped all that it accepted before opensAt.
	isFlushed bool
}

// isOpen takes the tables' present origin, and reports whether the wait is over.
func (f *fence) isOpen(o origin) bool {
	isMoved := f.seen.database != "" && o.database != f.seen.database
	if isMoved || o.isRestored && o != f.seen {
		f.log.Info("the outbox's database was restarted or restored, so rows wait", "time", settlingTime)
		f.opensAt, f.isFlushed = time.Now().Add(settlingTime), false
	}
	f.seen = o
	return !time.Now().Before(f.opensAt)
}

// flush passes a probe through the ledger's log, behind any batch that has yet to commit.
func (f *fence) flush(ctx context.Context, client *muniment.Client) error {
	if f.isFlushed {
		return nil
	}
	expired := relayed.WithRequestID(window(0).requestID([16]byte{})).(muniment.SubmitOption)
	if _, err := client.Submit(ctx, probe(), expired); !errors.Is(err, muniment.ErrExpired) {
		return fmt.Errorf("outbox: wait for earlier writes: %w", err)
	}
	f.isFlushed = true
	return nil
}
