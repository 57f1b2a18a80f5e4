// Package reconnect_test measures outbound agents of `volant serve`: whether all reconnect after
// the server is killed, without doing so at once, what an idle agent costs, and how long runs take.
package reconnect_test

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

var counts = flag.String("relay.agents", "", "how many agents call, such as 1000,10000")

// backWithin is how long all agents may take to come back.
const backWithin = time.Minute

// TestComeBack connects outbound agents to a server, kills it and restarts it.
func TestComeBack(t *testing.T) {
	if *counts == "" {
		t.Skip("make bench NAME=relay measures this")
	}
	for text := range strings.SplitSeq(*counts, ",") {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(text, func(t *testing.T) { comeBack(t, n) })
	}
}

func comeBack(t *testing.T, n int) {
	s := newServer(t, n)
	s.start()
	begun := time.Now()
	s.simulate(n)
	if !testwait.Poll(10*time.Minute, func() bool { return s.connected() >= n }) {
		t.Fatalf("expected %d connected agents, got %d", n, s.connected())
	}
	fmt.Printf("%d agents, connected for the first time in %.0f s\n", n, time.Since(begun).Seconds())
	time.Sleep(5 * time.Second) // the measurement excludes the connecting
	before, _ := s.CPUTime()
	const idle = 30 * time.Second
	time.Sleep(idle) // the measured interval
	after, _ := s.CPUTime()
	percent := 100 * (after - before).Seconds() / idle.Seconds()
	fmt.Printf("idle: the server takes %d MB, %.0f KB an agent, and %.1f %% of a processor\n", s.Memory()>>20, float64(s.Memory()-s.empty)/float64(n)/1e3, percent)
	if !testwait.Poll(5*time.Minute, func() bool { return s.listed() >= n }) { // the server rests between two writes
		t.Fatalf("expected %d hosts in the inventory, got %d", n, s.listed())
	}
	s.compare(n) // it also brings the agents into step
	s.Stop(syscall.SIGKILL)
	s.start()
	down := time.Now()
	most, last := 0, 0
	for {
		now := s.connected()
		most, last = max(most, now-last), now
		if now >= n {
			break
		}
		if time.Since(down) > 3*backWithin {
			t.Fatalf("only %d of %d agents are back after %s", now, n, 3*backWithin)
		}
		time.Sleep(time.Second) // the interval in which arrivals are counted
	}
	took := time.Since(down)
	if took > backWithin {
		t.Errorf("they took %s", took)
	}
	if n >= 1000 && most > n/5 {
		t.Errorf("%d of %d agents came within one second", most, n)
	}
	fmt.Printf("%d agents at most came within a second\n", most)
	fmt.Printf("%d agents, all back in %.0f s\n", n, took.Seconds())
}

// server is a `volant serve` with a relay.
type server struct {
	*harness.Server // the current process
	t               *testing.T
	dir             string
	call            []byte // what agents have to know to call, as JSON
	empty           int64  // memory without agents
}

func newServer(t *testing.T, n int) *server {
	t.Helper()
	s := &server{t: t, dir: t.TempDir()}
	page, relay := freeport.Address(t).String(), freeport.Address(t).String()
	data := filepath.Join(s.dir, "data")
	if err := os.MkdirAll(data, 0o700); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("listen: %s\nrelay: {listen: %s, address: '%s'}\n", page, relay, relay)
	if err := os.WriteFile(filepath.Join(data, "server.yml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s.start()
	time.Sleep(time.Second) // memory is measured at this age of the server
	s.empty = s.Memory()
	out, err := exec.Command(program("volant"), "agent", "enrol", "--server-dir", data, "--hosts", strconv.Itoa(n)).Output()
	if err != nil {
		t.Fatal(err)
	}
	// What the command would do with the agent.
	script, err := exec.Command("sh", "-c", strings.TrimSuffix(strings.TrimSpace(string(out)), "| $sudo sh")).Output()
	if err != nil {
		t.Fatalf("%s: %v", out, err)
	}
	found := regexp.MustCompile(`printf '%s\\n' '(\{.*\})'`).FindSubmatch(script)
	if found == nil {
		t.Fatalf("the program for hosts has no call: %s", script)
	}
	s.call = found[1]
	s.Stop(syscall.SIGKILL)
	return s
}

func (s *server) start() {
	s.t.Helper()
	s.Server = harness.StartServer(s.t, harness.ServerCommand(filepath.Join(s.dir, "data")))
}

// listed is how many hosts the server's inventory has.
func (s *server) listed() int {
	text, _ := os.ReadFile(filepath.Join(s.dir, "data", "enrolled.yml")) // none before it is written
	return strings.Count(string(text), `"volant_agent_key"`)
}

var connectedLine = regexp.MustCompile(`(?m)^volant_server_agents_connected (\S+)$`)

// connected is how many agents the server has.
func (s *server) connected() int {
	s.t.Helper()
	r, err := http.Get(s.URL + "/metrics")
	if err != nil {
		return 0
	}
	defer r.Body.Close() //nolint:errcheck // only read
	text, err := io.ReadAll(r.Body)
	found := connectedLine.FindSubmatch(text)
	if err != nil || found == nil {
		s.t.Fatalf("no number of agents: %v\n%s", err, text)
	}
	n, err := strconv.ParseFloat(string(found[1]), 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return int(n)
}
