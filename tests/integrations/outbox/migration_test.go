package outbox_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/outbox"
)

const (
	// numberedRelease has the dump of a numbered outbox. Its ledger has half of the batch that is being sent.
	numberedRelease = "../../compat/releases/cbd94cdc"
	// lastNumberedCommit is release 0.5.0, the last one whose library has the numbered outbox.
	lastNumberedCommit = "b276367e"
	migrationFile      = "../../../clients/go/outbox/migrate-numbered.sql"
)

// A migrationScene is the stored numbered outbox and its ledger.
type migrationScene struct {
	*postgres
	contexts  string
	oldDriver string
}

func TestTheNumberedOutboxMigratesWithEachRowInTheLedgerOnce(t *testing.T) {
	t.Parallel()
	s := newMigrationScene(t)

	s.expectRefusal("create it with postgresql.sql")
	s.exec(outbox.PostgreSQL.Schema)
	s.expectRefusal("a row is being sent: run the relay of Muniment 0.5.0 first")

	t.Log("the old relay finishes, and the service adds more rows before it stops")
	s.runOldRelay()
	dataSet := "dataset:" + letters()
	// The withdrawal would be refused if it overtook the publication.
	s.addWithOldService(access(time.Now()), publication(time.Now(), dataSet), withdrawal(dataSet), access(time.Now()))
	s.expectRefusalsOfUnsafeTables()

	t.Log("the migration copies the unsent rows in order")
	// The stored refused row has no position. Here, it is one that a second relay had also sent.
	s.exec("UPDATE muniment_outbox SET stream = 7, sequence = 3 WHERE state = 'set_aside'")
	const content = "SELECT string_agg(concat_ws(' ', created_at, kind, state, record), ',' ORDER BY id) FROM "
	unsent := s.value(content + "muniment_outbox WHERE state <> 'sent'")
	refusal := s.value("SELECT refusal FROM muniment_outbox WHERE state = 'set_aside'")
	stream := s.value("SELECT prefix || 7 FROM muniment_outbox_settings")

	check(t, s.migrate("postgres"))
	equal(t, "the copied rows", s.value(content+s.table), unsent)
	equal(t, "waiting rows", s.count("state = 'waiting'"), 4)
	equal(t, "the refusal", s.value("SELECT refusal FROM "+s.table+" WHERE state = 'set_aside'"),
		refusal+" (before you queue it again, check that the ledger lacks sequence 3 of stream "+stream+")")
	equal(t, "the old name is gone", s.value("SELECT to_regclass('muniment_outbox') IS NULL"), "true")

	s.relay()
	s.expectEachRowOnce()

	t.Log("a second run changes nothing")
	before := s.dump("postgres")
	check(t, s.migrate("postgres"))
	equal(t, "the database", s.dump("postgres"), before)
	s.relay()
	s.expectEachRowOnce()
}

func newMigrationScene(t *testing.T) *migrationScene {
	s := &migrationScene{
		oldDriver: buildOldDriver(t),
		postgres:  startPostgres(t, "muniment_outbox_rows"),
		contexts:  startStoredLedger(t, numberedRelease),
	}
	check(t, s.runFile("postgres", filepath.Join(numberedRelease, "outbox.sql")))
	return s
}

// buildOldDriver builds the Go driver and library of 0.5.0 from git history. The paths are that commit's.
func buildOldDriver(t *testing.T) string {
	source := t.TempDir()
	archive := filepath.Join(source, "source.tar")
	check(t, complete(exec.Command(
		"git", "-C", "../../..", "archive", "--output", archive, lastNumberedCommit, "clients/go", "tests/outbox")))
	check(t, complete(exec.Command("tar", "-xf", archive, "-C", source)))

	program := filepath.Join(source, "driver")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s", "-o", program, "./driver")
	build.Dir = filepath.Join(source, "tests/outbox")
	check(t, complete(build))
	return program
}

func (s *migrationScene) urlOf(database string) string {
	return strings.Replace(s.url("test"), "/postgres?", "/"+database+"?", 1)
}

func (s *migrationScene) runFile(database, file string) error {
	return complete(exec.Command(
		program("psql"), "--no-psqlrc", "--set=ON_ERROR_STOP=1", "--file="+file, s.urlOf(database)))
}

func (s *migrationScene) migrate(database string) error { return s.runFile(database, migrationFile) }

