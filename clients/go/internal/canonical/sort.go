package canonical

import (
	"bytes"
	"cmp"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// Sorted returns the values in ascending order, without repetitions. It does not modify its argument.
//
// Values that compare as equal but differ are all kept, so that the ledger refuses the list. Dropping one
// would lose data silently.
func Sorted[T any](values []T, compare func(a, b T) int, equal func(a, b T) bool) []T {
	for i := 1; i < len(values); i++ {
		if compare(values[i-1], values[i]) >= 0 {
			return slices.CompactFunc(slices.SortedStableFunc(slices.Values(values), compare), equal)
		}
	}
	return values
}

// Set is [Sorted] for numbers and texts. Go compares texts by their UTF-8 bytes, as the schema does.
func Set[T cmp.Ordered](values []T) []T {
	return Sorted(values, cmp.Compare[T], func(a, b T) bool { return a == b })
}

// unordered is the only list in a record whose order carries meaning.
const unordered = "muniment.v1.CertificateBound.chain"

// SortLists applies [Sorted] in place to every list of a record's body that the schema requires to ascend.
func SortLists(body protoreflect.Message) {
	body.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.IsList() && field.FullName() != unordered:
			sortList(value.List())
		case !field.IsList() && field.Message() != nil:
			SortLists(value.Message())
		}
		return true
	})
}

func sortList(list protoreflect.List) {
	values := make([]protoreflect.Value, list.Len())
	for i := range values {
		values[i] = list.Get(i)
	}
	values = Sorted(values, compareValues, protoreflect.Value.Equal)
	list.Truncate(len(values))
	for i, value := range values {
		list.Set(i, value)
	}
}

func compareValues(a, b protoreflect.Value) int {
	switch first := a.Interface().(type) {
	case string:
		return cmp.Compare(first, b.String())
	case []byte:
		return bytes.Compare(first, b.Bytes())
	case protoreflect.EnumNumber:
		return cmp.Compare(first, b.Enum())
	case protoreflect.Message:
		code := first.Descriptor().Fields().ByName("code")
		return compareValues(first.Get(code), b.Message().Get(code))
	}
	return cmp.Compare(a.Uint(), b.Uint())
}
