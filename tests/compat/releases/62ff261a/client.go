// A program written against the Go library of 62ff261a. Never edit it: it must build and pass with every later
// library. It uses what that release added.
//
// `client DIR RECORDS POSTGRESQL MYSQL` calls the ledger of this release's fixture, which is unpacked in DIR and has
// that many records. It adds a row to the stored outbox in each of the two databases, and relays all rows.
package main

import (
	"context"
	"database/sql"
	"errors"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/lib/pq"

	"muniment.example/muniment"
	"muniment.example/muniment/munimenttest"
	"muniment.example/muniment/outbox"
	"muniment.example/muniment/verify"
)

const (
	contexts = "ledger/moved.toml"
	timeout  = 90 * time.Second
	// Three stored rows wait, and this program adds one.
	unsent = 4
)

var ctx = context.Background()

// These must still compile.
var (
	_ error               = muniment.ErrNoOwnNode
	_ munimenttest.Option = munimenttest.WithAuditor()
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func require(condition bool, what string) {
	if !condition {
		log.Panic("expected: ", what)
	}
}

func main() {
	require(len(os.Args) == 5 && os.Chdir(os.Args[1]) == nil, "the arguments DIR RECORDS POSTGRESQL MYSQL")
	client := must(muniment.Open(contexts, "hefei", muniment.WithTimeout(timeout), muniment.WithCloseTimeout(timeout)))
	require(must(client.Checkpoint(ctx)).Size >= must(strconv.ParseUint(os.Args[2], 10, 64)), "the old records")

	trust := must(verify.LoadTrust("ledger/trust.json")).Caching()
	judged, isKnown := must(trust.VerifyReceipt(must(os.ReadFile("last.receipt")))).Judged()
	require(isKnown && judged.Has(verify.A01), "the flags that rules version 4 judged")

	validate()
	findPerson(client)
	serve(client)
	serve(&munimenttest.Fake{Judge: func(muniment.Record) (verify.Flags, error) { return judged, nil }})
	failOnPurpose()
	relay("postgresql", outbox.PostgreSQL, must(sql.Open("postgres", os.Args[3])))
	relay("mysql", outbox.MySQL, must(sql.Open("mysql", os.Args[4])))
}

// access returns a record whose system and data set are named after its source.
func access(source, name string) muniment.Record {
	return muniment.Record{Actor: muniment.Actor{System: "system:" + source}, Body: muniment.AccessExecuted{
		Side: muniment.SideProvider, Exchange: source + "-" + name, Provider: "bureau:hefei", Consumer: "bureau:bozhou",
		DataSet: "dataset:outbox-" + source,
	}}
}

func validate() {
	require(access("go", "valid").Validate() == nil, "a valid record passes")

	var refused *muniment.RefusedError
	require(errors.As(access("go", "11010519491231002X").Validate(), &refused), "a resident number is refused")
	require(refused.Reason == muniment.ErrPersonalData, "the member's reason")
}

func findPerson(client *muniment.Client) {
	tags := must(must(client.TagKeys("replaced-keys")).TagsIn("cn-id:11010519491231002X", 2025))
	require(len(tags) == 2, "the year has two keys")

	found := 0
	question := muniment.Question{Submitters: []uint32{1}, SubjectTags: tags}
	for entry, err := range must(client.Query(ctx, question)).Entries(ctx) {
		must(entry, err)
		found++
	}
	require(found == 2, "each key finds its stored record")
}

// serve makes a service's calls, and closes the client.
func serve(ledger muniment.LedgerClient) {
	require(must(ledger.CheckAccess(ctx, access("go", "checked"))).Flags.Has(verify.A01), "the check's verdict")

	leaf := must(ledger.Submit(ctx, access("go", "single"))).Leaf
	require(must(ledger.Get(ctx, leaf)).Record.Actor.System == "system:go", "the record is read")
	require(must(ledger.Receipt(ctx, leaf)) != nil, "it has a receipt")

	require(muniment.IsCommitOnly(muniment.CommitOnly()) && !muniment.IsCommitOnly(), "the option is recognised")
	batch := []muniment.Record{access("go", "a"), access("go", "b")}
	require(len(must(ledger.SubmitBatch(ctx, batch, muniment.CommitOnly()))) == 2, "a batch is written")
	for result, err := range ledger.SubmitStream(ctx, slices.Values([]muniment.Record{access("go", "streamed")})) {
		require(must(result, err).Leaf > leaf, "a stream is written")
	}
	require(ledger.Close() == nil, "the client closes")
}

func failOnPurpose() {
	var fake munimenttest.Fake
	var ledger muniment.LedgerClient = &fake

	fake.FailNext(os.ErrDeadlineExceeded)
	_, err := ledger.Submit(ctx, access("go", "failed"))
	require(errors.Is(err, os.ErrDeadlineExceeded), "the chosen failure")

	var unknown *muniment.UnknownOutcomeError
	fake.LoseNextResponse()
	_, err = ledger.Submit(ctx, access("go", "lost"))
	require(errors.As(err, &unknown) && len(must(ledger.Resume(ctx, unknown))) == 1, "a lost write is resumed")

	var noReceipt *muniment.NoReceiptError
	fake.WithholdNextReceipt()
	_, err = ledger.Submit(ctx, access("go", "withheld"))
	require(errors.As(err, &noReceipt), "the receipt is withheld")
	require(len(fake.Records()) == 2, "the last two writes are appended once")
}

func relay(dialect string, table *outbox.Table, db *sql.DB) {
	require(strings.Contains(table.Schema, "muniment_outbox_rows"), "the library has the schema")
	tx := must(db.BeginTx(ctx, nil))
	added := must(table.Add(ctx, outbox.Tx(tx), access(dialect, "added")))
	require(tx.Commit() == nil, "a row is added")

	var monitor outbox.Monitor
	var addedLeaf atomic.Uint64
	relay := outbox.Relay{DB: db, Table: table, Config: must(muniment.LoadContext(contexts, "hefei")), Monitor: &monitor}
	relay.OnSent = func(rowID int64, leaf uint64) {
		if rowID == added {
			addedLeaf.Store(leaf)
		}
	}
	var backlog outbox.Backlog = must(relay.Backlog(ctx))
	require(backlog.Waiting == unsent && backlog.SetAside == 1 && backlog.OldestWaiting > 0, "the stored backlog")

	running, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	go func() {
		defer stop()
		for !isFinished(monitor.Health()) {
			time.Sleep(20 * time.Millisecond)
		}
	}()
	require(relay.Run(running) == nil, "the relay ends without an error")
	require(errors.Is(running.Err(), context.Canceled) && addedLeaf.Load() > 0, "it sends and reports the rows")

	since := time.Now().Add(-time.Hour)
	require(len(must(relay.Orphans(ctx, since, "system:"+dialect))) == 0, "a record with a row is no orphan")
	require(len(must(relay.Orphans(ctx, since, "system:go"))) > 0, "a record without a row is one")
}

func isFinished(health outbox.Health) bool {
	hasSucceeded := health.LastError == nil && !health.LastSuccess.IsZero()
	return hasSucceeded && health.Sent == unsent && health.SetAside == 0
}
