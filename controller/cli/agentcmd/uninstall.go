package agentcmd

import (
	"context"
	"errors"
	"fmt"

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
		remove := func() error { return c.Uninstall(ctx, t.Enrol.AsRoot) }
		look := func() error { return w.look(ctx, c, s) }
		if err := s.removeAll(remove, look); err != nil {
			return err
		}
		s.Was = was
	}
	var err error
	if b := t.Enrol.AsRoot; !ranProgram && b != nil && (b.Password != "" || w.opt.Become) {
		err = c.RemoveRootCache(ctx, t.Enrol)
	}
	return errors.Join(err, c.RemoveRootCopy(ctx, t.Enrol), fleet.RemovePin(ctx, w.j.StateDir(), t))
}

// maxHomes bounds the directories in which one login has an agent.
const maxHomes = 5

// removeAll removes agents until look, which updates s, finds none. A login has several if a
// directory was unusable for a time.
func (s *agentState) removeAll(remove, look func() error) error {
	for range maxHomes {
		err := remove()
		*s = agentState{Host: s.Host}
		lookErr := look()
		switch {
		case s.State == "absent":
			s.State = "removed"
			if err != nil { // about files that another user keeps
				s.Error = err.Error()
			}
			return nil
		case err != nil:
			return err
		case lookErr != nil && !errors.Is(lookErr, bootstrap.ErrBlocked):
			return fmt.Errorf("the removal could not be verified: %w", lookErr)
		}
	}
	return errors.New("an agent is still installed; a run may have installed it again")
}
