package link

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/controller/link/fleet"
	"volant/stage"
)

func TestKilledAgentIsRestarted(t *testing.T) {
	p := startProcess(t)
	l, calls := p.linkTo()
	first := p.last()
	run(t, l, task("echo"))
	if *calls != 1 || !first.Started {
		t.Errorf("SSH asked %d times, %+v", *calls, first)
	}
	kill := func() {
		if err := syscall.Kill(p.last().PID, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	t.Run("between tasks", func(t *testing.T) {
		kill()
		run(t, l, task("echo"))
		if p.last().PID == first.PID || p.last().Port != first.Port || !p.last().Agent.Equal(first.Agent) {
			t.Errorf("%+v after %+v", p.last(), first)
		}
	})
	t.Run("within a task", func(t *testing.T) {
		_, err := l.Run(t.Context(), onceAsleep(task("sleep", "ms", int64(120000)), kill))
		if !errors.Is(err, fleet.ErrLost) {
			t.Errorf("got %v\n%s", err, p.log())
		}
		run(t, l, task("echo"))
	})
	t.Run("ended within a task", func(t *testing.T) { // it finishes what it runs
		a := run(t, l, onceAsleep(task("sleep", "ms", int64(2500)), func() { _ = syscall.Kill(p.last().PID, syscall.SIGTERM) }))
		if a.Result.Lookup("slept") != int64(2500) {
			t.Errorf("got %v", a.Result.Dict)
		}
	})
}

// release is a set of agents of which only the release matters.
type release string

func (r release) Version() string { return string(r) }

func (release) Open(string) (bootstrap.Binary, error) {
	return bootstrap.Binary{}, errors.New("not needed")
}

func TestAgentStaysAlive(t *testing.T) {
	p := startProcess(t)
	state := t.TempDir()
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	same := func(c *fleet.Config) { c.StateDir, c.Key = state, key }
	// The order matters: linkTo reads the key that same sets.
	pub := key.Public().(ed25519.PublicKey)
	calls := 0
	ssh := sshTo{calls: &calls, agent: func() (ed25519.PublicKey, string) {
		r := p.enrol(pub)
		return r.Agent, net.JoinHostPort(r.Address, strconv.Itoa(r.Port))
	}}
	// connectAndRun connects with a new fleet and runs a sub-task. It expects want SSH calls in total, and
	// allows more only if the agent was slow to answer.
	connectAndRun := func(t *testing.T, want int, change ...func(*fleet.Config)) *fleet.Fleet {
		t.Helper()
		f := newFleet(t, ssh, append([]func(*fleet.Config){quick, same}, change...)...)
		begin := time.Now()
		run(t, link(t, f), task("echo"))
		if took := time.Since(begin); calls < want || calls > want && took < 400*time.Millisecond {
			t.Errorf("SSH asked %d times, want %d, within %v", calls, want, took)
		}
		calls = want
		return f
	}
	for range 3 {
		if err := connectAndRun(t, 1).Close(); err != nil {
			t.Fatal(err)
		}
	}
	t.Run("of another release", func(t *testing.T) {
		for range 2 { // each run tries to replace it; here SSH has nothing newer
			before := calls
			f := newFleet(t, ssh, quick, same, func(c *fleet.Config) { c.Binaries = release("9.9.9") })
			_, err := f.Link(t.Context(), target("h"))
			if !errors.As(err, new(*fleet.OlderAgentError)) || calls == before {
				t.Errorf("expected a login and then a refusal, got %d logins and %v", calls-before, err)
			}
		}
		f := newFleet(t, ssh, quick, same, func(c *fleet.Config) { c.Binaries = release("0.0.0") })
		run(t, link(t, f), task("echo"))
		calls = 1
	})
	t.Run("revoked", func(t *testing.T) {
		if out, err := p.command("keys", "--revoke", "test").CombinedOutput(); err != nil {
			t.Fatalf("%v %s", err, out)
		}
		connectAndRun(t, 2)
	})
	t.Run("status", func(t *testing.T) {
		out, err := p.command("status").CombinedOutput()
		if err != nil || !strings.Contains(string(out), strconv.Itoa(p.last().Port)) || !strings.Contains(string(out), "serves") {
			t.Errorf("%v %s", err, out)
		}
	})
	t.Run("garbage on the port", func(t *testing.T) {
		c, err := net.Dial("udp4", net.JoinHostPort(p.last().Address, strconv.Itoa(p.last().Port)))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close() //nolint:errcheck // the test is over
		for i := range 2000 {
			_, _ = c.Write(bytes.Repeat([]byte{byte(i), 0xc0, 0xff}, 1+i%400))
		}
		connectAndRun(t, 2)
	})
}

func TestEnrollmentsShareOneAgent(t *testing.T) {
	p := startProcess(t)
	var wg sync.WaitGroup
	replies := make([]enrol.Reply, 4)
	for i := range replies {
		pub, _, err := ed25519.GenerateKey(nil)
		if err != nil {
			t.Fatal(err)
		}
		wg.Go(func() { replies[i] = p.enrol(pub) })
	}
	wg.Wait()
	started := 0
	for _, r := range replies {
		if r.PID != replies[0].PID || r.Port != replies[0].Port {
			t.Errorf("%+v beside %+v", r, replies[0])
		}
		if r.Started {
			started++
		}
	}
	if started != 1 {
		t.Errorf("%d agents started", started)
	}
}

func TestDamagedJournalLosesTask(t *testing.T) {
	p := startProcess(t)
	l, _ := p.linkTo()
	q := onceAsleep(task("sleep", "ms", int64(120000)), func() {
		_ = syscall.Kill(p.last().PID, syscall.SIGKILL)
		files, _ := filepath.Glob(filepath.Join(p.home, "journal", "*.journal"))
		for _, f := range files {
			_ = os.WriteFile(f, []byte("this is no journal"), 0o600)
		}
	})
	if _, err := l.Run(t.Context(), q); !errors.Is(err, fleet.ErrLost) {
		t.Errorf("got %v\n%s", err, p.log())
	}
	run(t, l, task("echo"))
	if id := l.Info().BootID; id != stage.BootID() {
		t.Errorf("the boot id is %q", id)
	}
}
