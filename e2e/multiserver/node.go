package multiserver

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

// Node is one server. It reaches PostgreSQL through a proxy of its own.
type Node struct {
	*Site
	id, dir, home  string
	address, relay string
	cut            atomic.Bool     // the proxy passes nothing on, and closes nothing
	Server         *harness.Server // the current process
	runs           []*os.Process   // that its processes have started
}

// Add starts another server, with the seal key of the first.
func (s *Site) Add() *Node {
	s.t.Helper()
	n := &Node{Site: s, dir: s.t.TempDir(), home: s.t.TempDir(), address: freeport.Address(s.t).String(), relay: freeport.Address(s.t).String()}
	database := s.url
	if s.pg != nil && !s.direct {
		database = strings.Replace(s.url, s.pg.Addr, n.proxy(), 1)
	}
	s.write(n.dir, "server.yml", fmt.Sprintf("listen: %s\ndatabase: %q\nrelay: {listen: %q, address: %[3]q}\nprojects:\n  infra: {path: %[4]q}\n%s",
		n.address, database, n.relay, s.project, s.settings))
	if len(s.Nodes) > 0 {
		s.write(n.dir, "seal.key", s.read(s.Nodes[0].dir, "seal.key"))
	}
	s.Nodes = append(s.Nodes, n)
	n.Start()
	n.id = strings.TrimSpace(s.read(n.dir, "cluster.id"))
	if s.client == nil {
		s.client = n.login("ana", n.Server.FirstLink())
	}
	if s.pg == nil {
		n.connectSQLite()
	}
	return n
}

func (n *Node) connectSQLite() {
	n.connect("sqlite", harness.ServerSQLite(n.dir))
}

// Start starts the server, also after Kill.
func (n *Node) Start() {
	n.t.Helper()
	cmd := exec.Command(cmp.Or(n.program, program("volant")), "serve", "--dir", n.dir)
	cmd.Env = harness.ServerEnviron(n.home)
	n.Server = harness.StartServer(n.t, cmd)
	n.t.Cleanup(func() { n.Kill(true) }) // runs before the harness stops the server, which would leave its runs
}

// signal sends a signal to the server, and to its runs if runs is true.
func (n *Node) signal(sig syscall.Signal, runs bool) {
	if n.Server.Process.Signal(syscall.SIGSTOP) == nil { // it starts no more
		n.findRuns()
	}
	for _, p := range n.runs {
		if runs {
			_ = p.Signal(sig) // it may have ended; its pidfd never stands for another process
		}
	}
	_ = n.Server.Process.Signal(sig)
}

func (n *Node) findRuns() {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", n.Server.Process.Pid))
	for _, dir := range threads {
		for child := range strings.FieldsSeq(n.read(dir, "children")) {
			pid, _ := strconv.Atoi(child)
			if p, err := os.FindProcess(pid); err == nil {
				n.runs = append(n.runs, p)
			}
		}
	}
}

// Kill kills the server, and its runs if runs is true.
func (n *Node) Kill(runs bool) {
	n.signal(syscall.SIGKILL, runs)
	_ = n.Server.Wait() // it was killed
}

// Serve runs an action of volant serve on this server's data directory.
func (n *Node) Serve(args ...string) string {
	n.t.Helper()
	return n.command("volant", append([]string{"serve", "--dir", n.dir}, args...)...)
}

func (n *Node) records() record.Dir { return record.Dir(filepath.Join(n.dir, "records")) }

// recordEnds waits until the process of a run of this server has ended.
func (n *Node) recordEnds(run string) (s *record.Summary) {
	n.t.Helper()
	testwait.Until(n.t, "the process of the run to end", func() bool {
		var err error
		s, err = n.records().Summary(run)
		return err == nil && s.State != record.StateRunning
	})
	return s
}

// proxy returns an address that leads to PostgreSQL until the test ends.
func (n *Node) proxy() string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	n.must(err)
	n.t.Cleanup(func() {
		n.cut.Store(false)
		_ = l.Close()
	})
	go func() { // ends with l
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", n.pg.Addr)
			if err != nil {
				_ = in.Close()
				continue
			}
			go n.forward(in, out) // both end with the server
			go n.forward(out, in)
		}
	}()
	return l.Addr().String()
}

func (n *Node) forward(to, from net.Conn) {
	defer to.Close() //nolint:errcheck // it may be closed
	buf := make([]byte, 32<<10)
	for {
		size, err := from.Read(buf)
		for n.cut.Load() {
			time.Sleep(50 * time.Millisecond) // simulates a stalled connection
		}
		if _, werr := to.Write(buf[:size]); err != nil || werr != nil {
			return
		}
	}
}
