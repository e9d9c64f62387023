package muniment

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
	"muniment.example/muniment/internal/suite"
	"muniment.example/muniment/internal/testenv"
	"muniment.example/muniment/verify"
)

// offlineClient returns a client that can prepare records, for the ledger of the vectors.
func offlineClient(t *testing.T, suiteName string) *Client {
	t.Helper()
	var vectors struct{ Trust json.RawMessage }
	if err := json.Unmarshal(testenv.Vectors[map[string]json.RawMessage](t, "receipt")[suiteName], &vectors); err != nil {
		t.Fatal(err)
	}
	trust, err := verify.ParseTrust(vectors.Trust)
	if err != nil {
		t.Fatal(err)
	}
	client := &Client{suite: suite.ByName(suiteName), bureau: 1, streamKey: make([]byte, streamKeyBytes)}
	client.trust.Store(trust)
	return client
}

// disorder repeats an element of every list that the schema wants ascending, and shuffles the list.
func disorder(message protoreflect.Message, random *rand.Rand) {
	message.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		if field.IsList() && field.Name() != "chain" {
			list := value.List()
			list.Append(list.Get(0))
			random.Shuffle(list.Len(), func(i, j int) {
				first := list.Get(i)
				list.Set(i, list.Get(j))
				list.Set(j, first)
			})
		} else if !field.IsList() && field.Message() != nil {
			disorder(value.Message(), random)
		}
		return true
	})
}

// Rust's records are decoded, disordered, converted to native types and encoded again.
func TestGeneratedRecordsHaveRustsBytesAndDigests(t *testing.T) {
	t.Parallel()
	for _, name := range testenv.Suites {
		client, random := offlineClient(t, name), rand.New(rand.NewPCG(1, 2))
		output, err := exec.CommandContext(t.Context(), testenv.Program(t, "muniment"), "generate",
			"--count", "10000", "--suite", name, "--ledger", client.Trust().LedgerID().String()).Output()
		if err != nil {
			t.Fatal(err)
		}
		count, kinds := 0, map[string]bool{}
		for line := range bytes.Lines(output) {
			var want struct {
				Kind          string
				Blind, Record testenv.Hex
				Digest        testenv.Hex `json:"record_digest"`
			}
			var message munimentv1.Record
			if err := errors.Join(json.Unmarshal(line, &want), canonical.Unmarshal(want.Record, &message)); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			count, kinds[want.Kind], client.bureau = count+1, true, message.Submitter
			disorder(message.ProtoReflect(), random)
			before := proto.Clone(&message)
			native := recordFromMessage(&message)
			generated := *native
			fields := message.ProtoReflect()
			generated.Body = Generated{fields.Get(fields.WhichOneof(bodyOneof)).Message().Interface()}
			for _, record := range []*Record{native, &generated} {
				got, err := client.prepare(record)
				if err != nil || !bytes.Equal(got.bytes, want.Record) {
					t.Fatalf("%T: %v\nGo   %+v\nRust %x", record.Body, err, got, want.Record)
				}
			}
			if !proto.Equal(before, &message) {
				t.Fatalf("the caller's %s was modified", want.Kind)
			}
			if got := client.suite.Digest("record", want.Blind, want.Record); !bytes.Equal(got[:], want.Digest) {
				t.Fatalf("%s digest: Go %x, Rust %x", name, got, want.Digest)
			}
		}
		if count != 10_000 || len(kinds) != bodyOneof.Fields().Len() {
			t.Errorf("%s: %d records of %d kinds", name, count, len(kinds))
		}
	}
}

func TestStreamBlindVector(t *testing.T) {
	blind := streamBlind(bytes.Repeat([]byte{1}, 32), []byte("record"))
	if got := hex.EncodeToString(blind[:]); got != "14cd568946b0c489764af7b76b58d518" {
		t.Errorf("got %s", got)
	}
}

func TestAdmissionVectors(t *testing.T) {
	type vectors struct {
		Origin      string
		Bytes, Seed testenv.Hex
		SignedAt    int64         `json:"signed_at_ms"`
		Digests     []testenv.Hex `json:"record_digests"`
		Submissions []struct {
			Count int
			ID    testenv.Hex `json:"request_id"`
		}
	}
	testenv.SuiteVectors(t, "admission", func(t *testing.T, name string, v vectors) {
		var submissions []submission
		for _, s := range v.Submissions {
			next := submission{id: requestID(s.ID)}
			for range s.Count {
				next.records = append(next.records, &prepared{digest: verify.Hash(v.Digests[0])})
				v.Digests = v.Digests[1:]
			}
			submissions = append(submissions, next)
		}
		key := ed25519.NewKeyFromSeed(v.Seed)
		got := signAdmission(key, suite.ByName(name), v.Origin, time.UnixMilli(v.SignedAt), submissions)
		if !bytes.Equal(got, v.Bytes) {
			t.Errorf("got  %x\nwant %x", got, v.Bytes)
		}
	})
}

