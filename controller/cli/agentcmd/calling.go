package agentcmd

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"

	"volant/controller/fleet"
	"volant/controller/run"
	"volant/internal/py/shlex"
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
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	f, err := fleet.New(fleet.Config{Key: w.key, Name: run.ControllerName(), StateDir: w.j.StateDir(), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // all was answered
	l, err := f.Link(ctx, t)
	if err != nil {
		return err
	}
	look := func() error {
		if err := shell(ctx, l, t.Name, "true"); err != nil {
			s.State = "unreachable"
			return err
		}
		hello := l.Info()
		s.State, s.Version, s.PID, s.Listen = "running", hello.Agent, int(hello.PID), throughServer
		s.Older = wire.OlderRelease(hello.Agent, w.j.Agents.Version())
		return nil
	}
	if err = look(); err == nil && w.opt.onUndoStores() {
		return w.undoThroughAgent(ctx, l, t.Name, s)
	}
	if err == nil && w.opt.Action == disarm {
		return w.disarm(t, s, func(r *wire.LockoutRequest) (*wire.LockoutReply, error) { return fleet.AskLockout(ctx, l.Run, r) })
	}
	if err != nil || w.opt.Action != "upgrade" {
		return err
	}
	bin, err := w.j.Agents.Open(l.Info().Arch)
	if err != nil {
		return fmt.Errorf("reading the agent for %s: %w", l.Info().Arch, err)
	}
	z, err := gzip.NewReader(bytes.NewReader(bin.Gzip))
	if err != nil {
		return err
	}
	raw, err := io.ReadAll(io.LimitReader(z, bin.Size+1))
	if err != nil {
		return err
	}
	was := s.Version
	line := "./agent install --restart --listen none --name " + shlex.Quote(run.ControllerName()) + " --controller " + base64.StdEncoding.EncodeToString(w.key.Public().(ed25519.PublicKey))
	if err := shell(ctx, l, t.Name, line, stage.BytesFile("./agent", "/volant-agent", raw)); err != nil {
		return err
	}
	s.Was = was
	return look()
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
