package outbox_test

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
)

// letters returns a unique name that cannot be taken for personal data.
func letters() string {
	return strings.ToLower(strings.NewReplacer("2", "", "3", "", "4", "", "5", "", "6", "", "7", "").Replace(rand.Text()))
}

func record(at time.Time, body muniment.Body) muniment.Record {
	return muniment.Record{OccurredAt: at, Body: body, Actor: muniment.Actor{System: "system:test", Terminal: letters()}}
}

func access(at time.Time) muniment.Record {
	return record(at, muniment.AccessExecuted{
		Side: muniment.SideProvider, Exchange: letters(), Provider: "bureau:hefei", Consumer: "bureau:bozhou",
		DataSet: "dataset:lawyers", Items: []string{"a", "姓名"},
	})
}

func malformed() muniment.Record {
	return record(time.Now(), muniment.AccessExecuted{Side: muniment.SideProvider, Exchange: letters()})
}

func oversized() muniment.Record {
	return record(time.Now(), muniment.AccessExecuted{Purpose: strings.Repeat("x", 70000)})
}

func publication(at time.Time, dataSet string) muniment.Record {
	return record(at, muniment.CataloguePublished{
		DataSet: dataSet, Provider: "bureau:hefei", Title: "Notaries", ShareClass: muniment.ShareClassUnconditional,
	})
}

// withdrawal is refused unless the data set is published.
func withdrawal(dataSet string) muniment.Record {
	return record(time.Now(), muniment.CatalogueWithdrawn{DataSet: dataSet, Reason: "outdated"})
}

func encoded(t testing.TB, record muniment.Record) []byte {
	return must(proto.MarshalOptions{Deterministic: true}.Marshal(must(record.Message())(t)))(t)
}

func accesses(count int) (records []muniment.Record) {
	for range count {
		records = append(records, access(time.Now()))
	}
	return records
}
