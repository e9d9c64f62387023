package munimenttest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/citation"
	"muniment.example/muniment/verify"
)

var bodies = (*munimentv1.Record)(nil).ProtoReflect().Descriptor().Oneofs().ByName("body")

// A Fake is a [muniment.PermitClient] for unit tests, which keeps records in memory and can be told to fail.
// The zero value is an empty ledger. It is safe for concurrent use.
//
// It refuses what [muniment.Record.Validate] refuses. It has none of the ledger's rules, and does not recognise
// a repeated sequence number. Leaves count from 0, and are bureau 1's. No verifier accepts its receipts.
//
// It is stricter than a ledger about [muniment.IfUnchangedSince]: any later leaf fails the condition, for any record.
type Fake struct {
	// Judge returns the flags of each record and access check. If it returns an error, that record alone fails.
	// Nil gives no flags. It must not call the Fake.
	Judge func(muniment.Record) (verify.Flags, error)
	// LicenceStatus returns the status for each [muniment.CheckLicence]. With nil, every licence is unknown. It
	// must not call the Fake.
	LicenceStatus func(muniment.LicenceUsed) muniment.LicenceStatus
	// Authorisation returns the leaf of the grant for each FindAuthorisation, or nil. With nil, no grant is found. It
	// must not call the Fake.
	Authorisation func(muniment.Record) *uint64

	mu        sync.Mutex
	leaves    []verify.Leaf
	faults    []func(*fakeWrite) error
	resumable map[*muniment.UnknownOutcomeError]*fakeWrite
	closed    bool
}

var _ muniment.PermitClient = (*Fake)(nil)

// A fakeWrite has one result and one error for each record that has been judged.
type fakeWrite struct {
	records  []muniment.Record
	position uint64
	opts     []muniment.SubmitOption
	results  []muniment.Result
	errs     []error
}

// Records returns the records that were appended, in the order of their leaves, as a read would return them.
func (f *Fake) Records() (records []muniment.Record) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, leaf := range f.leaves {
		records = append(records, recordOf(leaf))
	}
	return records
}

// FailNext makes the next write return this error and append nothing. Each call adds one failure. After a
// [*muniment.UnknownOutcomeError], Resume appends the records.
func (f *Fake) FailNext(err error) {
	f.addFault(func(*fakeWrite) error { return err })
}

// LoseNextResponse makes the next write append its records and return a [*muniment.UnknownOutcomeError]. Code
// that submits them again, instead of calling Resume, appends them twice.
func (f *Fake) LoseNextResponse() {
	f.addFault(func(w *fakeWrite) error {
		f.append(w)
		return &muniment.UnknownOutcomeError{Records: len(w.records), Last: muniment.ErrUnavailable}
	})
}

// WithholdNextReceipt makes the next write append its records, each with a [*muniment.NoReceiptError], unless
// it is [muniment.CommitOnly].
func (f *Fake) WithholdNextReceipt() {
	f.addFault(func(w *fakeWrite) error {
		f.append(w)
		for i := range w.results {
			if result := &w.results[i]; result.Proven {
				result.Proven, result.Receipt = false, nil
				w.errs[i] = &muniment.NoReceiptError{Result: *result, Last: muniment.ErrUnavailable}
			}
		}
		return nil
	})
}

func (f *Fake) addFault(fault func(*fakeWrite) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults = append(f.faults, fault)
}

// Submit is like [muniment.Client.Submit].
func (f *Fake) Submit(
	ctx context.Context, record muniment.Record, opts ...muniment.SubmitOption,
) (muniment.Result, error) {
	return f.submitAt(ctx, 0, record, opts)
}

// SubmitBatch is like [muniment.Client.SubmitBatch].
func (f *Fake) SubmitBatch(
	ctx context.Context, records []muniment.Record, opts ...muniment.SubmitOption,
) ([]muniment.Result, error) {
	w := &fakeWrite{records: slices.Clone(records), opts: opts}
	if err := f.write(ctx, w); err != nil {
		return nil, err
	}
	return w.outcome()
}

// SubmitStream is like [muniment.Client.SubmitStream]. Each record counts as one write.
func (f *Fake) SubmitStream(
	ctx context.Context, records iter.Seq[muniment.Record], opts ...muniment.SubmitOption,
) iter.Seq2[muniment.Result, error] {
	return func(yield func(muniment.Result, error) bool) {
		var position uint64
		for record := range records {
			result, err := f.submitAt(ctx, position, record, opts)
			result.Position, result.Stream, result.Sequence = position, record.Stream, record.Sequence
			_, isWritten := errors.AsType[*muniment.NoReceiptError](err)
			if !yield(result, err) || err != nil && !isWritten && !errors.Is(err, muniment.ErrSequenceReused) {
				return
			}
			position++
		}
	}
}

