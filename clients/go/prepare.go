package muniment

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
	"muniment.example/muniment/verify"
)

const (
	schemaVersion  = 1
	maxRecordBytes = 64 << 10
)

// A prepared record is encoded once. Every retry sends these bytes.
type prepared struct {
	blind  [16]byte
	bytes  []byte
	digest verify.Hash
	recordTag
	// The remaining fields are for SubmitStream, where each record has a request ID of its own.
	id     requestID
	isFact bool
}

// A recordTag tells the caller which of its records a result belongs to.
type recordTag struct {
	position uint64
	stream   string
	sequence uint64
}

// label returns the result with the fields that identify the record.
func (t recordTag) label(result Result) Result {
	result.Position, result.Stream, result.Sequence = t.position, t.stream, t.sequence
	return result
}

func (p *prepared) message() *munimentv1.NewRecord {
	return &munimentv1.NewRecord{Blind: p.blind[:], Record: p.bytes}
}

// prepare encodes a record canonically and chooses its blind.
func (c *Client) prepare(record *Record) (*prepared, error) {
	var e encoder
	message := record.toMessage(&e)
	if message.OccurredAt == nil {
		if record.Stream != "" {
			e.fail("a record with a stream must set OccurredAt, so that it is the same when it is resent")
		}
		message.OccurredAt = &munimentv1.Time{FromMs: e.time(time.Now())}
	}
	if c.bureau == 0 {
		e.fail("the client has no bureau: set it in the context or in Config.Bureau")
	}
	if e.err != nil {
		return nil, e.err
	}
	ledgerID := c.Trust().LedgerID()
	message.SchemaVersion, message.LedgerId, message.Submitter = schemaVersion, ledgerID[:], c.bureau

	// Go writes fields in ascending order and a oneof last, which is the canonical form of every record. Its
	// documentation does not promise that, so the output is checked.
	bytes, err := proto.MarshalOptions{Deterministic: true}.Marshal(message)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalidRecord, err)
	}
	if len(bytes) > maxRecordBytes {
		return nil, fmt.Errorf("%w: the record has %d bytes, but the limit is %d: store digests instead of content",
			ErrRecordTooLarge, len(bytes), maxRecordBytes)
	}
	if err := canonical.Check(bytes, message.ProtoReflect().Descriptor()); err != nil {
		return nil, fmt.Errorf("%w: the encoded record %v: remove unknown fields from its body, "+
			"or else build with the version of google.golang.org/protobuf that this module requires", ErrNotCanonical, err)
	}
	kind := Kind(message.ProtoReflect().WhichOneof(bodyOneof).Number())
	p := &prepared{bytes: bytes, isFact: canonical.IsFact(kind)}
	p.stream, p.sequence = record.Stream, record.Sequence
	switch {
	case record.Stream == "":
		rand.Read(p.blind[:])
	case c.streamKey == nil:
		return nil, ErrNoStreamKey
	default:
		p.blind = streamBlind(c.streamKey, bytes)
	}
	p.digest = c.suite.Digest("record", p.blind[:], bytes)
	return p, nil
}

// streamBlind derives the blind of a record that has a stream. The ledger compares the digest of blind and
// bytes, so a random blind would make a record that is resent after a restart count as other content.
func streamBlind(key, record []byte) [16]byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("muniment/v1/stream-blind\x00"))
	mac.Write(record)
	return [16]byte(mac.Sum(nil))
}
