package agentcmd

import (
	"context"
	"fmt"
	"strings"

	"volant/bootstrap"
)

// agentHomes reaches each agent of a login. A run installs another agent while the directory of
// the first is full or read-only, and both keep serving their controllers.
type agentHomes interface {
	AgentHomes(ctx context.Context) ([]string, error)
	AgentIn(ctx context.Context, home string, args ...string) (bootstrap.Output, error)
}

// otherAgents returns the state of the login's agents besides the first.
func otherAgents(ctx context.Context, c agentHomes) ([]agentState, error) {
	homes, err := c.AgentHomes(ctx)
	if err != nil || len(homes) == 0 {
		return nil, err
	}
	if len(homes) > maxHomes {
		return nil, fmt.Errorf("the login has %d agents; run `volant agent uninstall`", len(homes))
	}
	var others []agentState
	for _, home := range homes[1:] {
		var other agentState
		out, err := c.AgentIn(ctx, home, "status", "--json")
		if err == nil {
			err = other.parse(out)
		}
		if err != nil {
			return others, fmt.Errorf("querying the agent in %q: %w", home, err)
		}
		others = append(others, other)
	}
	return others, nil
}

// noteOtherHomes names the login's other agents, and adds the controllers that only they serve.
func (s *agentState) noteOtherHomes(ctx context.Context, c agentHomes) error {
	if s.Home == "" {
		return nil
	}
	others, err := otherAgents(ctx, c)
	for _, other := range others {
		note := fmt.Sprintf("(another agent is %s in %q)", other.State, other.Home)
		s.Cause = strings.TrimSpace(s.Cause + " " + note)
		for _, k := range other.Controllers {
			if !s.serves(k.Key) {
				s.Controllers = append(s.Controllers, k)
			}
		}
	}
	return err
}
