package main

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/munimenttest"
)

// The codes of two persons in testdata/access.csv, and of a third who asks for them.
const (
	anna  = "EE10000000001"
	boris = "EE20000000002"
	proxy = "EE30000000003"
)

// A resident number, and what a spreadsheet makes of it.
const (
	resident = "11010519491231002X"
	damaged  = "110105194912310000"
)

func TestOnePersonsImportedAccessesOfTwoYears(t *testing.T) {
	t.Parallel()
	s := newScene(t, munimenttest.WithSuite("sm3"))
	s.muniment("record", "import", "testdata/access.csv", "--mapping", "testdata/mapping.toml", "--tag-keys", s.keys)
	s.submit(s.ledger.Client(t, "bozhou", muniment.WithTimeout(timeout)), 1, access("copied", s.tag(anna, 2025)))

	first := s.start()
	first.want("/v2/findUsage?userCode="+anna, `200 {"totalUsages":4,"usages":[`+
		`{"logtime":"2025-09-09T16:45:10.25Z","action":"change of address",`+
		`"receiverCode":"bozhou","receiverSystem":"bureau:bozhou"},`+
		`{"logtime":"2025-01-01T00:00:00Z","action":"access to dataset:residents",`+
		`"receiverCode":"City Clinic","receiverSystem":"org:City Clinic"},`+
		`{"logtime":"2024-12-31T23:59:59Z","action":"credit check (refused)",`+
		`"receiverCode":"10000002","receiverSystem":"xroad:EE/COM/10000002"},`+
		`{"logtime":"2024-03-01T09:00:00Z","action":"housing benefit",`+
		`"receiverCode":"70000001","receiverSystem":"benefits"}]}`)
	first.wantNoCodeLogged()

	running, query := s.start(), "userCode="+anna
	s.wantList(running, strings.ToLower(boris), "referral (failed)", "child benefit")
	s.wantList(running, proxy)
	running.wantActions("userCode=%0A"+anna+"%0D%0A&limit=0", 4)

	// The pages come from one real list, to save a search for each.
	replay := newStandIn(t)
	replay.set("list", string(s.tagUsage(anna)))
	replay.set("search", "cat list")
	a := s.start("-muniment", replay.path())
	a.wantActions(query+"&offset=1&limit=2", 4, "access to dataset:residents", "credit check (refused)")
	a.wantActions(query+"&offset=3&limit=2147483647", 4, "housing benefit")
	a.wantActions(query+"&offset=2147483647", 4)
	a.wantActions(query+"&limit=0", 4)
	a.wantActions(query+"&periodStart=2025-01-01T08:00:00%2B08:00&offset=1", 2, "access to dataset:residents")
	a.wantActions(query+"&periodStart=2024-03-01T09:00:00.001Z&periodEnd=2024-12-31T23:59:59Z",
		1, "credit check (refused)")
	running.want("/v2/usagePeriod", `200 {"periodEnd":"2025-12-31T23:59:59.999Z","periodStart":"2024-01-01T00:00:00Z"}`)

	// The running program follows the key directory.
	s.muniment("tag", "destroy", s.keys, "--year", "2024")
	s.muniment("tag", "keys", s.keys)
	s.wantList(running, anna, "change of address", "access to dataset:residents")
	running.want("/v2/usagePeriod", `200 {"periodStart":"2025-01-01T00:00:00Z"}`)
}

