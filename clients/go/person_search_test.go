package muniment_test

import (
	"context"
	"testing"
	"time"

	"muniment.example/muniment"
)

func TestAnUnprovenSearchForAPersonStaysInTheOwnBureau(t *testing.T) {
	t.Parallel()
	cosignedLeaf(t)
	dir, tags := sharedDir(t), [][]byte{make([]byte, 32)}
	own, other := configOf(t, dir, "hefei"), startProxyAs(t, keyPair(t, dir, "bozhou", "node"))
	via := func(config muniment.Config, endpoints ...string) *muniment.Client {
		config.Endpoints = append(other.config.Endpoints[:1:1], endpoints...)
		return connect(t, config)
	}
	question := muniment.Question{SubjectTags: tags, Submitters: []uint32{1}}
	for _, question := range []muniment.Question{question, {HolderTags: tags, Submitters: []uint32{1}}} {
		must(via(own, own.Endpoints[0]).Query(t.Context(), question, muniment.Unproven()))(t)
		wantIs(t, errorOf(via(own).Query(t.Context(), question, muniment.Unproven())), muniment.ErrNoOwnNode)
	}
	down := listen(t)
	check(t, down.Close())
	_, err := via(own, down.Addr().String()).Query(within(t, time.Second/2), question, muniment.Unproven())
	if wantIs(t, err, context.DeadlineExceeded); other.count("Query") != 0 {
		t.Fatal("another bureau saw the question")
	}

	// Every member sees a proven question anyway, and a bureau with an outside certificate has no node.
	must(via(own).Query(t.Context(), question))(t)
	outsider := configWith(t, mint(t, "hefei", "/outside/100", time.Hour))
	must(via(outsider).Query(t.Context(), question, muniment.Unproven()))(t)
}
