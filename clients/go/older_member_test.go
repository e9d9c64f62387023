package muniment_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// wantUpgradeAdvice expects the error for a member that is too old, with what the member lacks.
func wantUpgradeAdvice(t *testing.T, err error, member *proxy, lack string) {
	t.Helper()
	if !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v, want ErrUnsupported", err)
		return
	}

	for _, want := range []string{member.config.Endpoints[0], lack, "upgrade the members to 0.6.0 or later"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want it to contain %q", err, want)
		}
	}
}

func TestAMissingCallAsksForAnUpgradeAndIsNotRetried(t *testing.T) {
	t.Parallel()
	member := startProxy(t)
	client := connect(t, member.config)
	member.set(func(context.Context, string, []byte) ([]byte, error) {
		return nil, status.Error(codes.Unimplemented, "there is no such method")
	})

	for method, err := range map[string]error{
		"FindAuthorisation": errorOf(client.FindAuthorisation(t.Context(), access("missing"))),
		"CheckAccess":       errorOf(client.CheckAccess(t.Context(), access("missing"))),
		"Submit":            errorOf(client.Submit(t.Context(), accesses(1)[0])),
	} {
		wantUpgradeAdvice(t, err, member, "lacks this call")
		if calls := member.count(method); calls != 1 {
			t.Errorf("%s was called %d times", method, calls)
		}
	}
}

func TestAnUnsettledCheckAsksForAnUpgrade(t *testing.T) {
	t.Parallel()
	planned := plan(grantNew(t, sharedClient(t)), "care")
	licence := newLicence()
	submitAsIssuer(t, licence)

	member := startProxy(t)
	client := connect(t, member.config)
	member.set(rewrite("CheckAccess", func(r *munimentv1.CheckAccessResponse) { r.Settled = false }))

	_, err := muniment.CheckAndDate(t.Context(), client, planned)
	wantUpgradeAdvice(t, err, member, "did not settle")

	_, err = muniment.CheckLicence(t.Context(), client, atDesk(shown(licence)), muniment.RecordUse())
	wantUpgradeAdvice(t, err, member, "did not settle")
	if member.count("Submit") != 0 {
		t.Error("the use was recorded")
	}
}

func TestALicenceCheckWithoutAStatusAsksForAnUpgrade(t *testing.T) {
	t.Parallel()
	revoked := newLicence()
	submitAsIssuer(t, revoked, revocationOf(revoked))

	member := startProxy(t)
	client := connect(t, member.config)
	member.set(rewrite("CheckAccess", func(r *munimentv1.CheckAccessResponse) {
		r.LicenceStatus = munimentv1.LicenceStatus_LICENCE_STATUS_UNSPECIFIED
	}))

	_, err := muniment.CheckLicence(t.Context(), client, atDesk(shown(revoked)), muniment.RecordUse())
	wantUpgradeAdvice(t, err, member, "no status")
	if member.count("Submit") != 0 {
		t.Error("the use was recorded")
	}
}
