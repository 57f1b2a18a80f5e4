// Package storetest starts a real PostgreSQL for tests.
package storetest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"volant/internal/freeport"
)

// nobody is the user that runs PostgreSQL in tests run by root, because PostgreSQL refuses to run as root.
const nobody = 65534

// testOptions make a server fast. Autovacuum would visit the database of each earlier test every
// minute.
const testOptions = "-h 127.0.0.1 -c fsync=off -c full_page_writes=off -c max_connections=200 -c autovacuum=off -c wal_init_zero=off"

// Postgres is a server on a loopback port.
type Postgres struct {
	Addr     string
	Password string // of the user volant, who owns the databases and is no superuser

	bin, dir  string
	options   string // of the server, besides its port and its socket
	databases atomic.Int64
	remove    func() error
}

// Start starts a server that ends with the test. It skips the test if PostgreSQL is not installed.
func Start(t testing.TB) *Postgres {
	t.Helper()
	p, err := start()
	check(t, err)
	t.Cleanup(func() { check(t, p.remove()) })
	return p
}

var errNotInstalled = errors.New("initdb not found")

func check(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, errNotInstalled) {
		t.Skip("PostgreSQL is not installed (Debian: apt-get install postgresql)")
	}
	if err != nil {
		t.Fatal(err)
	}
}

func start() (p *Postgres, err error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if path, err := exec.LookPath("initdb"); err == nil {
		found = append(found, path)
	}
	if len(found) == 0 {
		return nil, errNotInstalled
	}
	initdb, err := filepath.EvalSymlinks(found[len(found)-1]) // the other programs are beside it
	if err != nil {
		return nil, err
	}
	p = &Postgres{bin: filepath.Dir(initdb), Password: rand.Text(), options: testOptions}
	if p.dir, err = os.MkdirTemp("/tmp", "volant-postgres-"); err != nil { // nobody may not be able to enter TMPDIR
		return nil, err
	}
	if err := p.removeAtExit(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(p.dir))
	}
	if err := p.create(); err != nil {
		return nil, errors.Join(err, p.remove())
	}
	return p, nil
}

// removeAtExit starts a shell that stops and removes the server when its input closes. That
// also happens when the test is killed.
func (p *Postgres) removeAtExit() error {
	if os.Geteuid() == 0 {
		if err := os.Chown(p.dir, nobody, nobody); err != nil {
			return err
		}
	}
	cmd := p.command("/bin/sh", "-c", `read -r _; "$1/pg_ctl" stop -D data -m immediate; rm -rf "$2"`, "sh", p.bin, p.dir)
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	p.remove = func() error { return errors.Join(in.Close(), cmd.Wait()) }
	return cmd.Start()
}

func (p *Postgres) create() error {
	if err := p.run("initdb", "-D", "data", "-U", "postgres", "-E", "UTF8", "--locale=C.UTF-8", "--no-sync", "--wal-segsize=1", "--auth-local=trust", "--auth-host=scram-sha-256"); err != nil {
		return err
	}
	address, err := freeport.Reserve()
	if err != nil {
		return err
	}
	p.Addr = address.String()
	if err := p.resume(); err != nil {
		return err
	}
	return p.administer("CREATE ROLE volant LOGIN PASSWORD '" + p.Password + "'")
}

func (p *Postgres) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = p.dir, []string{"PATH=/usr/bin:/bin"}, &syscall.SysProcAttr{Setsid: true}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	return cmd
}

func (p *Postgres) run(program string, args ...string) error {
	if out, err := p.command(filepath.Join(p.bin, program), args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s%s", program, err, out, p.Log())
	}
	return nil
}

func (p *Postgres) port() string {
	_, port, _ := net.SplitHostPort(p.Addr) // it is that of a listener
	return port
}

func (p *Postgres) resume() error {
	return p.run("pg_ctl", "start", "-w", "-D", "data", "-l", "log", "-o", "-p "+p.port()+" -k "+p.dir+" "+p.options)
}

// Expose restarts the server on another address of this machine, for the clients of that network.
// It then has PostgreSQL's own settings and the given options, as a benchmark needs.
func (p *Postgres) Expose(t testing.TB, host, options string) {
	t.Helper()
	check(t, p.run("pg_ctl", "stop", "-D", "data"))
	const rules = "local all all trust\nhost all all samenet scram-sha-256\n"
	check(t, os.WriteFile(filepath.Join(p.dir, "data", "pg_hba.conf"), []byte(rules), 0o600))
	p.Addr, p.options = net.JoinHostPort(host, p.port()), "-h "+host+" "+options
	p.Resume(t)
}

// Superuser returns the connection string of the superuser, for the database postgres.
func (p *Postgres) Superuser() string {
	return "user=postgres dbname=postgres host=" + p.dir + " port=" + p.port()
}

func (p *Postgres) administer(statement string) error {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, p.Superuser())
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, statement)
	return errors.Join(err, conn.Close(ctx))
}

// Database creates an empty database and returns its URL.
func (p *Postgres) Database(t testing.TB) string {
	t.Helper()
	name, err := p.copyDatabase("template1")
	check(t, err)
	return p.url(name)
}

// copyDatabase creates a database from a template and returns its name.
func (p *Postgres) copyDatabase(template string) (string, error) {
	name := fmt.Sprint("volant", p.databases.Add(1))
	return name, p.administer("CREATE DATABASE " + name + " OWNER volant TEMPLATE " + template)
}

func (p *Postgres) url(database string) string {
	return "postgres://volant:" + p.Password + "@" + p.Addr + "/" + database + "?sslmode=disable"
}

// Stop ends the server as a crash would.
func (p *Postgres) Stop(t testing.TB) {
	t.Helper()
	check(t, p.run("pg_ctl", "stop", "-D", "data", "-m", "immediate"))
}

// Resume starts the server again after Stop, on the same port.
func (p *Postgres) Resume(t testing.TB) {
	t.Helper()
	check(t, p.resume())
}

// Log is what the server has logged. It has every statement that failed.
func (p *Postgres) Log() string {
	text, _ := os.ReadFile(filepath.Join(p.dir, "log")) // there is none before the first start
	return string(text)
}
