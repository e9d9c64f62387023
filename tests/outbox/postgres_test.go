package outbox_test

import (
	"crypto/rand"
	"database/sql"
	"fmt"
	"io"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	_ "github.com/lib/pq"
)

// A postgres is a server of one test, on a loopback port.
type postgres struct {
	*sql.DB
	t         *testing.T
	dir, port string
	password  string
	owner     syscall.SysProcAttr
	server    *process
}

func startPostgres(t *testing.T) *postgres {
	p := &postgres{t: t, dir: must(os.MkdirTemp("", "outbox-postgres-"))(t)}
	t.Cleanup(func() { os.RemoveAll(p.dir) })
	if os.Getuid() == 0 { // PostgreSQL refuses to run as root.
		nobody := must(user.Lookup("nobody"))(t)
		uid, gid := must(strconv.Atoi(nobody.Uid))(t), must(strconv.Atoi(nobody.Gid))(t)
		check(t, os.Chown(p.dir, uid, gid))
		p.owner.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	}
	p.password = rand.Text()
	check(t, os.WriteFile(p.file("password"), []byte(p.password), 0o644))
	p.run("initdb", "--no-sync", "--no-locale", "--encoding=UTF8", "--username=test", "--auth=password",
		"--pwfile="+p.file("password"), p.file("data"))
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	p.port = strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
	check(t, listener.Close())
	p.DB = must(sql.Open("postgres", p.url("test")))(t)
	t.Cleanup(func() { p.Close() })
	p.start()
	return p
}

func (p *postgres) url(user string) string {
	return fmt.Sprintf("postgresql://127.0.0.1:%s/postgres?sslmode=disable&user=%s&password=%s", p.port, user, p.password)
}

func (p *postgres) file(name string) string { return filepath.Join(p.dir, name) }

func program(name string) string { return filepath.Join(os.Getenv("MUNIMENT_POSTGRES_BIN"), name) }

func (p *postgres) run(name string, arguments ...string) {
	p.t.Helper()
	tool := start(p.t, p.owner, append([]string{program(name)}, arguments...)...)
	must(io.Copy(io.Discard, tool.output))(p.t)
	tool.finish(p.t)
}

func (p *postgres) start() {
	server := start(p.t, p.owner, program("postgres"), "-D", p.file("data"), "-p", p.port, "-h", "127.0.0.1", "-k", "",
		"-c", "fsync=off", "-c", "shared_buffers=16MB", "-c", "log_min_messages=panic")
	// Unlike SIGKILL, this also ends the server's children and frees its shared memory.
	p.t.Cleanup(func() { server.end(syscall.SIGQUIT) })
	p.server = server
	eventually(p.t, "PostgreSQL's start", func() bool { return p.QueryRow("SELECT 1").Scan(new(int)) == nil })
}

// backUp returns a function that restores the database to its present state.
func (p *postgres) backUp(isPhysical bool) (restore func()) {
	backup := p.file(rand.Text())
	if !isPhysical {
		p.run("pg_dump", "--format=custom", "--file="+backup, p.url("test"))
		return func() { p.run("pg_restore", "--clean", "--single-transaction", "--dbname="+p.url("test"), backup) }
	}
	p.run("pg_basebackup", "--no-sync", "--checkpoint=fast", "--pgdata="+backup, "--dbname="+p.url("test"))
	return func() {
		p.server.end(syscall.SIGQUIT)
		check(p.t, os.RemoveAll(p.file("data")))
		check(p.t, os.Rename(backup, p.file("data")))
		p.start()
	}
}

func (p *postgres) exec(statement string, arguments ...any) {
	p.t.Helper()
	must(p.Exec(statement, arguments...))(p.t)
}

// value returns the result of a scalar query as text.
func (p *postgres) value(query string, arguments ...any) string {
	p.t.Helper()
	var text sql.NullString
	check(p.t, p.QueryRow(query, arguments...).Scan(&text))
	return text.String
}

// count counts the outbox's rows that meet a condition.
func (p *postgres) count(condition string) int {
	p.t.Helper()
	return must(strconv.Atoi(p.value("SELECT count(*) FROM muniment_outbox WHERE " + condition)))(p.t)
}

func (p *postgres) await(condition string) {
	p.t.Helper()
	eventually(p.t, "a row with "+condition, func() bool { return p.count(condition) > 0 })
}

func (p *postgres) awaitNone(condition string) {
	p.t.Helper()
	eventually(p.t, "no row with "+condition, func() bool { return p.count(condition) == 0 })
}
