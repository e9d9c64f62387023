package muniment_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/munimenttest"
	"muniment.example/muniment/verify"
)

// servePermitted is the manual's example.
func servePermitted(
	ctx context.Context, client muniment.PermitClient, dataSet string, serve func() (sentBytes int, err error),
) error {
	exchangeID := rand.Text()

	permit, err := client.Permit(ctx, muniment.Record{
		Actor: muniment.Actor{System: "system:exchange-gateway"},
		Body: muniment.AccessExecuted{
			Side:     muniment.SideProvider,
			Exchange: exchangeID,
			Provider: "bureau:hefei",
			Consumer: "bureau:bozhou",
			DataSet:  dataSet,
			Rows:     1,
		},
	})
	if denied, ok := errors.AsType[*muniment.DeniedError](err); ok {
		return fmt.Errorf("%w: %v", errNotAllowed, denied.Flags)
	}
	if err != nil {
		return err
	}

	sentBytes, err := serve()
	if err != nil && sentBytes == 0 {
		return errors.Join(err, permit.NotServed(context.WithoutCancel(ctx), "nothing was sent"))
	}
	return err
}

// grantRows publishes a new data set and grants a quota of it. It returns an access of one row that cites nothing.
func grantRows(t *testing.T, quota uint64) (_ muniment.AccessExecuted, grant uint64) {
	body := access("").Body.(muniment.AccessExecuted)
	body.DataSet = "dataset:" + rand.Text()
	body.Rows = 1

	written := must(sharedClient(t).SubmitBatch(t.Context(), []muniment.Record{
		{Body: muniment.CataloguePublished{
			DataSet: body.DataSet, Provider: body.Provider, Title: "Lawyers", ShareClass: muniment.ShareClassConditional,
		}},
		{Body: muniment.AuthorisationGranted{
			Grantor: body.Provider, Grantee: body.Consumer, DataSets: []string{body.DataSet}, QuotaRows: quota,
		}},
	}, muniment.CommitOnly()))(t)
	return body, written[1].Leaf
}

func revoke(t *testing.T, grant uint64) {
	t.Helper()
	submitAsIssuer(t, muniment.AuthorisationRevoked{Authorisation: grant})
}

func denialOf(t *testing.T, client muniment.PermitClient, planned muniment.Record) *muniment.DeniedError {
	t.Helper()
	return wantAs[*muniment.DeniedError](t, errorOf(client.Permit(t.Context(), planned)))
}

func attemptOf(t *testing.T, client muniment.PermitClient, denied *muniment.DeniedError) muniment.Body {
	t.Helper()
	if denied.Attempt == nil {
		t.Fatalf("no attempt is recorded for %v", denied)
	}
	return must(client.Get(t.Context(), *denied.Attempt))(t).Record.Body
}

// correctionsOf returns the corrections of a leaf that a bureau may read, each as "field=value".
func correctionsOf(t *testing.T, client *muniment.Client, leaf uint64) (corrections []string) {
	t.Helper()
	query := muniment.Query{From: leaf, Kinds: []muniment.Kind{munimentv1.Kind_KIND_CORRECTED}}
	for _, entry := range must(collect(client.List(t.Context(), query)))(t) {
		if entry.Record == nil {
			continue
		}
		correction := must(entry.Record.Message())(t).GetCorrected()
		if correction.Target.GetIndex() == leaf {
			corrections = append(corrections, correction.Field+"="+correction.Value)
		}
	}
	return corrections
}

func wantCorrected(t *testing.T, client *muniment.Client, leaf uint64, want ...string) {
	t.Helper()
	if got := correctionsOf(t, client, leaf); !reflect.DeepEqual(got, want) {
		t.Errorf("leaf %d has the corrections %q, want %q", leaf, got, want)
	}
}

func TestPermitsServeAQuotaExactly(t *testing.T) {
	t.Parallel()
	const quota = 100
	body, _ := grantRows(t, quota)
	client := sharedClient(t)

	var served atomic.Int64
	var callers sync.WaitGroup
	for range 16 {
		callers.Go(func() {
			var err error
			for err == nil && served.Load() <= quota {
				err = servePermitted(t.Context(), client, body.DataSet, func() (int, error) { served.Add(1); return 1, nil })
			}
			if !errors.Is(err, errNotAllowed) {
				t.Errorf("a caller ended with %v", err)
			}
		})
	}
	callers.Wait()

	if served.Load() != quota {
		t.Errorf("served %d rows, want %d", served.Load(), quota)
	}
}

