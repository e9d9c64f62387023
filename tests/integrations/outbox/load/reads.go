package main

import (
	"context"
	"encoding/json"
	"log"
	"math/rand/v2"
	"os"
	"time"

	"muniment.example/muniment"
)

// timeReads makes one call at a time, for accesses from all over the ledger. Each time includes verification.
func timeReads(ctx context.Context, client *muniment.Client, calls uint64) {
	seconds := map[string][]float64{}
	timed := func(name string, call func()) {
		began := time.Now()
		call()
		seconds[name] = append(seconds[name], time.Since(began).Seconds())
	}

	accesses := size(ctx, client) - firstAccessLeaf
	byDataSet := muniment.Question{DataSets: grants[rareGrant].DataSets}
	for range calls {
		leaf := firstAccessLeaf + rand.Uint64N(accesses)
		timed("Receipt", func() { must(client.Receipt(ctx, leaf)) })

		entry := must(client.Get(ctx, leaf))
		timed("Record by digest", func() { must(client.GetByDigest(ctx, entry.Digest)) })

		byExchange := muniment.Question{Exchanges: []string{entry.Record.Body.(muniment.AccessExecuted).Exchange}}
		timed("Query by exchange", func() { query(ctx, client, byExchange) })
		timed("Query by data set", func() { query(ctx, client, byDataSet) })
	}

	check(json.NewEncoder(os.Stdout).Encode(seconds))
}

// query asks among the bureau's own records, which it may always do.
func query(ctx context.Context, client *muniment.Client, question muniment.Question) {
	question.Submitters = []uint32{1}

	matches := 0
	for _, err := range must(client.Query(ctx, question)).Entries(ctx) {
		check(err)
		matches++
	}

	if matches == 0 {
		log.Fatalf("no record matches %+v", question)
	}
}
