package outbox_test

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/cluster"
)

func TestRefusalsOfTheBureauOrTheClusterSetNothingAside(t *testing.T) {
	t.Parallel()
	members := []string{"hefei", "bozhou", "wuhu"}
	c := cluster.New(t, len(members))
	c.Options = []string{"--set", "rate.records_per_second=100"}
	c.Start(t, members...)

	contexts := c.File("contexts.toml")
	scenes := map[string]*portableScene{}
	for _, language := range languages {
		scenes[language] = newPortableScene(t, "postgresql", contexts)
	}

	expectWaiting := func() {
		for language, s := range scenes {
			eventually(t, "a failure in "+language, func() bool { return s.ask(language, "failing") == "true" })
			equal(t, "rows set aside", s.count("state = 'set_aside'"), 0)
		}
	}
	expectSent := func() {
		for language, s := range scenes {
			s.verify(0, 0)
			eventually(t, "a success in "+language, func() bool { return s.ask(language, "failing") == "false" })
		}
	}

	t.Log("the ledger is down, and then allows fewer records in a second than a batch has")
	for _, member := range members {
		c.Kill(t, member)
	}
	for language, s := range scenes {
		s.commit(s.accesses(260)...)
		s.startRelay(language)
	}
	c.Start(t, members...)
	expectSent()

	t.Log("there is no quorum")
	c.Kill(t, "bozhou")
	c.Kill(t, "wuhu")
	for _, s := range scenes {
		s.commit(s.accesses(3)...)
	}
	expectWaiting()
	c.Start(t, "bozhou", "wuhu")
	expectSent()

	t.Log("the bureau is suspended")
	suspension := muniment.Record{Body: muniment.Generated{Message: &munimentv1.BureauSuspended{Number: 1}}}
	for _, admin := range []string{"bozhou-admin", "wuhu-admin"} {
		must(newClient(t, contexts, admin).Submit(t.Context(), suspension))(t)
	}
	for _, s := range scenes {
		s.commit(publication(time.Now(), "dataset:"+letters()))
	}
	expectWaiting()
}

func TestIdenticalRowsAreSeparateRecordsAlsoAfterSentRowsAreDeleted(t *testing.T) {
	t.Parallel()
	s := newPortableScene(t, "postgresql", sharedLedger.ContextsFile())
	twin := s.accesses(1)[0]

	for _, language := range languages {
		s.startRelay(language)
		for range 2 {
			s.commit(twin, twin)
			s.drain()
			equal(t, "leaves", s.value("SELECT count(DISTINCT leaf) FROM "+s.table), "2")
			s.exec("DELETE FROM " + s.table + " WHERE state = 'sent'")
		}
		s.relays[language].finish(t)
	}

	copies := 0
	for entry, err := range s.client.List(t.Context(), muniment.Query{From: s.grant}) {
		check(t, err)
		if entry.Record != nil && entry.Record.Actor.Terminal == twin.Actor.Terminal {
			copies++
		}
	}
	equal(t, "records", copies, 8)
}

func TestBothLibrariesHaveTheSameSchemas(t *testing.T) {
	t.Parallel()
	for dialect, table := range tables {
		if java := must(driver("java", dialect, "schema").Output())(t); string(java) != table.Schema {
			t.Errorf("table %q: copy the SQL file from clients/go/outbox to the Java client's resources", dialect)
		}
	}
}

// A service may convert a message to a native type before it adds it. No field may be lost on the way.
func TestNativeTypesKeepEveryField(t *testing.T) {
	t.Parallel()
	output := must(exec.Command("muniment", "generate", "--count", "2000", "--suite", "sha256").Output())(t)
	records := regexp.MustCompile(`"(?:bytes|record)": ?"([0-9a-f]+)"`).FindAllSubmatch(output, -1)
	equal(t, "records", len(records), 2000)
	for _, match := range records {
		var encoded []byte
		var message munimentv1.Record
		must(fmt.Sscanf(string(match[1]), "%x", &encoded))(t)
		check(t, proto.Unmarshal(encoded, &message))
		message.SchemaVersion, message.LedgerId, message.Submitter = 0, nil, 0
		if again := must(must(muniment.RecordFromMessage(&message))(t).Message())(t); !proto.Equal(again, &message) {
			t.Fatalf("got %v, want %v", again, &message)
		}
	}
}

func blocks(t *testing.T, language string) (found []string) {
	page := must(os.ReadFile("../../../docs/clients/outbox.md"))(t)
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllSubmatch(page, -1) {
		found = append(found, string(match[1]))
	}
	if len(found) == 0 {
		t.Errorf("the manual has no %s", language)
	}
	return found
}

func TestTheManualsSnippetsAreTakenFromTheDrivers(t *testing.T) {
	for language, file := range map[string]string{"go": "driver/main.go", "java": "driver/Driver.java"} {
		source := string(must(os.ReadFile(file))(t))
		for _, block := range blocks(t, language) {
			for line := range strings.Lines(block) {
				if code, _, _ := strings.Cut(line, "//"); !strings.Contains(source, strings.TrimSpace(code)) {
					t.Errorf("%s lacks %q", file, code)
				}
			}
		}
	}
}
