package agentcmd

import (
	"context"
	"errors"
	"slices"
	"strings"

	"volant/bootstrap"
	"volant/controller/fleet"
)

func (w *agentWork) keys(ctx context.Context, c *bootstrap.Client, t fleet.Target, s *agentState) error {
	if s.State == "absent" {
		return nil
	}
	if w.opt.Revoke != "" {
		if err := w.tell(ctx, c, "keys", "--revoke", w.opt.Revoke); err != nil {
			return err
		}
		if err := w.look(ctx, c, s); err != nil {
			return err
		}
	}
	if w.next != nil {
		e := w.enrolment(t, w.next)
		e.Keep = true
		if _, err := c.EnsureAgent(ctx, w.j.Agents, e); err != nil {
			return err
		}
		for _, k := range s.Controllers {
			if !slices.Contains(w.retired, k.Key) {
				continue
			}
			if err := w.tell(ctx, c, "keys", "--revoke", k.Key); err != nil {
				return err
			}
		}
	}
	if w.next == nil {
		return nil
	}
	return w.look(ctx, c, s)
}

// tell runs a command of the agent program that prints no output.
func (w *agentWork) tell(ctx context.Context, c *bootstrap.Client, args ...string) error {
	out, err := c.Agent(ctx, args...)
	if err == nil && out.Code != 0 {
		err = errors.New(strings.TrimSpace(string(out.Stderr)))
	}
	return err
}
