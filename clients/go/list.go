package muniment

import (
	"cmp"
	"context"
	"iter"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

const pageSize = 1000

// List yields the records that a query selects, in ascending order of their leaves. It fetches them page by
// page, and all pages reflect the ledger as it was at the first. An error ends the list.
func (c *Client) List(ctx context.Context, query Query, opts ...ReadOption) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		request := &munimentv1.ListRecordsRequest{
			FromLeaf: query.From, UntilLeaf: query.Until, Filter: query.filter(),
			PageSize: pageSize, StaleOk: staleOK(opts),
		}
		l := list{cursor: cursor{client: c, next: query.From, isFiltered: request.Filter != nil}, request: request}
		for more := !query.isEmpty(); more; more = request.PageToken != "" {
			entries, err := l.nextPage(ctx)
			if err != nil {
				yield(Entry{}, err)
				return
			}
			for _, entry := range entries {
				if !yield(entry, nil) {
					return
				}
			}
		}
	}
}

type list struct {
	cursor
	request *munimentv1.ListRecordsRequest
	// size is the size of the tree that all pages reflect.
	size uint64
}

func (l *list) nextPage(ctx context.Context) ([]Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, l.client.timeout)
	defer cancel()
	pinned, err := l.client.pinned(ctx)
	if err != nil {
		return nil, err
	}
	isFirst := l.request.PageToken == ""
	var page munimentv1.ListRecordsResponse
	from, err := l.client.read(ctx, "ListRecords", l.request, &page)
	switch {
	case err != nil:
		return nil, err
	case !isFirst && page.PinnedSize != l.size:
		return nil, from.invalid("the page reflects size %d, but the previous one %d", page.PinnedSize, l.size)
	case isFirst && l.request.StaleOk == nil && pinned != nil && page.PinnedSize < pinned.Size:
		return nil, from.invalid("%w: a checkpoint of %v was cosigned, but the member lists a tree of size %d",
			ErrRolledBack, pinned, page.PinnedSize)
	}
	l.size, l.request.PageToken = page.PinnedSize, page.NextPageToken
	entries, err := l.page(ctx, from, page.Records, page.Proof)
	if err != nil {
		return nil, err
	}
	end := min(l.size, cmp.Or(l.request.UntilLeaf, l.size))
	if len(entries) > 0 && l.next > end || page.NextPageToken == "" && !l.isFiltered && l.next < end {
		return nil, from.invalid("the list ends before leaf %d, but must end before leaf %d", l.next, end)
	}
	return entries, nil
}
