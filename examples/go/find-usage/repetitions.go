package main

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"muniment.example/muniment"
)

// sidesApartMax is how far the two sides' clocks may differ for one exchange.
const sidesApartMax = time.Hour

// withoutRepetitions keeps one entry for each event, in the order of their leaves.
func withoutRepetitions(entries []muniment.Entry) []muniment.Entry {
	slices.SortFunc(entries, func(a, b muniment.Entry) int { return cmp.Compare(a.Leaf, b.Leaf) })
	entries = slices.CompactFunc(entries, func(a, b muniment.Entry) bool { return a.Leaf == b.Leaf })
	byExchange := map[string][]muniment.Entry{}
	for _, entry := range entries {
		if access, ok := entry.Record.Body.(muniment.AccessExecuted); ok {
			byExchange[access.Exchange] = append(byExchange[access.Exchange], entry)
		}
	}
	return slices.DeleteFunc(entries, func(entry muniment.Entry) bool {
		access, ok := entry.Record.Body.(muniment.AccessExecuted)
		return ok && slices.ContainsFunc(byExchange[access.Exchange], func(other muniment.Entry) bool {
			return repeats(entry, other)
		})
	})
}

// repeats reports whether an access adds nothing to another report of its exchange: it is a later copy, or the
// consumer's side of what the bureau also reported as provider.
//
// Copies have flag S04, but that alone is not enough. The ledger forgets old reports, and the first report may
// be confidential.
func repeats(entry, other muniment.Entry) bool {
	a, b := entry.Record.Body.(muniment.AccessExecuted), other.Record.Body.(muniment.AccessExecuted)
	apart := entry.Record.OccurredAt.Sub(other.Record.OccurredAt).Abs()
	if a.Side == b.Side {
		return other.Leaf < entry.Leaf && apart == 0 && reflect.DeepEqual(a, b)
	}
	return a.Side == muniment.SideConsumer && apart <= sidesApartMax && a.Provider == b.Provider &&
		a.Consumer == b.Consumer && a.DataSet == b.DataSet && a.Purpose == b.Purpose && a.Outcome == b.Outcome
}