func TestASearchFindsTheOwnMemberBehindAnotherEndpoint(t *testing.T) {
	t.Parallel()
	s := newScene(t, munimenttest.WithMembers(1))
	s.submit(s.hefei, 1, access("found", s.tag(anna, 2025)))
	noMember := httptest.NewServer(http.NotFoundHandler())
	defer noMember.Close()
	contexts, err := os.ReadFile(s.ledger.ContextsFile())
	check(t, err)
	file, first := s.ledger.ContextsFile()+".edited", fmt.Sprintf("endpoints = [%q,", noMember.Listener.Addr())
	check(t, os.WriteFile(file, bytes.ReplaceAll(contexts, []byte("endpoints = ["), []byte(first)), 0o600))

	// Searches that run side by side share the context's file of verified checkpoints.
	a := s.start("-contexts", file)
	var requests sync.WaitGroup
	for range searchesMax + 1 {
		requests.Go(func() { a.wantActions("userCode="+anna, 1, "found") })
	}
	requests.Wait()
	s.start("-contexts", file).wantActions("userCode="+anna, 1, "found")
}

// access returns an access whose exchange ID and purpose are the name.
func access(name string, tags ...[]byte) muniment.AccessExecuted {
	return muniment.AccessExecuted{
		Side: muniment.SideProvider, Exchange: name, Provider: "bureau:hefei", Consumer: "bureau:bozhou",
		DataSet: "dataset:residents", Purpose: name, SubjectTags: tags,
	}
}

// submit records a body on a day of March 2025, and returns its leaf.
func (s scene) submit(client *muniment.Client, day int, body muniment.Body, edits ...func(*muniment.Record)) uint64 {
	s.Helper()
	record := muniment.Record{
		Body: body, OccurredAt: time.Date(2025, time.March, day, 0, 0, 0, 0, time.UTC),
		Actor: muniment.Actor{System: "system:register"},
	}
	for _, edit := range edits {
		edit(&record)
	}
	result, err := client.Submit(s.Context(), record, muniment.CommitOnly())
	check(s.T, err)
	return result.Leaf
}

func confidential(r *muniment.Record) { r.Visibility, r.Supervisor = muniment.VisibilityDeferred, 3 }

func disclosure(leaf uint64, tags ...[]byte) muniment.Body {
	return muniment.Generated{Message: &munimentv1.Disclosed{Target: &munimentv1.Leaf{Index: leaf}, SubjectTags: tags}}
}

func (s scene) correct(client *muniment.Client, leaf uint64, field, value string) {
	s.Helper()
	correction := &munimentv1.Corrected{Target: &munimentv1.Leaf{Index: leaf}, Field: field, Value: value}
	s.submit(client, 28, muniment.Generated{Message: correction})
}

func TestListsAndDisclosuresLeadToTheirAccesses(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	hefei, bozhou := s.hefei, s.ledger.Client(t, "bozhou", muniment.WithTimeout(timeout))
	tag, set := s.tag(anna, 2025), bytes.Repeat([]byte{1}, 32)
	many := func(name string) muniment.AccessExecuted {
		body := access(name)
		body.Subjects, body.SubjectSet = 9, set
		return body
	}
	list := func(name string, side muniment.Side, set []byte) muniment.Body {
		return muniment.Generated{Message: &munimentv1.SubjectsListed{
			Exchange: name, Side: side, SubjectSet: set, SubjectTags: [][]byte{tag},
		}}
	}

	// The list and the disclosure are later than their accesses, which give the time.
	s.submit(hefei, 1, many("listed"))
	s.submit(hefei, 20, list("listed", muniment.SideProvider, set))
	s.submit(hefei, 21, list("listed", muniment.SideProvider, set))
	s.submit(hefei, 20, disclosure(s.submit(hefei, 2, access("disclosed", tag), confidential), tag))
	s.submit(hefei, 3, many("listed and disclosed"), confidential)
	secretList := s.submit(hefei, 3, list("listed and disclosed", muniment.SideProvider, set), confidential)
	s.submit(hefei, 20, disclosure(secretList, tag))

	// None of these is shown.
	s.submit(bozhou, 4, many("listed"))
	s.submit(hefei, 4, many("other lists"))
	s.submit(hefei, 4, list("other lists", muniment.SideConsumer, set))
	s.submit(hefei, 4, list("other lists", muniment.SideProvider, bytes.Repeat([]byte{2}, 32)))
	s.submit(bozhou, 4, list("other lists", muniment.SideProvider, set))
	s.submit(hefei, 4, many("confidential with an open list"), confidential)
	s.submit(hefei, 4, list("confidential with an open list", muniment.SideProvider, set))
	undisclosed := s.submit(hefei, 4, access("undisclosed", tag, s.tag(boris, 2025)), confidential)
	s.submit(bozhou, 4, disclosure(undisclosed, tag))
	s.submit(hefei, 4, disclosure(undisclosed, s.tag(boris, 2025)))
	s.submit(hefei, 4, disclosure(s.submit(bozhou, 4, access("another bureau's", tag), confidential), tag))
	s.submit(hefei, 4, disclosure(s.submit(hefei, 4, access("never confidential")), tag))

	a := s.start()
	s.wantList(a, anna, "listed and disclosed", "disclosed", "listed")
	a.wantActions("userCode="+anna+"&periodEnd=2025-03-02T00:00:00Z", 2, "disclosed", "listed")
	s.wantList(a, boris, "undisclosed")
}

