package muniment_test

import (
	"context"
	"crypto/rand"
	"reflect"
	"testing"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/munimenttest"
	"muniment.example/muniment/verify"
)

// findAndServe is the manual's example.
func findAndServe(ctx context.Context, client muniment.SharingClient, planned muniment.Record) (muniment.Result, error) {
	found, err := client.FindAuthorisation(ctx, planned)
	if err != nil {
		return muniment.Result{}, err
	}
	planned = found.Record

	return serveChecked(ctx, client, planned, func() {})
}

// uncitedAccess returns an access to a new data set, and the grant for "care" that it does not cite.
func uncitedAccess(t *testing.T, hefei *muniment.Client) (muniment.AccessExecuted, *uint64) {
	body := grantNew(t, hefei, "care")
	grant := body.Authorisation
	body.Authorisation = nil
	return body, grant
}

func grantAgain(t *testing.T, hefei *muniment.Client, body muniment.AccessExecuted, purposes ...string) *uint64 {
	written := must(hefei.Submit(t.Context(), muniment.Record{Body: muniment.AuthorisationGranted{
		Grantor: body.Provider, Grantee: body.Consumer, DataSets: []string{body.DataSet}, Purposes: purposes,
	}}, muniment.CommitOnly()))(t)
	return &written.Leaf
}

// wantFound also checks that only the citation of the access has changed.
func wantFound(t *testing.T, client muniment.SharingClient, planned muniment.Record, grant *uint64, flags ...verify.Flag) {
	t.Helper()
	found := must(client.FindAuthorisation(t.Context(), planned))(t)

	isCovered := grant != nil && len(flags) == 0
	if !reflect.DeepEqual(found.Closest, grant) || found.Flags != verify.FlagsOf(flags...) || found.Covered() != isCovered {
		t.Errorf("got %+v, want another grant or the flags %v", found, flags)
	}

	body := planned.Body.(muniment.AccessExecuted)
	body.Authorisation = grant
	planned.Body = body
	got := must(found.Record.Message())(t)
	if want := must(planned.Message())(t); !proto.Equal(got, want) {
		t.Errorf("got the record %v, want %v", got, want)
	}
}

func TestFindAuthorisationChoosesTheCoveringGrant(t *testing.T) {
	t.Parallel()
	hefei := sharedClient(t)
	bozhou := connect(t, configOf(t, sharedDir(t), "bozhou"))
	body, _ := uncitedAccess(t, hefei)
	audit := grantAgain(t, hefei, body, "audit")
	newest := grantAgain(t, hefei, body, "tax")

	wantFound(t, hefei, plan(body, "audit"), audit)
	wantFound(t, bozhou, plan(body, "audit"), audit)
	wantFound(t, bozhou, plan(body, "marketing"), newest, verify.A08)

	written := must(findAndServe(t.Context(), hefei, plan(body, "audit")))(t)
	cited := written.Receipt.Record.GetAccessExecuted().GetAuthorisation().GetIndex()
	if written.Flags != 0 || cited != *audit {
		t.Errorf("the record cites leaf %d with %v, want leaf %d without flags", cited, written.Flags, *audit)
	}
	wantIs(t, errorOf(findAndServe(t.Context(), hefei, plan(body, ""))), errNotAllowed)
}

func TestFindAuthorisationFollowsARevocationAndAReplacement(t *testing.T) {
	t.Parallel()
	hefei := sharedClient(t)
	body, first := uncitedAccess(t, hefei)
	found := must(hefei.FindAuthorisation(t.Context(), plan(body, "care")))(t)
	earlier := must(muniment.CheckAndDate(t.Context(), hefei, found.Record))(t)

	revocation := muniment.AuthorisationRevoked{Authorisation: *first}
	must(hefei.Submit(t.Context(), muniment.Record{Body: revocation}, muniment.CommitOnly()))(t)
	wantFound(t, hefei, plan(body, "care"), first, verify.A03)
	wantIs(t, errorOf(findAndServe(t.Context(), hefei, plan(body, "care"))), errNotAllowed)
	wantFound(t, hefei, earlier.Record, first)

	second := grantAgain(t, hefei, body, "care")
	body.Authorisation = first
	wantFound(t, hefei, plan(body, "care"), second)
}

