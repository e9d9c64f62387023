// Command driver is a service or a relay for the outbox's tests. Driver.java is the same in Java.
//
//	driver relay DATABASE CONTEXTS CONTEXT
//	driver service DATABASE
//
// Both print "ready", and end with their standard input. The service reads lines "NAME commit", "NAME rollback" and
// "NAME RECORD", where NAME is a transaction's and RECORD is in Base64. It answers each with a line. The relay
// answers the line "failing" with whether its latest round failed.
//
// OUTBOX_TABLE is "mysql" or "postgresql".
package main

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/base64"
	"fmt"
	"log"
	"os"
	"strings"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/lib/pq"
	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/outbox"
)

var table = map[string]*outbox.Table{"mysql": outbox.MySQL, "postgresql": outbox.PostgreSQL}[os.Getenv("OUTBOX_TABLE")]

var monitor outbox.Monitor

func main() {
	driverName := "postgres"
	if table == outbox.MySQL {
		driverName = "mysql"
	}
	db := must(sql.Open(driverName, os.Args[2]))
	fmt.Println("ready")
	if os.Args[1] == "service" {
		serve(context.Background(), db)
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			fmt.Println(monitor.Health().LastError != nil)
		}
		stop()
	}()
	check(runRelay(ctx, db, os.Args[3], os.Args[4]))
}

func runRelay(ctx context.Context, db *sql.DB, contextsFile, name string) error {
	config, err := muniment.LoadContext(contextsFile, name)
	if err != nil {
		return err
	}
	relay := outbox.Relay{DB: db, Table: table, Config: config}
	relay.Monitor = &monitor
	return relay.Run(ctx)
}

func serve(ctx context.Context, db *sql.DB) {
	open := map[string]*sql.Tx{}
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		name, command, _ := strings.Cut(lines.Text(), " ")
		if open[name] == nil {
			open[name] = must(db.BeginTx(ctx, nil))
		}
		tx := open[name]
		switch command {
		case "commit":
			check(tx.Commit())
			delete(open, name)
		case "rollback":
			check(tx.Rollback())
			delete(open, name)
		default:
			var message munimentv1.Record
			check(proto.Unmarshal(must(base64.StdEncoding.DecodeString(command)), &message))
			record := must(muniment.RecordFromMessage(&message))
			command = fmt.Sprint(must(add(ctx, tx, record)))
		}
		fmt.Println(command)
	}
}

func add(ctx context.Context, tx *sql.Tx, record muniment.Record) (int64, error) {
	rowID, err := table.Add(ctx, tx, record)
	return rowID, err
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
