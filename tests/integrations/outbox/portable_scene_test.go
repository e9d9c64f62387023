package outbox_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/outbox"
)

var (
	languages = []string{"go", "java"}
	tables    = map[string]*outbox.Table{"mysql": outbox.MySQL, "postgresql": outbox.PostgreSQL}
)

// A portableScene is the table muniment_outbox_rows on a server of its own.
type portableScene struct {
	*database
	server
	dialect, contexts string
	client            *muniment.Client
	// relayContext is the context of its relays.
	relayContext string
	// system is the actor of the scene's records, which are named in their actor's terminal.
	system, dataSet string
	// grant is the leaf of the authorisation that the scene's accesses cite.
	grant     uint64
	committed []string
	relays    map[string]*process
	// javaStarts counts the Java relays so far.
	javaStarts int
}

func onBothDatabases(t *testing.T, test func(t *testing.T, s *portableScene)) {
	t.Parallel()
	for dialect := range tables {
		t.Run(dialect, func(t *testing.T) {
			t.Parallel()
			test(t, newPortableScene(t, dialect, sharedLedger.ContextsFile()))
		})
	}
}

func newPortableScene(t testing.TB, dialect, contexts string) *portableScene {
	const table = "muniment_outbox_rows"
	s := &portableScene{
		dialect: dialect, contexts: contexts, client: newClient(t, contexts, "hefei"), relayContext: "hefei",
		system: "system:" + letters(), dataSet: "dataset:" + letters(), relays: map[string]*process{},
	}
	createUser := "CREATE USER %s PASSWORD '%s'"
	if dialect == "mysql" {
		m := startMySQL(t, table)
		s.database, s.server, createUser = &m.database, m, "CREATE USER %s IDENTIFIED BY '%s'"
	} else {
		p := startPostgres(t, table)
		s.database, s.server = &p.database, p
	}
	s.exec(tables[dialect].Schema)
	for user, privileges := range map[string]string{"service": "INSERT, SELECT (id)", "relay": "SELECT, UPDATE"} {
		s.exec(fmt.Sprintf(createUser, user, template.password))
		s.exec("GRANT " + privileges + " ON " + table + " TO " + user)
	}
	earlier := time.Now().Add(-time.Hour)
	must(s.client.Submit(t.Context(), publication(earlier, s.dataSet)))(t)
	s.grant = must(s.client.Submit(t.Context(), record(earlier, muniment.AuthorisationGranted{
		Grantor: "bureau:hefei", Grantee: "bureau:bozhou", DataSets: []string{s.dataSet}, LegalBasis: "law:test",
		Valid: muniment.Period{From: earlier, To: earlier.Add(24 * time.Hour)},
	})))(t).Leaf
	return s
}

// own makes a record one of the scene.
func (s *portableScene) own(record muniment.Record) muniment.Record {
	record.Actor.System = s.system
	return record
}

// accesses returns records that break no rule.
func (s *portableScene) accesses(count int) []muniment.Record {
	records := accesses(count)
	for i, record := range records {
		body := record.Body.(muniment.AccessExecuted)
		body.DataSet, body.Authorisation = s.dataSet, &s.grant
		record.Body = body
		records[i] = s.own(record)
	}
	return records
}

// commit adds records in one transaction of this process, and returns the last row's ID.
func (s *portableScene) commit(records ...muniment.Record) (id int64) {
	tx := must(s.Begin())(s.t)
	for _, record := range records {
		id = must(tables[s.dialect].Add(s.t.Context(), tx, s.own(record)))(s.t)
		s.committed = append(s.committed, record.Actor.Terminal)
	}
	check(s.t, tx.Commit())
	return id
}

// insert commits bytes that Add would refuse, and returns the row's ID.
func (s *portableScene) insert(record []byte) string {
	values := map[string]string{"mysql": "?, ?", "postgresql": "$1, $2"}[s.dialect]
	s.exec("INSERT INTO "+s.table+" (record, blind, kind) VALUES ("+values+", 'access_executed')",
		record, []byte(rand.Text()[:16]))
	return s.value("SELECT max(id) FROM " + s.table)
}

func (s *portableScene) startRelay(language string, edits ...string) {
	command := driver(language, s.dialect, "relay", s.address(language, "relay"),
		editContexts(s.t, s.contexts, edits...), s.relayContext)
	if language == "java" {
		command.Env = append(command.Env, "OUTBOX_POOL="+s.nextPool())
	}

	s.relays[language] = startReady(s.t, command)
}

// ask returns a relay's answer to a line.
func (s *portableScene) ask(language, question string) string {
	relay := s.relays[language]
	must(fmt.Fprintln(relay.input, question))(s.t)
	return strings.TrimSpace(must(relay.output.ReadString('\n'))(s.t))
}

