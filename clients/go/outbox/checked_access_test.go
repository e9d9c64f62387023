package outbox

import (
	"testing"

	"muniment.example/muniment"
	"muniment.example/muniment/munimenttest"
)

func TestARowKeepsTheTimeOfACheckedAccess(t *testing.T) {
	checked, err := muniment.CheckAndDate(t.Context(), new(munimenttest.Fake), muniment.Record{
		Actor: muniment.Actor{System: "system:test"},
		Body: muniment.AccessExecuted{
			Side: muniment.SideProvider, Exchange: "first", Provider: "bureau:hefei", Consumer: "bureau:bozhou",
			DataSet: "dataset:lawyers",
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	want := checked.Record

	_, row, err := prepare(&checked.Record)
	if err != nil {
		t.Fatal(err)
	}
	got, err := decode(row)
	if err != nil {
		t.Fatal(err)
	}

	if !got.OccurredAt.Equal(want.OccurredAt) || !got.OccurredBefore.Equal(want.OccurredBefore) {
		t.Errorf("the relay reads %+v, want %+v", got, want)
	}
}
