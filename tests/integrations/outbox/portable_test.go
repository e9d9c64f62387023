package outbox_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/relayed"
	"muniment.example/muniment/outbox"
)

func TestPortableConcurrentTransactionsWithTwoRelaysAndTenKills(t *testing.T) {
	onBothDatabases(t, func(t *testing.T, s *portableScene) {
		var services []*transactions
		for _, language := range languages {
			s.startRelay(language)
			service := startDriver(t, language, s.dialect, "service", s.address(language, "service"))
			services = append(services, &transactions{t: t, service: service, pending: map[string][]string{}})
		}
		// Each round leaves eight transactions open, half in each language. The first two last for many rounds.
		work := func() {
			for i := 2; i < 8; i++ {
				if service, name := services[i%2], strconv.Itoa(i); service.pending[name] != nil {
					service.end(name, []string{"commit", "commit", "rollback"}[rand.N(3)])
				}
			}
			for _, i := range append(rand.Perm(8), rand.Perm(8)...) {
				services[i%2].add(strconv.Itoa(i), s.accesses(1)[0])
			}
		}
		ledger, interrupted := relayed.Adopt(newClient(t, s.contexts, "hefei")), 0
		for kill := range 10 {
			victim := languages[kill%2]
			s.only()
			for range 3 {
				work()
			}
			if kill == 5 || kill == 6 {
				services[kill%2].end(strconv.Itoa(kill%2), "commit")
			}
			// The victim dies between its first write and marking the rows, unless it is very fast.
			id := s.commit(s.accesses(1)...)
			s.commit(s.accesses(20)...)
			var first relayed.Record
			var blind []byte
			row := s.QueryRow(fmt.Sprint("SELECT blind, record FROM ", s.table, " WHERE id = ", id))
			check(t, row.Scan(&blind, &first.Bytes))
			first.Blind = [16]byte(blind)
			s.only(victim)
			eventually(t, "the victim's write", func() bool {
				s.endLeases()
				_, isFound, err := ledger.Find(t.Context(), first)
				check(t, err)
				return isFound
			})
			s.relays[victim].end(syscall.SIGKILL)
			interrupted += s.count(fmt.Sprint("state = 'waiting' AND id = ", id))
			s.startRelay(victim)
			s.only(languages...)
			work()
			s.drain()
		}
		for _, service := range services {
			for name := range service.pending {
				service.end(name, "commit")
			}
			s.committed = append(s.committed, service.committed...)
		}
		s.verify(0, 0)
		t.Logf("%d rows; %d kills left a written row unmarked", len(s.committed), interrupted)
		for _, relay := range s.relays {
			relay.finish(t)
		}
	})
}

func TestPortableRestoresLoseAndDoubleNothing(t *testing.T) {
	onBothDatabases(t, func(t *testing.T, s *portableScene) {
		for _, language := range languages {
			s.startRelay(language)
		}
		since, lost := time.Now().Add(-time.Minute), []uint64{}
		for _, method := range []backupMethod{dump, physicalCopy, laggingStandby} {
			for i, language := range languages {
				t.Logf("%s, and then the relay in %s", method, language)
				s.only()
				s.commit(s.accesses(20)...)
				s.commit(publication(time.Now(), "dataset:"+letters()))
				restore := s.backUp(method)

				// The other language sends the backup's waiting rows, and rows whose IDs will be given out again.
				s.only(languages[1-i])
				later := s.accesses(3)
				s.commit(later...)
				s.drain()
				written := s.written()
				for _, record := range later {
					lost = append(lost, written[record.Actor.Terminal].Leaf)
				}
				restore()
				s.only(language)
				s.commit(s.accesses(5)...)
				s.verify(0, 0)
			}
		}
		slices.Sort(lost)
		orphans := must(s.localRelay().Orphans(t.Context(), since, s.system))(t)
		equal(t, "orphans in Go", fmt.Sprint(orphans), fmt.Sprint(lost))
		listed := s.ask("java", fmt.Sprintf("orphans %d %s", since.UnixMilli(), s.system))
		equal(t, "orphans in Java", strings.ReplaceAll(listed, ",", ""), fmt.Sprint(lost))
	})
}

