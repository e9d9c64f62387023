package verify

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
	"muniment.example/muniment/internal/suite"
	"muniment.example/muniment/internal/testenv"
)

// outcome is what `muniment verify` reports.
type outcome struct {
	ExitCode int `json:"exit_code"`
	Step     Step
}

func outcomeOf(t testing.TB, err error) outcome {
	t.Helper()
	if err == nil {
		return outcome{}
	}
	failure, ok := errors.AsType[*Error](err)
	if !ok || !errors.Is(err, failure.Outcome) {
		t.Fatalf("got %v, want an *Error that wraps its outcome", err)
	}
	return outcome{int(failure.Outcome), failure.Step}
}

// edit is a change to a text, and its outcome.
type edit struct {
	outcome
	Name, Inserted string
	At, Removed    int
}

func (e edit) apply(text string) []byte {
	return []byte(text[:e.At] + e.Inserted + text[e.At+e.Removed:])
}

func mustParseTrust(t testing.TB, data []byte) *Trust {
	t.Helper()
	trust, err := ParseTrust(data)
	if err != nil {
		t.Fatal(err)
	}
	return trust
}

// verifyAlike verifies a receipt with a plain trust. Its caching copy must agree, also from its cache.
func verifyAlike(t *testing.T, plain, caching *Trust, file []byte) (*Receipt, error) {
	t.Helper()
	want, wantErr := plain.VerifyReceipt(file)
	for range 2 {
		got, err := caching.VerifyReceipt(file)
		if outcomeOf(t, err) != outcomeOf(t, wantErr) || err == nil && describeReceipt(got) != describeReceipt(want) {
			t.Errorf("got %v with a cache and %v without, or different receipts, for %q", err, wantErr, file)
		}
	}
	return want, wantErr
}

type receiptVectors struct {
	Trust    json.RawMessage
	Verified []struct {
		Name, Text string
		AcceptedAt int64 `json:"accepted_at_ms"`
		ExistedBy  int64 `json:"existed_no_later_than_s"`
	}
	TamperedOf string `json:"tampered_of"`
	Tampered   []edit
}

func TestReceiptVectors(t *testing.T) {
	testenv.SuiteVectors(t, "receipt", func(t *testing.T, _ string, vectors receiptVectors) {
		trust := mustParseTrust(t, vectors.Trust)
		caching := trust.Caching()
		var original string
		for _, c := range vectors.Verified {
			receipt, err := verifyAlike(t, trust, caching, []byte(c.Text))
			if err != nil {
				t.Fatalf("%s: %v", c.Name, err)
			}
			if receipt.AcceptedAt.UnixMilli() != c.AcceptedAt || receipt.Checkpoint.ExistedBy.Unix() != c.ExistedBy {
				t.Errorf("%s: existed from %v to %v", c.Name, receipt.AcceptedAt, receipt.Checkpoint.ExistedBy)
			}
			if want := receipt.Checkpoint.Epoch != 0; receipt.OtherEpoch != want {
				t.Errorf("%s: OtherEpoch is %v", c.Name, receipt.OtherEpoch)
			}
			if c.Name == vectors.TamperedOf {
				original = c.Text
			}
		}
		if original == "" || len(vectors.Tampered) == 0 {
			t.Fatal("no tampered vectors")
		}
		for _, c := range vectors.Tampered {
			// One cache knows the valid receipt's signatures, and the other sees the changed ones first.
			for _, caching := range []*Trust{caching, trust.Caching()} {
				if _, err := verifyAlike(t, trust, caching, c.apply(original)); outcomeOf(t, err) != c.outcome {
					t.Errorf("%s: got %v, want %+v", c.Name, err, c.outcome)
				}
				if _, err := caching.VerifyReceipt([]byte(original)); err != nil {
					t.Errorf("the valid receipt after %s: %v", c.Name, err)
				}
			}
		}
	})
}

func TestMutatedReceiptsHaveRustsOutcome(t *testing.T) {
	dir := testenv.Variable(t, "MUNIMENT_CASES")
	count := 0
	for _, name := range testenv.Suites {
		data, err := os.ReadFile(filepath.Join(dir, name+".jsonl"))
		if err != nil {
			t.Fatal(err)
		}
		var trust, caching *Trust
		for line := range bytes.Lines(data) {
			var c struct {
				outcome
				Trust, Name string
				File        []byte
			}
			if err := json.Unmarshal(line, &c); err != nil {
				t.Fatal(err)
			}
			if c.Trust != "" {
				trust = mustParseTrust(t, []byte(c.Trust))
				caching = trust.Caching()
				continue
			}
			count++
			if _, err := verifyAlike(t, trust, caching, c.File); outcomeOf(t, err) != c.outcome {
				t.Errorf("%s, %s: got %v, want %+v", name, c.Name, err, c.outcome)
			}
		}
	}
	if count < 10_000 {
		t.Errorf("%s has %d receipts, want at least 10,000", dir, count)
	}
}

type trustVectors struct {
	Text    string
	Changed []edit
}

