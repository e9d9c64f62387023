package verify

import (
	"bytes"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/suite"
)

// The fields of index terms.
const (
	termAuthorisation byte = iota + 1
	termProvider
	termConsumer
	termDataSet
	termSubjectTag
	termLicence
	termHolderTag
	termExchange
	termStream
	termCertificate
	termFlag
	termConfidential
	termKind
)

// termOfField maps the name of a body's field to its index term.
var termOfField = map[protoreflect.Name]byte{
	"authorisation": termAuthorisation,
	"provider":      termProvider,
	"grantor":       termProvider,
	"issuer":        termProvider,
	"consumer":      termConsumer,
	"applicant":     termConsumer,
	"grantee":       termConsumer,
	"recipient":     termConsumer,
	"relying":       termConsumer,
	"data_set":      termDataSet,
	"data_sets":     termDataSet,
	"subject_tags":  termSubjectTag,
	"licence":       termLicence,
	"holder_tag":    termHolderTag,
	"exchange":      termExchange,
	"fingerprint":   termCertificate,
}

// termSet collects the keys of one record's index terms.
type termSet struct {
	suite        *suite.Suite
	confidential bool
	keys         [][]byte
}

// termsDigest returns the salted digest of a leaf's index terms. The ledger's own leaves have no record.
func termsDigest(hashes *suite.Suite, s *stub, blind []byte, record *munimentv1.Record) Hash {
	terms := termSet{suite: hashes, confidential: s.has(confidentialBit)}
	for flag := range s.flags().All() {
		terms.add(termFlag, []byte{byte(flag)})
	}
	if !isTransfer(s.kind()) {
		terms.add(termKind, []byte{byte(s.kind())})
	}
	if record != nil {
		terms.addRecord(record)
	}
	slices.SortFunc(terms.keys, bytes.Compare)
	keys := slices.CompactFunc(terms.keys, bytes.Equal)
	salt := hashes.Digest("salt", blind)
	return hashes.Digest("terms", slices.Insert(keys, 0, salt[:blindBytes])...)
}

func (t *termSet) addRecord(record *munimentv1.Record) {
	t.add(termStream, []byte(record.Stream.GetId()))
	t.add(termCertificate, record.Actor.GetCertificate())
	t.addBody(bodyOf(record))
	if t.confidential {
		t.add(termConfidential, binary.BigEndian.AppendUint32(nil, record.Supervisor))
	}
}

func (t *termSet) addBody(body protoreflect.Message) {
	body.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		term, isTerm := termOfField[field.Name()]
		switch {
		case field.Name() == "entry" || field.Name() == "terms":
			t.addBody(value.Message())
		case isTerm && field.IsList():
			for i := range value.List().Len() {
				t.add(term, termValue(value.List().Get(i)))
			}
		case isTerm:
			t.add(term, termValue(value))
		}
		return true
	})
}

func (t *termSet) add(term byte, value []byte) {
	isPersonal := term == termSubjectTag || term == termLicence || term == termHolderTag
	if len(value) == 0 || t.confidential && isPersonal {
		return
	}
	key := termKey(t.suite, term, value)
	t.keys = append(t.keys, key[:])
}

func termKey(hashes *suite.Suite, term byte, value []byte) Hash {
	return hashes.Digest("term", []byte{term}, value)
}

func termValue(value protoreflect.Value) []byte {
	switch value := value.Interface().(type) {
	case string:
		return []byte(value)
	case protoreflect.Message:
		return binary.BigEndian.AppendUint64(nil, value.Interface().(*munimentv1.Leaf).Index)
	}
	return value.Bytes()
}

// isTransfer reports whether records of this kind state that data was handed over.
func isTransfer(kind munimentv1.Kind) bool {
	return kind == munimentv1.Kind_KIND_ACCESS_EXECUTED || kind == munimentv1.Kind_KIND_DATA_DELIVERED
}