func TestPortableRefusedRowsAreSetAsideAndCanBeQueuedAgain(t *testing.T) {
	onBothDatabases(t, func(t *testing.T, s *portableScene) {
		for i, language := range languages {
			dataSet, reasons := "dataset:"+letters(), map[string]string{}
			lastOldID := s.value("SELECT coalesce(max(id), 0) FROM " + s.table)
			for reason, refused := range map[string]muniment.Record{
				"DECISION_REFUSED": withdrawal(dataSet),
				"CLIENT_CLOCK":     publication(time.Now().Add(time.Hour), "dataset:"+letters()),
				"NOT_PERMITTED":    record(time.Now(), muniment.Generated{Message: &munimentv1.BureauSuspended{Number: 1}}),
			} {
				reasons[fmt.Sprint(s.commit(append(s.accesses(3), refused)...))] = reason
			}
			for reason, refused := range map[string][]byte{
				"INVALID_": encoded(t, malformed()), "RECORD_TOO_LARGE": encoded(t, oversized()),
				"INVALID_RECORD": []byte("damaged"),
			} {
				reasons[s.insert(refused)] = reason
				s.commit(s.accesses(3)...)
			}
			// The withdrawal would be refused if it overtook the publication. A flag is no refusal.
			ordered := "dataset:" + letters()
			s.commit(publication(time.Now(), ordered), withdrawal(ordered), access(time.Now().Add(-48*time.Hour)))
			s.startRelay(language)
			s.verify(len(reasons), i+1)
			for id, reason := range reasons {
				if got := s.value("SELECT refusal FROM " + s.table + " WHERE id = " + id); !strings.Contains(got, reason) {
					t.Errorf("%s: got the refusal %q, want %s", language, got, reason)
				}
			}

			s.commit(publication(time.Now(), dataSet))
			s.drain()
			for _, block := range blocks(t, "sql") {
				for statement := range strings.Lines(block) {
					for id := range reasons {
						s.exec(strings.ReplaceAll(statement, "id = 17", "id = "+id))
					}
				}
			}
			s.verify(len(reasons)-1, i+1)
			if language == "java" {
				s.awaitJavasListener(lastOldID)
				equal(t, "Java's backlog", s.ask("java", "backlog"), "0 waiting for 0 h, 5 set aside")
			}
			s.relays[language].finish(t)
			written := s.written()
			s.committed = slices.DeleteFunc(s.committed, func(name string) bool { return written[name].Record == nil })
			s.exec("DELETE FROM " + s.table + " WHERE state = 'set_aside'")
		}
	})
}

func TestPortableRelaysOfAnotherBureauSetNothingAsideAndSayWhy(t *testing.T) {
	onBothDatabases(t, func(t *testing.T, s *portableScene) {
		relay := s.localRelay()
		sent := make(chan [2]uint64, 1)
		relay.OnSent = func(rowID int64, leaf uint64) { sent <- [2]uint64{uint64(rowID), leaf} }
		id := s.commit(withdrawal("dataset:"+letters()), s.accesses(1)[0])
		s.exec("UPDATE " + s.table + " SET created_at = created_at - INTERVAL '1' HOUR")
		backlog := must(relay.Backlog(t.Context()))(t)
		equal(t, "the backlog", fmt.Sprint(backlog.Waiting, backlog.OldestWaiting.Truncate(time.Hour)), "2 1h0m0s")

		failure := func(change func(*outbox.Relay)) error {
			wrong := s.localRelay()
			change(&wrong)
			defer runRelay(t, wrong)()
			eventually(t, "a failure", func() bool { return wrong.Monitor.Health().LastError != nil })
			return wrong.Monitor.Health().LastError
		}
		// The certificate is not of this bureau.
		if err := failure(func(r *outbox.Relay) { r.Config.Bureau = 2 }); !errors.Is(err, muniment.ErrNotPermitted) {
			t.Errorf("got %v", err)
		}
		if err := failure(func(*outbox.Relay) {}); !strings.Contains(err.Error(), "belongs to bureau 2") {
			t.Errorf("got %v", err)
		}
		// A relay that has failed releases its lease.
		s.exec("UPDATE " + s.table + " SET submitter = NULL")
		s.startRelay("java", "bureau = 1", "bureau = 2")
		s.await("submitter IS NOT NULL AND leased_until_ms = 0")
		equal(t, "Java's backlog", s.ask("java", "backlog"), "2 waiting for 1 h, 0 set aside")
		s.relays["java"].finish(t)
		equal(t, "waiting rows", s.count("state = 'waiting'"), 2)

		s.exec("UPDATE " + s.table + " SET submitter = NULL")
		stop := runRelay(t, relay)
		s.verify(1, 0)
		var leaf uint64
		check(t, s.QueryRow("SELECT max(leaf) FROM "+s.table).Scan(&leaf))
		equal(t, "the reported row and leaf", <-sent, [2]uint64{uint64(id), leaf})
		eventually(t, "a success", func() bool { return !relay.Monitor.Health().LastSuccess.IsZero() })
		stop()
		health := relay.Monitor.Health()
		equal(t, "sent and set aside", fmt.Sprint(health.Sent, health.SetAside), "1 1")
		equal(t, "the backlog", must(relay.Backlog(t.Context()))(t), outbox.Backlog{SetAside: 1})
	})
}
