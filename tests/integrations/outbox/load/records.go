package main

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"

	"muniment.example/muniment"
)

const (
	grantCount = 21
	// rareGrant covers the data set that a query looks for. The others share the rest of the accesses.
	rareGrant = grantCount - 1
	// Members remember each report under a quota, so this share of the grants makes the state grow.
	grantsPerQuota = 10

	// The gateway's catalogue entry and grant come before the decisions of this file.
	firstDecisionLeaf = 2
	firstGrantLeaf    = firstDecisionLeaf + grantCount
	licenceLeaf       = firstGrantLeaf + grantCount
	firstAccessLeaf   = licenceLeaf + 1
)

var (
	providers = []string{"bureau:hefei", "org:hefei-tax", "org:hefei-housing", "org:hefei-health"}
	consumers = []string{"bureau:bozhou", "bureau:wuhu", "bureau:fuyang", "bureau:anqing", "org:bank"}
	items     = []string{"address", "name", "status"}
	grants    = newGrants()
)

// newGrants gives each grant a data set of its own.
func newGrants() (grants [grantCount]muniment.AuthorisationGranted) {
	for i := range grants {
		grants[i] = muniment.AuthorisationGranted{
			Grantor:  providers[i%len(providers)],
			Grantee:  consumers[i%len(consumers)],
			DataSets: []string{fmt.Sprintf("dataset:register-%d", i)},
			Valid:    muniment.Period{From: time.Now()},
		}
		if i%grantsPerQuota == 1 {
			grants[i].QuotaRows = 1 << 40
		}
	}
	return grants
}

// decisions returns the records from firstDecisionLeaf to licenceLeaf.
func decisions() (records []muniment.Record) {
	for _, grant := range grants {
		records = append(records, record(muniment.CataloguePublished{
			DataSet: grant.DataSets[0], Provider: grant.Grantor, Title: "A register",
			ShareClass: muniment.ShareClassConditional,
		}))
	}

	for _, grant := range grants {
		records = append(records, record(grant))
	}

	return append(records, record(muniment.LicenceIssued{
		Licence: "licence:food/1", Type: "food-business", Issuer: providers[0],
		HolderTag: randomHash(), Digest: randomHash(), Valid: muniment.Period{From: time.Now()},
	}))
}

func commonGrant() uint64 { return rand.Uint64N(rareGrant) }

// access breaks no rule. Its exchange ID and its person are in no other record.
func access(grant uint64) muniment.AccessExecuted {
	return muniment.AccessExecuted{
		Side:           muniment.SideProvider,
		Exchange:       randomID(),
		Authorisation:  new(firstGrantLeaf + grant),
		Provider:       grants[grant].Grantor,
		Consumer:       grants[grant].Grantee,
		DataSet:        grants[grant].DataSets[0],
		Items:          items,
		Purpose:        "benefit-check",
		Outcome:        muniment.OutcomeSucceeded,
		Rows:           1,
		Subjects:       1,
		SubjectTags:    [][]byte{randomHash()},
		ResponseDigest: randomHash(),
	}
}

func record(body muniment.Body) muniment.Record {
	return muniment.Record{Body: body, OccurredAt: time.Now(), Actor: muniment.Actor{System: "system:exchange"}}
}

func randomHash() []byte {
	hash := make([]byte, 0, 32)
	for len(hash) < cap(hash) {
		hash = binary.LittleEndian.AppendUint64(hash, rand.Uint64())
	}
	return hash
}

// randomID has only letters, so that it cannot be taken for personal data.
func randomID() string {
	id := randomHash()
	for i := range id {
		id[i] = 'a' + id[i]%16
	}
	return string(id)
}
