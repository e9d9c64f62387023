package muniment_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"testing"
	"time"

	"google.golang.org/grpc"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/munimenttest"
	"muniment.example/muniment/verify"
)

func ExampleCheckLicence() {
	ctx := context.Background()
	client := exampleClient()
	defer client.Close()

	checked, err := muniment.CheckLicence(ctx, client, muniment.Record{
		Actor: muniment.Actor{System: "system:court-desk"},
		Body: muniment.LicenceUsed{
			Licence: "licence:F-17",
			Issuer:  "bureau:bozhou",
			Relying: "bureau:hefei",
			Mode:    muniment.LicenceUseShown,
		},
	}, muniment.RecordUse())
	if err != nil {
		log.Fatal(err)
	}

	switch {
	case checked.Allowed():
		fmt.Printf("accepted, with the receipt:\n%s", checked.Recorded.Receipt.Text)
	case checked.ConsentMissing():
		fmt.Println("ask for the holder's consent")
	default:
		fmt.Printf("not accepted: %v, flags: %v\n", checked.Status, checked.Flags)
	}
	// Output: not accepted: unknown, flags: none
}

// newLicence returns a licence of Hefei that is valid from a year ago, for two years.
func newLicence() muniment.LicenceIssued {
	now := time.Now().Truncate(time.Millisecond)
	return muniment.LicenceIssued{
		Licence: "licence:" + rand.Text(), Type: "lawyer", Issuer: "bureau:hefei",
		HolderTag: make([]byte, 32), Digest: make([]byte, 32),
		Valid: muniment.Period{From: now.AddDate(-1, 0, 0), To: now.AddDate(1, 0, 0)},
	}
}

// shown returns a use of the licence at Bozhou.
func shown(licence muniment.LicenceIssued) muniment.LicenceUsed {
	return muniment.LicenceUsed{
		Licence: licence.Licence, Issuer: licence.Issuer, Relying: "bureau:bozhou", Mode: muniment.LicenceUseShown,
	}
}

func atDesk(body muniment.Body) muniment.Record {
	return muniment.Record{Actor: muniment.Actor{System: "system:desk"}, Body: body}
}

func revocationOf(licence muniment.LicenceIssued) muniment.LicenceRevoked {
	return muniment.LicenceRevoked{Licence: licence.Licence, Issuer: licence.Issuer}
}

func submitAsIssuer(t *testing.T, bodies ...muniment.Body) {
	t.Helper()
	hefei := sharedClient(t)
	for _, body := range bodies {
		must(hefei.Submit(t.Context(), atDesk(body), muniment.CommitOnly()))(t)
	}
}

func relyingClient(t *testing.T, opts ...muniment.Option) *muniment.Client {
	t.Helper()
	return connect(t, configOf(t, sharedDir(t), "bozhou"), opts...)
}

// wantRecordedUse checks a licence, and compares the status and what the receipt proves.
func wantRecordedUse(
	t *testing.T, client *muniment.Client, use muniment.LicenceUsed, status muniment.LicenceStatus,
) muniment.LicenceCheck {
	t.Helper()
	checked := must(muniment.CheckLicence(t.Context(), client, atDesk(use), muniment.RecordUse()))(t)
	isValid := status == muniment.LicenceStatusValid
	if checked.Status != status || checked.Allowed() != isValid {
		t.Errorf("got %+v, want the status %v", checked, status)
	}

	dated := must(muniment.CheckAndDate(t.Context(), client, atDesk(use)))(t)
	if status != muniment.LicenceStatusCannotTell && dated.Flags.Has(verify.L01) == isValid {
		t.Errorf("%v: CheckAndDate gave the flags %v", status, dated.Flags)
	}

	mode := muniment.LicenceUseChecked
	if isValid {
		mode = use.Mode
	}
	receipt := must(client.Trust().VerifyReceipt(checked.Recorded.Receipt.Text))(t)
	if got := receipt.Record.GetLicenceUsed(); got.Licence != use.Licence || got.Mode != mode {
		t.Errorf("%v: recorded %v, want %s with %v", status, got, use.Licence, mode)
	}
	if receipt.Flags != checked.Flags {
		t.Errorf("%v: the check has %v, and its record %v", status, checked.Flags, receipt.Flags)
	}
	return checked
}

func TestCheckLicenceGivesEachStatusAndRecordsTheUse(t *testing.T) {
	t.Parallel()
	valid := newLicence()
	revoked := newLicence()

	early := newLicence()
	early.Valid = muniment.Period{From: early.Valid.To}
	expired := newLicence()
	expired.Valid.To = expired.Valid.From.Add(time.Minute)

	suspended := newLicence()
	suspension := muniment.Generated{Message: &munimentv1.LicenceSuspended{
		Licence: suspended.Licence, Issuer: suspended.Issuer,
		Period: &munimentv1.Period{FromMs: uint64(suspended.Valid.From.UnixMilli())},
	}}
	submitAsIssuer(t, valid, early, expired, suspended, suspension, revoked, revocationOf(revoked))

	client := relyingClient(t)
	wantRecordedUse(t, client, shown(valid), muniment.LicenceStatusValid)
	wantRecordedUse(t, client, shown(newLicence()), muniment.LicenceStatusUnknown)
	wantRecordedUse(t, client, shown(early), muniment.LicenceStatusNotYetValid)
	wantRecordedUse(t, client, shown(expired), muniment.LicenceStatusExpired)
	wantRecordedUse(t, client, shown(suspended), muniment.LicenceStatusSuspended)
	wantRecordedUse(t, client, shown(revoked), muniment.LicenceStatusRevoked)
}

