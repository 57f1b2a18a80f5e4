package lockout

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/hostagent/undo/system"
	"volant/hostagent/unitfile"
	"volant/wire"
	"volant/wire/frame"
)

const (
	guardID  = "0123456789abcdef"
	duration = 5 * time.Second
	goodRule = "*filter\n:INPUT ACCEPT [0:0]\nCOMMIT\n"
	badRule  = "*filter\n:INPUT DROP [0:0]\nCOMMIT\n"
	address  = "2: eth0    inet 192.0.2.7/24 scope global eth0\n"
)

// errCrash is the panic that ends a process.
var errCrash = errors.New("crash")

// fakeHost has real files in a temporary directory. Its clock, programs and undo stores are simulated. Every use
// of them, and every change of a file, has a step before and after it at which the process can crash.
type fakeHost struct {
	*host
	t *testing.T

	steps, crashAt int
	boot           int
	elapsed        time.Duration
	sleeping       func() // called whenever time passes

	rules, addresses string
	config           string // of sshd, which has loaded the value in serving
	serving          string
	started          bool          // the guard's service
	killed           int           // requests to restore that still fail
	truncated        bool          // the store omits its item
	wait             time.Duration // of the requests
	deployed         bool          // the run has changed an application, and that is not undone
	newerData        bool          // which stops the undo of the application
	// remote is a store that only answers while eth0 has its address and sshd's configuration is restored.
	remote        string
	remoteChanged bool
	commands      []command
	services      []string // that run
}

func newFakeHost(t *testing.T) *fakeHost {
	t.Helper()
	f := &fakeHost{t: t, rules: goodRule, addresses: address, config: "good", serving: "good", sleeping: func() {}}
	f.host = &host{root: t.TempDir(), runner: f.runProgram, clock: f, disk: f}
	f.running = func(context.Context) ([]string, error) { return f.services, nil }
	f.down = func(_ context.Context, units []string, _ []system.Port) ([]string, error) {
		return slices.DeleteFunc(slices.Clone(units), func(unit string) bool { return slices.Contains(f.services, unit) }), nil
	}
	f.ports = func() []system.Port { return []system.Port{{Number: 22}, {Number: 80}} }
	for _, dir := range []string{"/run/systemd/system", "/var/lib", "/etc/ssh", unitfile.Dir, programDir} {
		f.must(os.MkdirAll(f.path(dir), 0o755))
	}
	return f
}

func (f *fakeHost) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fakeHost) step() {
	f.steps++
	if f.steps == f.crashAt {
		panic(errCrash)
	}
}

func (f *fakeHost) change(do func() error) error {
	f.step()
	err := do()
	f.step()
	return err
}

// crashes runs a process that crashes at its nth step, and reports whether it got that far.
func (f *fakeHost) crashes(n int, process func()) (crashed bool) {
	f.steps, f.crashAt = 0, n
	defer func() {
		f.crashAt = 0
		p := recover()
		crashed = p != nil
		if crashed && p != any(errCrash) {
			panic(p)
		}
	}()
	process()
	return false
}

func (f *fakeHost) now() time.Time { return time.Unix(1e9, 0).Add(f.elapsed) }

func (f *fakeHost) uptime() (string, time.Duration) { return fmt.Sprint("boot ", f.boot), f.elapsed }

func (f *fakeHost) sleep(ctx context.Context, d time.Duration) error {
	f.elapsed += d
	if f.elapsed > time.Hour {
		f.t.Fatal("still waiting after an hour")
	}
	f.sleeping()
	return ctx.Err()
}

func (f *fakeHost) write(path string, content []byte, mode os.FileMode) error {
	return f.change(func() error { return os.WriteFile(path, content, mode) })
}

func (f *fakeHost) rename(from, to string) error {
	return f.change(func() error { return os.Rename(from, to) })
}

func (f *fakeHost) removeAll(path string) error {
	return f.change(func() error { return os.RemoveAll(path) })
}

func (f *fakeHost) sync(string) error { return nil }

func (f *fakeHost) makeDir(path string) error {
	return f.change(func() error { return os.MkdirAll(path, 0o711) })
}

func (f *fakeHost) install(paths ...string) (string, error) {
	return paths[0], f.write(paths[0], nil, 0o755)
}

func (f *fakeHost) runProgram(ctx context.Context, c command) (out []byte, err error) {
	f.commands = append(f.commands, c)
	line := strings.Join(c.args, " ")
	switch {
	case strings.HasSuffix(line, "lockout store"):
		err = f.change(func() error {
			out, err = f.serveStore(c)
			return err
		})
	case line == "iptables-restore":
		err = f.set(&f.rules, string(c.input))
	case line == "ip address add 192.0.2.7/24 dev eth0":
		err = f.set(&f.addresses, address)
	case line == "systemctl restart ssh.service":
		err = f.set(&f.serving, f.config)
	case strings.HasPrefix(line, "systemctl start "+gate.UnitPrefix):
		err = f.try(ctx, strings.TrimSuffix(strings.TrimPrefix(c.args[2], gate.UnitPrefix), ".service"))
		f.started = true
	case strings.HasPrefix(line, "systemctl list-units"):
		out = []byte("ssh.service loaded active running\n")
	case line == "iptables-save":
		out = []byte(f.rules)
	case line == "ip -o link show":
		out = []byte("2: eth0@if9: <BROADCAST,UP> mtu 1500 qdisc noqueue\n")
	case line == "ip -o address show scope global":
		out = []byte(f.addresses)
	case strings.HasPrefix(line, "id -G "):
		out = []byte("70000 70001\n")
	case !slices.Contains([]string{"ip", "systemctl"}, c.args[0]):
		err = errNotInstalled
	}
	return out, err
}

