package multiserver_test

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

	"volant/controller/record"
	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testwait"
)

// node is one server. It reaches PostgreSQL through a proxy of its own.
type node struct {
	*site
	id, dir, home  string
	address, relay string
	cut            atomic.Bool     // the proxy passes nothing on, and closes nothing
	server         *harness.Server // the current process
	executable     string          // of the current process
	runs           []*os.Process   // that its processes have started
}

// add starts another server, with the seal key of the first.
func (s *site) add() *node {
	s.t.Helper()
	n := &node{site: s, dir: s.t.TempDir(), home: s.t.TempDir(), address: freeport.Address(s.t).String(), relay: freeport.Address(s.t).String()}
	database := ""
	if s.pg != nil {
		database = strings.Replace(s.url, s.pg.Addr, n.proxy(), 1)
	}
	s.write(n.dir, "server.yml", fmt.Sprintf("listen: %s\ndatabase: %q\nrelay: {listen: %q, address: %[3]q}\nprojects:\n  infra: {path: %[4]q}\n%s",
		n.address, database, n.relay, s.project, s.settings))
	if len(s.nodes) > 0 {
		s.write(n.dir, "seal.key", s.read(s.nodes[0].dir, "seal.key"))
	}
	s.nodes = append(s.nodes, n)
	n.start()
	n.id = strings.TrimSpace(s.read(n.dir, "cluster.id"))
	if s.client == nil {
		s.client = n.login("ana", n.server.FirstLink())
	}
	if s.pg == nil {
		n.connectSQLite()
	}
	return n
}

func (n *node) connectSQLite() {
	n.connect("sqlite", harness.ServerSQLite(n.dir))
}

func (n *node) start() {
	n.t.Helper()
	cmd := exec.Command(cmp.Or(n.program, program("volant")), "serve", "--dir", n.dir)
	cmd.Env = harness.ServerEnviron(n.home)
	n.server, n.executable = harness.StartServer(n.t, cmd), cmd.Path
	n.t.Cleanup(func() { n.kill(true) }) // runs before the harness stops the server, which would leave its runs
}

// signal signals the server, and its runs if they are to share its fate.
func (n *node) signal(sig syscall.Signal, runs bool) {
	if n.server.Process.Signal(syscall.SIGSTOP) == nil { // it starts no more
		n.findRuns()
	}
	for _, p := range n.runs {
		if runs {
			_ = p.Signal(sig) // it may have ended; its pidfd never stands for another process
		}
	}
	_ = n.server.Process.Signal(sig)
}

func (n *node) findRuns() {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", n.server.Process.Pid))
	for _, dir := range threads {
		for child := range strings.FieldsSeq(n.read(dir, "children")) {
			pid, _ := strconv.Atoi(child)
			if p, err := os.FindProcess(pid); err == nil {
				n.runs = append(n.runs, p)
			}
		}
	}
}

func (n *node) kill(runs bool) {
	n.signal(syscall.SIGKILL, runs)
	_ = n.server.Wait() // it was killed
}

// serve runs an action of volant serve on this server's data directory.
func (n *node) serve(args ...string) string {
	n.t.Helper()
	return n.command("volant", append([]string{"serve", "--dir", n.dir}, args...)...)
}

func (n *node) records() record.Dir { return record.Dir(filepath.Join(n.dir, "records")) }

// recordEnds waits until the process of a run of this server has ended.
func (n *node) recordEnds(run string) (s *record.Summary) {
	n.t.Helper()
	testwait.Until(n.t, "the process of the run to end", func() bool {
		var err error
		s, err = n.records().Summary(run)
		return err == nil && s.State != record.StateRunning
	})
	return s
}

// proxy returns an address that leads to PostgreSQL until the test ends.
func (n *node) proxy() string {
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

func (n *node) forward(to, from net.Conn) {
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
