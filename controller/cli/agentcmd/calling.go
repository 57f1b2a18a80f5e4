package agentcmd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"volant/controller/link/fleet"
	"volant/internal/py/value"
	"volant/stage"
	"volant/wire"
)

// askWithin is the timeout of a request to an outbound agent.
const askWithin = 2 * time.Minute

// throughServer is shown instead of the listening address of an outbound agent.
const throughServer = "server"

// calling manages an outbound agent. The host accepts no connections, so all operations go through the
// agent instead of SSH.
func (w *agentWork) calling(ctx context.Context, t fleet.Target, s *agentState) error {
	if w.opt.Action == "keys" || w.opt.Action == "uninstall" {
		return fmt.Errorf("this host has an outbound agent; run volant-agent %s on the host", w.opt.Action)
	}
	if w.opt.Action == "upgrade" {
		t.Reconnect = max(t.Reconnect, returnWithin)
	}
	asking, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	f, err := w.newFleet()
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // all was answered
	l, err := f.Link(asking, t)
	if err != nil {
		return err
	}
	if err := w.lookOutbound(asking, l, t.Name, s); err != nil {
		return err
	}

	switch {
	case w.opt.onUndoStores():
		return w.undoThroughAgent(asking, l, t.Name, s)
	case w.opt.Action == disarm:
		return w.disarm(t, s, func(r *wire.LockoutRequest) (*wire.LockoutReply, error) { return fleet.AskLockout(asking, l.Run, r) })
	case w.opt.Action == "upgrade":
		return w.upgradeOutbound(ctx, l, t, s)
	}
	return nil
}

// lookOutbound fills in the status of an outbound agent.
func (w *agentWork) lookOutbound(ctx context.Context, l fleet.Link, host string, s *agentState) error {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	if err := shell(ctx, l, host, "true"); err != nil {
		s.State = "unreachable"
		return err
	}
	hello := l.Info()
	s.State, s.Version, s.PID, s.Listen = "running", hello.Agent, int(hello.PID), throughServer
	s.Older = wire.OlderRelease(hello.Agent, w.j.Agents.Version())
	return nil
}

// shell runs a shell command line through an agent.
func shell(ctx context.Context, l fleet.Link, host, line string, files ...stage.File) error {
	stdout, stderr, code, err := shellOutput(ctx, l, host, line, files...)
	if err == nil && code != "0" {
		return fmt.Errorf("the command failed on the host with exit code %s: %s", code, strings.TrimSpace(stderr+stdout))
	}
	return err
}

func shellOutput(ctx context.Context, l fleet.Link, host, line string, files ...stage.File) (stdout, stderr, code string, err error) {
	a, err := l.Run(ctx, &fleet.Request{Files: files, Task: wire.Task{
		ID: wire.TaskID{Host: host, Step: 1, N: rand.Uint32()}, Module: "ansible.builtin.raw", Native: true,
		Args: wire.Dict{Dict: value.DictOf("_raw_params", line)}, Options: wire.Dict{Dict: value.NewDict(0)},
	}})
	if err != nil {
		return "", "", "", err
	}
	stdout, _ = a.Result.Str("stdout")
	stderr, _ = a.Result.Str("stderr")
	return stdout, stderr, fmt.Sprint(a.Result.Lookup("rc")), nil
}
