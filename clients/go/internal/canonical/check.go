// Package canonical checks and produces the canonical form of records: see "Record" in
// docs/reference/data-format.md.
package canonical

import (
	"errors"
	"math"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

var (
	// ErrLaterSchema reports well-formed bytes with a field that this schema does not have.
	ErrLaterSchema = errors.New("has a field of a later schema")
	// ErrNotCanonical reports any other bytes that are not in canonical form.
	ErrNotCanonical = errors.New("is not canonically encoded")
)

// Unmarshal decodes data, which must be in canonical form.
func Unmarshal(data []byte, message proto.Message) error {
	err := Check(data, message.ProtoReflect().Descriptor())
	if err == nil && proto.Unmarshal(data, message) != nil {
		return ErrNotCanonical
	}
	return err
}

// Check returns an error unless data is a message of this schema in canonical form.
//
// It inspects the wire format, because encoding the message again would not give the canonical bytes: Go
// writes a oneof after all other fields, and keeps unknown fields.
func Check(data []byte, schema protoreflect.MessageDescriptor) error {
	var found faults
	found.message(data, schema)
	if found.unknown && !found.broken {
		return ErrLaterSchema
	}
	if found.broken || found.irregular {
		return ErrNotCanonical
	}
	return nil
}

// faults collects what is not canonical in an encoding.
type faults struct {
	broken    bool // The bytes cannot be read as fields.
	unknown   bool // A field is not in the schema.
	irregular bool // Anything else.
}

func (f *faults) message(data []byte, schema protoreflect.MessageDescriptor) {
	var previous protoreflect.FieldNumber
	var hasOneof bool // No message of the schema has two.
	for len(data) > 0 && !f.broken {
		tag := f.varint(&data)
		number, wireType := protowire.DecodeTag(tag)
		value, content := f.value(&data, wireType)
		if tag > math.MaxUint32 || number < 1 {
			f.broken = true
			return
		}
		field := schema.Fields().ByNumber(number)
		if field == nil {
			f.unknown = true
			continue
		}
		repeats := field.IsList() && !field.IsPacked()
		inOneof := field.ContainingOneof() != nil
		isDefault := value == 0 && !repeats && !field.HasPresence()
		if number < previous || number == previous && !repeats || inOneof && hasOneof || isDefault {
			f.irregular = true
		}
		previous, hasOneof = number, hasOneof || inOneof
		f.field(field, wireType, value, content)
	}
}

// value consumes a field's value. It returns the number, or the length and the content.
func (f *faults) value(data *[]byte, wireType protowire.Type) (value uint64, content []byte) {
	switch wireType {
	case protowire.VarintType:
		return f.varint(data), nil
	case protowire.BytesType:
		value = f.varint(data)
	case protowire.Fixed32Type:
		value = 4
	case protowire.Fixed64Type:
		value = 8
	default:
		f.broken = true
	}
	if value > uint64(len(*data)) {
		f.broken = true
		return 0, nil
	}
	content, *data = (*data)[:value], (*data)[value:]
	return value, content
}

func (f *faults) field(field protoreflect.FieldDescriptor, wireType protowire.Type, value uint64, content []byte) {
	kind := field.Kind()
	isDelimited := field.IsList() || kind == protoreflect.MessageKind ||
		kind == protoreflect.StringKind || kind == protoreflect.BytesKind
	switch {
	case !isDelimited:
		f.irregular = f.irregular || wireType != protowire.VarintType || !fits(value, kind)
	case wireType != protowire.BytesType:
		f.irregular = true
	case kind == protoreflect.MessageKind:
		f.message(content, field.Message())
	case kind == protoreflect.StringKind:
		f.irregular = f.irregular || !utf8.Valid(content)
	case field.IsPacked():
		// A broken list does not keep the fields after it from being read.
		var list faults
		for len(content) > 0 {
			if !fits(list.varint(&content), kind) {
				f.irregular = true
			}
		}
		f.irregular = f.irregular || list != faults{}
	}
}

func (f *faults) varint(data *[]byte) uint64 {
	value, length := protowire.ConsumeVarint(*data)
	if length < 0 {
		f.broken, *data = true, nil
		return 0
	}
	f.irregular = f.irregular || length != protowire.SizeVarint(value)
	*data = (*data)[length:]
	return value
}

func fits(value uint64, kind protoreflect.Kind) bool {
	switch kind {
	case protoreflect.BoolKind:
		return value <= 1
	case protoreflect.Uint32Kind:
		return value <= math.MaxUint32
	case protoreflect.EnumKind:
		return int64(value) == int64(int32(value))
	}
	return true
}
