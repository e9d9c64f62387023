package muniment

import (
	"encoding/base64"
	"fmt"
	"io"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment/internal/canonical"
)

// An answerFile writes the lines of a saved answer.
type answerFile struct {
	writer io.Writer // Nil if the answer is not saved.
	err    error
}

// write appends a message in canonical form after the prefix.
func (f *answerFile) write(prefix string, message proto.Message) error {
	if f.writer == nil {
		return nil
	}
	data, err := marshalKnownFields(message)
	if err == nil {
		_, err = fmt.Fprintf(f.writer, "%s %s\n", prefix, base64.StdEncoding.EncodeToString(data))
	}
	if err != nil {
		f.err = fmt.Errorf("muniment: save the answer: %w", err)
	}
	return f.err
}

// marshalKnownFields drops the fields of a later schema, which would make the file undecidable. The result is
// canonical for the messages of an answer, because their only oneof follows all other fields. Protobuf does
// not promise that, so it is checked.
func marshalKnownFields(message proto.Message) ([]byte, error) {
	data, err := proto.Marshal(message)
	if err != nil {
		return nil, err
	}
	known := message.ProtoReflect().New().Interface()
	if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(data, known); err != nil {
		return nil, err
	}
	if data, err = proto.Marshal(known); err != nil {
		return nil, err
	}
	if err := canonical.Check(data, known.ProtoReflect().Descriptor()); err != nil {
		return nil, fmt.Errorf("the protobuf encoder's output %w", err)
	}
	return data, nil
}
