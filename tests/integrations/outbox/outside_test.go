package outbox_test

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"muniment.example/muniment"
)

const county = "gov:feixi"

// admitCounty registers a bureau without a member, and returns a contexts file that also has its context, feixi.
func admitCounty(t *testing.T) string {
	contexts := editContexts(t, sharedLedger.ContextsFile())
	run := func(context, stdin string, arguments ...string) []byte {
		command := exec.Command("muniment", append(arguments, "--config", contexts, "--context", context, "-ojson")...)
		command.Stdin = strings.NewReader(stdin)
		command.Stderr = t.Output()
		return must(command.Output())(t)
	}

	registration := fmt.Sprintf(`{"occurred_at": {"from_ms": %d}, "bureau_registered": {"number": 100, "code": %q,
		"name": "Feixi", "region": "gbt2260:340123", "roles": ["ROLE_CONSUMER"]}}`, time.Now().UnixMilli(), county)
	run("hefei-admin", registration, "record", "submit", "-")

	founding := filepath.Join(filepath.Dir(contexts), "founding")
	keys := filepath.Join(t.TempDir(), "feixi")
	printed := run("feixi", "", "outside", "request", "--founding", founding, "--bureau=100", "--out", keys)

	var request struct{ Request, Fingerprint string }
	check(t, json.Unmarshal(printed, &request))
	run("hefei-admin", "", "outside", "admit", request.Request, "--bureau=100", "--fingerprint", request.Fingerprint)

	return contexts
}

func TestPortableRelaysOfABureauWithoutAMemberTrustOneMember(t *testing.T) {
	t.Parallel()
	s := newPortableScene(t, "postgresql", admitCounty(t))
	s.relayContext = "feixi"

	earlier := time.Now().Add(-time.Hour)
	s.grant = must(s.client.Submit(t.Context(), record(earlier, muniment.AuthorisationGranted{
		Grantor: "bureau:hefei", Grantee: county, DataSets: []string{s.dataSet}, Valid: muniment.Period{From: earlier},
	})))(t).Leaf

	commitAccesses := func() {
		for _, record := range s.accesses(3) {
			body := record.Body.(muniment.AccessExecuted)
			body.Side = muniment.SideConsumer
			body.Consumer = county
			record.Body = body
			s.commit(record)
		}
	}
	commitAccesses()

	undecided := s.localRelay()
	second := strings.Replace(undecided.Config.Endpoints[0], "127.0.0.1", "localhost", 1)
	undecided.Config.Endpoints = append(undecided.Config.Endpoints, second)
	stop := runRelay(t, undecided)
	eventually(t, "a failure", func() bool { return undecided.Monitor.Health().LastError != nil })
	stop()

	if err := undecided.Monitor.Health().LastError; !strings.Contains(err.Error(), "the one member that you trust") {
		t.Errorf("got %v", err)
	}
	equal(t, "waiting rows", s.count("state = 'waiting'"), 3)

	// A consumer may not publish, so each relay sets one row aside.
	for earlierRelays, language := range languages {
		s.commit(publication(time.Now(), "dataset:"+letters()))
		commitAccesses()

		s.startRelay(language)
		s.verify(earlierRelays+1, 0)
		s.relays[language].finish(t)
	}
}
