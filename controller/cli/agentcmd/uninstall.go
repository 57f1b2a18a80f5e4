package agentcmd

import (
	"context"
	"errors"

	"volant/bootstrap"
	"volant/controller/fleet"
)

func (w *agentWork) uninstall(ctx context.Context, c *bootstrap.Client, t fleet.Target, s *agentState) error {
	if err := c.CheckUnarmed(ctx); err != nil {
		return err
	}

	ranProgram := s.State == "running" || s.State == "stopped"
	if s.State != "absent" {
		was := s.Version
		err := c.Uninstall(ctx, t.Enrol.AsRoot)
		if err == nil && errors.Is(w.look(ctx, c, s), bootstrap.ErrBlocked) { // an earlier home
			err = c.Uninstall(ctx, nil)
		}
		if err != nil { // it may be gone all the same, but for what another user keeps
			if lerr := w.look(ctx, c, s); lerr != nil || s.State != "absent" {
				return err
			}
			s.Error = err.Error()
		}
		*s = agentState{Host: s.Host, State: "removed", Was: was, Error: s.Error}
	}
	var err error
	if b := t.Enrol.AsRoot; !ranProgram && b != nil && (b.Password != "" || w.opt.Become) {
		err = c.RemoveRootCache(ctx, t.Enrol)
	}
	return errors.Join(err, c.RemoveRootCopy(ctx, t.Enrol), fleet.RemovePin(ctx, w.j.StateDir(), t))
}
