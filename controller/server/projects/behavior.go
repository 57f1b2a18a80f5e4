package projects

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"volant/controller/compat"
)

// CoreBehavior returns the ansible-core version that runs of the project behave like, such as
// "2.22". It is "" for the default, and for a wrong setting, which the run reports.
func (m *Manager) CoreBehavior(p *Project) (string, error) {
	s := m.state(p.Name)
	c := s.config(p)
	if c == nil {
		return "", nil
	}
	version := c.String(coreBehavior)
	if !c.IsSet(coreBehavior) {
		version = cmp.Or(m.getenv(coreBehavior), version)
	}
	if version == compat.Auto { // only a process with the user and the environment of a run finds the same ansible-core
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		cmd := s.command(ctx, m.Program, "version")
		var out output
		cmd.Dir, cmd.Env, cmd.Stdout = p.Path, append(s.environ(), s.ansibleEnviron(p, "")...), &out
		if err := cmd.Run(); err != nil {
			return "", fmt.Errorf("finding the version of ansible-core: %w", err)
		}
		_, version, _ = strings.Cut(string(out), "follows ansible-core ")
		version, _, _ = strings.Cut(version, ")")
	}
	if b := compat.Of(version).String(); b != (compat.Behavior{}).String() {
		return b, nil
	}
	return "", nil
}