func TestCheckLicenceAtAGivenTime(t *testing.T) {
	t.Parallel()
	licence := newLicence()
	submitAsIssuer(t, licence)

	client := relyingClient(t)
	// A question needs neither a mode nor an actor.
	use := &muniment.LicenceUsed{Licence: licence.Licence, Issuer: licence.Issuer, Relying: "bureau:bozhou"}
	for at, status := range map[time.Time]muniment.LicenceStatus{
		licence.Valid.From.Add(-time.Millisecond): muniment.LicenceStatusNotYetValid,
		licence.Valid.From:                        muniment.LicenceStatusValid,
		licence.Valid.To.Add(-time.Millisecond):   muniment.LicenceStatusValid,
		licence.Valid.To:                          muniment.LicenceStatusExpired,
	} {
		checked := must(muniment.CheckLicence(t.Context(), client, muniment.Record{Body: use, OccurredAt: at}))(t)
		if checked.Status != status || !checked.JudgedAt.Equal(at) || checked.Record != nil {
			t.Errorf("got %+v, want %v at %v, and no record", checked, status, at)
		}
		if isValid := status == muniment.LicenceStatusValid; checked.Allowed() != isValid {
			t.Errorf("got %+v, want allowed: %v", checked, isValid)
		}
	}
}

func TestARevocationAfterCheckLicenceDoesNotFlagTheUse(t *testing.T) {
	t.Parallel()
	licence := newLicence()
	submitAsIssuer(t, licence)

	client := relyingClient(t)
	checked := must(muniment.CheckLicence(t.Context(), client, atDesk(shown(licence))))(t)
	if !checked.Allowed() || checked.Recorded != nil || !checked.Record.OccurredBefore.IsZero() {
		t.Fatalf("got %+v, want an allowed use at an instant, not yet recorded", checked)
	}

	submitAsIssuer(t, revocationOf(licence))
	if flags := must(client.Submit(t.Context(), *checked.Record, muniment.CommitOnly()))(t).Flags; flags != 0 {
		t.Errorf("got %v, want no flags", flags)
	}
}

func TestCheckLicenceRecordsNothingWithoutConsent(t *testing.T) {
	t.Parallel()
	licence := newLicence()
	licence.ConsentRequired = true
	submitAsIssuer(t, licence)

	client := relyingClient(t)
	use := shown(licence)
	checked := must(muniment.CheckLicence(t.Context(), client, atDesk(use), muniment.RecordUse()))(t)
	if checked.Status != muniment.LicenceStatusValid || !checked.ConsentMissing() || checked.Allowed() {
		t.Errorf("got %+v, want a valid licence that lacks consent", checked)
	}
	if checked.Record != nil || checked.Recorded != nil {
		t.Errorf("got %+v, want no record", checked)
	}

	use.ConsentDigest = make([]byte, 32)
	wantRecordedUse(t, client, use, muniment.LicenceStatusValid)
}

// respondingWith gives each check this status.
func respondingWith(status munimentv1.LicenceStatus) muniment.Option {
	return muniment.WithUnaryInterceptors(func(
		ctx context.Context, method string, request, reply any,
		conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		err := invoke(ctx, method, request, reply, conn, opts...)
		if response, ok := reply.(*munimentv1.CheckAccessResponse); ok {
			response.LicenceStatus = status
		}
		return err
	})
}

func TestCheckLicenceCannotTellWithAStatusOfALaterRelease(t *testing.T) {
	t.Parallel()
	valid := newLicence()
	revoked := newLicence()
	submitAsIssuer(t, valid, revoked, revocationOf(revoked))
	client := relyingClient(t, respondingWith(99))

	wantRecordedUse(t, client, shown(valid), muniment.LicenceStatusCannotTell)

	flagged := wantRecordedUse(t, client, shown(revoked), muniment.LicenceStatusCannotTell)
	if !flagged.Flags.Has(verify.L01) {
		t.Errorf("got %v, want L01", flagged.Flags)
	}
}

func TestCheckLicenceRefusesAnotherKindAndRecordingAGivenTime(t *testing.T) {
	dated := atDesk(shown(newLicence()))
	dated.OccurredAt = time.Now()

	ledger := new(munimenttest.Fake)
	for _, record := range []muniment.Record{dated, access("no-licence"), {}} {
		_, err := muniment.CheckLicence(t.Context(), ledger, record, muniment.RecordUse())
		wantIs(t, err, muniment.ErrInvalidRecord)
	}
	if records := ledger.Records(); len(records) != 0 {
		t.Errorf("recorded %v", records)
	}
}

func TestCheckLicenceKeepsTheStatusIfTheWriteFails(t *testing.T) {
	ledger := &munimenttest.Fake{
		LicenceStatus: func(muniment.LicenceUsed) muniment.LicenceStatus { return muniment.LicenceStatusValid },
	}
	ledger.LoseNextResponse()

	planned := atDesk(shown(newLicence()))
	checked, err := muniment.CheckLicence(t.Context(), ledger, planned, muniment.RecordUse(muniment.CommitOnly()))
	if !checked.Allowed() || checked.Recorded != nil {
		t.Errorf("got %+v, want an allowed use without a result", checked)
	}

	resumed := must(ledger.Resume(t.Context(), wantAs[*muniment.UnknownOutcomeError](t, err)))(t)
	if resumed[0].Proven || len(ledger.Records()) != 1 {
		t.Errorf("got %+v and the records %v, want one without a receipt", resumed, ledger.Records())
	}
}