func (f *fakeHost) set(state *string, value string) error {
	return f.change(func() error {
		*state = value
		return nil
	})
}

func (f *fakeHost) serveStore(c command) ([]byte, error) {
	var call storeCall
	f.must(frame.Unmarshal(c.input, &call))
	r, reply := call.Request, new(wire.UndoReply)
	if !r.Lockout || r.Purge {
		f.t.Errorf("request %+v, want Lockout without Purge", r)
	}
	restores := r.Op == wire.UndoRestore
	switch {
	case call.Dir == f.remote && (f.addresses == "" || f.serving != "good"):
		return nil, context.DeadlineExceeded
	case call.Dir == f.remote:
		reply.Times = []int64{f.now().UnixNano()}
		f.remoteChanged = f.remoteChanged && !restores
	case call.Dir != "/var/lib/volant-agent/undo" || !f.started:
	case r.Op == wire.UndoList:
		reply.Times = []int64{2}
	case restores && f.killed > 0:
		f.killed--
		return nil, errors.New("signal: killed")
	case restores && f.newerData && !call.AccessOnly:
		data := result(wire.ChangeFile, "/etc/app.conf", nil)
		data.Cause = wire.CauseNewerData
		reply.Items, reply.LeftAlone = []wire.UndoItem{data, result(wire.ChangeFile, "/srv/app", nil)}, true
	case restores:
		f.config = "good"
		f.must(os.WriteFile(f.path("/etc/ssh/sshd_config"), nil, 0o644))
		reply.Items = []wire.UndoItem{result(wire.ChangeFile, "/etc/ssh/sshd_config", nil)}
		if f.truncated {
			reply.Items, reply.Omitted = nil, 1
		}
		f.deployed = f.deployed && call.AccessOnly
		if f.deployed {
			reply.Items = append(reply.Items, wire.RestOfRun())
		}
	}
	return frame.Marshal(reply)
}

func (f *fakeHost) request(op wire.LockoutOp, id, run string) *wire.LockoutReply {
	f.t.Helper()
	reply, err := f.serve(f.t.Context(), wire.LockoutRequest{
		Op: op, Guard: id, Run: run, Host: "web1", Within: duration, Wait: f.wait, UID: os.Getuid(), Home: "/home/ops/agent",
		LoginHome: "/home/ops", Connection: sshConnection,
	})
	f.must(err)
	return reply
}

// lockOut arms the host, and then breaks sshd, the firewall and the network.
func (f *fakeHost) lockOut() *guard {
	f.t.Helper()
	f.request(wire.LockoutArm, guardID, "first")
	g, err := f.load(guardID)
	f.must(err)
	f.breakAccess(g)
	return g
}

func (f *fakeHost) breakAccess(g *guard) {
	f.rules, f.addresses, f.config, f.serving, f.commands = badRule, "", "bad", "bad", nil
	f.must(errors.Join(os.WriteFile(g.file(gate.Firewall), nil, 0o600), os.WriteFile(g.file(gate.Network), nil, 0o600)))
}

// service runs the guard's process, as systemd does while it has a unit.
func (f *fakeHost) service() {
	f.t.Helper()
	f.must(f.watch(f.t.Context(), guardID, slog.New(slog.DiscardHandler)))
}

func (f *fakeHost) verdict() *wire.LockoutVerdict {
	f.t.Helper()
	v := new(wire.LockoutVerdict)
	f.must(readJSON(f.path(verdictDir(os.Getuid()), guardID+verdictSuffix), v))
	return v
}

// wantReverted returns the verdict.
func (f *fakeHost) wantReverted(when string) *wire.LockoutVerdict {
	f.t.Helper()
	if f.rules != goodRule || f.addresses != address || f.serving != "good" || f.remoteChanged {
		f.t.Fatalf("%s: rules %q, addresses %q, sshd %q, other store changed: %v; want all as before the run", when, f.rules, f.addresses, f.serving, f.remoteChanged)
	}
	path, v := f.path(verdictDir(os.Getuid()), guardID+verdictSuffix), new(wire.LockoutVerdict)
	if err := readJSON(path, v); err != nil || v.Remaining != 0 {
		f.t.Fatalf("%s: verdict %+v, want one with nothing remaining; error: %v", when, v, err)
	}
	f.wantFiles(when, path)
	return v
}

func (f *fakeHost) wantFiles(when string, want ...string) {
	f.t.Helper()
	var got []string
	for _, pattern := range []string{gate.Root + "/" + guardID, gate.Root + "/*/*", unitfile.Dir + "/*.service", unitfile.WantsDir + "/*", programDir + "/*"} {
		found, _ := filepath.Glob(f.path(pattern))
		got = append(got, found...)
	}
	if !slices.Equal(got, want) {
		f.t.Fatalf("%s: the host has %v, want %v", when, got, want)
	}
}
