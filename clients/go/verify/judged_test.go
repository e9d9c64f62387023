package verify

import (
	"testing"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
	"muniment.example/muniment/internal/testenv"
)

func TestJudgedVectors(t *testing.T) {
	vectors := testenv.Vectors[struct {
		Cases []struct {
			Name, Raised           string
			Rules, Kind            byte
			Historic, Confidential bool
			Record                 *testenv.Hex
			Judged                 *string
			IfStated               string `json:"if_stated"`
		}
	}](t, "judged")
	if len(vectors.Cases) == 0 {
		t.Fatal("no vectors")
	}
	for _, c := range vectors.Cases {
		leaf := Leaf{Kind: munimentv1.Kind(c.Kind), Flags: flagsByCodes(c.Raised), Withheld: c.Record == nil}
		leaf.stub = stub{1, c.Kind, c.Rules}
		if c.Historic {
			leaf.stub[3] |= historicBit
		}
		if c.Confidential {
			leaf.stub[3] |= confidentialBit
		}
		if c.Record != nil {
			leaf.Record = new(munimentv1.Record)
			if err := canonical.Unmarshal(*c.Record, leaf.Record); err != nil {
				t.Fatalf("%s: %v", c.Name, err)
			}
		}
		got, known := leaf.Judged()
		if known != (c.Judged != nil) || known && got != flagsByCodes(*c.Judged)|flagsByCodes(c.IfStated) {
			t.Errorf("%s, version %d: known %v, judged %v", c.Name, c.Rules, known, got)
		}
	}
}

func TestRulesVersion2JudgesMoreFlags(t *testing.T) {
	type record = munimentv1.Record
	var (
		uncited = &munimentv1.Record_AccessExecuted{AccessExecuted: &munimentv1.AccessExecuted{}}
		cited   = &munimentv1.Record_DataDelivered{
			DataDelivered: &munimentv1.DataDelivered{Authorisation: &munimentv1.Leaf{Index: 1}},
		}
		licence  = &munimentv1.Record_LicenceUsed{LicenceUsed: &munimentv1.LicenceUsed{}}
		decision = &munimentv1.Record_LicenceRevoked{LicenceRevoked: &munimentv1.LicenceRevoked{}}
		policy   = &munimentv1.Record_PolicyAdopted{PolicyAdopted: &munimentv1.PolicyAdopted{}}
		actor    = &munimentv1.Actor{Certificate: make([]byte, 32)}
		stream   = &munimentv1.Stream{Id: "outbox"}
	)
	for what, c := range map[string]struct {
		record        *record
		bits          byte
		withheld      bool
		raised, added string
	}{
		"no authorisation":      {record: &record{Body: uncited}, raised: "A01", added: "A10"},
		"known authorisation":   {record: &record{Body: cited}, added: "A09 A10 A11"},
		"unknown authorisation": {record: &record{Body: cited}, raised: "A02", added: "A10"},
		"licence":               {record: &record{Body: licence}, added: "L01 L02"},
		"fact":                  {record: &record{Body: uncited, Actor: actor, Stream: stream}, added: "A10 C01 T03"},
		"historic":              {record: &record{Body: uncited, Actor: actor, Stream: stream}, bits: historicBit, added: "A10"},
		"decision":              {record: &record{Body: decision, Actor: actor, Stream: stream}, added: "C01"},
		"confidential":          {record: &record{Body: decision}, bits: confidentialBit, added: "V01"},
		"governance":            {record: &record{Body: policy, Actor: actor}, bits: confidentialBit},
		"failed rule":           {record: &record{Body: cited, Actor: actor}, raised: "X01"},
		"withheld":              {record: &record{Body: uncited}, withheld: true, added: "A09 A10 A11 C01 T03"},
		"withheld and flagged":  {record: &record{Body: uncited}, withheld: true, raised: "A01 I01", added: "A10 C01"},
	} {
		kind := munimentv1.Kind(c.record.ProtoReflect().WhichOneof(bodies).Number())
		judgedBy := func(rules byte) (Flags, bool) {
			leaf := Leaf{Kind: kind, Flags: flagsByCodes(c.raised), Withheld: c.withheld}
			if leaf.stub = (stub{1, byte(kind), rules, c.bits}); !c.withheld {
				leaf.Record = c.record
			}
			return leaf.Judged()
		}
		first, _ := judgedBy(1)
		if second, ok := judgedBy(2); !ok || second&first != first || second&^first != flagsByCodes(c.added) {
			t.Errorf("%s: version 2 adds %v, want %q", what, second^first, c.added)
		}
		if _, ok := judgedBy(newestRules + 1); ok {
			t.Errorf("%s: a later version is known", what)
		}
	}
}
