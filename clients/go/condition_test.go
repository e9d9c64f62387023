package muniment_test

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"muniment.example/muniment"
)

// suspendedGrant returns the resumption of a new grant, and the tree size just after its suspension.
func suspendedGrant(t *testing.T, client *muniment.Client) (resumption []muniment.Record, size uint64) {
	t.Helper()
	submit := func(body muniment.Body) uint64 {
		return must(client.Submit(t.Context(), muniment.Record{Body: body}, muniment.CommitOnly()))(t).Leaf
	}

	dataSet := "dataset:" + rand.Text()
	submit(muniment.CataloguePublished{
		DataSet: dataSet, Provider: "bureau:hefei", Title: "Lawyers", ShareClass: muniment.ShareClassConditional,
	})
	grant := submit(muniment.AuthorisationGranted{
		Grantor: "bureau:hefei", Grantee: "bureau:bozhou", DataSets: []string{dataSet},
		Valid: muniment.Period{From: time.Now(), To: time.Now().Add(time.Hour)},
	})
	suspension := submit(muniment.AuthorisationSuspended{Authorisation: grant, Reason: "a leak"})

	return []muniment.Record{{Body: muniment.AuthorisationResumed{Authorisation: grant}}}, suspension + 1
}

func TestAStaleDecisionIsRefusedEvenUnderARenewedRequestID(t *testing.T) {
	t.Parallel()
	client := sharedClient(t)
	forEachWriter(t, func(t *testing.T, _ string, write writer) {
		for _, skew := range []time.Duration{0, time.Hour, -time.Hour} {
			resumption, size := suspendedGrant(t, client)

			client.SkewClock(skew)
			_, err := write(t.Context(), client, resumption, muniment.IfUnchangedSince(size-1))
			wantIs(t, err, muniment.ErrConditionFailed)

			client.SkewClock(skew)
			must(write(t.Context(), client, resumption, muniment.IfUnchangedSince(size)))(t)
		}
	})
}

func TestTheRetryOfAConditionalDecisionGetsTheFirstResult(t *testing.T) {
	t.Parallel()
	forEachWriter(t, func(t *testing.T, _ string, write writer) {
		for _, age := range []time.Duration{0, 10 * time.Minute} {
			p := startProxy(t)
			client := connect(t, p.config)
			resumption, size := suspendedGrant(t, client)

			ctx, cancel := context.WithCancel(t.Context())
			p.set(func(context.Context, string, []byte) ([]byte, error) {
				cancel()
				return nil, status.Error(codes.Unavailable, "the response was lost")
			})
			_, err := write(ctx, client, resumption, muniment.IfUnchangedSince(size))
			cancel()
			unknown := wantAs[*muniment.UnknownOutcomeError](t, err)

			p.set(nil)
			if age > 0 {
				unknown.AgeRequestIDs(age)
			}
			if result := must(client.Resume(t.Context(), unknown))(t)[0]; !result.Duplicate || !result.Proven {
				t.Errorf("got %+v", result)
			}
		}
	})
}

var errDecideAgain = errors.New("decide again")

// resume is the manual's example.
func resume(ctx context.Context, client *muniment.Client, decide func() muniment.Record) error {
	size, err := client.TreeSize(ctx)
	if err != nil {
		return err
	}
	resumption := decide() // Reads the grant's records.

	_, err = client.Submit(ctx, resumption, muniment.IfUnchangedSince(size))
	if errors.Is(err, muniment.ErrConditionFailed) {
		return errDecideAgain
	}
	return err
}

func TestADecisionDoesNotLiftASuspensionThatItHasNotSeen(t *testing.T) {
	t.Parallel()
	client := sharedClient(t)
	resumption, _ := suspendedGrant(t, client)
	grant := resumption[0].Body.(muniment.AuthorisationResumed).Authorisation
	suspension := muniment.Record{Body: muniment.AuthorisationSuspended{Authorisation: grant, Reason: "another leak"}}

	wantIs(t, resume(t.Context(), client, func() muniment.Record {
		must(client.SubmitBatch(t.Context(), []muniment.Record{resumption[0], suspension}))(t)
		return resumption[0]
	}), errDecideAgain)

	check(t, resume(t.Context(), client, func() muniment.Record { return resumption[0] }))
}
