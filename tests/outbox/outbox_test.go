package outbox_test

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/cluster"
	"muniment.example/muniment/outbox"
)

func TestConcurrentTransactionsWithTwoRelaysAndTenKills(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, language, _ string) {
		s := newScene(t, language, sharedLedger.ContextsFile())
		relays := []*process{s.relay(language), s.relay(language)}
		// Each round leaves eight transactions open. Rows are up to three days old.
		work := func() {
			for i := range 8 {
				if name := strconv.Itoa(i); i > 0 && s.pending[name] != nil {
					s.end(name, []string{"commit", "commit", "rollback"}[rand.N(3)])
				}
			}
			for _, i := range append(rand.Perm(8), rand.Perm(8)...) {
				age := []time.Duration{time.Second, time.Minute, time.Hour, 72 * time.Hour}[rand.N(4)]
				s.add(strconv.Itoa(i), access(time.Now().Add(-rand.N(age))))
			}
		}
		// Nothing is interrupted unless a batch is being sent.
		workUntilSending := func() {
			s.awaitNone(unfinished)
			for range 4 {
				work()
			}
			eventually(t, "a batch", func() bool {
				s.commit(accesses(8)...)
				return s.awaitSending()
			})
		}
		for kill := range 10 {
			workUntilSending()
			switch kill {
			case 2:
				s.add("only", access(time.Now()))
				s.insert(malformed())
				s.commit(access(time.Now()))
			case 4:
				s.commit(access(time.Now()), withdrawal("dataset:"+letters()), access(time.Now()))
			case 5:
				s.end("0", "commit")
			case 6:
				s.exec("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'relay'")
			case 8:
				// This relay continues long after the other one has taken over.
				check(t, relays[1].command.Process.Signal(syscall.SIGSTOP))
				workUntilSending()
				check(t, relays[1].command.Process.Signal(syscall.SIGCONT))
			}
			relays[kill%2].end(syscall.SIGKILL)
			relays[kill%2] = s.relay(language)
		}
		for name := range s.pending {
			s.end(name, "commit")
		}
		s.verify(2)
		t.Logf("%d rows, of which %d were claimed again, in %s streams", len(s.committed), s.count("attempts > 1"),
			s.value("SELECT count(*) FROM muniment_outbox_streams"))

		s.exec("DELETE FROM muniment_outbox WHERE state = 'sent'")
		s.commit(access(time.Now().Add(-time.Hour)), access(time.Now()))
		s.verify(2)
		relays[0].finish(t)
	})
}

func TestRefusedRowsAreSetAsideAndCanBeQueuedAgain(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, language, other string) {
		s := newScene(t, other, sharedLedger.ContextsFile())
		// Without a second attempt, the next row takes the refused one's number.
		s.exec("UPDATE muniment_outbox_settings SET takeover_after = '10 s'")
		dataSet, contestedSet := "dataset:"+letters(), "dataset:"+letters()
		contested := s.commit(withdrawal(contestedSet))
		reasons := map[string]string{contested: "DECISION_REFUSED"}
		for reason, refused := range map[string]muniment.Record{
			"DECISION_REFUSED": withdrawal(dataSet),
			"CLIENT_CLOCK":     publication(time.Now().Add(time.Hour), "dataset:"+letters()),
			"NOT_PERMITTED":    record(time.Now(), muniment.Generated{Message: &munimentv1.BureauSuspended{Number: 1}}),
		} {
			reasons[s.commit(append(accesses(5), refused)...)] = reason
		}
		for reason, refused := range map[string]muniment.Record{"INVALID_": malformed(), "RECORD_TOO_LARGE": oversized()} {
			s.commit(accesses(5)...)
			reasons[s.insert(refused)] = reason
		}
		reasons[s.value(`INSERT INTO muniment_outbox (record, kind, occurred_at, historic)
			VALUES ('damaged', 'access_executed', now(), false) RETURNING id`)] = "NOT_CANONICAL"
		s.commit(accesses(5)...)
		// A relay claimed the first row, and died.
		prefix := s.value("SELECT prefix FROM muniment_outbox_settings")
		s.exec("SELECT muniment_outbox_found($1, incarnation, '[]', true) FROM muniment_outbox_unchecked()", prefix)
		s.exec("SELECT muniment_outbox_claim($1)", prefix)
		s.exec("UPDATE muniment_outbox SET claimed_at = claimed_at - interval '1 minute'")
		s.relay(language)
		s.verify(len(reasons))
		for id, reason := range reasons {
			if got := s.value("SELECT refusal FROM muniment_outbox WHERE id = $1", id); !strings.Contains(got, reason) {
				t.Errorf("got the refusal %q, want %s", got, reason)
			}
		}
		equal(t, "the stream of the row that had two attempts is closed",
			s.value("SELECT is_closed FROM muniment_outbox JOIN muniment_outbox_streams ON number = stream WHERE id = $1",
				contested), "true")

		s.commit(publication(time.Now(), dataSet), publication(time.Now(), contestedSet))
		s.verify(len(reasons))
		s.exec("UPDATE muniment_outbox SET state = 'waiting' WHERE state = 'set_aside'")
		s.verify(len(reasons) - 2)
	})
}

