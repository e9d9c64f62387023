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
	// settlingTime adds the 30 seconds for which a member keeps a silent connection, and the 10 for which it tries
	// to deliver a write.
	settlingTime = writeTimeout + 40*time.Second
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

// note takes the tables' present origin.
func (f *fence) note(o origin) {
	isMoved := o.database != f.seen.database
	if f.seen.database == "" {
		isMoved = !o.isChecked && !o.isNew
	}
	if isMoved || o.isRestored && !f.isSame(o) {
		f.log.Info("the outbox's database may have been restored, so rows wait", "time", settlingTime)
		f.opensAt, f.isFlushed = time.Now().Add(settlingTime), false
	}
	f.seen = o
}

func (f *fence) isSame(o origin) bool {
	return o.database == f.seen.database && o.incarnation == f.seen.incarnation
}

// isOpen reports whether the tables may be compared with the ledger.
func (f *fence) isOpen() bool { return !time.Now().Before(f.opensAt) }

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
