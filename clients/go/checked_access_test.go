package muniment_test

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/munimenttest"
	"muniment.example/muniment/verify"
)

// serveChecked is the manual's example.
func serveChecked(
	ctx context.Context, client muniment.LedgerClient, planned muniment.Record, serve func(),
) (muniment.Result, error) {
	checked, err := muniment.CheckAndDate(ctx, client, planned)
	if err != nil {
		return muniment.Result{}, err
	}
	if checked.Flags != 0 || checked.PurposeMissing {
		return muniment.Result{}, errNotAllowed
	}

	serve()
	return client.Submit(ctx, checked.Record)
}

var errNotAllowed = errors.New("the access is not allowed")

// grantNew publishes and grants a new data set, and returns an access under that grant, without a purpose.
func grantNew(t *testing.T, hefei *muniment.Client, purposes ...string) muniment.AccessExecuted {
	body := access("").Body.(muniment.AccessExecuted)
	body.DataSet = "dataset:" + rand.Text()

	written := must(hefei.SubmitBatch(t.Context(), []muniment.Record{
		{Body: muniment.CataloguePublished{
			DataSet: body.DataSet, Provider: body.Provider, Title: "Lawyers", ShareClass: muniment.ShareClassConditional,
		}},
		{Body: muniment.AuthorisationGranted{
			Grantor: body.Provider, Grantee: body.Consumer, DataSets: []string{body.DataSet}, Purposes: purposes,
		}},
	}, muniment.CommitOnly()))(t)
	body.Authorisation = &written[1].Leaf
	return body
}

func plan(body muniment.AccessExecuted, purpose string) muniment.Record {
	body.Exchange = rand.Text()
	body.Purpose = purpose
	return muniment.Record{Actor: muniment.Actor{System: "system:exchange-gateway"}, Body: body}
}

func TestNoAllowedAccessIsFlaggedThroughTwentyRevocations(t *testing.T) {
	t.Parallel()
	hefei := sharedClient(t)
	bozhou := connect(t, configOf(t, sharedDir(t), "bozhou"))

	for range 20 {
		// At least one of the two members is a follower.
		revokeDuringAccesses(t, hefei, []*muniment.Client{hefei, bozhou, hefei, bozhou})
	}
}

// revokeDuringAccesses lets each caller begin accesses until one is denied. All of them last until the revocation.
func revokeDuringAccesses(t *testing.T, hefei *muniment.Client, callers []*muniment.Client) {
	body := grantNew(t, hefei, "care")
	var revocation muniment.Result
	var running, started sync.WaitGroup
	revoked := make(chan struct{})

	// begin returns whether an access is allowed, and lets it finish in the background.
	begin := func(client *muniment.Client) bool {
		allowed := make(chan bool)
		running.Go(func() {
			defer close(allowed)
			result, err := serveChecked(t.Context(), client, plan(body, "care"), func() {
				allowed <- true
				<-revoked
			})
			if errors.Is(err, errNotAllowed) {
				return
			}
			if err != nil || result.Flags != 0 || result.Leaf <= revocation.Leaf {
				t.Errorf("got leaf %d with %v, error %v; want no flags, after the revocation", result.Leaf, result.Flags, err)
			}
		})
		return <-allowed
	}

	for _, client := range callers {
		started.Add(1)
		running.Go(func() {
			if !begin(client) {
				t.Error("an access is denied before the revocation")
			}
			started.Done()

			// The limit keeps a slow revocation from piling up writes.
			for range 20 {
				if !begin(client) {
					return
				}
			}
		})
	}

	started.Wait()
	revocation, err := hefei.Submit(t.Context(), muniment.Record{
		Body: muniment.AuthorisationRevoked{Authorisation: *body.Authorisation},
	}, muniment.CommitOnly())
	close(revoked)
	running.Wait()
	check(t, err)

	denied := must(muniment.CheckAndDate(t.Context(), hefei, plan(body, "care")))(t)
	recorded := must(hefei.Submit(t.Context(), denied.Record, muniment.CommitOnly()))(t)
	if denied.Flags != verify.FlagsOf(verify.A03) || recorded.Flags != denied.Flags {
		t.Errorf("after the revocation, the check has %v and its record %v", denied.Flags, recorded.Flags)
	}
}

