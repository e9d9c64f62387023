package muniment_test

import (
	"crypto/tls"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/relayed"
	"muniment.example/muniment/internal/testenv"
)

func TestADepartmentWritesItsOwnStreamsAndARelayListsOnlyItsRecords(t *testing.T) {
	t.Parallel()
	dir := ownDir(t)
	contexts := filepath.Join(dir, "contexts.toml")
	testenv.Run(t, "muniment", "--config", contexts, "--context", "hefei-admin", "party", "add", "hefei", "org:hefei-*")

	department := func(name string) *muniment.Client {
		pair := mintWith(t, keyPair(t, dir, "hefei", "ca"), "/client/"+name+"/acts-for/org_3Ahefei-"+name, time.Hour)
		certificate := muniment.WithCertificate(func() (tls.Certificate, error) { return pair, nil })
		return connect(t, configOf(t, dir, "hefei"), certificate, muniment.WithStreamKey(make([]byte, 32)))
	}
	report := func(provider, stream string) muniment.Record {
		record := access("first")
		body := record.Body.(muniment.AccessExecuted)
		body.Provider = provider
		record.Body, record.Stream, record.OccurredAt = body, stream, time.Now()
		return record
	}
	health := department("health")

	must(department("police").Submit(t.Context(), report("org:hefei-police", "department/police/log")))(t)
	own := must(health.Submit(t.Context(), report("org:hefei-health", "department/health/log")))(t)

	_, err := health.Submit(t.Context(), report("org:hefei-health", "department/police/log"))
	if wantIs(t, err, muniment.ErrNotPermitted); !strings.Contains(err.Error(), "department/health/") {
		t.Errorf("the refusal lacks the remedy: %v", err)
	}

	relay := relayed.Adopt(health)
	if scope := relay.Scope(); !slices.Equal(scope, []string{"org:hefei-health"}) {
		t.Errorf("the scope is %q", scope)
	}

	var leaves []uint64
	check(t, relay.List(t.Context(), time.Time{}, func(page []relayed.Listed) error {
		for _, listed := range page {
			if listed.Stream != "" {
				leaves = append(leaves, listed.Leaf)
			}
		}
		return nil
	}))
	if len(leaves) != 1 || leaves[0] != own.Leaf {
		t.Errorf("listed %v, want only leaf %d", leaves, own.Leaf)
	}
}