func TestARestoreLosesAndDoublesNothing(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, language, other string) {
		for _, method := range []backupMethod{dump, physicalCopy} {
			t.Run(string(method), func(t *testing.T) {
				t.Parallel()
				testRestore(newScene(t, other, sharedLedger.ContextsFile()), method, language, other)
			})
		}
	})
}

func testRestore(s *scene, method backupMethod, language, other string) {
	// The backup has a numbered batch with a malformed row, and waiting rows.
	relay := s.relay(language)
	s.commit(accesses(3)...)
	s.awaitNone(unfinished)
	relay.finish(s.t)
	s.commit(accesses(3)...)
	s.insert(malformed())
	s.commit(accesses(280)...)
	s.commit(access(time.Now().Add(-time.Hour)), publication(time.Now(), "dataset:"+letters()))
	s.exec("SELECT muniment_outbox_claim(prefix) FROM muniment_outbox_settings")
	restore := s.backUp(method)

	relay = s.relay(language)
	s.commit(accesses(4)...)
	s.awaitNone(unfinished)
	s.service.finish(s.t)
	if method == dump {
		relay.finish(s.t)
	}
	restore()
	s.startService(other)
	s.commit(accesses(6)...)
	if method == dump {
		relay = s.relay(language)
	}
	s.verify(1)
	equal(s.t, "orphans", s.value("SELECT count(*) FROM muniment_outbox_orphans"), "4")
	relay.finish(s.t)
}

// A copy of a database's pages has the same transaction IDs, and the server has not restarted.
func TestACopyOfTheDatabaseCausesNoFlag(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, language, _ string) {
		s := newScene(t, "go", sharedLedger.ContextsFile())
		url := strings.Replace(s.url("test"), "/postgres?", "/template1?", 1)
		admin := database{DB: must(sql.Open("postgres", url))(t), t: t}
		defer admin.Close()
		s.SetMaxIdleConns(0)
		// The relay keeps running, so it must also notice that the tables have gone back.
		s.relay(language)
		whileClosed := func(statements ...string) {
			s.service.finish(t)
			admin.exec("ALTER ROLE relay NOLOGIN")
			admin.exec("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'postgres'")
			for _, statement := range append(statements, "ALTER ROLE relay LOGIN") {
				admin.exec(statement)
			}
			s.startService("go")
		}
		s.commit(accesses(5)...)
		s.awaitNone(unfinished)
		whileClosed("CREATE DATABASE saved TEMPLATE postgres")
		for range 2 {
			s.commit(accesses(10)...)
			s.awaitNone(unfinished)
		}
		whileClosed("DROP DATABASE postgres WITH (FORCE)", "ALTER DATABASE saved RENAME TO postgres")
		s.commit(accesses(10)...)
		s.verify(0)
		equal(t, "orphans", s.value("SELECT count(*) FROM muniment_outbox_orphans"), "20")
	})
}

