package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// valuesMax is the most values that one condition of a question may have.
const valuesMax = 64

// A ledger searches one bureau's own records. Any bureau can copy a tag into a record of its own, so the
// records of others say nothing about the person.
type ledger struct {
	client *muniment.Client
	bureau uint32
	proven bool
}

// usages returns the uses of a person's data, newest first. It takes the tags of all years, whatever the
// period: a list or a disclosure may be recorded years after its access.
func (l ledger) usages(ctx context.Context, tags [][]byte) ([]usage, error) {
	tagged, err := l.tagged(ctx, tags)
	if err != nil {
		return nil, err
	}
	listed, err := l.listedAccesses(ctx, tagged)
	if err != nil {
		return nil, err
	}
	licenceUses, err := l.licenceUses(ctx, tagged)
	if err != nil {
		return nil, err
	}
	corrected, err := l.corrected(ctx)
	if err != nil {
		return nil, err
	}

	uses := withoutRepetitions(slices.Concat(tagged, listed, licenceUses))
	slices.SortFunc(uses, func(a, b muniment.Entry) int {
		return cmp.Or(b.Record.OccurredAt.Compare(a.Record.OccurredAt), cmp.Compare(b.Leaf, a.Leaf))
	})
	var usages []usage
	for _, entry := range uses {
		if u, isUse := usageOf(entry.Record, corrected[entry.Leaf]); isUse {
			usages = append(usages, u)
		}
	}
	return usages, nil
}

// tagged returns the records that have one of the tags.
func (l ledger) tagged(ctx context.Context, tags [][]byte) ([]muniment.Entry, error) {
	var found []muniment.Entry
	for some := range slices.Chunk(tags, valuesMax) {
		for _, question := range []muniment.Question{{SubjectTags: some}, {HolderTags: some}} {
			entries, err := l.askWithDisclosed(ctx, question)
			if err != nil {
				return nil, err
			}
			found = append(found, entries...)
		}
	}
	return found, nil
}

// listedAccesses returns the accesses that the subjects_listed records belong to.
func (l ledger) listedAccesses(ctx context.Context, tagged []muniment.Entry) ([]muniment.Entry, error) {
	byExchange := map[string][]*muniment.Record{}
	for _, entry := range tagged {
		if list, ok := generated[*munimentv1.SubjectsListed](entry.Record); ok {
			byExchange[list.Exchange] = append(byExchange[list.Exchange], entry.Record)
		}
	}
	var accesses []muniment.Entry
	for some := range slices.Chunk(slices.Sorted(maps.Keys(byExchange)), valuesMax) {
		entries, err := l.ask(ctx, muniment.Question{Exchanges: some, Kinds: []muniment.Kind{muniment.KindAccessExecuted}})
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			access := entry.Record.Body.(muniment.AccessExecuted)
			isItsList := func(record *muniment.Record) bool {
				list, _ := generated[*munimentv1.SubjectsListed](record)
				// An exchange ID also finds confidential accesses. An open list does not disclose them.
				return list.Side == access.Side && bytes.Equal(list.SubjectSet, access.SubjectSet) &&
					(!isConfidential(entry.Record) || isConfidential(record))
			}
			if slices.ContainsFunc(byExchange[access.Exchange], isItsList) {
				accesses = append(accesses, entry)
			}
		}
	}
	return accesses, nil
}

// licenceUses returns the uses that name no holder, of the licences that were issued to the person.
func (l ledger) licenceUses(ctx context.Context, tagged []muniment.Entry) ([]muniment.Entry, error) {
	issuers := map[string][]string{}
	for _, entry := range tagged {
		if issued, ok := entry.Record.Body.(muniment.LicenceIssued); ok {
			issuers[issued.Licence] = append(issuers[issued.Licence], issued.Issuer)
		}
	}
	kinds := []muniment.Kind{muniment.KindLicenceUsed, munimentv1.Kind_KIND_DISCLOSED}
	var uses []muniment.Entry
	for some := range slices.Chunk(slices.Sorted(maps.Keys(issuers)), valuesMax) {
		entries, err := l.askWithDisclosed(ctx, muniment.Question{Licences: some, Kinds: kinds})
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			used, _ := entry.Record.Body.(muniment.LicenceUsed)
			if len(used.HolderTag) == 0 && slices.Contains(issuers[used.Licence], used.Issuer) {
				uses = append(uses, entry)
			}
		}
	}
	return uses, nil
}

// corrected returns the leaves that the bureau has openly corrected.
func (l ledger) corrected(ctx context.Context) (map[uint64]bool, error) {
	entries, err := l.ask(ctx, muniment.Question{Kinds: []muniment.Kind{munimentv1.Kind_KIND_CORRECTED}})
	leaves := map[uint64]bool{}
	for _, entry := range entries {
		correction, _ := generated[*munimentv1.Corrected](entry.Record)
		if target := correction.GetTarget().GetIndex(); target < entry.Leaf && !isConfidential(entry.Record) {
			leaves[target] = true
		}
	}
	return leaves, err
}

// check asks a question that has few matches, to see whether the ledger answers.
func (l ledger) check(ctx context.Context) error {
	_, err := l.ask(ctx, muniment.Question{Kinds: []muniment.Kind{munimentv1.Kind_KIND_SUBJECT_KEY_DESTROYED}})
	return err
}

// askWithDisclosed replaces each disclosure by the record that it discloses. No other confidential record
// matches a tag or a licence.
func (l ledger) askWithDisclosed(ctx context.Context, question muniment.Question) ([]muniment.Entry, error) {
	found, err := l.ask(ctx, question)
	if err != nil {
		return nil, err
	}
	var entries []muniment.Entry
	for _, entry := range found {
		disclosure, ok := generated[*munimentv1.Disclosed](entry.Record)
		if !ok {
			entries = append(entries, entry)
			continue
		}
		// The ledger accepts any earlier leaf as target. Only the bureau's own confidential record counts.
		target, err := l.client.Get(ctx, disclosure.Target.GetIndex())
		switch {
		case err != nil:
			return nil, err
		case target.Submitter != l.bureau:
		case target.Record == nil:
			return nil, withheld(target)
		case isConfidential(target.Record):
			entries = append(entries, target)
		}
	}
	return entries, nil
}

// ask returns all the bureau's records that match, each with its body.
func (l ledger) ask(ctx context.Context, question muniment.Question) ([]muniment.Entry, error) {
	question.Submitters = []uint32{l.bureau}
	var options []muniment.QueryOption
	if !l.proven {
		options = append(options, muniment.Unproven())
	}
	answer, err := l.client.Query(ctx, question, options...)
	if errors.Is(err, muniment.ErrNotFound) { // The ledger is empty.
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var entries []muniment.Entry
	for entry, err := range answer.Entries(ctx) {
		if err != nil {
			return nil, err
		}
		if entry.Record == nil {
			return nil, withheld(entry)
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

func withheld(entry muniment.Entry) error {
	return fmt.Errorf("leaf %d is withheld: check that the context's certificate belongs to its bureau", entry.Leaf)
}

func isConfidential(record *muniment.Record) bool { return record.Visibility != 0 }

// generated returns the body of a record whose kind has no native type.
func generated[M any](record *muniment.Record) (M, bool) {
	body, _ := record.Body.(muniment.Generated)
	message, ok := body.Message.(M)
	return message, ok
}
