// A program written against the Go library of 6a6bd52b. Never edit it: it must build and pass with every later
// library. It uses what that release and the one before added.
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
	"strconv"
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
	_ = muniment.Config{ShortReceipts: true, TrustedMember: "hefei.example"}
	_ = []error{muniment.ErrPruned, muniment.ErrPermitLost, muniment.ErrNoOwnNode, muniment.ErrNoTrustedMember}
	_ = []muniment.LicenceStatus{
		muniment.LicenceStatusCannotTell, muniment.LicenceStatusNotYetValid, muniment.LicenceStatusExpired,
	}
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
	client := must(muniment.Open(contexts, "hefei", muniment.WithTimeout(timeout), muniment.WithShortReceipts(true)))
	require(must(client.Checkpoint(ctx)).Size >= must(strconv.ParseUint(os.Args[2], 10, 64)), "the old records")

	trust := must(verify.LoadTrust("updated.json"))
	require(trust.FileEpoch() > 0, "the trust file has the handovers")
	judged, isKnown := must(trust.VerifyReceipt(must(os.ReadFile("short.receipt")))).Judged()
	require(isKnown && judged.Has(verify.A01), "the flags that rules version 6 judged")

	grant := serve(client)
	refuse(client)
	checkLicences(client)
	permit(client)
	permitLicences(client)
	grantOnCondition(client, grant)
	useFake(grant)

	relay(client, "postgresql", outbox.PostgreSQL, must(sql.Open("postgres", os.Args[3])))
	relay(client, "mysql", outbox.MySQL, must(sql.Open("mysql", os.Args[4])))
	require(client.Close() == nil, "the client closes")
}

func access(exchange, dataSet, purpose string) muniment.Record {
	return muniment.Record{Actor: muniment.Actor{System: "system:go"}, Body: muniment.AccessExecuted{
		Side: muniment.SideProvider, Exchange: exchange, Provider: "bureau:hefei", Consumer: "bureau:bozhou",
		DataSet: dataSet, Purpose: purpose, Items: []string{"date"}, Rows: 1,
	}}
}

// serve finds the grant, checks and records, and returns the grant's leaf.
func serve(ledger muniment.SharingClient) uint64 {
	var found muniment.FoundAuthorisation = must(ledger.FindAuthorisation(ctx, access("go", "dataset:births", "benefits")))
	require(found.Covered() && found.Unconfirmed == nil, "the approval is found")

	var checked muniment.CheckedAccess = must(muniment.CheckAndDate(ctx, ledger, found.Record))
	require(checked.Flags == 0 && !checked.PurposeMissing, "it covers the access")
	require(must(ledger.Submit(ctx, checked.Record)).Flags == 0, "the dated record gets no flag")
	return *found.Closest
}

func refuse(client *muniment.Client) {
	other := must(client.FindAuthorisation(ctx, access("go-other", "dataset:births", "marketing")))
	require(!other.Covered() && other.Closest != nil && other.Flags.Has(verify.A08), "the closest grant is found")

	unstated := must(client.FindAuthorisation(ctx, access("go-unstated", "dataset:births", "")))
	require(must(muniment.CheckAndDate(ctx, client, unstated.Record)).PurposeMissing, "a missing purpose is noticed")
}

func licenceUse(number string) muniment.Record {
	return muniment.Record{Actor: muniment.Actor{System: "system:go"}, Body: muniment.LicenceUsed{
		Licence: "licence:" + number, Issuer: "bureau:hefei", Relying: "bureau:hefei", Mode: muniment.LicenceUseShown,
	}}
}

func checkLicences(client *muniment.Client) {
	var valid muniment.LicenceCheck = must(muniment.CheckLicence(ctx, client, licenceUse("joint"), muniment.RecordUse()))
	require(valid.Allowed() && valid.Status == muniment.LicenceStatusValid, "a valid licence is allowed")
	require(len(valid.Recorded.Receipt.Text) > 0 && !valid.JudgedAt.IsZero(), "its use has a receipt")

	guarded := must(muniment.CheckLicence(ctx, client, licenceUse("guarded"), muniment.RecordUse()))
	require(guarded.ConsentMissing() && guarded.Recorded == nil, "nothing is recorded without consent")

	for number, status := range map[string]muniment.LicenceStatus{
		"suspended": muniment.LicenceStatusSuspended,
		"closed":    muniment.LicenceStatusRevoked,
		"forged":    muniment.LicenceStatusUnknown,
	} {
		checked := must(muniment.CheckLicence(ctx, client, licenceUse(number)))
		require(checked.Status == status && !checked.Allowed(), "the status "+status.String())
		require(checked.Record != nil && checked.Recorded == nil, "the check is dated, but not written")
	}
}