func TestTrustFileVectors(t *testing.T) {
	vectors := testenv.Vectors[trustVectors](t, "trust")
	mustParseTrust(t, []byte(vectors.Text))
	for _, c := range vectors.Changed {
		if _, err := ParseTrust(c.apply(vectors.Text)); outcomeOf(t, err).ExitCode != c.ExitCode {
			t.Errorf("%s: got %v, want exit code %d", c.Name, err, c.ExitCode)
		}
	}
}

func TestAMutatedTrustFileIsRefusedOrWellFormed(t *testing.T) {
	text := testenv.Vectors[trustVectors](t, "trust").Text
	pieces := []string{"", "null", "0", "-", `"`, `\n`, "{", "}", "[]", ",", " ", "A", "\xff"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		change := edit{
			At:       random.IntN(len(text) - 4),
			Removed:  random.IntN(4),
			Inserted: pieces[random.IntN(len(pieces))],
		}
		data := change.apply(text)
		trust, err := ParseTrust(data)
		if err != nil && outcomeOf(t, err).Step != StepTrust {
			t.Fatalf("%+v: %v", change, err)
		}
		if err == nil && (!json.Valid(data) || !bytes.Contains(data, []byte(trust.LedgerID().String()))) {
			t.Fatalf("%+v was accepted", change)
		}
	}
}

func TestEd25519Vectors(t *testing.T) {
	vectors := testenv.Vectors[struct {
		Message, Signature testenv.Hex
		Key                testenv.Hex                       `json:"public_key"`
		NotCanonical       []testenv.Hex                     `json:"refused_keys_not_canonical"`
		SmallOrder         []testenv.Hex                     `json:"refused_keys_small_order"`
		Refused            []struct{ Signature testenv.Hex } `json:"refused_signatures"`
	}](t, "ed25519")
	key := []byte(vectors.Key)
	if !isAcceptableKey(key) || !isSigned(key, vectors.Message, vectors.Signature) {
		t.Error("the valid signature is refused")
	}
	for _, c := range vectors.Refused {
		if isSigned(key, vectors.Message, c.Signature) {
			t.Errorf("the signature %x is accepted", c.Signature)
		}
	}
	for _, key := range slices.Concat(vectors.NotCanonical, vectors.SmallOrder) {
		if isAcceptableKey(key) {
			t.Errorf("the key %x is accepted", key)
		}
	}
}

func TestRecordVectorsHaveTheirTermsAndJudgedFlags(t *testing.T) {
	vectors := testenv.Vectors[struct {
		Records []struct {
			Kind, Verdict string
			Blind, Record testenv.Hex
			Judged        map[string]string
			Suites        map[string]struct {
				Terms testenv.Hex `json:"terms_digest"`
			}
		}
	}](t, "record")
	if len(vectors.Records) < bodies.Fields().Len() {
		t.Fatalf("%d vectors for %d kinds", len(vectors.Records), bodies.Fields().Len())
	}
	for _, c := range vectors.Records {
		leaf := Leaf{Record: new(munimentv1.Record)}
		if err := canonical.Unmarshal(c.Record, leaf.Record); err != nil {
			t.Fatalf("%s: %v", c.Kind, err)
		}
		leaf.Kind = munimentv1.Kind(leaf.Record.ProtoReflect().WhichOneof(bodies).Number())
		leaf.stub = stub{1, byte(leaf.Kind), 1}
		if leaf.Record.Historic {
			leaf.stub[3] |= historicBit
		}
		if leaf.Record.Visibility != 0 {
			leaf.stub[3] |= confidentialBit
		}
		verdict, _ := strconv.ParseUint(c.Verdict, 16, 64)
		binary.BigEndian.PutUint64(leaf.stub[16:], verdict)
		for name, want := range c.Suites {
			if got := termsDigest(suite.ByName(name), &leaf.stub, c.Blind, leaf.Record); got != Hash(want.Terms) {
				t.Errorf("%s, %s: terms digest %v, want %x", c.Kind, name, got, want.Terms)
			}
		}
		for raised, want := range c.Judged {
			leaf.Flags = flagsByCodes(raised)
			if got, ok := leaf.Judged(); !ok || got != flagsByCodes(want) {
				t.Errorf("%s with flags %q: judged %v, want %s", c.Kind, raised, got, want)
			}
		}
	}
}

func flagsByCodes(codes string) (flags Flags) {
	for _, code := range strings.Fields(codes) {
		flags |= FlagsOf(Flag(munimentv1.Flag_value["FLAG_"+code] - 1))
	}
	return flags
}

func TestFlagsMatchTheSchema(t *testing.T) {
	for bit := range Flag(64) {
		want, known := strings.CutPrefix(munimentv1.Flag_name[int32(bit)+1], "FLAG_")
		if !known {
			want = fmt.Sprintf("bit %d", uint8(bit))
		}
		if bit.Code() != want {
			t.Errorf("got %s, want %s", bit.Code(), want)
		}
	}
}

func TestDoesNotDependOnGRPC(t *testing.T) {
	output, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	if err != nil || !bytes.Contains(output, []byte("muniment.example/muniment/verify\n")) {
		t.Fatalf("go list: %v\n%s", err, output)
	}
	for line := range strings.Lines(string(output)) {
		if strings.HasPrefix(line, "google.golang.org/grpc") {
			t.Errorf("depends on %s", line)
		}
	}
}