func TestRecordsThatCannotBeSent(t *testing.T) {
	client := offlineClient(t, "blake3")
	client.streamKey = nil
	body, now := CatalogueWithdrawn{DataSet: "catalogue:1"}, time.Now()
	// The encoder keeps a field that the schema lacks, and one that was set as unknown although the schema has it.
	withRaw := func(fields ...byte) Generated {
		message := &munimentv1.CatalogueWithdrawn{DataSet: "catalogue:1"}
		message.ProtoReflect().SetUnknown(fields)
		return Generated{message}
	}
	for _, c := range []struct {
		record Record
		is     error
		text   string
	}{
		{Record{}, ErrInvalidRecord, "Body"},
		{Record{Body: Generated{}}, ErrInvalidRecord, "not the body"},
		{Record{Body: Generated{&munimentv1.Actor{}}}, ErrInvalidRecord, "not the body"},
		{Record{Body: body, Stream: "outbox"}, ErrInvalidRecord, "must set OccurredAt"},
		{Record{Body: body, Stream: "outbox", OccurredAt: now}, ErrNoStreamKey, "--stream-key"},
		{Record{Body: withRaw(15<<3, 1)}, ErrNotCanonical, "later schema"},
		{Record{Body: withRaw(1<<3|2, 1, 'x')}, ErrNotCanonical, "not canonically encoded"},
		{Record{Body: body, Sequence: 1}, ErrInvalidRecord, "without Stream"},
		{Record{Body: body, OccurredBefore: now}, ErrInvalidRecord, "without OccurredAt"},
		{Record{Body: body, OccurredAt: time.Unix(-1, 0)}, ErrInvalidRecord, "before 1970"},
		{Record{Body: body, Region: "\xff"}, ErrInvalidRecord, "UTF-8"},
		{Record{Body: body, Region: strings.Repeat("x", maxRecordBytes)}, ErrRecordTooLarge, "digests"},
	} {
		if _, err := client.Submit(t.Context(), c.record); !errors.Is(err, c.is) ||
			!strings.Contains(err.Error(), c.text) {
			t.Errorf("got %v, want %v with %q", err, c.is, c.text)
		}
	}
}

func TestAConditionHasTheSamePlaceInEveryLibrary(t *testing.T) {
	plain, _ := hex.DecodeString("0123456789ab7fffbfffffffffffffff")

	for size, want := range map[uint64]string{
		0x01_0203_0405: "0123456789ab81ffbf0102030405ffff",
		1 << 40:        "0123456789ab81ffbfffffffffffffff",
	} {
		if id := requestID(plain).ifUnchangedSince(size); hex.EncodeToString(id[:]) != want {
			t.Errorf("got %x, want %s", id, want)
		}
	}
}

func TestRetriesFollowTheErrorReference(t *testing.T) {
	row := regexp.MustCompile("(?m)^\\| `([A-Z_]+)` \\| (`[A-Z_]+`) \\| ([^|]+) \\| ([^|]+) \\|")
	rows := row.FindAllStringSubmatch(string(testenv.RepositoryFile(t, "docs/reference/errors.md")), -1)
	constants := string(testenv.RepositoryFile(t, "clients/go/reason.go"))
	if len(rows) == 0 || len(rows) != strings.Count(constants, `Reason = "`) {
		t.Errorf("the reference has %d reasons; reason.go has another number", len(rows))
	}
	for _, row := range rows {
		refusal, written, retry := RefusedError{Reason: Reason(row[1]), Code: codes.OK}, row[3], row[4]
		if err := refusal.Code.UnmarshalJSON([]byte(strings.ReplaceAll(row[2], "`", `"`))); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(constants, `"`+row[1]+`"`) || refusal.isTransient() != (retry != "no") ||
			refusal.mayHaveWritten() != (written == "unknown") || refusal.isOfCluster() && !strings.HasPrefix(retry, "yes") {
			t.Errorf("%s has no constant, or is not handled as: written %s, retry %s", row[1], written, retry)
		}
	}
}
