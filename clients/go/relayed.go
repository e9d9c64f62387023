package muniment

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/relayed"
	"muniment.example/muniment/verify"
)

func init() {
	relayed.Adopt = func(client any) relayed.Ledger {
		c := client.(*Client)
		// A relay acts on acknowledgements without a receipt.
		c.writesToTrustedOnly = c.trusted.isOutside
		if !c.trusted.isOutside {
			c.admissionKey = nil // With it, writes would go to other bureaus' members too.
		}
		return relayedLedger{c}
	}
}

// A relayedLedger implements [relayed.Ledger].
type relayedLedger struct{ client *Client }

// prepare puts fields 1 to 3 before the row's bytes. These are the lowest numbers, so the result is canonical.
func (l relayedLedger) prepare(record relayed.Record) *prepared {
	ledgerID := l.client.Trust().LedgerID()
	bytes := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), schemaVersion)
	bytes = protowire.AppendBytes(protowire.AppendTag(bytes, 2, protowire.BytesType), ledgerID[:])
	bytes = protowire.AppendVarint(protowire.AppendTag(bytes, 3, protowire.VarintType), uint64(l.client.bureau))
	bytes = append(bytes, record.Bytes...)
	return &prepared{blind: record.Blind, bytes: bytes, digest: l.client.suite.Digest("record", record.Blind[:], bytes)}
}

func (l relayedLedger) Scope() []string { return l.client.pool.Identity.Scope() }

func (l relayedLedger) Digest(record relayed.Record) verify.Hash { return l.prepare(record).digest }

func (l relayedLedger) Find(ctx context.Context, record relayed.Record) (leaf uint64, isFound bool, err error) {
	ctx, cancel := l.client.withDeadline(ctx)
	defer cancel()
	digest := l.Digest(record)
	request := &munimentv1.GetRecordRequest{Name: &munimentv1.GetRecordRequest_RecordDigest{RecordDigest: digest[:]}}
	var response munimentv1.GetRecordResponse
	if _, err = l.client.read(ctx, "GetRecord", request, &response); errors.Is(err, ErrNotFound) {
		return 0, false, nil
	}
	return response.Record.GetLeafIndex(), err == nil, err
}

func (l relayedLedger) Submit(ctx context.Context, id [16]byte, record relayed.Record) (leaf uint64, err error) {
	ctx, cancel := l.client.withDeadline(ctx)
	defer cancel()
	w := write{method: methodSubmit, commitOnly: true, submission: submission{id, []*prepared{l.prepare(record)}}}
	outcomes, err := l.client.send(ctx, &w)
	if err != nil {
		return 0, err
	}
	if outcomes[0].needsLookup {
		return 0, fmt.Errorf("muniment: %s at %s: a duplicate has no leaf yet", methodSubmit, outcomes[0].from.endpoint)
	}
	return outcomes[0].Leaf, outcomes[0].err
}

func (l relayedLedger) List(ctx context.Context, since time.Time, visit func([]relayed.Listed) error) error {
	query := Query{Submitter: &l.client.bureau, Accepted: Period{From: since}}
	request := &munimentv1.ListRecordsRequest{Filter: query.filter(), PageSize: pageSize}
	position := cursor{client: l.client, isFiltered: true}
	for more := true; more; more = request.PageToken != "" {
		page, err := l.nextPage(ctx, &position, request)
		if err == nil {
			err = visit(page)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// nextPage also advances the request's token.
func (l relayedLedger) nextPage(
	ctx context.Context, position *cursor, request *munimentv1.ListRecordsRequest,
) (listed []relayed.Listed, err error) {
	ctx, cancel := context.WithTimeout(ctx, l.client.timeout)
	defer cancel()
	var page munimentv1.ListRecordsResponse
	from, err := l.client.read(ctx, "ListRecords", request, &page)
	if err != nil {
		return nil, err
	}
	request.PageToken = page.NextPageToken
	entries, err := position.page(ctx, from, page.Records, page.Proof)
	if err != nil {
		return nil, err
	}
	for i, entry := range entries {
		if entry.Record == nil && l.Scope() != nil {
			continue // It is another department's.
		}
		if entry.Record == nil {
			return nil, fmt.Errorf("muniment: leaf %d is withheld: use a certificate of bureau %d",
				entry.Leaf, l.client.bureau)
		}
		record := relayed.Listed{Leaf: entry.Leaf, System: entry.Record.Actor.System, Stream: entry.Record.Stream}
		copy(record.Blind[:], page.Records[i].GetContent().GetBlind())
		listed = append(listed, record)
	}
	return listed, nil
}