func TestRepetitionsCorrectionsAndLicences(t *testing.T) {
	t.Parallel()
	s := newScene(t, munimenttest.WithMembers(1))
	hefei, tag := s.hefei, s.tag(anna, 2025)
	consumed := func(name string) muniment.AccessExecuted {
		body := access(name, tag)
		body.Side = muniment.SideConsumer
		return body
	}
	s.submit(hefei, 1, consumed("repeated"))
	s.submit(hefei, 1, access("repeated", tag))
	s.submit(hefei, 1, access("repeated", tag))
	s.submit(hefei, 2, access("reused ID", tag))
	s.submit(hefei, 3, access("reused ID", tag))
	s.submit(hefei, 4, consumed("reused ID"))
	wrong := access("wrong", tag)
	wrong.Matter = "pension"
	s.correct(hefei, s.submit(hefei, 5, wrong), "access_executed.matter", "tax")

	used := func(issuer, matter string, holder []byte) muniment.Body {
		return muniment.LicenceUsed{
			Licence: "permit:7", Issuer: issuer, Relying: "org:bank", HolderTag: holder, Matter: matter,
			Mode: muniment.LicenceUseChecked,
		}
	}
	s.submit(hefei, 6, muniment.LicenceIssued{
		Licence: "permit:7", Type: "trade", Issuer: "bureau:hefei", HolderTag: tag, Digest: make([]byte, 32),
		Valid: muniment.Period{From: time.Date(2025, time.January, 1, 0, 0, 0, 0, time.UTC)},
	})
	s.submit(hefei, 7, used("bureau:hefei", "loan", tag))
	s.submit(hefei, 8, used("bureau:hefei", "", nil))
	s.submit(hefei, 9, used("org:other", "another issuer's", nil))
	s.submit(hefei, 9, used("bureau:hefei", "another holder's", s.tag(boris, 2025)))
	s.submit(hefei, 9, used("bureau:hefei", "undisclosed", nil), confidential)
	target := &munimentv1.Leaf{Index: s.submit(hefei, 10, used("bureau:hefei", "inquiry", nil), confidential)}
	s.submit(hefei, 11, muniment.Generated{Message: &munimentv1.Disclosed{Target: target, Licence: "permit:7"}})

	a := s.start()
	s.wantList(a, anna, "inquiry", "use of permit:7", "loan", "tax (corrected later)",
		"reused ID", "reused ID", "reused ID", "repeated")
	s.wantList(a, boris, "another holder's")
}

