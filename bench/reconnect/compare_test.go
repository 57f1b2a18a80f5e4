package reconnect_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// slowerBy is how many times as long a run may take through the relay as directly.
const slowerBy = 1.3

func program(name string) string { return filepath.Join(os.Getenv("VOLANT_BIN"), name) }

func (s *server) put(name string, text []byte) string {
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// simulate starts agents that call the server and can be dialled, too.
func (s *server) simulate(n int) {
	cmd := exec.Command(program("volant-lab"), "simulate", "--memory", "--agents", strconv.Itoa(n), "--dir", s.dir, "--call", s.put("call.json", s.call))
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait() // it was interrupted
	})
	if _, err := out.Read(make([]byte, 1)); err != nil {
		s.t.Fatalf("the agents do not start: %v", err)
	}
}

// compare times the same playbook on the same agents, directly and through the relay, in turns.
func (s *server) compare(n int) {
	pings, pairs := 20, 3
	if n > 1000 {
		pings, pairs = 1, 1
	}
	book := s.put("pings.yml", []byte("- hosts: all\n  gather_facts: false\n  tasks:\n"+strings.Repeat("  - ping:\n", pings)))
	run := func(inventory, readAhead string) float64 {
		cmd := exec.Command(program("volant"), "playbook", "-i", filepath.Join(s.dir, inventory), book)
		cmd.Env = append(os.Environ(), "VOLANT_STATE_DIR="+filepath.Join(s.dir, "state"), "VOLANT_READ_AHEAD="+readAhead, "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3")
		before, _ := s.CPUTime()
		begun := time.Now()
		out, err := cmd.CombinedOutput()
		took := time.Since(begun)
		if done := bytes.Count(out, fmt.Appendf(nil, ": ok=%d ", pings)); err != nil || done != n {
			s.t.Fatalf("%s: %d of %d hosts: %v\n%.300s", inventory, done, n, err, out[max(0, bytes.Index(out, []byte("fatal"))):])
		}
		if pairs == 1 {
			after, _ := s.CPUTime()
			usage, _ := cmd.ProcessState.SysUsage().(*syscall.Rusage)
			fmt.Printf("run with %s: the controller takes %.1f s of CPU and %d MB at most, the server %.1f s and %d MB at its end\n", filepath.Base(inventory),
				(cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), usage.Maxrss>>10, (after - before).Seconds(), s.Memory()>>20)
		}
		return took.Seconds()
	}
	for _, mode := range []struct{ readAhead, text string }{{"no", "a round trip each"}, {"yes", "read ahead"}}[:min(2, pairs)] {
		var direct, relayed []float64
		for range pairs {
			direct, relayed = append(direct, run("inventory.ini", mode.readAhead)), append(relayed, run("data/enrolled.yml", mode.readAhead))
		}
		slices.Sort(direct)
		slices.Sort(relayed)
		d, r := direct[pairs/2], relayed[pairs/2]
		fmt.Printf("%d hosts x %d pings, %s: %.3f s directly, %.3f s through the relay, %.2f times as long\n", n, pings, mode.text, d, r, r/d)
		if r/d > slowerBy {
			s.t.Errorf("the relay may take %.1f times as long", slowerBy)
		}
	}
}