// Resume is like [muniment.Client.Resume].
func (f *Fake) Resume(ctx context.Context, unknown *muniment.UnknownOutcomeError) ([]muniment.Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	w := f.resumable[unknown]
	if w == nil {
		return nil, errors.New("munimenttest: Resume needs an error that a write of this Fake returned")
	}
	if f.checkOpen(ctx) != nil {
		return nil, unknown
	}
	for i := range w.results {
		w.results[i].Duplicate = w.errs[i] == nil
	}
	f.append(w)
	return w.outcome()
}

// Permit is like [muniment.Client.Permit]. It is denied if Judge gives flags, or if LicenceStatus says that the licence
// is not valid. After LoseNextResponse or WithholdNextReceipt, the correction is appended before Permit returns.
func (f *Fake) Permit(
	ctx context.Context, planned muniment.Record, opts ...muniment.SubmitOption,
) (*muniment.Permit, error) {
	return muniment.PermitFrom(ctx, f, planned, opts...)
}

// CheckAccess returns the flags that Judge gives. Every check is settled.
func (f *Fake) CheckAccess(
	ctx context.Context, record muniment.Record, opts ...muniment.ReadOption,
) (muniment.AccessCheck, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.checkOpen(ctx); err != nil {
		return muniment.AccessCheck{}, err
	}

	muniment.ReportSettled(opts...)
	if use, ok := record.Body.(muniment.LicenceUsed); ok {
		muniment.ReportLicenceStatus(f.licenceStatus(use), opts...)
	}
	flags, err := f.judge(record)
	return muniment.AccessCheck{Flags: flags, JudgedAt: time.Now()}, err
}

// FindAuthorisation cites the grant that Authorisation gives, and returns the flags that Judge then gives.
func (f *Fake) FindAuthorisation(
	ctx context.Context, planned muniment.Record, _ ...muniment.ReadOption,
) (muniment.FoundAuthorisation, error) {
	message, err := planned.Message()
	if err != nil {
		return muniment.FoundAuthorisation{}, err
	}

	grant := f.authorisation(planned)
	if err := citation.Set(message, grant); err != nil {
		return muniment.FoundAuthorisation{}, fmt.Errorf("munimenttest: %w: %v", muniment.ErrInvalidRecord, err)
	}
	cited, _ := muniment.RecordFromMessage(message) // It has a body.

	check, err := f.CheckAccess(ctx, cited)
	if err != nil {
		return muniment.FoundAuthorisation{}, err
	}
	return muniment.FoundAuthorisation{Record: cited, Closest: grant, Flags: check.Flags}, nil
}

// TreeSize is like [muniment.Client.TreeSize].
func (f *Fake) TreeSize(ctx context.Context) (uint64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return uint64(len(f.leaves)), f.checkOpen(ctx)
}

// Get is like [muniment.Client.Get].
func (f *Fake) Get(ctx context.Context, leaf uint64, _ ...muniment.ReadOption) (muniment.Entry, error) {
	r, err := f.Receipt(ctx, leaf)
	if err != nil {
		return muniment.Entry{}, err
	}
	return muniment.Entry{
		Leaf: leaf, Kind: r.Kind, Submitter: r.Submitter, AcceptedAt: r.AcceptedAt, OccurredAt: r.OccurredAt,
		Flags: r.Flags, Digest: r.Digest, Record: new(recordOf(r.Leaf)), Proven: true,
	}, nil
}

// Receipt returns a receipt whose text is no evidence.
func (f *Fake) Receipt(ctx context.Context, leaf uint64) (*verify.Receipt, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.checkOpen(ctx); err != nil {
		return nil, err
	}
	if leaf >= uint64(len(f.leaves)) {
		return nil, &muniment.RefusedError{
			Method: "GetReceipt", Endpoint: "the fake", Reason: muniment.ErrNotFound, Code: codes.NotFound,
			Message: fmt.Sprintf("there is no leaf %d", leaf),
		}
	}
	return fakeReceipt(f.leaves[leaf]), nil
}

// Close makes later calls return [muniment.ErrClosed]. Records still works.
func (f *Fake) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	return nil
}

func (f *Fake) checkOpen(ctx context.Context) error {
	if f.closed {
		return muniment.ErrClosed
	}
	return ctx.Err()
}

func (f *Fake) judge(record muniment.Record) (verify.Flags, error) {
	if f.Judge == nil {
		return 0, nil
	}
	return f.Judge(record)
}