func TestCheckAndDateReportsAMissingPurpose(t *testing.T) {
	t.Parallel()
	client := sharedClient(t)
	limited := grantNew(t, client, "care")
	unlimited := grantNew(t, client)

	for _, test := range []struct {
		body    muniment.AccessExecuted
		purpose string
		flags   verify.Flags
		missing bool
	}{
		{limited, "", verify.FlagsOf(verify.A08), true},
		{limited, "care", 0, false},
		{limited, "marketing", verify.FlagsOf(verify.A08), false},
		{unlimited, "", 0, false},
	} {
		checked := must(muniment.CheckAndDate(t.Context(), client, plan(test.body, test.purpose)))(t)
		purpose := checked.Record.Body.(muniment.AccessExecuted).Purpose
		if checked.Flags != test.flags || checked.PurposeMissing != test.missing || purpose != test.purpose {
			t.Errorf("got %+v, want %+v", checked, test)
		}
	}
}

func TestAnAllowedAccessClaimsAnInstant(t *testing.T) {
	t.Parallel()
	member := sharedClient(t)
	planned := plan(grantNew(t, member), "care")

	for _, client := range []muniment.LedgerClient{member, new(munimenttest.Fake)} {
		checked := must(muniment.CheckAndDate(t.Context(), client, planned))(t)
		isInstant := !checked.Record.OccurredAt.IsZero() && checked.Record.OccurredBefore.IsZero()
		if checked.Flags != 0 || !isInstant {
			t.Errorf("%T: got %+v, want an instant without flags", client, checked)
		}
	}
}

// A staleChecker wraps a client, and allows stale checks.
type staleChecker struct{ muniment.LedgerClient }

func (c staleChecker) CheckAccess(
	ctx context.Context, record muniment.Record, opts ...muniment.ReadOption,
) (muniment.AccessCheck, error) {
	return c.LedgerClient.CheckAccess(ctx, record, append(opts, muniment.AllowStale(0))...)
}

func TestAStaleCheckClaimsASpanFromTheLastSettledInstant(t *testing.T) {
	t.Parallel()
	planned := plan(grantNew(t, sharedClient(t)), "care")
	judgedAt := time.Now().Truncate(time.Millisecond)
	lastSettled := judgedAt.Add(-time.Minute)

	member := startProxy(t)
	member.set(rewrite("CheckAccess", func(r *munimentv1.CheckAccessResponse) {
		r.Verdict = new(munimentv1.Verdict)
		r.Settled = false
		r.JudgedAtMs = uint64(judgedAt.UnixMilli())
		r.LastSettledMs = new(uint64(lastSettled.UnixMilli()))
	}))

	dated := must(muniment.CheckAndDate(t.Context(), staleChecker{connect(t, member.config)}, planned))(t).Record
	if !dated.OccurredAt.Equal(lastSettled) || !dated.OccurredBefore.Equal(judgedAt.Add(time.Millisecond)) {
		t.Errorf("got %v to %v, want %v to just after %v", dated.OccurredAt, dated.OccurredBefore, lastSettled, judgedAt)
	}
}

// An optionDropper wraps a client, but does not pass on the options of CheckAccess.
type optionDropper struct{ muniment.LedgerClient }

func (c optionDropper) CheckAccess(
	ctx context.Context, record muniment.Record, _ ...muniment.ReadOption,
) (muniment.AccessCheck, error) {
	return c.LedgerClient.CheckAccess(ctx, record)
}

func TestAWrapperThatDropsTheOptionsIsRefused(t *testing.T) {
	ledger := new(munimenttest.Fake)
	wrapper := optionDropper{ledger}

	for _, err := range []error{
		errorOf(muniment.CheckAndDate(t.Context(), wrapper, access("wrapped"))),
		errorOf(muniment.CheckLicence(t.Context(), wrapper, atDesk(shown(newLicence())), muniment.RecordUse())),
	} {
		if err == nil || !strings.Contains(err.Error(), "optionDropper must pass on the options of CheckAccess") {
			t.Errorf("got %v, want the wrapper's name and the remedy", err)
		}
	}
	if records := ledger.Records(); len(records) != 0 {
		t.Errorf("recorded %v", records)
	}
}

func TestCheckAndDateRefusesADatedRecord(t *testing.T) {
	record := access("dated")
	record.OccurredAt = time.Now()

	_, err := muniment.CheckAndDate(t.Context(), new(munimenttest.Fake), record)
	wantIs(t, err, muniment.ErrInvalidRecord)
}