func TestRefusalsOfTheBureauOrTheClusterSetNothingAside(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, 3)
	c.Options = []string{"--set", "rate.records_per_second=100"}
	contexts := c.File("contexts.toml")
	scenes := map[string]*scene{"go": newScene(t, "go", contexts), "java": newScene(t, "java", contexts)}
	each := func(step func(s *scene, language string)) {
		for language, s := range scenes {
			step(s, language)
		}
	}
	// A relay claims a batch again only after a failure.
	awaitFailure := func(s *scene, _ string) {
		s.await("state = 'sending' AND attempts > 1 OR state = 'set_aside'")
		equal(t, "rows set aside", s.count("state = 'set_aside'"), 0)
	}
	verify := func(s *scene, _ string) { s.verify(0) }

	t.Log("the ledger is down, and then allows fewer records in a second than a batch has")
	relays := map[string]*process{}
	each(func(s *scene, language string) {
		s.commit(accesses(260)...)
		relays[language] = s.relay(language)
	})
	c.Start(t, "hefei", "bozhou", "wuhu")
	each(verify)

	t.Log("there is no quorum")
	c.Kill(t, "bozhou")
	c.Kill(t, "wuhu")
	each(func(s *scene, _ string) { s.commit(accesses(3)...) })
	each(awaitFailure)
	c.Start(t, "bozhou", "wuhu")
	each(verify)

	t.Log("the relay has another bureau's certificate")
	each(func(s *scene, language string) {
		relays[language].finish(t)
		s.commit(accesses(3)...)
		relays[language] = s.relay(language, "hefei/client.", "wuhu/client.")
	})
	each(awaitFailure)
	each(func(s *scene, language string) {
		relays[language].finish(t)
		s.relay(language)
	})
	each(verify)

	t.Log("the bureau is suspended")
	suspension := muniment.Record{Body: muniment.Generated{Message: &munimentv1.BureauSuspended{Number: 1}}}
	for _, admin := range []string{"bozhou-admin", "wuhu-admin"} {
		must(scenes["go"].client(admin).Submit(t.Context(), suspension))(t)
	}
	each(func(s *scene, _ string) { s.commit(publication(time.Now(), "dataset:"+letters())) })
	each(awaitFailure)
}

func TestIdenticalRowsAreSeparateRecordsAndIdleStreamsAreNotUsed(t *testing.T) {
	t.Parallel()
	s := newScene(t, "go", sharedLedger.ContextsFile())
	twin := access(time.Now())
	s.commit(twin, twin)
	s.relay("go")
	s.awaitNone(unfinished)
	s.exec("UPDATE muniment_outbox_streams SET used_at = now() - interval '301 days'")
	s.exec("UPDATE muniment_outbox_settings SET checked = NULL")
	s.commit(twin)
	s.awaitNone(unfinished)
	equal(t, "leaves and streams",
		s.value("SELECT count(DISTINCT leaf) || ' ' || count(DISTINCT stream) FROM muniment_outbox"), "3 2")
	if _, err := s.Exec("SELECT muniment_outbox_open('bureau 2')"); !strings.Contains(fmt.Sprint(err), "belongs to") {
		t.Errorf("a relay of another bureau got %v", err)
	}
}

func TestBothLibrariesHaveTheSameSchemas(t *testing.T) {
	t.Parallel()
	for table, schema := range map[string]string{
		"": outbox.Schema, "mysql": outbox.MySQL.Schema, "postgresql": outbox.PostgreSQL.Schema,
	} {
		if java := must(driver("java", table, "schema").Output())(t); string(java) != schema {
			t.Errorf("table %q: copy the SQL file from clients/go/outbox to the Java client's resources", table)
		}
	}
}

// Go's relay converts each row to a native type. A field that the type lacked would set the row aside.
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
	page := must(os.ReadFile("../../docs/clients/outbox.md"))(t)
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
