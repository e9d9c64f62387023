package verify

import (
	"bytes"
	"encoding/base64"
	"regexp"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// A fuzzer's change to a file nearly always breaks its base64 or a length in its protobuf, and so never reaches
// the checks behind them. It therefore changes the unpacked form, in which such a part is a group: the plain
// bytes between two markers. A marker is the byte escape and one of the others.
const (
	escape         = 0xf5
	startBase64    = '<'
	startDelimited = '('
	endGroup       = ')'
)

// maxGroupDepth bounds the growth of a file, as each level of base64 adds a third.
const maxGroupDepth = 12

// pack turns any bytes into a file. It ignores a marker that is out of place.
func pack(unpacked []byte) []byte {
	type openGroup struct {
		start  byte
		offset int
	}
	var file []byte
	var open []openGroup
	for i := 0; i < len(unpacked); i++ {
		if unpacked[i] != escape || i+1 == len(unpacked) {
			file = append(file, unpacked[i])
			continue
		}
		i++
		switch marker := unpacked[i]; {
		case marker == escape:
			file = append(file, escape)
		case (marker == startBase64 || marker == startDelimited) && len(open) < maxGroupDepth:
			open = append(open, openGroup{marker, len(file)})
		case marker == endGroup && len(open) > 0:
			last := open[len(open)-1]
			open = open[:len(open)-1]
			if content := slices.Clone(file[last.offset:]); last.start == startBase64 {
				file = base64.StdEncoding.AppendEncode(file[:last.offset], content)
			} else {
				file = protowire.AppendBytes(file[:last.offset], content)
			}
		}
	}
	return file
}

func literal(data []byte) []byte {
	return bytes.ReplaceAll(data, []byte{escape}, []byte{escape, escape})
}

func group(start byte, unpacked []byte) []byte {
	return slices.Concat([]byte{escape, start}, unpacked, []byte{escape, endGroup})
}

var (
	recordSchema = (*munimentv1.Record)(nil).ProtoReflect().Descriptor()
	lineSchemas  = map[string]protoreflect.MessageDescriptor{
		"extra ": (*munimentv1.ReceiptExtra)(nil).ProtoReflect().Descriptor(),
		"head ":  (*munimentv1.AnswerHead)(nil).ProtoReflect().Descriptor(),
		"page ":  (*munimentv1.AnswerPage)(nil).ProtoReflect().Descriptor(),
	}
	endsInBase64 = regexp.MustCompile(`(?m)^(.* )?([A-Za-z0-9+/=]{44,})$`)
)

// unpackText returns the unpacked form of a receipt, a saved answer or a note.
func unpackText(text []byte) []byte {
	return endsInBase64.ReplaceAllFunc(literal(text), func(line []byte) []byte {
		words := endsInBase64.FindSubmatch(line)
		data, ok := parseBase64(string(words[2]))
		if !ok {
			return line
		}
		return slices.Concat(words[1], group(startBase64, unpackMessage(data, lineSchemas[string(words[1])])))
	})
}

// unpackMessage returns the unpacked form of a message, as far as it is well-formed. The schema may be nil.
func unpackMessage(data []byte, schema protoreflect.MessageDescriptor) (unpacked []byte) {
	for schema != nil {
		number, wireType, length := protowire.ConsumeField(data)
		if length < 0 {
			break
		}
		tagLength, field := protowire.SizeTag(number), schema.Fields().ByNumber(number)
		content, _ := protowire.ConsumeBytes(data[tagLength:])
		if field == nil || wireType != protowire.BytesType || length != tagLength+protowire.SizeBytes(len(content)) {
			unpacked = append(unpacked, literal(data[:length])...)
		} else {
			unpacked = slices.Concat(unpacked, literal(data[:tagLength]), group(startDelimited, unpackField(content, field)))
		}
		data = data[length:]
	}
	return append(unpacked, literal(data)...)
}

func unpackField(content []byte, field protoreflect.FieldDescriptor) []byte {
	switch {
	case field.FullName() == "muniment.v1.OpenRecord.record":
		return unpackMessage(content, recordSchema)
	case field.Name() == "checkpoint":
		return unpackText(content)
	}
	return unpackMessage(content, field.Message())
}