func TestEachHolderSeesTheUsesOfTheirTimeWithTheReporter(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	bozhou := s.ledger.Client(t, "bozhou", muniment.WithTimeout(timeout))
	issue := func(holder string, day int) {
		s.submit(s.hefei, day, muniment.LicenceIssued{
			Licence: "permit:7", Type: "trade", Issuer: "bureau:hefei", Digest: make([]byte, 32),
			HolderTag: s.tag(holder, 2025),
			Valid:     muniment.Period{From: time.Date(2025, time.March, day, 0, 0, 0, 0, time.UTC)},
		})
	}
	used := func(relying, matter string) muniment.Body {
		return muniment.LicenceUsed{
			Licence: "permit:7", Issuer: "bureau:hefei", Relying: relying, Matter: matter,
			Mode: muniment.LicenceUseShown,
		}
	}

	issue(anna, 1)
	issue(boris, 5)
	issue(proxy, 5)
	s.submit(bozhou, 2, used("bureau:bozhou", "hearing"))
	s.submit(bozhou, 3, used("bureau:wuhu", "rumour"))
	s.submit(bozhou, 5, used("bureau:bozhou", "appeal"))
	s.submit(s.hefei, 6, used("org:bank", "loan"))

	a := s.start()
	s.wantList(a, anna, "rumour (reported by bozhou) (only that bureau's statement about another's name)",
		"hearing (reported by bozhou)")
	s.wantList(a, boris, "loan", "appeal (reported by bozhou)")
	s.wantList(a, proxy, "loan", "appeal (reported by bozhou)")
}

func TestCorrectedValuesAndOthersNamesAreShown(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	hefei, tag := s.hefei, s.tag(anna, 2025)
	moved := s.submit(hefei, 1, access("moved", tag))
	s.correct(hefei, moved, "occurred_at", "2025-03-09T00:00:00Z")
	s.correct(hefei, moved, "consumer", "org:clinic")
	s.correct(hefei, moved, "outcome", "OUTCOME_REFUSED")
	s.submit(hefei, 2, access("stays", tag))
	foreign := access("foreign", tag)
	foreign.Provider, foreign.Consumer = "bureau:bozhou", "bureau:wuhu"
	s.submit(hefei, 3, foreign)

	a, query := s.start(), "userCode="+anna
	s.wantList(a, anna, "moved (refused) (corrected later)",
		"foreign (only this bureau's statement about another's name)", "stays")
	a.wantActions(query+"&periodEnd=2025-03-02T00:00:00Z", 1, "stays")
	a.want("/v2/findUsage?periodStart=2025-03-09T00:00:00Z&"+query, `200 {"totalUsages":1,"usages":[`+
		`{"logtime":"2025-03-09T00:00:00Z","action":"moved (refused) (corrected later)",`+
		`"receiverCode":"clinic","receiverSystem":"org:clinic"}]}`)
}

func TestACorrectedTagIsOnlyInTheRightPersonsList(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	hefei, bozhou := s.hefei, s.ledger.Client(t, "bozhou", muniment.WithTimeout(timeout))
	right, wrong, inBase64 := s.tag(anna, 2025), s.tag(boris, 2025), base64.StdEncoding.EncodeToString
	s.correct(hefei, s.submit(hefei, 1, access("one", wrong)), "subject_tags", inBase64(right))
	s.correct(hefei, s.submit(hefei, 2, access("two", wrong)), "subject_tags",
		hex.EncodeToString(right)+" "+inBase64(s.tag(proxy, 2025)))
	s.correct(hefei, s.submit(hefei, 3, muniment.LicenceUsed{
		Licence: "permit:7", Issuer: "bureau:hefei", Relying: "org:bank", HolderTag: wrong,
		Mode: muniment.LicenceUseChecked,
	}), "holder_tag", hex.EncodeToString(right))
	s.correct(bozhou, s.submit(hefei, 4, access("stays", wrong)), "subject_tags", inBase64(right))

	a := s.start()
	s.wantList(a, anna, "use of permit:7 (corrected later)", "two (corrected later)", "one (corrected later)")
	s.wantList(a, proxy, "two (corrected later)")
	s.wantList(a, boris, "stays")
}

