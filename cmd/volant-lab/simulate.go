package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"volant/controller/link/fleet"
	"volant/hostagent/home"
	"volant/hostagent/modules/runner"
	"volant/hostagent/sim"
	"volant/hostagent/subtask"
)

// Of the descriptors a process may have, each agent needs a socket and a lock, and two more
// to call a server; and the process some of its own.
const (
	simDescriptors = 2
	simSpare       = 100
)

// simOutboundAgents is the most outbound agents in one process. The garbage collection of a
// larger heap delays their answers until runs report them as unreachable.
const simOutboundAgents = 2500

type simulateCmd struct {
	dirFlag
	Agents   int    `help:"Number of agents." default:"100"`
	Memory   bool   `help:"Keep no journal on disk."`
	Modules  bool   `xor:"results" help:"Run native modules on this machine. By default, every module returns the result of ping."`
	Recorded bool   `xor:"results" help:"Run each distinct module call once on this machine, as the host s00000, and vary its result for each agent."`
	Call     string `help:"JSON file that describes a server to which the agents also connect." hidden:""`
	Outbound bool   `help:"The agents accept no connections, and no inventory is written. Those that match a pattern in DIR/calling connect to the server of --call. Agent N uses only its address number N, modulo their count." hidden:""`
	Dials    int    `help:"How many agents of each process may await the first answer of the server at a time. By default, all may." hidden:""`
	First    int    `help:"Index of the first agent, for a child process. It prints its hosts and exits when standard input closes." hidden:""`
}

// Help is shown by --help.
func (simulateCmd) Help() string {
	return `Runs until interrupted. Writes DIR/inventory.ini, and the agents' pinned keys to DIR/state:
  VOLANT_STATE_DIR=DIR/state volant playbook -i DIR/inventory.ini pings.yml
The agents accept any controller and listen on loopback only. If they exceed the
file descriptor limit of one process, they are spread over several.
Hosts that match a pattern in the file DIR/drift, such as * or s0000[1-5], drift: they send a hint,
and checks report a change until a run repairs it or the pattern is removed. Those in DIR/flood send hints without a pause.`
}

// Run implements the command. Agents that this process has no room for are those
// of a child, which has a child in its turn.
func (c *simulateCmd) Run(ctx context.Context) error {
	limit, err := sim.RaiseLimit()
	if err != nil {
		return err
	}
	each := simDescriptors
	var call *home.Call
	if c.Call != "" {
		text, err := os.ReadFile(c.Call)
		if err == nil {
			err = json.Unmarshal(text, &call)
		}
		if err != nil {
			return fmt.Errorf("reading --call: %w", err)
		}
		each *= 2
	}
	here := min(c.Agents, (limit-simSpare)/each)
	if c.Outbound {
		if call == nil || len(call.Addresses) == 0 {
			return errors.New("--outbound requires --call with the address of a server")
		}
		here = min(here, simOutboundAgents)
	}
	if c.Agents < 1 || here < 1 {
		return fmt.Errorf("cannot simulate %d agents with a limit of %d open files", c.Agents, limit)
	}
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return err
	}
	first, agents := max(c.First, 1), filepath.Join(c.Dir, "agents")
	if c.First == 0 {
		defer func() { _ = os.RemoveAll(agents) }()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var rest *simRest
	if more := c.Agents - here; more > 0 {
		if rest, err = c.startRest(first+here, more); err != nil {
			return err
		}
		defer rest.close()
	}
	opt := sim.Options{Agents: here, Dir: filepath.Join(agents, strconv.Itoa(first)), Memory: c.Memory, Call: call, Dials: c.Dials}
	if c.Modules {
		opt.Runner = runner.New(runner.Options{})
	}
	if c.Recorded {
		recording := &sim.Recording{Runner: runner.New(runner.Options{}), Name: simHost(0)}
		opt.RunnerOf = func(i int) subtask.Runner { return recording.Host(simHost(first+i), first+i) }
	}
	if c.Outbound {
		opt.Outbound = func(i int) (string, home.Call) {
			server := *call
			server.Addresses = []string{call.Addresses[(first+i)%len(call.Addresses)]}
			return simHost(first + i), server
		}
	}
	s, err := sim.Start(opt)
	if err != nil {
		return err
	}
	defer s.Close()
	go followPatterns(ctx, filepath.Join(c.Dir, "drift"), s.Agents, first, (*sim.Agent).SetDrifted)  // ends with ctx
	go followPatterns(ctx, filepath.Join(c.Dir, "flood"), s.Agents, first, (*sim.Agent).SetFlooding) // ends with ctx
	state := filepath.Join(c.Dir, "state")
	var hosts strings.Builder
	if c.Outbound {
		var calling sync.WaitGroup
		calling.Go(func() { followPatterns(ctx, filepath.Join(c.Dir, "calling"), s.Agents, first, (*sim.Agent).SetCalling) }) // ends with ctx
		defer func() {
			cancel()
			calling.Wait()
		}()
	} else if err := pinAgents(&hosts, state, s.Agents, first); err != nil {
		return err
	}
	if rest != nil {
		if err := rest.hosts(&hosts); err != nil {
			return err
		}
	}
	switch {
	case c.First > 0:
		fmt.Println(hosts.String()) // an empty line ends them
		go func() {                 // ends with the process
			defer cancel()
			_, _ = io.Copy(io.Discard, os.Stdin)
		}()
	case c.Outbound:
		fmt.Printf("lab: %d agents simulated; list those that should connect in %s/calling\n", c.Agents, c.Dir)
	default:
		if err := os.WriteFile(filepath.Join(c.Dir, "inventory.ini"), []byte("[lab]\n"+hosts.String()), 0o644); err != nil {
			return err
		}
		fmt.Printf("lab: %d agents simulated; try: VOLANT_STATE_DIR=%s volant playbook -i %s/inventory.ini SITE.yml\n", c.Agents, state, c.Dir)
	}
	if rest == nil {
		<-ctx.Done()
		return nil
	}
	return rest.wait(ctx)
}

