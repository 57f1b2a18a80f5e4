package agentmain

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"volant/hostagent/callhome"
	"volant/hostagent/home"
	"volant/wire"
	"volant/wire/session"
)

// Exit codes of leave.
const (
	exitNotEnrolled = 3
	exitNoAnswer    = 4
)

// leaveCmd announces the departure of this host to its servers.
type leaveCmd struct {
	homeFlag
	OnPoweroff bool          `help:"Do nothing unless systemd is powering off or halting the host. For the ExecStop of a unit."`
	Timeout    time.Duration `help:"How long to wait for the server." default:"10s" placeholder:"DURATION"`
}

// Validate is called by the parser.
func (c *leaveCmd) Validate() error {
	if c.Timeout <= 0 {
		return errors.New("--timeout requires a positive duration")
	}
	return nil
}

// Run implements the command.
func (c *leaveCmd) Run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if c.OnPoweroff {
		jobs, err := exec.CommandContext(ctx, "systemctl", "list-jobs", "--no-legend", "--no-pager", "--full").Output()
		if err != nil {
			return fmt.Errorf("asking systemd whether the host is powering off: %w", err)
		}
		if !poweringOff(string(jobs)) {
			fmt.Println("This host is not powering off, so it stays enrolled.")
			return nil
		}
	}
	caller, servers, err := c.caller()
	if err != nil {
		return err
	}
	errs := make([]error, len(servers))
	var all sync.WaitGroup
	for i, s := range servers {
		all.Go(func() { // ends with ctx
			if err := caller.Leave(ctx, s); err != nil {
				errs[i] = fmt.Errorf("leaving %s: %w", s.Addresses[0], err)
				return
			}
			fmt.Printf("This host has left %s. It returns at its next boot.\n", s.Addresses[0])
		})
	}
	all.Wait()
	return withLeaveCode(errors.Join(errs...))
}

// caller returns a caller with the agent's key, and the servers of the agent.
func (c *leaveCmd) caller() (*callhome.Caller, []home.Call, error) {
	h, err := c.home()
	if err != nil {
		return nil, nil, err
	}
	servers, err := h.Calls()
	if err != nil {
		return nil, nil, err
	}
	key, err := home.ExistingKey(h, home.MachineHash()) // a clone must not announce the departure of its original
	if err != nil {
		return nil, nil, err
	}
	if key == nil || len(servers) == 0 {
		return nil, nil, withLeaveCode(fmt.Errorf("%w: %s has no outbound agent of this machine", callhome.ErrNotEnrolled, h))
	}
	id, err := session.NewIdentity(key)
	return &callhome.Caller{Home: h, Identity: id, Hello: callhome.Hello(wire.Release()), Log: slog.New(slog.DiscardHandler)}, servers, err
}

func withLeaveCode(err error) error {
	switch {
	case errors.Is(err, callhome.ErrNoAnswer):
		return exitError{err, exitNoAnswer}
	case errors.Is(err, callhome.ErrNotEnrolled):
		return exitError{err, exitNotEnrolled}
	}
	return err
}

// poweringOff reports whether the output of systemctl list-jobs shows that the host is shutting
// down and will not start again by itself.
func poweringOff(jobs string) bool {
	starting := map[string]bool{}
	for line := range strings.Lines(jobs) {
		if fields := strings.Fields(line); len(fields) >= 3 && fields[2] == "start" { // ID, unit, type and state
			starting[fields[1]] = true
		}
	}
	restarts := starting["reboot.target"] || starting["kexec.target"] || starting["soft-reboot.target"]
	return !restarts && (starting["poweroff.target"] || starting["halt.target"])
}
