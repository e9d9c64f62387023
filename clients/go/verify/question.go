package verify

import (
	"encoding/binary"
	"slices"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/suite"
)

// A matcher decides whether leaves match a question.
type matcher struct {
	suite    *suite.Suite
	question *munimentv1.Question
	// lists holds the term keys of each list that is set. A match has one key of each.
	lists []map[Hash]bool
}

func newMatcher(hashes *suite.Suite, q *munimentv1.Question) *matcher {
	m := &matcher{suite: hashes, question: q}
	var authorisations [][]byte
	for _, leaf := range q.Authorisations {
		authorisations = append(authorisations, binary.BigEndian.AppendUint64(nil, leaf))
	}
	requireTerm(m, termProvider, q.Providers)
	requireTerm(m, termConsumer, q.Consumers)
	requireTerm(m, termDataSet, q.DataSets)
	requireTerm(m, termAuthorisation, authorisations)
	requireTerm(m, termLicence, q.Licences)
	requireTerm(m, termSubjectTag, q.SubjectTags)
	requireTerm(m, termHolderTag, q.HolderTags)
	requireTerm(m, termExchange, q.Exchanges)
	requireTerm(m, termCertificate, q.Certificates)
	return m
}

func requireTerm[T string | []byte](m *matcher, term byte, values []T) {
	if len(values) == 0 {
		return
	}
	keys := map[Hash]bool{}
	for _, value := range values {
		keys[termKey(m.suite, term, []byte(value))] = true
	}
	m.lists = append(m.lists, keys)
}

func (m *matcher) check(leaf *Leaf) error {
	if leaf.Withheld && (len(m.lists) > 0 || m.question.Occurred != nil) {
		return tampered("leaf %d is withheld, but this question returns only readable records", leaf.Index)
	}
	q, s := m.question, &leaf.stub
	lastMs := s.occurredAtMs()
	if until := leaf.Record.GetOccurredAt().GetUntilMs(); until != 0 {
		lastMs = until - 1
	}
	matches := (q.FlagsAny == 0 || Flags(q.FlagsAny)&s.flags() != 0) &&
		allows(q.Kinds, uint32(s.kind())) && allows(q.Submitters, s.submitter()) &&
		overlaps(q.Accepted, s.acceptedAtMs(), s.acceptedAtMs()) &&
		overlaps(q.Occurred, s.occurredAtMs(), lastMs) && m.hasTerms(leaf)
	if !matches {
		return tampered("leaf %d does not match the question", leaf.Index)
	}
	return nil
}

func (m *matcher) hasTerms(leaf *Leaf) bool {
	terms := termSet{suite: m.suite, confidential: leaf.stub.has(confidentialBit)}
	if len(m.lists) > 0 && leaf.Record != nil {
		terms.addRecord(leaf.Record)
	}
	for _, wanted := range m.lists {
		if !slices.ContainsFunc(terms.keys, func(key []byte) bool { return wanted[Hash(key)] }) {
			return false
		}
	}
	return true
}

func allows(list []uint32, value uint32) bool { return len(list) == 0 || slices.Contains(list, value) }

// overlaps reports whether a period overlaps [firstMs, lastMs]. A nil period overlaps everything.
func overlaps(period *munimentv1.Period, firstMs, lastMs uint64) bool {
	return period.GetFromMs() <= lastMs && (period.GetToMs() == 0 || firstMs < period.GetToMs())
}