func (f *Fake) licenceStatus(use muniment.LicenceUsed) muniment.LicenceStatus {
	if f.LicenceStatus == nil {
		return muniment.LicenceStatusUnknown
	}
	return f.LicenceStatus(use)
}

func (f *Fake) authorisation(planned muniment.Record) *uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.Authorisation == nil {
		return nil
	}
	return f.Authorisation(planned)
}

func (f *Fake) submitAt(
	ctx context.Context, position uint64, record muniment.Record, opts []muniment.SubmitOption,
) (muniment.Result, error) {
	w := &fakeWrite{records: []muniment.Record{record}, position: position, opts: opts}
	if err := f.write(ctx, w); err != nil {
		return muniment.Result{}, err
	}
	return w.results[0], w.errs[0]
}

// write returns the error of the write as a whole.
func (f *Fake) write(ctx context.Context, w *fakeWrite) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.checkOpen(ctx)
	for _, record := range w.records {
		err = cmp.Or(err, record.Validate())
	}
	if err == nil && len(f.faults) > 0 {
		err, f.faults = f.faults[0](w), f.faults[1:]
	}
	if unknown, ok := errors.AsType[*muniment.UnknownOutcomeError](err); ok {
		if f.resumable == nil {
			f.resumable = map[*muniment.UnknownOutcomeError]*fakeWrite{}
		}
		f.resumable[unknown] = w
	}
	if err == nil {
		f.append(w)
	}
	return err
}

// append judges and appends the records of a write that have no result yet.
func (f *Fake) append(w *fakeWrite) {
	conditionErr := f.checkCondition(w)

	for i := len(w.results); i < len(w.records); i++ {
		record := w.records[i]
		result := muniment.Result{Position: w.position + uint64(i), Stream: record.Stream, Sequence: record.Sequence}
		leaf, err := f.leafOf(record)
		err = cmp.Or(conditionErr, err)
		if err == nil {
			f.leaves = append(f.leaves, leaf)
			result.Leaf, result.AcceptedAt, result.Flags, result.Digest = leaf.Index, leaf.AcceptedAt, leaf.Flags, leaf.Digest
			if !muniment.IsCommitOnly(w.opts...) {
				result.Proven, result.Receipt = true, fakeReceipt(leaf)
			}
		}
		w.results, w.errs = append(w.results, result), append(w.errs, err)
	}
}

func (f *Fake) checkCondition(w *fakeWrite) error {
	size, isConditional := muniment.ConditionOf(w.opts...)
	if !isConditional || size == uint64(len(f.leaves)) {
		return nil
	}

	return &muniment.RefusedError{
		Method: "Submit", Endpoint: "the fake", Reason: muniment.ErrConditionFailed, Code: codes.FailedPrecondition,
		Message: fmt.Sprintf("the record was decided at tree size %d, but the size is %d", size, len(f.leaves)),
	}
}

func (f *Fake) leafOf(record muniment.Record) (verify.Leaf, error) {
	flags, err := f.judge(record)
	if err != nil {
		return verify.Leaf{}, err
	}
	now := time.Now().UTC().Truncate(time.Millisecond)
	if record.OccurredAt.IsZero() {
		record.OccurredAt = now
	}
	message, err := record.Message()
	if err != nil {
		return verify.Leaf{}, err
	}
	index := uint64(len(f.leaves))
	return verify.Leaf{
		Index: index, Kind: muniment.Kind(message.ProtoReflect().WhichOneof(bodies).Number()), Submitter: 1,
		AcceptedAt: now, OccurredAt: record.OccurredAt, Flags: flags,
		Digest: sha256.Sum256(fmt.Append(nil, index)), Record: proto.CloneOf(message),
	}, nil
}

func (w *fakeWrite) outcome() ([]muniment.Result, error) {
	if errors.Join(w.errs...) != nil {
		return slices.Clone(w.results), &muniment.BatchError{Errors: slices.Clone(w.errs)}
	}
	return slices.Clone(w.results), nil
}

func recordOf(leaf verify.Leaf) muniment.Record {
	record, _ := muniment.RecordFromMessage(proto.CloneOf(leaf.Record)) // A valid record has a body.
	return record
}

func fakeReceipt(leaf verify.Leaf) *verify.Receipt {
	return &verify.Receipt{
		Leaf:       leaf,
		Checkpoint: &verify.Checkpoint{Size: leaf.Index + 1, ExistedBy: leaf.AcceptedAt},
		Text:       fmt.Appendf(nil, "a fake receipt of leaf %d, which proves nothing\n", leaf.Index),
	}
}
