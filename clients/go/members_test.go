package muniment_test

import (
	"bytes"
	"iter"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/verify"
)

func TestClientsFollowAJoinAndARemovalByProof(t *testing.T) {
	// It runs alone, because members that are starved of processor time miss their time-outs.
	b := foundBureaus(t, "hefei", "bozhou", "wuhu")
	// The command line may update the bureau's trust file, so the tests use a copy.
	founders := b.config(t, "hefei")
	founders.Trust = b.File("first-trust.json")
	copyFile(t, b.File("hefei", "trust.json"), founders.Trust)
	pinning := founders
	pinning.State = t.TempDir()
	client, bystander := connect(t, pinning), connect(t, pinning)
	submit := func(client *muniment.Client, epoch uint64) *verify.Receipt {
		t.Helper()
		receipt := must(client.Submit(t.Context(), accesses(1)[0]))(t).Receipt
		if receipt.Checkpoint.Epoch != epoch || receipt.OtherEpoch {
			t.Fatalf("epoch %d, want %d; OtherEpoch is %v", receipt.Checkpoint.Epoch, epoch, receipt.OtherEpoch)
		}
		return receipt
	}
	next, stop := iter.Pull2(client.Watch(within(t, 3*patience), muniment.Query{}))
	defer stop()
	var watched []muniment.Entry
	watchUntil := func(leaf uint64) {
		t.Helper()
		for uint64(len(watched)) <= leaf {
			entry, err, _ := next()
			watched = append(watched, must(entry, err)(t))
		}
	}
	before := submit(client, 0)
	watchUntil(before.Index)

	// The watch is the first call to meet epoch 1, and a write the first to meet epoch 2.
	b.join(t, "fuyang", "hefei", "bozhou")
	b.awaitMembers(t, "hefei", "bozhou", "wuhu", "fuyang")
	joined := submit(connect(t, b.config(t, "fuyang")), 1)
	watchUntil(joined.Index)

	second := founders
	second.Trust = b.File("second-trust.json")
	b.decide(t, "fuyang", "trust", "update")
	copyFile(t, b.File("fuyang", "trust.json"), second.Trust)

	b.remove(t, "wuhu", "hefei", "bozhou", "fuyang")
	b.awaitMembers(t, "hefei", "bozhou", "fuyang")
	after := submit(client, 2)
	last := submit(client, 2).Index
	watchUntil(last)

	t.Run("the list and the watch have every record", func(t *testing.T) {
		listed := must(collect(client.List(t.Context(), muniment.Query{Until: last + 1})))(t)
		isSame := func(a, b muniment.Entry) bool { return a.Digest == b.Digest && a.Proven && b.Proven }
		if !slices.EqualFunc(listed, watched, isSame) || listed[joined.Index].Submitter != 4 {
			t.Errorf("listed %v, watched %v", listed, watched)
		}
		if !slices.ContainsFunc(listed, isMembershipDocument) {
			t.Error("the invitation is missing")
		}
	})
	t.Run("receipts verify with the first trust file", func(t *testing.T) {
		trust := must(verify.LoadTrust(founders.Trust))(t)
		for _, want := range []*verify.Receipt{before, joined, after} {
			got := must(trust.VerifyReceipt(must(client.Receipt(t.Context(), want.Index))(t).Text))(t)
			if judged, ok := got.Judged(); got.Digest != want.Digest || !ok || !judged.Has(verify.A01) {
				t.Errorf("leaf %d: digest %v, judged %v", want.Index, got.Digest, judged)
			}
		}
	})
	t.Run("a saved answer verifies with the first trust file", func(t *testing.T) {
		var file bytes.Buffer
		answer := must(connect(t, founders).Query(t.Context(), muniment.Question{}, muniment.SaveTo(&file)))(t)
		must(collect(answer.Entries(t.Context())))(t)
		saved := must(must(verify.LoadTrust(founders.Trust))(t).VerifyAnswer(&file, nil))(t)
		if saved.Checkpoint.Epoch != 2 || !saved.OtherEpoch {
			t.Errorf("epoch %d; OtherEpoch is %v", saved.Checkpoint.Epoch, saved.OtherEpoch)
		}
	})
	t.Run("every call learns the epochs", func(t *testing.T) {
		for method, call := range calls(after.Index) {
			for _, config := range []muniment.Config{founders, pinning} {
				fresh := connect(t, config)
				if err := call(t.Context(), fresh); err != nil || fresh.Trust().NewestEpoch() != 2 {
					t.Errorf("%s with state %q: %v in epoch %d", method, config.State, err, fresh.Trust().NewestEpoch())
				}
			}
		}
	})
	t.Run("an updated trust file works", func(t *testing.T) {
		b.decide(t, "fuyang", "trust", "update")
		updated := connect(t, b.config(t, "fuyang"))
		if epoch := updated.Trust().NewestEpoch(); epoch != 2 {
			t.Fatalf("the trust file ends at epoch %d", epoch)
		}
		submit(updated, 2)
		must(updated.Receipt(t.Context(), before.Index))(t)
	})
	t.Run("short receipts name the epoch of the trust file", func(t *testing.T) {
		testTrustedEpochs(t, second)
	})
	t.Run("short receipts need the trust file that was named", func(t *testing.T) {
		testShortReceipts(t, founders, second)
	})
	t.Run("a running client finds another's later pin", func(t *testing.T) {
		check(t, bystander.Accept(t.Context(), before.Checkpoint))
		if epoch := bystander.Trust().NewestEpoch(); epoch != 2 {
			t.Errorf("the client is in epoch %d", epoch)
		}
	})
	t.Run("a forged pin of a later epoch is refused", func(t *testing.T) {
		config := founders
		config.State = t.TempDir()
		pin := filepath.Join(config.State, client.Trust().LedgerID().String()+".checkpoint")
		lines := strings.Split(after.Checkpoint.Note, "\n")
		lines[1] += "0"
		check(t, os.WriteFile(pin, []byte(strings.Join(lines, "\n")), 0o600))
		for method, call := range calls(after.Index) {
			if err := call(t.Context(), connect(t, config)); err == nil || !strings.Contains(err.Error(), pin) {
				t.Errorf("%s: %v", method, err)
			}
		}
	})
	t.Run("invalid handovers are refused", func(t *testing.T) {
		testInvalidHandovers(t, startProxyOf(t, b.Dir, founders, keyPair(t, b.Dir, "hefei", "node")), founders, after)
	})
}

