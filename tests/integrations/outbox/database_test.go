package outbox_test

import (
	"database/sql"
	"strconv"
	"testing"
)

// A database is the tests' own connection to a server, with all privileges.
type database struct {
	*sql.DB
	t testing.TB
	// table is the outbox's.
	table string
}

// A server is PostgreSQL, MariaDB or MySQL, on a loopback port.
type server interface {
	// address returns what a language's driver needs to connect as a user.
	address(language, user string) string
	// backUp returns a function that restores the database to its present state.
	backUp(method backupMethod) (restore func())
}

type backupMethod string

const (
	dump         backupMethod = "dump"
	physicalCopy backupMethod = "physical copy"
	// A laggingStandby replicates for a while, then receives nothing more, and later takes the server's place.
	laggingStandby backupMethod = "lagging standby"
)

func (d *database) exec(statement string, arguments ...any) {
	d.t.Helper()
	must(d.Exec(statement, arguments...))(d.t)
}

// value returns the result of a scalar query as text.
func (d *database) value(query string, arguments ...any) string {
	d.t.Helper()
	var text sql.NullString
	check(d.t, d.QueryRow(query, arguments...).Scan(&text))
	return text.String
}

// count counts the outbox's rows that meet a condition.
func (d *database) count(condition string) int {
	d.t.Helper()
	return must(strconv.Atoi(d.value("SELECT count(*) FROM " + d.table + " WHERE " + condition)))(d.t)
}

func (d *database) await(condition string) {
	d.t.Helper()
	eventually(d.t, "a row with "+condition, func() bool { return d.count(condition) > 0 })
}

func (d *database) awaitNone(condition string) {
	d.t.Helper()
	eventually(d.t, "no row with "+condition, func() bool { return d.count(condition) == 0 })
}
