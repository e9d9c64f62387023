package outbox_test

import (
	"crypto/rand"
	"database/sql"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	mysqldriver "github.com/go-sql-driver/mysql"

	"muniment.example/muniment/internal/testenv"
)

var (
	// mySQLBin is empty for Debian's MariaDB.
	mySQLBin = os.Getenv("MUNIMENT_MYSQL_BIN")
	// mySQLTemplate is a new data directory, which each test copies because creating one is slow.
	mySQLTemplate string
)

// mySQLProgram returns a command of MariaDB or of MySQL, which reads none of the machine's settings.
func mySQLProgram(mariaDBName, mySQLName string, arguments ...string) *exec.Cmd {
	name := mariaDBName
	if mySQLBin != "" {
		name = filepath.Join(mySQLBin, mySQLName)
	}
	return exec.Command(name, append([]string{"--no-defaults"}, arguments...)...)
}

func mySQLServerOptions(data string) []string {
	options := []string{"--datadir=" + data, "--innodb-buffer-pool-size=32M", "--innodb-log-file-size=8M"}
	if mySQLBin != "" {
		options[2] = "--innodb-redo-log-capacity=8M"
	}
	if os.Getuid() == 0 {
		options = append(options, "--user=root")
	}
	return options
}

func createMySQLTemplate() error {
	// The driver would log each connection that a test breaks.
	if err := mysqldriver.SetLogger(log.New(io.Discard, "", 0)); err != nil {
		return err
	}
	mode := "--skip-test-db"
	if mySQLBin != "" {
		mode = "--initialize-insecure"
	}
	return complete(mySQLProgram("mariadb-install-db", "mysqld", append(mySQLServerOptions(mySQLTemplate), mode)...))
}

// A mySQL is a server of one test, with the database app.
type mySQL struct {
	database
	dir, port string
	server    *process
	// starts gives each start its own server ID, as replication needs.
	starts int
}

func startMySQL(t testing.TB, table string) *mySQL {
	// The path of t.TempDir is too long for a socket.
	m := &mySQL{database: database{t: t, table: table}, dir: must(os.MkdirTemp("", "outbox-mysql-"))(t)}
	t.Cleanup(func() { os.RemoveAll(m.dir) })
	check(t, complete(exec.Command("cp", "-R", mySQLTemplate, m.file("data"))))
	check(t, os.WriteFile(m.file("init.sql"), fmt.Appendf(nil, `SET sql_log_bin = 0;
		CREATE DATABASE IF NOT EXISTS app;
		CREATE USER IF NOT EXISTS test IDENTIFIED BY '%s';
		GRANT ALL ON *.* TO test WITH GRANT OPTION;`, template.password), 0o600))
	m.port, m.DB = m.newPort()
	m.start()
	return m
}

func (m *mySQL) newPort() (string, *sql.DB) {
	_, port, _ := strings.Cut(testenv.ReservePorts(m.t).FreeAddress(m.t), ":")
	db := must(sql.Open("mysql", mySQLSource(port, "test")))(m.t)
	m.t.Cleanup(func() { db.Close() })
	return port, db
}

func mySQLSource(port, user string) string {
	return fmt.Sprintf("%s:%s@tcp(127.0.0.1:%s)/app", user, template.password, port)
}

func (m *mySQL) address(language, user string) string {
	if language == "go" {
		return mySQLSource(m.port, user)
	}
	return fmt.Sprintf("jdbc:mariadb://127.0.0.1:%s/app?user=%s&password=%s&%s",
		m.port, user, template.password, "sslMode=disable&allowPublicKeyRetrieval=true")
}

func (m *mySQL) file(name string) string { return filepath.Join(m.dir, name) }

func (m *mySQL) start() { m.server = m.serve(m.file("data"), m.port, m.DB) }

