package undo

import (
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"volant/hostagent/proc"
	"volant/internal/testkit/testwait"
	"volant/stage"
	"volant/wire"
)

// writer is a script that stands for a late write. It ends with its directory.
const writer = `echo $$ > pid; while [ -e pid ]; do sleep 0.1; done`

// startWriter runs a command line as a sub-task, and returns the process of writer.
func (h *host) startWriter(p *Processes, line string, files ...*os.File) (cmd *exec.Cmd, pid int) {
	h.put("writer", writer)
	cmd = exec.CommandContext(h.Context(), "sh", "-c", line)
	cmd.Dir = h.root
	cmd.ExtraFiles = files
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	h.check(cmd.Start())
	h.Cleanup(func() { _ = cmd.Wait() })
	p.Started(cmd.Process.Pid)

	testwait.Until(h, "the script to start", func() bool {
		text, _ := os.ReadFile(h.path("pid"))
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return pid > 0
	})
	return cmd, pid
}

func alive(pid int) bool { return stage.ProcessStart(pid) != "" && !stage.Zombie(pid) }

func TestStopRunStopsOnlyWhatMayWriteLate(t *testing.T) {
	const asDpkg = `ln -s "$(command -v sh)" dpkg; ./dpkg writer; true`
	for name, c := range map[string]struct {
		line           string
		async          int64
		ended, listens bool
		handler        bool
		req            wire.UndoRequest
		opt            Options
		want           string // in the item or the error
	}{
		"command of a killed agent":            {line: "sh writer; touch late", want: "was stopped"},
		"command that ignores TERM":            {line: "trap '' TERM; sh writer; touch late", want: "was stopped"},
		"child of a killed run":                {line: "sh writer &", ended: true, req: wire.UndoRequest{Killed: true}, want: "was stopped"},
		"orphan in its own session":            {line: "setsid sh writer & wait", ended: true, req: wire.UndoRequest{Lockout: true}, want: "was stopped"},
		"async job":                            {line: "sh writer &", ended: true, async: 60, want: "was stopped"},
		"daemon of a complete run":             {line: "sh writer &", ended: true, want: "still runs"},
		"daemon of a handler":                  {line: "sh writer &", ended: true, handler: true, want: "still runs"},
		"daemon of a handler that is repeated": {line: "sh writer &", ended: true, handler: true, req: wire.UndoRequest{Handlers: true}},
		"server of a killed run":               {line: "sh writer &", ended: true, listens: true, req: wire.UndoRequest{Killed: true}, want: "still runs"},
		"preview":                              {line: "sh writer", opt: Options{Check: true}, want: "would stop"},
		"package manager":                      {line: asDpkg, want: "still changing packages"},
		"package manager in a revert":          {line: asDpkg, req: wire.UndoRequest{Lockout: true}, want: "still runs"},
		"confirmed batch":                      {line: "sh writer", opt: Options{Since: 1 << 62}},
		"another run":                          {line: "sh writer", req: wire.UndoRequest{Run: "other "}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t)
			var sockets []*os.File
			if c.listens {
				listener := must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
				sockets = append(sockets, must(listener.File()))
				h.check(listener.Close())
				t.Cleanup(func() { _ = sockets[0].Close() })
			}

			h.scope.Handler = c.handler
			p := h.store.Processes(&wire.Task{Module: "ansible.legacy.command", Undo: &h.scope, Async: c.async})
			cmd, pid := h.startWriter(p, c.line, sockets...)
			p.search()
			if c.ended {
				_ = cmd.Process.Kill() // it may have ended
				_ = cmd.Wait()
			}
			p.End(!c.ended)

			c.req.Run += h.scope.Run
			c.req.Host = h.scope.Host
			items, err := h.store.StopRun(t.Context(), &c.req, c.opt)
			got := ""
			if err != nil {
				got = err.Error()
			} else if len(items) > 0 {
				got = items[0].Reason
			}
			if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("got the report %q, want %q", got, c.want)
			}
			if wantAlive := c.want != "was stopped"; alive(pid) != wantAlive {
				t.Errorf("the process runs: %v, want %v", alive(pid), wantAlive)
			}
			if _, err := os.Stat(h.path("late")); err == nil {
				t.Error("expected the script not to reach its next command")
			}
		})
	}
}

func TestReusedProcessGroupIsNotTheRuns(t *testing.T) {
	h := newHost(t)
	p := h.store.Processes(&wire.Task{Module: "command", Undo: &h.scope})
	defer p.End(true)
	cmd, _ := h.startWriter(p, "sh writer & wait")
	group := proc.GroupOf(cmd.Process.Pid)
	wantNone := func(what string, change func(*proc.Group)) {
		other := group
		change(&other)
		all := proc.Processes()
		if len(other.Members(all)) > 0 || len(group.Members(all)) == 0 {
			t.Errorf("expected the group to have members, and none with another %s", what)
		}
	}

	wantNone("leader", func(g *proc.Group) { g.Start-- })
	wantNone("boot", func(g *proc.Group) { g.Boot += "x" })
	h.check(cmd.Process.Kill())
	_ = cmd.Wait() // it was killed
	wantNone("session", func(g *proc.Group) { g.Session++ })
	wantNone("cgroup", func(g *proc.Group) { g.Cgroup += "x" })
}
