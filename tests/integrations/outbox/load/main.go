// Command load is the Go library's part of `cargo xtask bench large`, which is in benches/large. It is in this module
// for the database driver.
//
//	load CONTEXTS fill ACCESSES        writes what the ledger lacks of so many accesses
//	load CONTEXTS read CALLS           prints the seconds of each receipt and query, as JSON
//	load CONTEXTS relay ROWS DATABASE  prints the seconds in which a relay sends so many rows
package main

import (
	"context"
	"log"
	"os"
	"runtime/debug"
	"strconv"
	"time"

	"muniment.example/muniment"
)

const patience = 5 * time.Minute

func main() {
	// The heap is small, so frequent collections would take processor time from the members.
	debug.SetGCPercent(800)

	ctx := context.Background()
	count := must(strconv.ParseUint(os.Args[3], 10, 64))
	config := must(muniment.LoadContext(os.Args[1], "hefei"))
	client := must(muniment.New(config, muniment.WithTimeout(patience)))
	defer client.Close()

	switch command := os.Args[2]; command {
	case "fill":
		fill(ctx, client, count)
	case "read":
		timeReads(ctx, client, count)
	case "relay":
		timeRelay(ctx, config, count, os.Args[4])
	default:
		log.Fatalf("%s is no command", command)
	}
}

func size(ctx context.Context, client *muniment.Client) uint64 {
	return must(client.Checkpoint(ctx)).Size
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
