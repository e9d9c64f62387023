package outbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/relayed"
)

const (
	pollInterval  = 200 * time.Millisecond
	retryInterval = 2 * time.Second
)

var errNoTable = errors.New("outbox: the relay has no Table: set it to MySQL or PostgreSQL, " +
	"and move the rows of a numbered outbox with migrate-numbered.sql")

// A Relay sends the rows of an outbox to the ledger. Any number may run at once, in Go or in Java.
type Relay struct {
	// DB finds the outbox in its default database or through its search path.
	DB *sql.DB
	// Config and Options are for the relay's own client. Their stream key is not used.
	Config  muniment.Config
	Options []muniment.Option
	// Log gets failures and rows that are set aside. The default is [slog.Default].
	Log *slog.Logger
	// Table is [MySQL] or [PostgreSQL]. It is required.
	Table *Table
	// Monitor is optional, and is told how the relay is doing.
	Monitor *Monitor
	// OnSent is optional, and gets each row that this relay has sent. [muniment.Client.Receipt] takes the leaf. The
	// relay waits for the call. A crash can skip a row, and several relays can report the same one.
	OnSent func(rowID int64, leaf uint64)
}

// Run sends rows until ctx ends, and then returns nil. It returns an error only if it has no Table, or cannot create
// a client. It logs failures of the database and of the ledger, and tries again.
func (r Relay) Run(ctx context.Context) error {
	if r.Table == nil {
		return errNoTable
	}

	r.Log = cmp.Or(r.Log, slog.Default())
	client, err := r.newClient()
	if err != nil {
		return err
	}
	defer client.Close()

	ledgerID := client.Trust().LedgerID()
	submitter := fmt.Sprintf("bureau %d of ledger %x", r.Config.Bureau, ledgerID[:])
	s := sender{relay: r, queue: queue{r.DB, r.Table, submitter}, client: client, ledger: relayed.Adopt(client)}
	r.repeat(ctx, s.step)
	return nil
}

func (r Relay) newClient() (*muniment.Client, error) {
	if r.Config.Bureau == 0 {
		return nil, errors.New("outbox: the client has no bureau: set it in the context or in Config.Bureau")
	}
	return muniment.New(r.Config, r.Options...)
}

// repeat runs steps until ctx ends. It pauses after an idle poll or an error.
func (r Relay) repeat(ctx context.Context, step func(context.Context) (didWork bool, err error)) {
	for {
		didWork, err := step(ctx)
		if ctx.Err() != nil {
			return
		}
		r.Monitor.stepped(err)
		interval := pollInterval
		if err != nil {
			r.Log.Warn("the outbox relay failed, and will try again", "error", err)
			interval = retryInterval
		} else if didWork {
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
	}
}

func (r Relay) reportSent(rowID int64, leaf uint64) {
	r.Monitor.change(func(h *Health) { h.Sent++ })
	if r.OnSent != nil {
		r.OnSent(rowID, leaf)
	}
}

func (r Relay) reportSetAside(rowID int64, reason error) {
	r.Monitor.change(func(h *Health) { h.SetAside++ })
	r.Log.Error("the ledger refused a row of the outbox, which is set aside", "id", rowID, "reason", reason)
}

// Orphans lists the leaves of records whose rows are gone, because a restore lost them or because they were deleted.
// It considers the bureau's records that were accepted at or after since, have this Actor.System, and have no stream.
// With a department's certificate, it considers only those that the department may read. The relay need not be running.
func (r Relay) Orphans(ctx context.Context, since time.Time, system string) (leaves []uint64, err error) {
	if r.Table == nil {
		return nil, errNoTable
	}
	client, err := r.newClient()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	err = relayed.Adopt(client).List(ctx, since, func(page []relayed.Listed) error {
		page = slices.DeleteFunc(page, func(l relayed.Listed) bool { return l.System != system || l.Stream != "" })
		orphans, err := queue{db: r.DB, table: r.Table}.withoutRows(ctx, page)
		leaves = append(leaves, orphans...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return leaves, nil
}