func TestFindAuthorisationGivesOthersNoGrant(t *testing.T) {
	t.Parallel()
	hefei := sharedClient(t)
	stranger := connect(t, configOf(t, sharedDir(t), "wuhu"))
	body := grantNew(t, hefei)

	wantFound(t, stranger, plan(body, "care"), nil, verify.A01)

	body.Consumer = "bureau:wuhu"
	wantFound(t, hefei, plan(body, "care"), nil, verify.A01)
	wantIs(t, errorOf(findAndServe(t.Context(), hefei, plan(body, "care"))), errNotAllowed)
}

func TestFindAuthorisationConfirmsAnOnwardGrantByTheGranteesReport(t *testing.T) {
	t.Parallel()
	hefei := sharedClient(t)
	bozhou := connect(t, configOf(t, sharedDir(t), "bozhou"))
	received := grantNew(t, hefei)
	grant := must(hefei.Submit(t.Context(), muniment.Record{Body: muniment.AuthorisationGranted{
		Grantor: received.Provider, Grantee: received.Consumer, DataSets: []string{received.DataSet}, OnwardAllowed: true,
	}}, muniment.CommitOnly()))(t).Leaf

	passedOn := received
	passedOn.Provider = received.Consumer
	passedOn.Consumer = "bureau:wuhu"
	wantFound(t, bozhou, plan(passedOn, "care"), nil, verify.A01)
	found := must(bozhou.FindAuthorisation(t.Context(), plan(passedOn, "care")))(t)
	if !reflect.DeepEqual(found.Unconfirmed, &grant) {
		t.Errorf("got %+v, want leaf %d as unconfirmed", found, grant)
	}

	received.Side = muniment.SideConsumer
	must(findAndServe(t.Context(), bozhou, plan(received, "care")))(t)
	wantFound(t, bozhou, plan(passedOn, "care"), &grant)
}

func TestFindAuthorisationTakesADeliveryButNoLicence(t *testing.T) {
	t.Parallel()
	hefei := sharedClient(t)
	body := grantNew(t, hefei)
	delivery := &munimentv1.DataDelivered{
		Exchange: rand.Text(), Provider: body.Provider, Consumer: body.Consumer, DataSet: body.DataSet,
	}

	found := must(hefei.FindAuthorisation(t.Context(), muniment.Record{Body: muniment.Generated{Message: delivery}}))(t)
	cited := found.Record.Body.(muniment.DataDelivered).Authorisation
	if !found.Covered() || !reflect.DeepEqual(cited, body.Authorisation) || delivery.Authorisation != nil {
		t.Errorf("got %+v for %v, want a copy that cites leaf %d", found, delivery, *body.Authorisation)
	}

	for _, client := range []muniment.SharingClient{hefei, new(munimenttest.Fake)} {
		_, err := client.FindAuthorisation(t.Context(), muniment.Record{Body: muniment.LicenceUsed{}})
		wantIs(t, err, muniment.ErrInvalidRecord)
	}
}

func TestFindAuthorisationRejectsAResponseWithoutAVerdict(t *testing.T) {
	t.Parallel()
	member := startProxy(t)
	member.set(func(_ context.Context, _ string, encoded []byte) ([]byte, error) {
		var response munimentv1.FindAuthorisationResponse
		if err := proto.Unmarshal(encoded, &response); err != nil {
			return nil, err
		}
		response.Verdict = nil
		return proto.Marshal(&response)
	})

	_, err := connect(t, member.config).FindAuthorisation(t.Context(), access("unjudged"))
	wantAs[*muniment.VerificationError](t, err)
}

func TestFindAuthorisationOfTheFake(t *testing.T) {
	fake := new(munimenttest.Fake)
	wantFound(t, fake, access("fake"), nil)

	grant := new(uint64(0))
	fake.Authorisation = func(muniment.Record) *uint64 { return grant }
	wantFound(t, fake, access("fake"), grant)

	fake.Judge = func(muniment.Record) (verify.Flags, error) { return verify.FlagsOf(verify.A03), nil }
	wantFound(t, fake, access("fake"), grant, verify.A03)
}
