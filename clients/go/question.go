package muniment

import (
	"time"

	"google.golang.org/protobuf/proto"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/verify"
)

// A Question selects the records that meet every condition that is set. A list is met by any one of its
// values, of which it has at most 64. The zero value selects every record.
type Question struct {
	// Providers holds providers of data, grantors and issuers of licences, such as "bureau:hefei".
	Providers []string
	// Consumers holds consumers of data, applicants, grantees, recipients and bureaus that rely on a licence.
	Consumers []string
	DataSets  []string
	// Authorisations holds the leaves of grants that a record cites or changes. A grant itself does not match.
	Authorisations []uint64
	// Licences, SubjectTags and HolderTags never match a confidential record. A tag has 32 bytes.
	Licences                []string
	SubjectTags, HolderTags [][]byte
	Exchanges               []string
	// Certificates holds the SHA-256 of certificates that were used, bound or revoked.
	Certificates [][]byte
	// Flags selects records with any of these flags.
	Flags verify.Flags
	Kinds []Kind
	// Submitters holds the numbers of bureaus; 0 is the ledger itself.
	Submitters []uint32
	// Occurred selects records whose claimed time overlaps this period.
	Occurred Period
	// Accepted selects records that the ledger accepted in this period.
	Accepted Period
}

// toMessage returns a message that shares no memory with the question.
func (q *Question) toMessage() *munimentv1.Question {
	message := &munimentv1.Question{
		Providers: q.Providers, Consumers: q.Consumers, DataSets: q.DataSets, Authorisations: q.Authorisations,
		Licences: q.Licences, SubjectTags: q.SubjectTags, HolderTags: q.HolderTags, Exchanges: q.Exchanges,
		Certificates: q.Certificates, FlagsAny: uint64(q.Flags), Submitters: q.Submitters,
		Occurred: q.Occurred.condition(), Accepted: q.Accepted.condition(),
	}
	for _, kind := range q.Kinds {
		message.Kinds = append(message.Kinds, uint32(kind))
	}
	return proto.CloneOf(message)
}

// condition converts a period that selects records. It returns nil if both ends are open.
func (p Period) condition() *munimentv1.Period {
	if p.From.IsZero() && p.To.IsZero() {
		return nil
	}
	millis := func(t time.Time, least int64) uint64 {
		if t.IsZero() {
			return 0
		}
		return uint64(max(t.UnixMilli(), least))
	}
	return &munimentv1.Period{FromMs: millis(p.From, 0), ToMs: millis(p.To, 1)}
}
