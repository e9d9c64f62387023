package canonical

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/testenv"
)

// isFixedPoint applies the definition of the canonical form: decoding and encoding gives the same bytes.
func isFixedPoint(t *testing.T, data []byte) bool {
	var record munimentv1.Record
	if proto.Unmarshal(data, &record) != nil {
		return false
	}
	err := protorange.Range(record.ProtoReflect(), func(path protopath.Values) error {
		if message, ok := path.Index(-1).Value.Interface().(protoreflect.Message); ok {
			message.SetUnknown(nil)
		}
		return nil
	})
	encoded, encodeErr := proto.Marshal(&record)
	if err != nil || encodeErr != nil {
		t.Fatal(err, encodeErr)
	}
	return bytes.Equal(encoded, data)
}

func TestMutatedRecordsAreAcceptedExactlyIfTheyAreFixedPoints(t *testing.T) {
	records := testenv.Vectors[struct {
		Records []struct{ Record testenv.Hex }
	}](t, "record").Records
	random, accepted := rand.New(rand.NewPCG(1, 2)), 0
	const count = 20_000
	for range count {
		data := slices.Clone(records[random.IntN(len(records))].Record)
		at, value := random.IntN(len(data)), []byte{0, 1, 0x80, byte(random.Uint32())}[random.IntN(4)]
		data = slices.Replace(data, at, at+random.IntN(2), []byte{value}[:random.IntN(2)]...)
		err := Unmarshal(data, new(munimentv1.Record))
		if (err == nil) != isFixedPoint(t, data) {
			t.Fatalf("%x: %v", data, err)
		}
		if err == nil {
			accepted++
		}
	}
	if accepted == 0 || accepted == count {
		t.Errorf("%d of %d were accepted", accepted, count)
	}
}

func TestItemsWithOneCodeAndOtherContentAreBothKept(t *testing.T) {
	entry := &munimentv1.CataloguePublished{Items: []*munimentv1.Item{{Code: "a", Name: "x"}, {Code: "a", Name: "y"}}}
	if SortLists(entry.ProtoReflect()); len(entry.Items) != 2 {
		t.Errorf("got %v", entry)
	}
}