func TestAPermitUnderARevokedGrantIsDeniedAndRecordedAsRefused(t *testing.T) {
	t.Parallel()
	body, grant := grantRows(t, 0)
	body.Subjects = 1
	body.ResponseBytes = 100
	body.ResponseDigest = make([]byte, 32)

	client := sharedClient(t)
	must(client.Permit(t.Context(), plan(body, "")))(t)
	revoke(t, grant)

	planned := plan(body, "")
	denied := denialOf(t, client, planned)
	if denied.Flags != verify.FlagsOf(verify.A03) || denied.LicenceStatus != nil {
		t.Errorf("got %+v, want A03", denied)
	}

	attempt := attemptOf(t, client, denied).(muniment.AccessExecuted)
	hasResponse := attempt.Rows+attempt.Subjects+attempt.ResponseBytes > 0 || attempt.ResponseDigest != nil
	if attempt.Outcome != muniment.OutcomeRefused || hasResponse || *attempt.Authorisation != grant {
		t.Errorf("recorded %+v", attempt)
	}
	wantWritten(t, client, 1, planned)
}

func TestAPermitIsDeniedWithoutAGrantOrAPurpose(t *testing.T) {
	t.Parallel()
	client := sharedClient(t)
	body, _ := uncitedAccess(t, client)
	if denied := denialOf(t, client, plan(body, "")); !denied.PurposeMissing {
		t.Errorf("got %+v, want a missing purpose", denied)
	}

	body.Consumer = "bureau:wuhu"
	if denied := denialOf(t, client, plan(body, "care")); !denied.Flags.Has(verify.A01) || denied.Attempt == nil {
		t.Errorf("got %+v, want a recorded attempt with A01", denied)
	}
}

func TestAPermitRemembersItsGrantUntilThatIsReplaced(t *testing.T) {
	t.Parallel()
	body, first := grantRows(t, 0)
	var searches atomic.Int64
	client := connect(t, configOf(t, sharedDir(t), "hefei"), intercepting(func(request any, invoke func() error) error {
		err := invoke()
		if _, isSearch := request.(*munimentv1.FindAuthorisationRequest); isSearch && err == nil {
			searches.Add(1)
		}
		return err
	}))
	wantCited := func(grant uint64) {
		t.Helper()
		permit := must(client.Permit(t.Context(), plan(body, "")))(t)
		cited := permit.Record.Body.(muniment.AccessExecuted)
		recorded := permit.Result.Receipt.Record.GetAccessExecuted()

		citesGrant := *cited.Authorisation == grant && recorded.Authorisation.GetIndex() == grant
		isDated := permit.Record.OccurredAt.Equal(permit.Result.Receipt.OccurredAt)
		if !citesGrant || !isDated || recorded.Outcome != muniment.OutcomeSucceeded {
			t.Errorf("got %+v, recorded as %v, want grant %d", permit.Record, recorded, grant)
		}
	}

	const permits = 20
	for range permits {
		wantCited(first)
	}
	if searches.Load() >= permits {
		t.Errorf("%d searches for %d permits", searches.Load(), permits)
	}

	revoke(t, first)
	wantCited(*grantAgain(t, client, body))

	// The second grant stays in force, so no refusal reveals the third.
	third := *grantAgain(t, client, body)
	time.Sleep(time.Second)
	wantCited(third)

	// A caller's own citation is never replaced.
	body.Authorisation = &first
	denialOf(t, client, plan(body, ""))
}

func TestAPermitSurvivesAWrongClock(t *testing.T) {
	t.Parallel()
	client := sharedClient(t)
	body, _ := grantRows(t, 1)

	client.SkewClock(-time.Hour)
	if permit := must(client.Permit(t.Context(), plan(body, "")))(t); permit.Result.Flags != 0 {
		t.Errorf("got %v", permit.Result.Flags)
	}

	// The renewed request ID has kept the condition.
	client.SkewClock(time.Hour)
	denialOf(t, client, plan(body, ""))
}

func TestNotServedFreesTheRows(t *testing.T) {
	t.Parallel()
	client := sharedClient(t)
	body, _ := grantRows(t, 1)

	permit := must(client.Permit(t.Context(), plan(body, ""), muniment.CommitOnly()))(t)
	if denied := denialOf(t, client, plan(body, "")); denied.Flags != verify.FlagsOf(verify.A09) || permit.Result.Proven {
		t.Errorf("got %+v after %+v", denied, permit.Result)
	}

	check(t, permit.NotServed(t.Context(), "the database failed"))
	wantCorrected(t, client, permit.Result.Leaf, "outcome=OUTCOME_FAILED")
	must(client.Permit(t.Context(), plan(body, "")))(t)
}

