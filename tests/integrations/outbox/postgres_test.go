package outbox_test

import (
	"crypto/rand"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	_ "github.com/lib/pq"

	"muniment.example/muniment/internal/testenv"
)

// A postgresTemplate is a new database, which each test copies because initdb is slow.
type postgresTemplate struct {
	dir, password string
	// owner runs PostgreSQL's programs, which refuse to run as root. If nil, this process's user does.
	owner *syscall.Credential
}

var template postgresTemplate

func (p *postgresTemplate) create() (err error) {
	if os.Getuid() == 0 {
		nobody, err := user.Lookup("nobody")
		if err != nil {
			return err
		}
		p.owner = new(syscall.Credential)
		if _, err := fmt.Sscan(nobody.Uid+" "+nobody.Gid, &p.owner.Uid, &p.owner.Gid); err != nil {
			return err
		}
	}
	if p.dir, err = p.newDir(); err != nil {
		return err
	}
	p.password = rand.Text()
	passwordFile := filepath.Join(p.dir, "password")
	if err := os.WriteFile(passwordFile, []byte(p.password), 0o644); err != nil {
		return err
	}
	return complete(asOwner(program("initdb"), "--no-sync", "--no-locale", "--encoding=UTF8", "--wal-segsize=1",
		"--username=test", "--auth=password", "--pwfile="+passwordFile, filepath.Join(p.dir, "data")))
}

// newDir creates a temporary directory that belongs to the owner.
func (p *postgresTemplate) newDir() (string, error) {
	dir, err := os.MkdirTemp("", "outbox-postgres-")
	if err == nil && p.owner != nil {
		err = os.Chown(dir, int(p.owner.Uid), int(p.owner.Gid))
	}
	return dir, err
}

func asOwner(name string, arguments ...string) *exec.Cmd {
	command := exec.Command(name, arguments...)
	command.Dir, command.SysProcAttr = "/", &syscall.SysProcAttr{Credential: template.owner}
	return command
}

// A postgres is a server of one test, on a loopback port.
type postgres struct {
	database
	dir, port string
	server    *process
}

func startPostgres(t testing.TB, table string) *postgres {
	p := &postgres{database: database{t: t, table: table}, dir: must(template.newDir())(t)}
	t.Cleanup(func() { os.RemoveAll(p.dir) })
	check(t, complete(asOwner("cp", "-pR", filepath.Join(template.dir, "data"), p.dir)))
	_, p.port, _ = strings.Cut(testenv.ReservePorts(t).FreeAddress(t), ":")
	p.DB = must(sql.Open("postgres", p.url("test")))(t)
	t.Cleanup(func() { p.Close() })
	p.start()
	return p
}

func (p *postgres) url(user string) string {
	return fmt.Sprintf("postgresql://127.0.0.1:%s/postgres?sslmode=disable&user=%s&password=%s",
		p.port, user, template.password)
}

func (p *postgres) address(_, user string) string { return p.url(user) }

func (p *postgres) file(name string) string { return filepath.Join(p.dir, name) }

func program(name string) string { return filepath.Join(os.Getenv("MUNIMENT_POSTGRES_BIN"), name) }

func (p *postgres) run(name string, arguments ...string) {
	p.t.Helper()
	check(p.t, complete(asOwner(program(name), arguments...)))
}

func (p *postgres) start() { p.server = p.serve(p.file("data"), p.port, p.DB) }

func (p *postgres) serve(data, port string, db *sql.DB) *process {
	server := start(p.t, asOwner(program("postgres"), "-D", data, "-p", port, "-h", "127.0.0.1", "-k", "",
		"-c", "fsync=off", "-c", "shared_buffers=16MB", "-c", "log_min_messages=panic"))
	// Unlike SIGKILL, this also ends the server's children and frees its shared memory.
	p.t.Cleanup(func() { server.end(syscall.SIGQUIT) })
	eventually(p.t, "PostgreSQL's start", func() bool { return db.QueryRow("SELECT 1").Scan(new(int)) == nil })
	return server
}

func (p *postgres) backUp(method backupMethod) (restore func()) {
	backup := p.file(rand.Text())
	if method == dump {
		p.run("pg_dump", "--format=custom", "--file="+backup, p.url("test"))
		return func() { p.run("pg_restore", "--clean", "--single-transaction", "--dbname="+p.url("test"), backup) }
	}
	arguments := []string{"--no-sync", "--checkpoint=fast", "--pgdata=" + backup, "--dbname=" + p.url("test")}
	if method == laggingStandby {
		arguments = append(arguments, "--write-recovery-conf")
	}
	p.run("pg_basebackup", arguments...)
	if method == laggingStandby {
		p.replicateOnce(backup)
	}
	return func() {
		p.server.end(syscall.SIGQUIT)
		check(p.t, os.RemoveAll(p.file("data")))
		check(p.t, os.Rename(backup, p.file("data")))
		p.start()
		if method == laggingStandby {
			equal(p.t, "the promotion", p.value("SELECT pg_promote()"), "true")
		}
	}
}

// replicateOnce runs a standby until it has applied a change of the server.
func (p *postgres) replicateOnce(data string) {
	_, port, _ := strings.Cut(testenv.ReservePorts(p.t).FreeAddress(p.t), ":")
	db := must(sql.Open("postgres", strings.Replace(p.url("test"), p.port, port, 1)))(p.t)
	defer db.Close()
	standby, marker := p.serve(data, port, db), letters()
	p.exec("CREATE TABLE " + marker + " ()")
	eventually(p.t, "replication", func() bool {
		return db.QueryRow("SELECT count(*) FROM "+marker).Scan(new(int)) == nil
	})
	must(db.Exec("ALTER SYSTEM RESET primary_conninfo"))(p.t)
	standby.end(syscall.SIGINT)
}
