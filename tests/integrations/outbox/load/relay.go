package main

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	_ "github.com/lib/pq"

	"muniment.example/muniment"
	"muniment.example/muniment/outbox"
)

// timeRelay runs from a relay's start until it has sent a backlog.
func timeRelay(ctx context.Context, config muniment.Config, rows uint64, database string) {
	db := must(sql.Open("postgres", database))
	defer db.Close()
	createBacklog(ctx, db, rows)

	ctx, stop := context.WithTimeout(ctx, patience)
	defer stop()

	var sent atomic.Uint64
	relay := outbox.Relay{DB: db, Table: outbox.PostgreSQL, Config: config}
	relay.OnSent = func(int64, uint64) {
		if sent.Add(1) == rows {
			stop()
		}
	}

	began := time.Now()
	check(relay.Run(ctx))
	if sent.Load() < rows {
		log.Fatalf("the relay sent only %d of %d rows in %v", sent.Load(), rows, patience)
	}
	fmt.Println(time.Since(began).Seconds())
}

// createBacklog starts with a new table, so that the database does the same work in each round.
func createBacklog(ctx context.Context, db *sql.DB, rows uint64) {
	must(db.ExecContext(ctx, "DROP TABLE IF EXISTS muniment_outbox_rows"))
	must(db.ExecContext(ctx, outbox.PostgreSQL.Schema))

	tx := must(db.BeginTx(ctx, nil))
	for range rows {
		must(outbox.PostgreSQL.Add(ctx, tx, record(access(commonGrant()))))
	}
	check(tx.Commit())

	must(db.ExecContext(ctx, "ANALYZE muniment_outbox_rows"))
}