func isMembershipDocument(entry muniment.Entry) bool {
	if entry.Record == nil {
		return false
	}
	body, _ := entry.Record.Body.(muniment.Generated)
	policy, _ := body.Message.(*munimentv1.PolicyAdopted)
	return policy.GetVersion() == math.MaxUint32
}

func testInvalidHandovers(t *testing.T, p *proxy, honest muniment.Config, latest *verify.Receipt) {
	type members = munimentv1.GetMembersResponse
	for what, change := range map[string]func(*members){
		"none":         func(r *members) { r.Handovers = nil },
		"no first one": func(r *members) { r.Handovers = r.Handovers[1:] },
		"no last one":  func(r *members) { r.Handovers = r.Handovers[:1] },
		"another list": func(r *members) {
			r.Handovers[1].Members = bytes.Replace(r.Handovers[1].Members, []byte(" q 2 "), []byte(" q 3 "), 1)
		},
		"one signature": func(r *members) {
			body, signatures, _ := bytes.Cut(r.Handovers[0].Checkpoint, []byte("\n\n"))
			r.Handovers[0].Checkpoint = slices.Concat(body, []byte("\n\n"), first(slices.Collect(bytes.Lines(signatures))))
		},
	} {
		t.Run(what, func(t *testing.T) {
			p.set(rewrite("GetMembers", change))
			deceived := connect(t, p.config)
			for _, method := range []string{"GetCheckpoint", "GetReceipt", "ListRecords"} {
				failure := wantAs[*muniment.VerificationError](t, calls(latest.Index)[method](t.Context(), deceived))
				if failure.Method != "GetMembers" || deceived.Trust().NewestEpoch() != 0 {
					t.Errorf("%s: %v in epoch %d", method, failure, deceived.Trust().NewestEpoch())
				}
			}

			p.set(rewrite("GetMembers", change))
			config := honest
			config.Endpoints = append(p.config.Endpoints[:1:1], honest.Endpoints...)
			must(connect(t, config).Checkpoint(t.Context()))(t)
			if p.count("GetMembers") == 0 {
				t.Error("the proxy was not asked first")
			}
		})
	}
}
