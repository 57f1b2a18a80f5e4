package storetest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

// Standby starts a server that replicates p until the test ends.
func (p *Postgres) Standby(t testing.TB) *Postgres {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "volant-postgres-") //nolint:usetesting // nobody may not be able to enter TMPDIR
	check(t, err)
	s := &Postgres{bin: p.bin, dir: dir, options: p.options, Password: p.Password, Addr: freeport.Address(t).String()}
	check(t, s.removeAtExit())
	t.Cleanup(func() { check(t, s.remove()) })
	check(t, s.run("pg_basebackup", "-D", "data", "-h", p.dir, "-p", p.port(), "-U", "postgres", "--write-recovery-conf", "--checkpoint=fast", "--no-sync"))
	check(t, s.resume())
	return s
}

// CatchUp waits until the standby p has applied all that the primary has written.
func (p *Postgres) CatchUp(t testing.TB, primary *Postgres) {
	t.Helper()
	position := primary.Administer(t, "SELECT pg_current_wal_lsn()")
	testwait.Until(t, "the standby to catch up", func() bool {
		return p.Administer(t, "SELECT pg_last_wal_replay_lsn() >= '"+position+"'") == "t"
	})
}

// Administer runs a statement as the superuser, and returns its output.
func (p *Postgres) Administer(t testing.TB, statement string) string {
	t.Helper()
	out, err := p.command(filepath.Join(p.bin, "psql"), "-XAt", "-h", p.dir, "-p", p.port(), "-U", "postgres", "-c", statement).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", statement, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Promote makes a standby the primary.
func (p *Postgres) Promote(t testing.TB) {
	t.Helper()
	check(t, p.run("pg_ctl", "promote", "-w", "-D", "data"))
}

// PgBouncer starts a pooler for p with further lines of settings, and returns its address.
func (p *Postgres) PgBouncer(t testing.TB, settings string) string {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer"
	}
	if _, err := os.Stat(program); err != nil {
		t.Skip("PgBouncer is not installed (Debian: apt-get install pgbouncer)")
	}
	addr := freeport.Address(t)
	users, config := filepath.Join(p.dir, fmt.Sprint("users", addr.Port)), filepath.Join(p.dir, fmt.Sprint("pgbouncer", addr.Port))
	for path, text := range map[string]string{
		users: fmt.Sprintf("\"volant\" %q\n", p.Password),
		config: fmt.Sprintf("[databases]\n* = host=127.0.0.1 port=%s\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = %d\nunix_socket_dir =\n"+
			"auth_type = scram-sha-256\nauth_file = %s\n%s\n", p.port(), addr.Port, users, settings),
	} {
		check(t, os.WriteFile(path, []byte(text), 0o644)) //nolint:gosec // for nobody, in a private directory
	}
	cmd := p.command("/bin/sh", "-c", `"$1" -q "$2" & read -r _; kill -KILL $!; wait`, "sh", program, config) // ends when its input closes
	in, err := cmd.StdinPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() {
		check(t, in.Close())
		check(t, cmd.Wait())
	})
	testwait.Until(t, "PgBouncer to listen", func() bool {
		conn, err := net.DialTCP("tcp", nil, addr)
		return err == nil && conn.Close() == nil
	})
	return addr.String()
}