// awaitJavasListener expects it to be told the leaf of each sent row after this one, and nothing else.
func (s *portableScene) awaitJavasListener(afterID string) {
	var pairs []string
	query := "SELECT id, leaf FROM " + s.table + " WHERE leaf IS NOT NULL AND id > " + afterID + " ORDER BY id"
	rows := must(s.Query(query))(s.t)
	for rows.Next() {
		var id, leaf string
		check(s.t, rows.Scan(&id, &leaf))
		pairs = append(pairs, id+"="+leaf)
	}
	check(s.t, rows.Err())
	want := "{" + strings.Join(pairs, ", ") + "}"
	eventually(s.t, "the listener to have "+want, func() bool { return s.ask("java", "sent") == want })
}

// only lets the relays of these languages run, and suspends the others wherever they are.
func (s *portableScene) only(running ...string) {
	for language, relay := range s.relays {
		signal := syscall.SIGSTOP
		if slices.Contains(running, language) {
			signal = syscall.SIGCONT
		}
		check(s.t, relay.command.Process.Signal(signal))
	}
}

// localRelay returns a relay for this process.
func (s *portableScene) localRelay(options ...muniment.Option) outbox.Relay {
	return outbox.Relay{
		DB: s.DB, Table: tables[s.dialect], Config: loadConfig(s.t, s.contexts, s.relayContext),
		Options: options, Log: slog.New(slog.NewTextHandler(s.t.Output(), nil)), Monitor: new(outbox.Monitor),
	}
}

// runRelay returns a function that stops the relay.
func runRelay(t testing.TB, relay outbox.Relay) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := relay.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(stop)
	return stop
}

// endLeases makes relays work on the same rows, and spares the wait for a dead one.
func (s *portableScene) endLeases() {
	var id int64
	// Only by its ID does MySQL update a row without waiting for open transactions.
	if s.QueryRow("SELECT id FROM "+s.table+" WHERE state = 'waiting' AND leased_until_ms > 0").Scan(&id) == nil {
		// This may lose a deadlock against a relay. The caller repeats it.
		_, _ = s.Exec(fmt.Sprint("UPDATE ", s.table, " SET leased_until_ms = 0 WHERE id = ", id))
	}
}

func (s *portableScene) drain() {
	s.t.Helper()
	eventually(s.t, "the last waiting row", func() bool {
		s.endLeases()
		return s.count("state = 'waiting'") == 0
	})
}

// written returns the scene's records by name. Each must be there once.
func (s *portableScene) written() map[string]muniment.Entry {
	entries := map[string]muniment.Entry{}
	for entry, err := range s.client.List(s.t.Context(), muniment.Query{From: s.grant}) {
		check(s.t, err)
		if entry.Record == nil || entry.Record.Actor.System != s.system {
			continue
		}
		if first, ok := entries[entry.Record.Actor.Terminal]; ok {
			s.t.Errorf("leaf %d repeats leaf %d", entry.Leaf, first.Leaf)
		}
		entries[entry.Record.Actor.Terminal] = entry
	}
	return entries
}

// verify waits for the relays. Then the ledger must have exactly the committed records that are not set aside, and
// the table must agree with it.
func (s *portableScene) verify(wantSetAside, wantFlagged int) {
	s.t.Helper()
	s.drain()
	entries, setAside, flagged := s.written(), map[string]bool{}, 0
	rows := must(s.Query("SELECT record, coalesce(leaf, -1), coalesce(flags, '') FROM " + s.table))(s.t)
	for rows.Next() {
		var (
			encoded []byte
			leaf    int64
			flags   string
			want    []string
			message munimentv1.Record
		)
		check(s.t, rows.Scan(&encoded, &leaf, &flags))
		_ = proto.Unmarshal(encoded, &message) // A damaged row has no name.
		entry, isWritten := entries[message.Actor.GetTerminal()]
		equal(s.t, "the row is in the ledger", isWritten, leaf >= 0)
		if leaf < 0 {
			setAside[message.Actor.GetTerminal()] = true
			continue
		}
		for flag := range entry.Flags.All() {
			want = append(want, flag.Code())
		}
		equal(s.t, "leaf and flags", fmt.Sprint(leaf, flags), fmt.Sprint(entry.Leaf, strings.Join(want, ",")))
	}
	check(s.t, rows.Err())
	equal(s.t, "rows set aside", len(setAside), wantSetAside)
	for _, name := range s.committed {
		entry, isWritten := entries[name]
		if !isWritten && !setAside[name] {
			s.t.Errorf("record %s is lost", name)
		}
		if entry.Flags != 0 {
			flagged++
		}
		delete(entries, name)
	}
	equal(s.t, "records with flags", flagged, wantFlagged)
	equal(s.t, "records that were never committed", len(entries), 0)
}