// pinAgents saves the keys of agents in a state directory, and writes their inventory lines.
func pinAgents(inventory *strings.Builder, state string, agents []*sim.Agent, first int) error {
	for i, a := range agents {
		// The port stands for an SSH server's, and makes each a host of its own.
		fmt.Fprintf(inventory, "%s ansible_host=127.0.0.1 ansible_port=%d ansible_user=sim\n", simHost(first+i), a.Addr.Port)
		if err := fleet.SavePin(state, "127.0.0.1", a.Addr.Port, "sim", a.Key, a.Addr.String()); err != nil {
			return err
		}
	}
	return nil
}

// simRest is a child that simulates what its parent has no room for. It ends when
// its standard input does, also where the parent was killed.
type simRest struct {
	cmd *exec.Cmd
	in  io.Closer
	out *bufio.Reader
}

func (c *simulateCmd) startRest(first, n int) (*simRest, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args := []string{"simulate", "--dir", c.Dir, "--agents", strconv.Itoa(n), "--first", strconv.Itoa(first), "--call=" + c.Call, "--dials=" + strconv.Itoa(c.Dials)}
	if c.Modules {
		args = append(args, "--modules")
	}
	if c.Recorded {
		args = append(args, "--recorded")
	}
	if c.Memory {
		args = append(args, "--memory")
	}
	if c.Outbound {
		args = append(args, "--outbound")
	}
	cmd := exec.Command(self, args...)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &simRest{cmd: cmd, in: in, out: bufio.NewReader(out)}, nil
}

var errRestEnded = errors.New("one of the simulation processes exited")

// hosts appends the inventory lines of the child's agents once they run.
func (r *simRest) hosts(to *strings.Builder) error {
	for {
		line, err := r.out.ReadString('\n')
		if err != nil {
			return errRestEnded
		}
		if line == "\n" {
			return nil
		}
		to.WriteString(line)
	}
}

// wait returns when ctx ends; before that, when the child does.
func (r *simRest) wait(ctx context.Context) error {
	over := make(chan struct{})
	go func() { // ends with the child
		defer close(over)
		_, _ = io.Copy(io.Discard, r.out)
	}()
	select {
	case <-ctx.Done():
		return nil
	case <-over:
	}
	select {
	case <-ctx.Done(): // a terminal interrupts both
		return nil
	case <-time.After(200 * time.Millisecond):
		return errRestEnded
	}
}

func (r *simRest) close() {
	_ = r.in.Close()
	_ = r.cmd.Wait()
}
