package reach

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"

	"volant/controller/link/fleet"
)

// relay is the target of an outbound agent, which connects to the server. The server's inventory has
// the variables.
func (h *Host) relay(ctx context.Context) (*Target, error) {
	var bad firstError
	text := func(name string) string {
		s, err := h.Text(ctx, name)
		bad.keep(err)
		return s
	}
	socket, key := text("volant_relay"), text("volant_agent_key")
	t := &Target{Fleet: fleet.Target{Name: h.name}}
	o := &t.Fleet.SSH // names the link
	o.Host, o.User = cmp.Or(text("ansible_host"), h.name), cmp.Or(text("ansible_user"), "root")
	if bad.err != nil {
		return nil, bad.err
	}
	agent, err := base64.StdEncoding.DecodeString(key)
	if err != nil || len(agent) != ed25519.PublicKeySize || socket == "" {
		return nil, fmt.Errorf("the connection 'volant.relay' needs volant_relay and volant_agent_key; use the server's inventory of enrolled hosts, which sets both")
	}
	t.Fleet.Relay = &fleet.Relay{Socket: socket, Agent: agent}
	if t.Fleet.Enrol.Limits, err = h.limits(ctx); err != nil {
		return nil, err
	}
	timeout, err := h.timeout(ctx, "ssh")
	if err != nil {
		return nil, err
	}
	t.Become, err = h.become(ctx, o.User, timeout+becomeExtraTimeout)
	return t, err
}
