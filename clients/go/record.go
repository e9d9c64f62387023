package muniment

import (
	"time"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
)

// A Record states one action. proto/muniment/v1/record.proto gives the limits of every field.
//
// Identifiers are scheme-qualified, such as "uscc:91350100M000100Y43" or "bureau:hefei". Lists may be in any
// order and may repeat values. Times are truncated to milliseconds and cannot precede 1970. The client never
// modifies a record.
type Record struct {
	// Body is what happened.
	Body Body
	// OccurredAt is when it happened. Zero means now, but a record with a stream must state it.
	OccurredAt time.Time
	// OccurredBefore is set if the time is known only roughly: it lies in [OccurredAt, OccurredBefore).
	OccurredBefore time.Time
	// Actor is who acted. Facts, such as accesses and deliveries, require its System.
	Actor Actor
	// Region is where it happened. Optional.
	Region string

	// Stream and Sequence optionally place the record in an ordered source, such as an outbox table. The
	// ledger appends an unchanged record only once, however often and late it is submitted. Sequence counts
	// from 0 without gaps. The client needs a stream key: see [Config]. With a department's certificate, the
	// stream must begin with "department/NAME/", where NAME is the name in that certificate.
	Stream   string
	Sequence uint64

	// References lists earlier leaves that the record refers to.
	References []uint64
	// Historic marks an import from an older system, which is not judged for lateness.
	Historic bool
	// Visibility makes the record confidential. Supervisor is then the number of the supervising bureau.
	Visibility Visibility
	Supervisor uint32
}

// An Actor is a system or a pseudonymous person. It never holds a name or an identity number.
type Actor struct {
	// System identifies the system that acted, such as "system:exchange-gateway".
	System string
	// Tag is the person's pseudonym, and Certificate the SHA-256 of the certificate used: 32 bytes each.
	Tag, Certificate []byte
	Terminal         string
	Authentication   AuthenticationMethod
	// AssuranceLevel is 1 to 4, or 0 if it is not stated.
	AssuranceLevel uint32
}

// A Period is the half-open span [From, To). A zero time leaves that end open.
type Period struct {
	From, To time.Time
}

// toMessage converts a record, without the fields that the client fills in.
func (r *Record) toMessage(e *encoder) *munimentv1.Record {
	message := &munimentv1.Record{
		Region:     r.Region,
		References: canonical.Set(r.References),
		Historic:   r.Historic,
		Visibility: r.Visibility,
		Supervisor: r.Supervisor,
	}
	if !r.OccurredAt.IsZero() {
		message.OccurredAt = &munimentv1.Time{FromMs: e.time(r.OccurredAt), UntilMs: e.time(r.OccurredBefore)}
	} else if !r.OccurredBefore.IsZero() {
		e.fail("OccurredBefore is set without OccurredAt")
	}
	if a := r.Actor; a.System != "" || len(a.Tag)+len(a.Certificate)+len(a.Terminal) > 0 ||
		a.Authentication != 0 || a.AssuranceLevel != 0 {
		message.Actor = &munimentv1.Actor{
			System: a.System, Tag: a.Tag, Certificate: a.Certificate, Terminal: a.Terminal,
			Authentication: a.Authentication, AssuranceLevel: a.AssuranceLevel,
		}
	}
	if r.Stream != "" {
		message.Stream = &munimentv1.Stream{Id: r.Stream, Sequence: r.Sequence}
	} else if r.Sequence != 0 {
		e.fail("Sequence is set without Stream")
	}
	if r.Body == nil {
		e.fail("Body is not set")
	} else {
		r.Body.encode(e, message)
	}
	return message
}

func recordFromMessage(message *munimentv1.Record) *Record {
	a := message.Actor
	return &Record{
		Body:           bodyFromMessage(message),
		OccurredAt:     fromMillis(message.OccurredAt.GetFromMs()),
		OccurredBefore: optionalTime(message.OccurredAt.GetUntilMs()),
		Actor: Actor{
			System: a.GetSystem(), Tag: a.GetTag(), Certificate: a.GetCertificate(), Terminal: a.GetTerminal(),
			Authentication: a.GetAuthentication(), AssuranceLevel: a.GetAssuranceLevel(),
		},
		Region:     message.Region,
		Stream:     message.Stream.GetId(),
		Sequence:   message.Stream.GetSequence(),
		References: message.References,
		Historic:   message.Historic,
		Visibility: message.Visibility,
		Supervisor: message.Supervisor,
	}
}