// dump returns a database as SQL, without the random key that pg_dump puts around it.
func (s *migrationScene) dump(database string) string {
	var kept strings.Builder
	for line := range strings.Lines(string(must(exec.Command(program("pg_dump"), s.urlOf(database)).Output())(s.t))) {
		if !strings.HasPrefix(line, `\restrict`) && !strings.HasPrefix(line, `\unrestrict`) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

func (s *migrationScene) expectRefusal(reason string) { s.expectRefusalIn("postgres", reason) }

func (s *migrationScene) expectRefusalIn(database, reason string) {
	before := s.dump(database)
	if err := s.migrate(database); !strings.Contains(fmt.Sprint(err), reason) {
		s.t.Fatalf("got %v, want the refusal %q", err, reason)
	}
	equal(s.t, "the database after a refusal", s.dump(database), before)
}

// expectRefusalsOfUnsafeTables starts and ends with tables that can be migrated.
func (s *migrationScene) expectRefusalsOfUnsafeTables() {
	const notCurrent = "not known to be current, as after a restart or restore: run the relay of Muniment 0.5.0 first"

	s.exec("CREATE DATABASE restored")
	backup := filepath.Join(s.t.TempDir(), "backup.sql")
	check(s.t, os.WriteFile(backup, []byte(s.dump("postgres")), 0o600))
	check(s.t, s.runFile("restored", backup))
	s.expectRefusalIn("restored", notCurrent)

	// A template must have no other connection.
	s.SetMaxIdleConns(0)
	s.exec("CREATE DATABASE copied TEMPLATE postgres")
	s.expectRefusalIn("copied", notCurrent)

	const lastRow = " WHERE id = (SELECT max(id) FROM muniment_outbox)"
	s.exec("UPDATE muniment_outbox SET stream = 0, sequence = 99" + lastRow)
	s.expectRefusal("a row is being sent")
	s.exec("UPDATE muniment_outbox SET stream = NULL, sequence = NULL" + lastRow)

	s.exec("INSERT INTO " + s.table + " (record, blind, kind, submitter) VALUES ('', 'sixteen letters.', '', 'bureau 2')")
	s.expectRefusal("belongs to bureau 2")
	s.exec("DELETE FROM " + s.table)
}

// runOldRelay takes over a minute, for which that relay waits after a restore.
func (s *migrationScene) runOldRelay() {
	relay := startReady(s.t, exec.Command(s.oldDriver, "relay", s.url("test"), s.contexts, "hefei"))
	eventually(s.t, "the old relay's last row", func() bool {
		return s.value("SELECT count(*) FROM muniment_outbox WHERE state IN ('waiting', 'sending')") == "0"
	})
	relay.finish(s.t)
}

func (s *migrationScene) addWithOldService(records ...muniment.Record) {
	service := startReady(s.t, exec.Command(s.oldDriver, "service", s.url("test")))
	work := transactions{t: s.t, service: service, pending: map[string][]string{}}
	for _, record := range records {
		work.add("only", record)
	}
	work.end("only", "commit")
	service.finish(s.t)
}

// relay runs a relay of the current library until it has found nothing more to do.
func (s *migrationScene) relay() {
	monitor := new(outbox.Monitor)
	config := loadConfig(s.t, s.contexts, "hefei")
	stop := runRelay(s.t, outbox.Relay{DB: s.DB, Table: outbox.PostgreSQL, Config: config, Monitor: monitor})
	defer stop()

	s.awaitNone("state = 'waiting'")
	eventually(s.t, "a success", func() bool { return !monitor.Health().LastSuccess.IsZero() })
}

// expectEachRowOnce looks up every row that the old table ever had. The ledger must have its record once, at the leaf
// that one of the two tables names, unless it is the row that was set aside.
func (s *migrationScene) expectEachRowOnce() {
	leaves := s.leavesByContent()
	rows := must(s.Query(`SELECT id, old.record, coalesce(old.leaf, (
			SELECT leaf FROM muniment_outbox_rows copied WHERE copied.record = old.record), -1)
		FROM muniment_outbox_migrated old`))(s.t)

	written := 0
	for rows.Next() {
		var id, leaf int64
		var content []byte
		check(s.t, rows.Scan(&id, &content, &leaf))

		var want []int64
		if leaf >= 0 {
			want = append(want, leaf)
			written++
		}
		equal(s.t, fmt.Sprint("the leaves of row ", id), fmt.Sprint(leaves[string(content)]), fmt.Sprint(want))
	}
	check(s.t, rows.Err())

	// The dump has ten rows, and the service has added four.
	equal(s.t, "rows in the ledger", written, 13)
	equal(s.t, "rows set aside", s.count("state = 'set_aside'"), 1)
}

// leavesByContent lists the bureau's leaves under the bytes that a row has for their record.
func (s *migrationScene) leavesByContent() map[string][]uint64 {
	bureau := loadConfig(s.t, s.contexts, "hefei").Bureau
	leaves := map[string][]uint64{}
	for entry, err := range newClient(s.t, s.contexts, "hefei").List(s.t.Context(), muniment.Query{Submitter: &bureau}) {
		check(s.t, err)
		record := *entry.Record
		record.Stream = ""
		record.Sequence = 0

		content := string(encoded(s.t, record))
		leaves[content] = append(leaves[content], entry.Leaf)
	}
	return leaves
}
