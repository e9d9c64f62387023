package main

import (
	"context"
	"log"
	"sync"

	"muniment.example/muniment"
)

const (
	fillers      = 4
	batchSize    = 1024
	rareAccesses = 100
)

// fill continues where an earlier run ended. Its last record is flagged, for the commands that read flags.
func fill(ctx context.Context, client *muniment.Client, accesses uint64) {
	if size(ctx, client) == firstDecisionLeaf {
		must(client.SubmitBatch(ctx, decisions()))
	}

	batches := make(chan []muniment.Record)
	var group sync.WaitGroup
	for range fillers {
		group.Go(func() {
			for batch := range batches {
				submitUnflagged(ctx, client, batch)
			}
		})
	}

	for first := size(ctx, client) - firstAccessLeaf; first < accesses; first += batchSize {
		batches <- batchAt(first, accesses)
	}
	close(batches)
	group.Wait()

	misuse := access(0)
	misuse.Consumer = "org:stranger"
	must(client.Submit(ctx, record(misuse)))
}

// batchAt spreads the accesses of the rare grant evenly among all.
func batchAt(first, accesses uint64) []muniment.Record {
	rareDistance := max(accesses/rareAccesses, 1)

	batch := make([]muniment.Record, 0, batchSize)
	for serial := first; serial < min(first+batchSize, accesses); serial++ {
		grant := commonGrant()
		if serial%rareDistance == 0 {
			grant = rareGrant
		}
		batch = append(batch, record(access(grant)))
	}
	return batch
}

func submitUnflagged(ctx context.Context, client *muniment.Client, batch []muniment.Record) {
	for _, result := range must(client.SubmitBatch(ctx, batch, muniment.CommitOnly())) {
		if result.Flags != 0 {
			log.Fatalf("leaf %d is flagged %v", result.Leaf, result.Flags)
		}
	}
}