func (m *mySQL) serve(data, port string, db *sql.DB) *process {
	m.starts++
	// Without name resolution, only the socket in the private directory admits root. The time zone is not UTC, as in
	// most deployments.
	server := start(m.t, mySQLProgram("/usr/sbin/mariadbd", "mysqld", append(mySQLServerOptions(data),
		"--bind-address=127.0.0.1", "--port="+port, "--socket="+m.file(port), "--skip-name-resolve", "--loose-mysqlx=OFF",
		"--init-file="+m.file("init.sql"), "--log-error="+m.file(port+".err"), "--tmpdir="+m.dir,
		"--log-bin=binlog", "--relay-log=relaylog", "--sync-binlog=0", fmt.Sprint("--server-id=", m.starts),
		"--innodb-flush-log-at-trx-commit=2", "--performance-schema=OFF", "--table-open-cache=200",
		"--default-time-zone=+08:00")...))
	eventually(m.t, "the database's start", func() bool {
		select {
		case <-server.exited:
			m.t.Fatalf("the database has exited:\n%s", must(os.ReadFile(m.file(port+".err")))(m.t))
		default:
		}
		return db.QueryRow("SELECT 1").Scan(new(int)) == nil
	})
	return server
}

func (m *mySQL) backUp(method backupMethod) (restore func()) {
	backup := m.file(rand.Text())
	if method == dump {
		login := []string{"--host=127.0.0.1", "--port=" + m.port, "--user=test", "--password=" + template.password}
		check(m.t, complete(mySQLProgram("mariadb-dump", "mysqldump", slices.Concat(login,
			[]string{"--single-transaction", "--hex-blob", "--loose-set-gtid-purged=OFF"},
			[]string{"--result-file=" + backup, "app"})...)))
		return func() {
			command := mySQLProgram("mariadb", "mysql", append(login, "app")...)
			command.Stdin = strings.NewReader(string(must(os.ReadFile(backup))(m.t)))
			check(m.t, complete(command))
		}
	}
	// The copy is what a snapshot of the disk would be.
	m.server.end(syscall.SIGKILL)
	check(m.t, complete(exec.Command("cp", "-R", m.file("data"), backup)))
	m.start()
	if method == laggingStandby {
		m.replicateOnce(backup)
	}
	return func() {
		m.server.end(syscall.SIGKILL)
		check(m.t, os.RemoveAll(m.file("data")))
		check(m.t, os.Rename(backup, m.file("data")))
		m.start()
	}
}

// replicateOnce runs a replica until it has applied a change of the server. Its data is from before the server's
// last start, which began a new binary log.
func (m *mySQL) replicateOnce(data string) {
	check(m.t, os.RemoveAll(filepath.Join(data, "auto.cnf"))) // It has MySQL's server UUID.
	port, db := m.newPort()
	replica, marker := m.serve(data, port, db), letters()
	logs := strings.Fields(string(must(os.ReadFile(m.file("data/binlog.index")))(m.t)))
	source := fmt.Sprintf(`CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = %s, MASTER_USER = 'test',
		MASTER_PASSWORD = '%s', MASTER_LOG_FILE = '%s', MASTER_LOG_POS = 4`,
		m.port, template.password, filepath.Base(logs[len(logs)-1]))
	if mySQLBin != "" {
		source = strings.NewReplacer("MASTER_", "SOURCE_", "MASTER", "REPLICATION SOURCE").Replace(source) +
			", GET_SOURCE_PUBLIC_KEY = 1"
	}
	must(db.Exec(source))(m.t)
	must(db.Exec("START REPLICA"))(m.t)
	m.exec("CREATE TABLE " + marker + " (id INT)")
	eventually(m.t, "replication", func() bool {
		return db.QueryRow("SELECT count(*) FROM "+marker).Scan(new(int)) == nil
	})
	must(db.Exec("STOP REPLICA"))(m.t)
	must(db.Exec("RESET REPLICA ALL"))(m.t)
	replica.end(syscall.SIGKILL)
}
