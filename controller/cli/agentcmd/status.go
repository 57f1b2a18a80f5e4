package agentcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/controller/inspect/doctor"
	"volant/internal/agenthome"
	"volant/wire"
	"volant/wire/session"
)

// agentState is the known state of a host's agent.
type agentState struct {
	Host        string       `json:"host"`
	State       string       `json:"state"` // running, stopped, absent, agentless, removed, disarmed, unreachable, failed
	Error       string       `json:"error,omitempty"`
	Cause       string       `json:"cause,omitempty"` // why runs cannot use a resident agent
	Version     string       `json:"version,omitempty"`
	Was         string       `json:"was,omitempty"`   // release before an upgrade
	Older       bool         `json:"older,omitempty"` // than the agent of this volant
	PID         int          `json:"pid,omitempty"`
	Listen      string       `json:"listen,omitempty"`
	Port        int          `json:"port,omitempty"`
	Unit        string       `json:"unit,omitempty"`
	Home        string       `json:"home,omitempty"`
	Key         string       `json:"key,omitempty"`
	Since       *time.Time   `json:"since,omitempty"`
	Controllers []controller `json:"controllers,omitempty"`

	Undo *agenthome.UndoStore `json:"undo,omitempty"` // the sum of the host's stores, after drop-undo
}

// controller is a key that an agent serves.
type controller struct {
	Key     string    `json:"key"` // fingerprint
	Name    string    `json:"name"`
	Expires time.Time `json:"expires"`
}

// withAgentless adds the hosts that are configured to have no agent, unless one was found there.
func withAgentless(states, agentless []agentState) []agentState {
	for _, a := range agentless {
		switch i := slices.IndexFunc(states, func(s agentState) bool { return s.Host == a.Host }); {
		case i < 0:
			states = append(states, a)
		case states[i].State == "unreachable":
			a.Cause += "; not checked for an agent: " + states[i].Error
			states[i] = a
		case states[i].State == "absent" || states[i].State == "agentless":
			states[i] = a
		case states[i].Error == "":
			states[i].Cause = "(not used: agent is set to none)"
		}
	}
	return states
}

// noteFallback adds why runs use no resident agent. One that is running is still reported, because
// it keeps serving its controllers.
func (s *agentState) noteFallback(cause string, agentless bool) {
	s.Cause = cause
	switch {
	case agentless && s.State == "running":
		s.Cause = "(not used) " + cause
	case agentless:
		s.State = "agentless"
	}
}

// look fills in the status that the agent reports.
func (w *agentWork) look(ctx context.Context, c *bootstrap.Client, s *agentState) error {
	out, err := c.Agent(ctx, "status", "--json")
	if errors.Is(err, bootstrap.ErrNoAgent) {
		s.State = "absent"
		if home := bootstrap.InaccessibleHome(out); home != "" {
			s.Cause = fmt.Sprintf("(files may remain in %q, which the login cannot access)", home)
		}
		return nil
	}
	if err != nil {
		return err
	}
	return s.parse(out)
}

// parse replaces the state with the output of volant-agent status --json.
func (s *agentState) parse(out bootstrap.Output) error {
	if crashed := out.Code != 0 && len(out.Stdout)+len(out.Stderr) == 0; crashed {
		return fmt.Errorf("%w, and may be damaged; run `volant agent upgrade` to replace it", bootstrap.ErrBlocked)
	}
	var said struct {
		Home    string
		Serving *struct {
			PID           int
			Version, Unit string
			Listen        string
			Port          int
			Agent         []byte
			Since         time.Time
		}
		Controllers []struct {
			Key     []byte
			Name    string
			Expires time.Time
		}
	}
	if err := json.Unmarshal(out.Stdout, &said); err != nil {
		return fmt.Errorf("parsing the agent's status: %w", err)
	}
	*s = agentState{Host: s.Host, State: "stopped", Home: said.Home}
	if a := said.Serving; a != nil {
		s.State, s.PID, s.Version, s.Unit, s.Listen, s.Port, s.Since = "running", a.PID, a.Version, a.Unit, a.Listen, a.Port, &a.Since
		s.Key, s.Older = session.Fingerprint(a.Agent), wire.OlderRelease(a.Version, wire.Release())
	}
	for _, k := range said.Controllers {
		s.Controllers = append(s.Controllers, controller{Key: session.Fingerprint(k.Key), Name: k.Name, Expires: k.Expires})
	}
	return nil
}

// noteResponse adds a note if a running agent does not answer a handshake through SSH.
func (s *agentState) noteResponse(ctx context.Context, c *bootstrap.Client) (hangs bool) {
	if s.State != "running" {
		return false
	}
	hangs, err := doctor.AgentHangs(ctx, c, s.Home)
	if err != nil {
		s.Cause = strings.TrimSpace("(not reachable through SSH) " + s.Cause)
	} else if hangs {
		s.Cause = strings.TrimSpace("(not responding) " + s.Cause)
	}
	return hangs
}
