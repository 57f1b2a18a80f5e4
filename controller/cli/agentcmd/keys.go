package agentcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/bootstrap"
	"volant/controller/link/fleet"
)

func (w *agentWork) keys(ctx context.Context, c *bootstrap.Client, t fleet.Target, s *agentState) error {
	if s.State == "absent" {
		return nil
	}
	var err error
	if w.opt.Revoke != "" {
		var found bool
		found, err = s.revoke(ctx, c, w.opt.Revoke)
		if err == nil && !found {
			err = fmt.Errorf("controller %q is not authorized", w.opt.Revoke)
		}
		err = errors.Join(err, w.look(ctx, c, s))
	}
	if err == nil && w.next != nil {
		err = w.replaceKey(ctx, c, t, s)
	}
	return errors.Join(err, s.noteOtherHomes(ctx, c))
}

// replaceKey enrolls the next key and revokes the retired ones.
func (w *agentWork) replaceKey(ctx context.Context, c *bootstrap.Client, t fleet.Target, s *agentState) error {
	e := w.enrolment(t, w.next)
	e.Keep = true
	if _, err := c.EnsureAgent(ctx, w.j.Agents, e); err != nil {
		return err
	}
	if err := w.look(ctx, c, s); err != nil {
		return err
	}
	_, err := s.revoke(ctx, c, w.retired...)
	return errors.Join(err, w.look(ctx, c, s))
}

// revoke removes controllers from this agent and the login's others, even if one of them fails.
// It reports whether any served one of the controllers.
func (s *agentState) revoke(ctx context.Context, c agentHomes, keys ...string) (found bool, _ error) {
	others, err := otherAgents(ctx, c)
	errs := []error{err}
	for _, agent := range append(others, *s) {
		for _, key := range keys {
			if !agent.serves(key) {
				continue
			}
			found = true
			out, err := c.AgentIn(ctx, agent.Home, "keys", "--revoke", key)
			if err == nil && out.Code != 0 {
				err = fmt.Errorf("revoking %s: %s", key, strings.TrimSpace(string(out.Stderr)))
			}
			errs = append(errs, err)
		}
	}
	return found, errors.Join(errs...)
}

// serves reports whether a controller matches key, which is a fingerprint, a name, or all.
func (s *agentState) serves(key string) bool {
	return slices.ContainsFunc(s.Controllers, func(k controller) bool {
		return key == "all" || key == k.Key || key == k.Name
	})
}
