package outbox_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lib/pq"
	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/outbox"
	"muniment.example/muniment/verify"
)

const unfinished = "state IN ('waiting', 'sending')"

// A scene is a numbered outbox with its service.
type scene struct {
	*postgres
	transactions
	t        *testing.T
	contexts string
}

func newScene(t *testing.T, serviceLanguage, contexts string) *scene {
	s := &scene{postgres: startPostgres(t, "muniment_outbox"), t: t, contexts: contexts}
	s.transactions = transactions{t: t, pending: map[string][]string{}}
	s.exec(outbox.Schema)
	s.exec(fmt.Sprintf(`CREATE USER service PASSWORD '%s'; CREATE USER relay PASSWORD '%[1]s';
		GRANT INSERT, SELECT (id) ON muniment_outbox TO service;
		GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA public TO relay`, template.password))
	s.exec("UPDATE muniment_outbox_settings SET takeover_after = '100 ms'")
	s.startService(serviceLanguage)
	return s
}

func (s *scene) startService(language string) {
	s.service = startDriver(s.t, language, "", "service", s.url("service"))
}

func (s *scene) relay(language string, edits ...string) *process {
	return startDriver(s.t, language, "", "relay", s.url("relay"), editContexts(s.t, s.contexts, edits...), "hefei")
}

// editContexts returns a copy of a file, edited by pairs of old and new text. Its state directory is its own: a
// stopped process would keep the lock on a shared one.
func editContexts(t testing.TB, contexts string, edits ...string) string {
	edits = append(edits, `"state/`, `"state/`+letters()+"/")
	text := strings.NewReplacer(edits...).Replace(string(must(os.ReadFile(contexts))(t)))
	file := filepath.Join(filepath.Dir(contexts), letters()+".toml")
	check(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// insert commits a record that Add refuses, as an earlier library would have. It returns the row's ID.
func (s *scene) insert(record muniment.Record) string {
	s.committed = append(s.committed, record.Actor.Terminal)
	return s.value(`INSERT INTO muniment_outbox (record, kind, occurred_at, historic)
		VALUES ($1, 'access_executed', now(), false) RETURNING id`, encoded(s.t, record))
}

func encoded(t testing.TB, record muniment.Record) []byte {
	return must(proto.MarshalOptions{Deterministic: true}.Marshal(must(record.Message())(t)))(t)
}

func (s *scene) client(name string) *muniment.Client { return newClient(s.t, s.contexts, name) }

func loadConfig(t testing.TB, contexts, name string) muniment.Config {
	config := must(muniment.LoadContext(contexts, name))(t)
	config.State = ""
	return config
}

func newClient(t testing.TB, contexts, name string) *muniment.Client {
	client := must(muniment.New(loadConfig(t, contexts, name), muniment.WithTimeout(patience)))(t)
	t.Cleanup(func() { client.Close() })
	return client
}

// written returns the outbox's records by name. Each must be there once, without a stream flag or a gap.
func (s *scene) written() map[string]muniment.Entry {
	prefix := s.value("SELECT prefix FROM muniment_outbox_settings")
	streamFlags := verify.FlagsOf(verify.S01, verify.S02, verify.S03, verify.S04, verify.T03)
	entries, next := map[string]muniment.Entry{}, map[string]uint64{}
	for entry, err := range s.client("hefei").List(s.t.Context(), muniment.Query{}) {
		check(s.t, err)
		if entry.Record == nil || !strings.HasPrefix(entry.Record.Stream, prefix) {
			continue
		}
		if first, ok := entries[entry.Record.Actor.Terminal]; ok {
			s.t.Errorf("leaf %d repeats leaf %d", entry.Leaf, first.Leaf)
		}
		entries[entry.Record.Actor.Terminal] = entry
		equal(s.t, "stream flags", entry.Flags&streamFlags, 0)
		equal(s.t, "sequence", entry.Record.Sequence, next[entry.Record.Stream])
		next[entry.Record.Stream]++
	}
	return entries
}

// verify waits for the relays. Then the ledger must have exactly the committed records that are not set aside, and
// the table must agree with it.
func (s *scene) verify(wantSetAside int) {
	s.t.Helper()
	s.awaitNone(unfinished)
	entries, setAside := s.written(), map[string]bool{}
	rows := must(s.Query("SELECT record, coalesce(leaf, -1), flags FROM muniment_outbox"))(s.t)
	for rows.Next() {
		var (
			encoded     []byte
			leaf        int64
			flags, want []string
			message     munimentv1.Record
		)
		check(s.t, rows.Scan(&encoded, &leaf, pq.Array(&flags)))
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
		equal(s.t, "leaf and flags", fmt.Sprint(leaf, flags), fmt.Sprint(entry.Leaf, want))
	}
	check(s.t, rows.Err())
	equal(s.t, "rows set aside", len(setAside), wantSetAside)
	for _, name := range s.committed {
		if _, isWritten := entries[name]; !isWritten && !setAside[name] {
			s.t.Errorf("record %s is lost", name)
		}
		delete(entries, name)
	}
	equal(s.t, "records that were never committed", len(entries), 0)
}