func TestPermitsForLicences(t *testing.T) {
	t.Parallel()
	valid := newLicence()
	revoked := newLicence()
	personal := newLicence()
	personal.ConsentRequired = true
	submitAsIssuer(t, valid, revoked, revocationOf(revoked), personal)
	client := relyingClient(t)

	permit := must(client.Permit(t.Context(), atDesk(shown(valid))))(t)
	if mode := permit.Result.Receipt.Record.GetLicenceUsed().GetMode(); mode != muniment.LicenceUseShown {
		t.Errorf("a valid licence is recorded as %v", mode)
	}
	check(t, permit.NotServed(t.Context(), ""))
	wantCorrected(t, client, permit.Result.Leaf, "mode=LICENCE_USE_CHECKED")

	for status, licence := range map[muniment.LicenceStatus]muniment.LicenceIssued{
		muniment.LicenceStatusRevoked: revoked,
		muniment.LicenceStatusUnknown: newLicence(),
	} {
		denied := denialOf(t, client, atDesk(shown(licence)))
		attempt := attemptOf(t, client, denied).(muniment.LicenceUsed)
		if *denied.LicenceStatus != status || attempt.Mode != muniment.LicenceUseChecked {
			t.Errorf("got %v, recorded as %v; want %v", denied, attempt.Mode, status)
		}
	}

	if denied := denialOf(t, client, atDesk(shown(personal))); !denied.ConsentMissing || denied.Attempt != nil {
		t.Errorf("got %+v, want missing consent, and no record", denied)
	}
}

func TestAPermitUnderOlderRulesAsksForAnUpgrade(t *testing.T) {
	t.Parallel()
	ledger := foundBureausWith(t, []string{"--rules=5"}, "hefei")

	_, err := connect(t, ledger.config(t, "hefei")).Permit(t.Context(), access("too-early"))
	wantIs(t, err, muniment.ErrInvalidRequest)
	if !strings.Contains(err.Error(), "muniment cluster upgrade") {
		t.Errorf("%q does not name the remedy", err)
	}
}

func TestPermitRefusesWhatItCannotPlan(t *testing.T) {
	dated := access("dated")
	dated.OccurredAt = time.Now()
	numbered := access("numbered")
	numbered.Stream = "log"
	failed := access("failed").Body.(muniment.AccessExecuted)
	failed.Outcome = muniment.OutcomeFailed

	ledger := new(munimenttest.Fake)
	for _, record := range []muniment.Record{dated, numbered, atDesk(failed), atDesk(muniment.DataDelivered{}), {}} {
		wantIs(t, errorOf(ledger.Permit(t.Context(), record)), muniment.ErrInvalidRecord)
	}
	if _, err := ledger.Permit(t.Context(), access("conditional"), muniment.IfUnchangedSince(0)); err == nil {
		t.Error("a second condition is accepted")
	}
	if records := ledger.Records(); len(records) != 0 {
		t.Errorf("recorded %v", records)
	}
}

func TestPermitRefusesAConsumersSide(t *testing.T) {
	body := access("called").Body.(muniment.AccessExecuted)
	body.Side = muniment.SideConsumer
	ledger := new(munimenttest.Fake)

	err := errorOf(ledger.Permit(t.Context(), atDesk(body)))
	wantIs(t, err, muniment.ErrInvalidRecord)
	if !strings.Contains(err.Error(), "a permit is for the side that serves") {
		t.Errorf("got %v", err)
	}
	if records := ledger.Records(); len(records) != 0 {
		t.Errorf("recorded %v", records)
	}
}

func TestPermitsOfTheFake(t *testing.T) {
	fake := &munimenttest.Fake{Authorisation: func(muniment.Record) *uint64 { return new(uint64(7)) }}
	permit := must(fake.Permit(t.Context(), access("allowed")))(t)
	if cited := fake.Records()[permit.Result.Leaf].Body.(muniment.AccessExecuted).Authorisation; *cited != 7 {
		t.Errorf("the record cites leaf %d", *cited)
	}

	for _, lose := range []func(){fake.LoseNextResponse, fake.WithholdNextReceipt} {
		leaf := must(fake.TreeSize(t.Context()))(t)
		lose()
		wantIs(t, errorOf(fake.Permit(t.Context(), access("lost"))), muniment.ErrPermitLost)

		added := fake.Records()[leaf:]
		if len(added) != 2 || must(added[1].Message())(t).GetCorrected().GetTarget().GetIndex() != leaf {
			t.Errorf("got %v, want an access and its correction", added)
		}
	}

	if denied := denialOf(t, fake, atDesk(shown(newLicence()))); *denied.LicenceStatus != muniment.LicenceStatusUnknown {
		t.Errorf("got %v", denied)
	}

	fake.Judge = func(muniment.Record) (verify.Flags, error) { return verify.FlagsOf(verify.A03), nil }
	attempt := attemptOf(t, fake, denialOf(t, fake, access("denied"))).(muniment.AccessExecuted)
	if attempt.Outcome != muniment.OutcomeRefused {
		t.Errorf("recorded %+v", attempt)
	}

	fake.FailNext(muniment.ErrUnavailable)
	if denied := denialOf(t, fake, access("unrecorded")); denied.Attempt != nil {
		t.Errorf("got %+v, want a denial without a record", denied)
	}
}