func TestOnlyAnExactSearchAcceptsADamagedCode(t *testing.T) {
	t.Parallel()
	s := newScene(t, munimenttest.WithMembers(1))
	s.scheme = "cn-id"
	s.submit(s.hefei, 1, access("intact", s.tag(resident, 2025)))
	s.submit(s.hefei, 2, access("damaged", s.tag(damaged, 2025)))

	a := s.start()
	a.want("/v2/heartbeat", `200 {"status":"OK"`)
	s.wantList(a, resident, "intact")
	for _, code := range []string{damaged, resident[:17], "110105491231002", resident + ",340104199001010017"} {
		a.want("/v2/findUsage?userCode="+code, `400 {"message":"userCode: it is damaged`)
	}
	a.wantNoCodeLogged()

	a = s.start("-exact")
	a.wantActions("userCode="+damaged, 1, "damaged")
}

func TestErrorsNameTheirCauseAndNoPerson(t *testing.T) {
	t.Parallel()
	s := newScene(t, munimenttest.WithMembers(1))
	for _, c := range [][3]string{
		{"-listen", ":0", "not a loopback address"},
		{"-listen", "0.0.0.0:0", "not a loopback address"},
		{"-scheme", "ee-id:", "-scheme must be"},
		{"-scheme", "EE", "-scheme must be"},
		{"-keys", t.TempDir(), "muniment tag keys"},
		{"-keys", "", "needs -keys"},
		{"-muniment", filepath.Join(s.keys, "index"), "give the path of the program muniment"},
	} {
		s.wantNoStart(c[2], nil, c[0], c[1])
	}

	a, find := s.start(), "/v2/findUsage?userCode="+anna
	a.want("/v2/heartbeat", `200 {"status":"OK"`)
	a.want(find, `200 {"totalUsages":0`, func(r *http.Request) { r.Header = http.Header{"X-Road-User-Id": {anna}} })
	a.want(find, `400 {"message":"the header X-Road-UserId`, func(r *http.Request) { clear(r.Header) })
	a.want(find, `400 {"message":"the Host header`, func(r *http.Request) { r.Host = "portal.example" })
	a.want(find, "405", func(r *http.Request) { r.Method = http.MethodPost })
	a.want("/v2/findUsage/"+anna, "404")
	a.want("/v2/findUsage", `400 {"message":"userCode is missing`)
	for rest, message := range map[string]string{
		"%zz":                                  "the query string is malformed",
		"%20x":                                 "userCode: ",
		"%0Aee-id:" + boris:                    "userCode: ",
		"%3B" + boris:                          "userCode: it is damaged, or names several persons",
		"&userCode=" + boris:                   "userCode is repeated",
		"&limit=" + anna[2:]:                   "limit is not",
		"&offset=-1":                           "offset is not",
		"&periodStart=" + anna:                 "periodStart is not",
		"&periodEnd=2025-01-01T00:00:00+08:00": "periodEnd is not",
		"&periodStart=2025-01-02T00:00:00Z&periodEnd=2025-01-01T00:00:00Z": "periodEnd is before",
	} {
		a.want(find+rest, `400 {"message":"`+message)
	}

	// A list that lacks a year would look complete.
	key := filepath.Join(s.keys, "2024.key")
	check(t, os.Rename(key, key+".away"))
	a.want(find, `500 {"message":"the tag keys cannot be used`)
	a.want("/v2/usagePeriod", `500 {"message":"the tag keys cannot be used`)
	a.want("/v2/heartbeat", `200 {"status":"FAIL","message":"the tag keys cannot be used`)
	check(t, os.Rename(key+".away", key))
	a.wantNoCodeLogged()
	if !strings.Contains(a.stop(), "2024.key is missing") {
		t.Errorf("the log lacks the cause:\n%s", a.stop())
	}

	a = s.start("-timeout", "500ms")
	check(t, s.ledger.Close())
	a.want(find, `500 {"message":"the ledger cannot be searched`)
	a.want("/v2/heartbeat", `200 {"status":"FAIL","message":"the ledger cannot be searched`)
	a.wantNoCodeLogged()
}
