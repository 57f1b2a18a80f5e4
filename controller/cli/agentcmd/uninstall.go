package agentcmd

import (
	"context"
	"errors"
	"fmt"

	"volant/bootstrap"
	"volant/controller/link/fleet"
	"volant/internal/plural"
)

func (w *agentWork) uninstall(ctx context.Context, c *bootstrap.Client, t fleet.Target, s *agentState) error {
	if err := c.CheckUnarmed(ctx); err != nil {
		return err
	}

	ranProgram := s.State == "running" || s.State == "stopped"
	if s.State != "absent" {
		if err := w.confirmStoppingJobs(ctx, c, s); err != nil {
			return err
		}
		was := s.Version
		remove := func() error { return c.Uninstall(ctx, t.Enrol.AsRoot) }
		look := func() error { return w.look(ctx, c, s) }
		if err := s.removeAll(remove, look); err != nil {
			return err
		}
		s.Was = was
		if !ranProgram {
			s.Cause = "(files of become users may remain)"
		}
	}
	var err error
	if b := t.Enrol.AsRoot; !ranProgram && b != nil && (b.Password != "" || w.opt.Become) {
		err = c.RemoveRootCache(ctx, t.Enrol)
	}
	return errors.Join(err, c.RemoveRootCopy(ctx, t.Enrol), fleet.RemovePin(ctx, w.j.StateDir(), t))
}

// confirmStoppingJobs warns of async tasks, which may have outlived their run, and asks on a
// terminal. It returns an error if the user keeps them.
func (w *agentWork) confirmStoppingJobs(ctx context.Context, c *bootstrap.Client, s *agentState) error {
	if s.Home == "" {
		return nil
	}
	count, err := c.CountJobs(ctx, s.Home)
	if err != nil || count == 0 {
		return err
	}

	w.terminal.Lock()
	defer w.terminal.Unlock()
	tasks := plural.Count(count, "async task")
	w.j.Warn(fmt.Sprintf("%s is still running %s, which an uninstall stops.", s.Host, tasks))
	if w.opt.JSON {
		return nil
	}
	if yes, err := sure(ctx, w.j, "Remove the agent of "+s.Host+"?"); yes || err != nil {
		return err
	}
	return errors.New("the agent was not removed, because it is running " + tasks)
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
