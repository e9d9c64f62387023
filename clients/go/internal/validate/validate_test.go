package validate_test

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/testenv"
	"muniment.example/muniment/internal/validate"
)

// runs is hexadecimal in words, where a word such as "61*64" repeats a byte.
type runs []byte

func (r *runs) UnmarshalText(text []byte) error {
	for word := range strings.FieldsSeq(string(text)) {
		digits, times, _ := strings.Cut(word, "*")
		decoded, hexErr := hex.DecodeString(digits)
		count, countErr := strconv.Atoi(cmp.Or(times, "1"))
		if err := errors.Join(hexErr, countErr); err != nil {
			return err
		}
		*r = append(*r, bytes.Repeat(decoded, count)...)
	}
	return nil
}

func refusal(t *testing.T, err error) (reason, field string) {
	t.Helper()
	if err == nil {
		return "", ""
	}
	refused, ok := errors.AsType[*muniment.RefusedError](err)
	if !ok {
		t.Fatalf("not a refusal: %v", err)
	}
	return string(refused.Reason), refused.Violations[0].Subject
}

func TestVectors(t *testing.T) {
	vectors := testenv.Vectors[struct {
		Cases []struct {
			What, Reason, Field string
			Record              runs
		}
	}](t, "validation")
	if len(vectors.Cases) == 0 {
		t.Fatal("no vectors")
	}
	for _, c := range vectors.Cases {
		message := new(munimentv1.Record)
		if err := proto.Unmarshal(c.Record, message); err != nil {
			t.Fatal(err)
		}
		record, _ := muniment.RecordFromMessage(message)
		var reason, field string
		// A native type cannot express every fault, such as a missing period.
		if converted, _ := record.Message(); c.Reason != "" && !proto.Equal(converted, message) {
			fault := cmp.Or(validate.Record(message), &validate.Fault{})
			reason, field = fault.Reason, fault.Field
		} else {
			reason, field = refusal(t, record.Validate())
		}
		if reason != c.Reason || field != c.Field {
			t.Errorf("%s: got %q at %q, want %q at %q", c.What, reason, field, c.Reason, c.Field)
		}
	}
}

func TestWhatTheVectorsCannotExpress(t *testing.T) {
	generated := func(body proto.Message) muniment.Record {
		return muniment.Record{Body: muniment.Generated{Message: body}}
	}
	later := &munimentv1.RuleSetAdopted{Rules: 1}
	later.ProtoReflect().SetUnknown([]byte{15 << 3, 1})
	early := generated(&munimentv1.RuleSetAdopted{Rules: 1})
	early.OccurredAt = time.Unix(-1, 0)
	for what, c := range map[string]struct {
		record muniment.Record
		want   error
	}{
		"an unsorted list": {generated(&munimentv1.CaseOpened{Leaves: []uint64{2, 1, 2}}), nil},
		"no body":          {muniment.Record{}, muniment.ErrInvalidRecord},
		"not a body":       {generated(&munimentv1.Leaf{}), muniment.ErrInvalidRecord},
		"Latin-1":          {generated(&munimentv1.BureauSuspended{Number: 1, Reason: "Z\xfcrich"}), muniment.ErrInvalidRecord},
		"before 1970":      {early, muniment.ErrInvalidRecord},
		"an unknown field": {generated(later), muniment.ErrNotCanonical},
	} {
		if err := c.record.Validate(); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", what, err, c.want)
		}
	}
}

func TestARefusalNamesTheFieldButNotThePersonalData(t *testing.T) {
	err := muniment.Record{Body: muniment.CatalogueWithdrawn{DataSet: "dataset:a", Reason: "call 13812345678"}}.Validate()
	if err == nil || !strings.Contains(err.Error(), "catalogue_withdrawn.reason") || strings.Contains(err.Error(), "138") {
		t.Errorf("got %v", err)
	}
}