// permit gets a permit that it does not use, and is denied another.
func permit(ledger muniment.PermitClient) {
	var permitted *muniment.Permit = must(ledger.Permit(ctx, access("go-permitted", "dataset:births", "benefits")))
	require(permitted.Result.Flags == 0, "a permit has no flag")
	require(permitted.NotServed(ctx, "nothing was sent") == nil, "it is corrected")

	_, err := ledger.Permit(ctx, access("go-denied", "dataset:births", "marketing"))
	denied, isDenied := errors.AsType[*muniment.DeniedError](err)
	require(isDenied && denied.Flags.Has(verify.A08) && denied.Attempt != nil, "another purpose is denied")
}

func permitLicences(client *muniment.Client) {
	must(client.Permit(ctx, licenceUse("joint"), muniment.CommitOnly()))

	_, err := client.Permit(ctx, licenceUse("closed"))
	denied, isDenied := errors.AsType[*muniment.DeniedError](err)
	require(isDenied && *denied.LicenceStatus == muniment.LicenceStatusRevoked, "a revoked licence is denied")

	_, err = client.Permit(ctx, licenceUse("guarded"))
	denied, isDenied = errors.AsType[*muniment.DeniedError](err)
	require(isDenied && denied.ConsentMissing && denied.Attempt == nil, "so is a use without consent")
}

// grantOnCondition gives a grant to the grantee of the stored approval, which is at that leaf.
func grantOnCondition(client *muniment.Client, approval uint64) {
	grant := muniment.Record{Actor: muniment.Actor{System: "system:go"}, Body: muniment.AuthorisationGranted{
		Grantor: "bureau:hefei", Grantee: "bureau:bozhou", DataSets: []string{"dataset:marriages"},
		Valid: muniment.Period{From: time.Now()},
	}}

	_, err := client.Submit(ctx, grant, muniment.IfUnchangedSince(approval))
	require(errors.Is(err, muniment.ErrConditionFailed), "the stored grants count as changes")

	size := must(client.TreeSize(ctx))
	require(must(client.Submit(ctx, grant, muniment.IfUnchangedSince(size))).Leaf >= size, "nothing has changed since")
}

func useFake(grant uint64) {
	fake := &munimenttest.Fake{
		Authorisation: func(muniment.Record) *uint64 { return &grant },
		LicenceStatus: func(muniment.LicenceUsed) muniment.LicenceStatus { return muniment.LicenceStatusValid },
	}
	require(serve(fake) == grant, "the fake finds the chosen grant")
	require(must(muniment.CheckLicence(ctx, fake, licenceUse("any"))).Allowed(), "it gives the chosen status")

	fake.Judge = func(record muniment.Record) (verify.Flags, error) {
		if body, isAccess := record.Body.(muniment.AccessExecuted); isAccess && body.Purpose == "marketing" {
			return verify.FlagsOf(verify.A08), nil
		}
		return 0, nil
	}
	permit(fake)
}

// relay adds a record that a check has dated, and sends all rows.
func relay(client *muniment.Client, dialect string, table *outbox.Table, db *sql.DB) {
	checked := must(muniment.CheckAndDate(ctx, client, access(dialect+"-added", "dataset:outbox-"+dialect, "care")))
	tx := must(db.BeginTx(ctx, nil))
	must(table.Add(ctx, outbox.Tx(tx), checked.Record))
	require(tx.Commit() == nil, "a row is added")

	var monitor outbox.Monitor
	running, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	go func() {
		defer stop()
		for monitor.Health().Sent < unsent && running.Err() == nil {
			time.Sleep(20 * time.Millisecond)
		}
	}()

	relay := outbox.Relay{DB: db, Table: table, Config: must(muniment.LoadContext(contexts, "hefei")), Monitor: &monitor}
	require(relay.Run(running) == nil, "the relay ends without an error")
	require(errors.Is(running.Err(), context.Canceled), "it sends the rows")
}
