package agentmain

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"volant/bootstrap/enrol"
	"volant/cmd/internal/stdio"
	"volant/hostagent/become"
	"volant/hostagent/daemon"
	"volant/hostagent/home"
	"volant/hostagent/limits"
	"volant/hostagent/proc"
	"volant/stage"
	"volant/wire"
)

// enrolTimeout bounds everything an enrolment waits for.
const enrolTimeout = 45 * time.Second

type enrolCmd struct {
	homeFlag
}

// Run implements the command: what goes wrong is said in the reply, which is
// all that the other end of the SSH channel reads.
func (c *enrolCmd) Run() error {
	ctx, cancel := context.WithTimeout(context.Background(), enrolTimeout)
	defer cancel()
	req, err := enrol.ReadRequest(os.Stdin)
	var rep enrol.Reply
	if err == nil {
		if err := home.CheckFapolicyd(ctx); err != nil {
			return err // without a reply, as when the shell cannot start the program
		}
		if h, herr := c.home(); herr == nil && (req.Transient == enrol.TransientAlways || req.Transient == enrol.TransientAbsent && h.Serving() == nil) {
			return c.transient(h, req)
		}
		rep, err = c.enrol(ctx, req)
	}
	if err != nil {
		rep = enrol.Reply{Error: err.Error(), BadSettings: errors.Is(err, home.ErrListenSettings), NotResident: errors.Is(err, home.ErrStart)}
	}
	return enrol.WriteReply(os.Stdout, rep)
}

func (c *enrolCmd) enrol(ctx context.Context, req enrol.Request) (enrol.Reply, error) {
	h, err := c.home()
	if err != nil {
		return enrol.Reply{}, err
	}
	exe, err := proc.Executable()
	if err != nil {
		return enrol.Reply{}, fmt.Errorf("locating the executable: %w", err)
	}
	calls, err := addCall(h, &req)
	if err != nil {
		return enrol.Reply{}, err
	}
	s, started, err := h.Enrol(ctx, exe, wire.Release(), home.Enrolment{
		Controller: req.Controller, Name: req.Name, TTL: time.Duration(req.TTLSeconds) * time.Second,
		Port: req.Port, Listen: req.Listen, Restart: req.Restart || calls, NoUnit: req.NoUnit, LoginKey: req.LoginKey, Passive: req.Passive,
		Confined: req.Confined, KeepPort: req.KeepPort,
		Limits: new(limits.Limits(req.Limits)), LoginEnds: req.LoginEnds,
	})
	if err != nil {
		return enrol.Reply{}, err
	}
	rep := replyOf(h, s, started)
	rep.LoginLeft = home.LoginLeft(req.LoginKey, req.LoginEnds)
	if s.Exe == exe {
		rep.Trial = h.Upgrade().Trial(s)
	}
	return rep, nil
}

func replyOf(h home.Home, s *home.Serving, started bool) enrol.Reply {
	address := s.Listen
	if address == "none" {
		address = ""
	}
	return enrol.Reply{
		Agent: s.Agent, Port: s.Port, Address: address, BootID: stage.BootID(), Machine: home.MachineHash(),
		Version: s.Version, Protocol: s.Protocol, PID: s.PID, Home: string(h), Started: started, Unit: s.Unit,
		Session: s.EndsWithSession(), Connection: os.Getenv("SSH_CONNECTION"),
	}
}

// transient makes this process an agent, for as long as the channel lasts.
func (c *enrolCmd) transient(h home.Home, req enrol.Request) error {
	proc.IgnoreSignals(syscall.SIGHUP, syscall.SIGPIPE) // what runs is finished without the channel
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	limits.Apply(limits.Limits(req.Limits))
	log := slog.New(slog.DiscardHandler)
	exe, err := proc.Executable()
	if err != nil {
		return fmt.Errorf("locating the executable: %w", err)
	}
	in, out, err := stdio.Take()
	if err != nil {
		return err
	}
	answered := false
	err = daemon.ServeTransient(ctx, h, daemon.Config{
		Runner: newRunner(log), Version: wire.Release(), Digest: digestOf(exe), Log: log,
		Start: startWorker, Become: become.Config{Binary: exe, Dir: string(h), Log: log, NoRootCopy: req.NoInstall},
	}, req.Controller, channel{in, out}, func(s home.Serving) error {
		answered = true
		rep := replyOf(h, &s, true)
		rep.LoginLeft = home.LoginLeft(req.LoginKey, req.LoginEnds)
		rep.Transient = true
		return enrol.WriteReply(out, rep)
	})
	if err != nil && !answered {
		return enrol.WriteReply(out, enrol.Reply{Error: err.Error()})
	}
	return err
}

// channel is the two directions of an SSH channel.
type channel struct{ in, out *os.File }

func (c channel) Read(p []byte) (int, error)  { return c.in.Read(p) }
func (c channel) Write(p []byte) (int, error) { return c.out.Write(p) }
func (c channel) Close() error                { return errors.Join(c.in.Close(), c.out.Close()) }
