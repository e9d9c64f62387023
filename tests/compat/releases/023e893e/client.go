// A program written against the Go library of 023e893e. Never edit it: it must build and pass with every later
// library.
//
// `client DIR RECORDS` calls the ledger of this release's fixture, which is unpacked in DIR and has that many records.
package main

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"log"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/munimenttest"
	"muniment.example/muniment/verify"
)

const (
	provider = "bureau:hefei"
	consumer = "bureau:bozhou"
	dataSet  = "dataset:go"
	contexts = "ledger/moved.toml"
)

var (
	ctx   = context.Background()
	tag   = bytes.Repeat([]byte{7}, 32)
	actor = muniment.Actor{
		System: "system:compat", Tag: tag, Terminal: "desk-1",
		Authentication: muniment.AuthenticationMethodToken, AssuranceLevel: 2,
	}
)

// What only a fault or a test would reach must still compile.
var (
	_ func(*muniment.Client, context.Context, *muniment.UnknownOutcomeError) ([]muniment.Result, error) = (*muniment.Client).Resume

	_ func(testing.TB, ...munimenttest.Option) *munimenttest.Ledger                       = munimenttest.Start
	_ func(*munimenttest.Ledger, testing.TB, string, ...muniment.Option) *muniment.Client = (*munimenttest.Ledger).Client

	_ = []error{
		muniment.ErrUnavailable, muniment.ErrCertificateRefused, muniment.ErrNoStreamKey, muniment.ErrSequenceReused,
		muniment.ErrForked, muniment.ErrRolledBack, muniment.ErrNoQuorum, muniment.ErrRateLimited,
		verify.ErrTampered, verify.ErrUndecidable,
		&muniment.UnknownOutcomeError{Records: 1, Last: nil},
		&muniment.NoReceiptError{Result: muniment.Result{}, Last: nil},
		&muniment.VerificationError{Method: "", Endpoint: "", Err: nil},
	}
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func require(condition bool, what string) {
	if !condition {
		log.Panic("expected: ", what)
	}
}

func collect[T any](items iter.Seq2[T, error]) (all []T) {
	for item, err := range items {
		all = append(all, must(item, err))
	}
	return all
}

func main() {
	require(len(os.Args) == 3 && os.Chdir(os.Args[1]) == nil, "the arguments DIR RECORDS")
	size := must(strconv.ParseUint(os.Args[2], 10, 64))
	client := must(muniment.Open(contexts, "hefei", muniment.WithTimeout(90*time.Second),
		muniment.WithLogger(slog.Default()), muniment.WithDialer(new(net.Dialer).DialContext)))
	trust := must(verify.LoadTrust("ledger/trust.json"))

	require(uint64(len(collect(client.List(ctx, muniment.Query{})))) == size, "the list has the old records")
	require(client.Trust().NewestEpoch() == 3 && trust.NewestEpoch() == 0, "the client follows the handovers")
	verifyStored(trust)
	grant := decide(client)
	written := write(client, trust, grant)
	read(client, written)
	query(client, trust, grant)
	refusals(client)
	require(client.Close() == nil, "the client closes")
	_, err := client.Get(ctx, 0)
	require(errors.Is(err, muniment.ErrClosed), "a closed client says so")
	signItself()
	ownLedger()
}

func verifyStored(trust *verify.Trust) {
	receipt := must(trust.VerifyReceipt(must(os.ReadFile("last.receipt"))))
	require(receipt.Submitter == 1 && receipt.Flags.Has(verify.A01) && !receipt.Withheld, "the stored receipt")
	require(receipt.Checkpoint.Epoch == 3 && receipt.Record.GetAccessExecuted().GetExchange() == "outbox", "its record")
	updated := must(verify.ParseTrust(must(os.ReadFile("updated.json"))))
	require(updated.LedgerID() == trust.LedgerID() && updated.Suite() == "blake3", "the updated trust file")
	require(must(updated.VerifyCheckpoint([]byte(receipt.Checkpoint.Note))).Root == receipt.Checkpoint.Root, "its root")

	var last *verify.Leaf
	answer := must(trust.VerifyAnswer(must(os.Open("hefei.answer")), func(leaf *verify.Leaf) { last = leaf }))
	require(last.Digest == receipt.Digest && len(answer.Signers) >= 3, "the stored answer")
	require(slices.Equal(answer.Question.GetSubmitters(), []uint32{1}), "its question")

	_, err := trust.VerifyReceipt([]byte("no receipt"))
	failure, ok := errors.AsType[*verify.Error](err)
	require(ok && failure.Step == verify.StepFormat && errors.Is(err, verify.ErrMalformed), "a malformed receipt")
}

// decide publishes a data set, issues a licence, and returns the leaf of a grant.
func decide(client *muniment.Client) uint64 {
	valid := muniment.Period{From: time.Now().Add(-time.Hour), To: time.Now().AddDate(1, 0, 0)}
	results := must(client.SubmitBatch(ctx, []muniment.Record{
		{Body: muniment.CataloguePublished{
			DataSet: dataSet, Provider: provider, Title: "Lawyers", PersonalData: true, Version: 1,
			Items:      []muniment.Item{{Code: "status", Name: "Status", Sensitivity: 2}},
			ShareClass: muniment.ShareClassConditional, Condition: "for checks",
			Modes: []muniment.SharingMode{muniment.SharingModeInterface, muniment.SharingModeFile},
		}},
		{Body: muniment.LicenceIssued{
			Licence: "licence:go", Type: "business", Issuer: provider, HolderTag: tag, Valid: valid, Digest: tag,
			ConsentRequired: true,
		}},
		{Body: muniment.AuthorisationGranted{
			Grantor: provider, Grantee: consumer, Processor: "org:processor", DataSets: []string{dataSet},
			Items: []string{"status"}, Purposes: []string{"check"}, LegalBasis: "agreement", Valid: valid,
			QuotaRows: 100, OnwardAllowed: true, DocumentDigest: tag,
		}},
	}))
	return results[2].Leaf
}

func access(exchange string, grant *uint64) muniment.Record {
	return muniment.Record{Actor: actor, Body: muniment.AccessExecuted{
		Side: muniment.SideProvider, Exchange: exchange, Authorisation: grant, Provider: provider, Consumer: consumer,
		DataSet: dataSet, Items: []string{"status"}, Purpose: "check", Matter: "permit", CaseTag: tag,
		Outcome: muniment.OutcomeSucceeded, Rows: 1, Subjects: 1, SubjectTags: [][]byte{tag},
		RequestDigest: tag, ResponseDigest: tag, RequestBytes: 10, ResponseBytes: 20,
	}}
}

// write appends every other native kind, and returns the result of an access.
func write(client *muniment.Client, trust *verify.Trust, grant uint64) muniment.Result {
	check := must(client.CheckAccess(ctx, access("go", nil)))
	require(check.Flags == verify.FlagsOf(verify.A01) && !check.Proven, "an access without a grant is flagged")
	written := must(client.Submit(ctx, access("go", &grant)))
	require(written.Proven && written.Flags == 0 && !written.Duplicate, "a covered access is clean")
	require(must(trust.VerifyReceipt(written.Receipt.Text)).Digest == written.Digest, "its receipt verifies")

	now := time.Now()
	bodies := []muniment.Body{
		muniment.DataDelivered{
			Exchange: "go-file", Authorisation: &grant, Provider: provider, Consumer: consumer, DataSet: dataSet,
			FileReference: "lawyers.csv", Period: &muniment.Period{From: now}, Rows: 2, Bytes: 64, Digest: tag,
		},
		muniment.DeliveryAcknowledged{
			Exchange: "go-file", Provider: provider, Consumer: consumer, Rows: 2, Bytes: 64, Digest: tag,
		},
		muniment.LicenceUsed{
			Licence: "licence:go", Issuer: provider, Relying: consumer, HolderTag: tag, Matter: "permit",
			Mode: muniment.LicenceUseChecked, ConsentDigest: tag,
		},
		muniment.LicenceRevoked{Licence: "licence:go", Issuer: provider, Effective: now, Reason: "ended"},
		muniment.AuthorisationSuspended{Authorisation: grant, Effective: now, Reason: "review"},
		muniment.AuthorisationResumed{Authorisation: grant, Effective: now.Add(time.Second), Reason: "reviewed"},
		muniment.AuthorisationRevoked{Authorisation: grant, Effective: now.Add(time.Minute), Reason: "ended"},
		muniment.CatalogueWithdrawn{DataSet: dataSet, Reason: "replaced"},
		muniment.Generated{Message: &munimentv1.Annotated{Target: &munimentv1.Leaf{Index: grant}, Note: "seen"}},
	}
	var outbox []muniment.Record
	for sequence, body := range bodies {
		outbox = append(outbox, muniment.Record{
			Body: body, Actor: actor, OccurredAt: now, Region: "gbt2260:340100", References: []uint64{grant},
			Stream: "go-outbox", Sequence: uint64(sequence),
		})
	}
	first := collect(client.SubmitStream(ctx, slices.Values(outbox), muniment.CommitOnly()))
	again := collect(client.SubmitStream(ctx, slices.Values(outbox)))
	require(len(first) == len(bodies) && !first[0].Proven && first[0].Receipt == nil, "the outbox is committed")
	for row, result := range again {
		require(result.Duplicate && result.Leaf == first[row].Leaf, "a resent row is not written twice")
	}
	return written
}

func read(client *muniment.Client, written muniment.Result) {
	entry := must(client.Get(ctx, written.Leaf))
	require(entry.Proven && entry.Kind == muniment.KindAccessExecuted && entry.Submitter == 1, "the access is read")
	require(entry.Record.Body.(muniment.AccessExecuted).Exchange == "go", "with its body")
	require(entry.AcceptedAt.Equal(written.AcceptedAt) && entry.Record.Actor.Terminal == "desk-1", "and envelope")
	require(must(client.GetByDigest(ctx, written.Digest)).Leaf == written.Leaf, "it is found by its digest")
	require(!must(client.Get(ctx, 0, muniment.AllowStale(time.Hour))).Withheld, "an old record is read")
	require(must(client.Receipt(ctx, 0)).Kind == muniment.KindCataloguePublished, "it has a receipt")
	require(must(client.Checkpoint(ctx)).Size > written.Leaf, "the checkpoint covers the access")

	bozhou := uint32(2)
	flagged := collect(client.List(ctx, muniment.Query{
		Until: written.Leaf, Submitter: &bozhou, Kinds: []muniment.Kind{muniment.KindAccessExecuted},
		Flags: verify.FlagsOf(verify.A01), Accepted: muniment.Period{From: time.UnixMilli(1)},
	}))
	require(len(flagged) == 601, "a list is filtered")
	for watched, err := range client.Watch(ctx, muniment.Query{From: written.Leaf}, muniment.OnProgress(func(uint64) {})) {
		require(must(watched, err).Digest == written.Digest, "the watch starts at the leaf that was named")
		break
	}
}

func query(client *muniment.Client, trust *verify.Trust, grant uint64) {
	question := muniment.Question{
		Providers: []string{provider}, Consumers: []string{consumer}, DataSets: []string{dataSet},
		Authorisations: []uint64{grant}, Exchanges: []string{"go", "go-file"}, Submitters: []uint32{1},
		Kinds:    []muniment.Kind{muniment.KindAccessExecuted, muniment.KindDataDelivered},
		Occurred: muniment.Period{From: time.UnixMilli(1)},
	}
	var saved bytes.Buffer
	answer := must(client.Query(ctx, question, muniment.SaveTo(&saved), muniment.PageSize(1)))
	require(len(collect(answer.Entries(ctx))) == 2 && answer.Complete(), "the query has both matches")
	require(len(answer.Signers()) >= 3, "a quorum signed")
	verified := must(trust.VerifyAnswer(&saved, func(*verify.Leaf) {}))
	require(verified.Checkpoint.Root == answer.Checkpoint().Root, "the saved answer verifies")
	unproven := must(client.Query(ctx, question, muniment.Unproven()))
	require(len(must(unproven.NextPage(ctx))) == 2, "an unproven query has them too")
}

func refusals(client *muniment.Client) {
	_, err := client.Get(ctx, 1_000_000)
	refused, ok := errors.AsType[*muniment.RefusedError](err)
	require(ok && refused.Reason == muniment.ErrNotFound && refused.Endpoint != "", "a missing leaf is not found")
	_, err = client.Query(ctx, muniment.Question{Providers: []string{"org:other"}})
	require(errors.Is(err, muniment.ErrNotPermitted), "a question about others is not permitted")
	_, err = client.SubmitBatch(ctx, []muniment.Record{
		access("go-batch", nil), {Body: muniment.AuthorisationRevoked{Authorisation: 0, Reason: "no grant"}},
	})
	batch, ok := errors.AsType[*muniment.BatchError](err)
	require(ok && batch.Errors[0] == nil && errors.Is(batch.Errors[1], muniment.ErrDecisionRefused), "a batch in part")
}

// signItself writes for Wuhu through Hefei's member, with the key that the release bound.
func signItself() {
	hefei, wuhu := must(muniment.LoadContext(contexts, "hefei")), must(muniment.LoadContext(contexts, "wuhu"))
	client := must(muniment.New(muniment.Config{
		Endpoints: hefei.Endpoints[:1], Certificate: wuhu.Certificate, Key: wuhu.Key, Trust: wuhu.Trust, Bureau: 3,
		Authorities: []muniment.Authority{{TrustDomain: "hefei.dev.anhui.example", CA: "ledger/hefei/ca.pem"}},
		State:       "state/go", AdmissionKey: "ledger/wuhu/admission.key",
	}, muniment.WithStreamKey(tag), muniment.WithTimeout(90*time.Second)))
	defer client.Close()
	record := access("go-signed", nil)
	record.Visibility, record.Supervisor, record.Historic = muniment.VisibilityHidden, 1, true
	require(must(client.Submit(ctx, record)).Receipt.SignedByClient, "the client signs with its bound key")
}

func ownLedger() {
	ledger := must(munimenttest.Launch(ctx, munimenttest.WithMembers(1), munimenttest.WithSuite("sm3")))
	defer ledger.Close()
	client := must(muniment.Open(ledger.ContextsFile(), "hefei"))
	defer client.Close()
	receipt := must(client.Submit(ctx, access("go", nil))).Receipt
	must(must(verify.LoadTrust(ledger.TrustFile())).VerifyReceipt(receipt.Text))
}
