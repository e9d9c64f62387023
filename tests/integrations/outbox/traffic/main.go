// Command traffic writes the records of `cargo xtask bench store`, which is in benches/large. Each city has a context,
// from city-0 on. DAY counts from 1970.
//
//	traffic CONTEXTS CITIES DAY grants                              prints the leaf of the first grant
//	traffic CONTEXTS CITIES DAY exchanges COUNT FIRST_GRANT SILENT  the first SILENT cities report nothing
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"time"

	"muniment.example/muniment"
)

const (
	patience  = 5 * time.Minute
	batchSize = 1024
	// In one turn, each city reports both its sides in about one batch.
	turnExchangesPerCity = 480
)

func main() {
	// The heap is small, so frequent collections would take processor time from the member.
	debug.SetGCPercent(800)

	clients := make([]*muniment.Client, argument(2))
	for city := range clients {
		clients[city] = must(muniment.Open(os.Args[1], fmt.Sprint("city-", city), muniment.WithTimeout(patience)))
		defer clients[city].Close()
	}
	today := day{cities: len(clients), start: time.Unix(0, 0).UTC().AddDate(0, 0, argument(3))}

	switch command := os.Args[4]; command {
	case "grants":
		fmt.Println(writeGrants(clients, today))
	case "exchanges":
		today.exchanges = argument(5)
		today.firstGrant = argument(6)
		writeExchanges(clients, today, argument(7))
	default:
		log.Fatalf("%s is no command", command)
	}
}

// writeGrants returns the first of their leaves, which are in the order of the pairs.
func writeGrants(clients []*muniment.Client, today day) uint64 {
	for city, client := range clients {
		submit(client, today.catalogue(city))
	}

	var results []muniment.Result
	for city, client := range clients {
		results = append(results, submit(client, today.grants(city))...)
	}
	return results[0].Leaf
}

func writeExchanges(clients []*muniment.Client, today day, silent int) {
	turn := turnExchangesPerCity * len(clients)

	for first := 0; first < today.exchanges; first += turn {
		reports := make([][]muniment.Record, len(clients))
		for serial := first; serial < min(first+turn, today.exchanges); serial++ {
			today.addExchange(serial, reports)
		}

		var group sync.WaitGroup
		for city := silent; city < len(clients); city++ {
			group.Go(func() {
				results := submit(clients[city], reports[city])
				submit(clients[city], corrections(reports[city], results))
			})
		}
		group.Wait()
	}
}

func submit(client *muniment.Client, records []muniment.Record) (results []muniment.Result) {
	for batch := range slices.Chunk(records, batchSize) {
		results = append(results, must(client.SubmitBatch(context.Background(), batch, muniment.CommitOnly()))...)
	}
	return results
}

func argument(position int) int { return must(strconv.Atoi(os.Args[position])) }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
