package muniment_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// These tests are about the consistency proofs that come with receipts.

// startOwnProxy starts a proxy for a ledger of one member, where no election makes a client repeat a call.
func startOwnProxy(t *testing.T) *proxy {
	t.Helper()
	dir := ownDir(t)
	return startProxyOf(t, dir, configOf(t, dir, "hefei"), keyPair(t, dir, "hefei", "node"))
}

// rewriteOffers returns an interceptor that replaces each proof that comes with a receipt. Nil drops it.
func rewriteOffers(change func(*munimentv1.ConsistencyPath) *munimentv1.ConsistencyPath) interceptor {
	changeAll := func(proofs []*munimentv1.ConsistencyPath) (changed []*munimentv1.ConsistencyPath) {
		for _, proof := range proofs {
			if proof = change(proof); proof != nil {
				changed = append(changed, proof)
			}
		}
		return changed
	}
	submit := rewrite("Submit", func(r *munimentv1.SubmitEachResponse) { r.Consistency = changeAll(r.Consistency) })
	receipt := rewrite("GetReceipt", func(r *munimentv1.GetReceiptResponse) {
		r.Consistency = changeAll(r.Consistency)
	})
	return func(ctx context.Context, method string, response []byte) ([]byte, error) {
		if method == "Submit" {
			return submit(ctx, method, response)
		}
		return receipt(ctx, method, response)
	}
}

func TestSuccessiveWritesAskForNoConsistencyProof(t *testing.T) {
	t.Parallel()
	p := startOwnProxy(t)
	forEachWriter(t, func(t *testing.T, _ string, write writer) {
		p.set(nil)
		client, sizes := connect(t, p.config), map[uint64]bool{}
		for range 5 {
			sizes[must(write(t.Context(), client, accesses(1)))(t)[0].Receipt.Checkpoint.Size] = true
		}
		if asked := p.count("GetConsistencyProof"); len(sizes) != 5 || asked != 0 {
			t.Errorf("%d checkpoints took %d calls for a proof", len(sizes), asked)
		}
	})
}

func TestAnUnusableOfferedProofIsReplacedByACall(t *testing.T) {
	t.Parallel()
	type path = munimentv1.ConsistencyPath
	withHashes := func(change func([]byte) []byte) func(*path) *path {
		return func(p *path) *path { return &path{FromSize: p.FromSize, ToSize: p.ToSize, Hashes: change(p.Hashes)} }
	}
	p := startOwnProxy(t)
	for what, change := range map[string]func(*path) *path{
		"missing":        func(*path) *path { return nil },
		"other sizes":    func(p *path) *path { return &path{FromSize: p.FromSize, Hashes: p.Hashes} },
		"no hashes":      withHashes(func([]byte) []byte { return nil }),
		"part of a hash": withHashes(func(hashes []byte) []byte { return hashes[1:] }),
		"too long":       withHashes(func(hashes []byte) []byte { return slices.Repeat(hashes, 126) }),
		"a wrong hash":   withHashes(func(hashes []byte) []byte { return append([]byte{^hashes[0]}, hashes[1:]...) }),
	} {
		t.Run(what, func(t *testing.T) {
			forEachWriter(t, func(t *testing.T, _ string, write writer) {
				p.set(rewriteOffers(change))
				client := connect(t, p.config)
				must(write(t.Context(), client, accesses(1)))(t)
				must(write(t.Context(), client, accesses(1)))(t)
				if asked := p.count("GetConsistencyProof"); asked != 1 {
					t.Errorf("%d calls for a proof, want 1", asked)
				}
			})
		})
	}
}

func TestAForkIsDetectedAlthoughProofsAreOffered(t *testing.T) {
	t.Parallel()
	dir, rollBack := startRestorable(t)
	direct := configOf(t, dir, "hefei")
	config := direct
	config.State = t.TempDir()
	writer := connect(t, config)
	must(writer.SubmitBatch(t.Context(), accesses(20)))(t)
	before := must(os.ReadFile(pinFile(config, writer)))(t)
	pinned := must(writer.Trust().VerifyCheckpoint(before))(t)
	rollBack()
	must(connect(t, direct).SubmitBatch(t.Context(), accesses(40)))(t)

	p := startProxyOf(t, dir, config, keyPair(t, dir, "hefei", "node"))
	for method, write := range writers {
		var starts sync.Map
		p.set(rewriteOffers(func(proof *munimentv1.ConsistencyPath) *munimentv1.ConsistencyPath {
			starts.Store(proof.FromSize, true)
			return proof
		}))
		wantIs(t, errorOf(write(t.Context(), connect(t, p.config), accesses(1))), muniment.ErrForked)
		if _, isOffered := starts.Load(pinned.Size); !isOffered {
			t.Errorf("%s: no proof from the pin was offered", method)
		}
	}
	if after := must(os.ReadFile(pinFile(config, writer)))(t); !slices.Equal(before, after) {
		t.Errorf("the pin has changed to %s", after)
	}
}

func TestTheStoredCheckpointCoversEachReceiptWhenItIsReturned(t *testing.T) {
	t.Parallel()
	dir, rollBack := startRestorable(t)
	config := configOf(t, dir, "hefei")
	config.State = t.TempDir()
	client := connect(t, config)
	// What a crash right after each caller's last receipt would have left.
	left := make([][]byte, 8)
	var callers sync.WaitGroup
	for i := range left {
		callers.Go(func() {
			for _, record := range accesses(10) {
				result, err := client.Submit(t.Context(), record)
				if err != nil {
					t.Error(err)
					return
				}
				left[i], _ = os.ReadFile(pinFile(config, client)) // A missing file fails below.
				stored, err := client.Trust().VerifyCheckpoint(left[i])
				if err != nil || stored.Size < result.Receipt.Checkpoint.Size {
					t.Errorf("a receipt has %v, but the file has %v (%v)", result.Receipt.Checkpoint, stored, err)
				}
			}
		})
	}
	callers.Wait()

	rollBack()
	for _, note := range left {
		config.State = t.TempDir()
		check(t, os.WriteFile(pinFile(config, client), note, 0o600))
		wantIs(t, errorOf(connect(t, config).Checkpoint(t.Context())), muniment.ErrRolledBack)
	}
}

func pinFile(config muniment.Config, client *muniment.Client) string {
	return filepath.Join(config.State, client.Trust().LedgerID().String()+".checkpoint")
}
