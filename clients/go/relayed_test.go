package muniment_test

import (
	"testing"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/relayed"
)

// Another bureau's member could deny that a record exists, and so have a relay append it again.
func TestARelayLooksRowsUpOnlyInItsOwnBureau(t *testing.T) {
	t.Parallel()
	dir := sharedDir(t)
	config, other := configOf(t, dir, "hefei"), startProxyAs(t, keyPair(t, dir, "bozhou", "node"))
	config.Endpoints = other.config.Endpoints[:1]
	_, _, err := relayed.Adopt(connect(t, config)).Find(t.Context(), relayed.Record{})
	if wantIs(t, err, muniment.ErrNoOwnNode); other.count("GetRecord") != 0 {
		t.Fatal("another bureau was asked")
	}
}
