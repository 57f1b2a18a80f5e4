package reach

import (
	"cmp"
	"context"

	"volant/controller/project/compat"
)

// KeepsFiles reports whether keep_remote_files is set. Only ansible-core's executor writes the
// module files that the setting keeps.
func (s *Settings) KeepsFiles() bool {
	return s.Config != nil && s.Config.Bool("DEFAULT_KEEP_REMOTE_FILES")
}

// NeedsAgent returns why ansible-core's executor cannot replace the agent on a host that is not
// Agentless, or "" if it can.
func (h *Host) NeedsAgent(ctx context.Context, connection string) string {
	mode, _ := h.Text(ctx, "volant_agent") // Target reports errors
	way, _ := h.Text(ctx, "volant_route", "volant_reach")
	switch short := builtin(connection); {
	case h.set.CoreVersion == "" || compat.Predates(h.set.CoreVersion):
		return "it requires ansible-core 2.19 or newer"
	case mode != "" && mode != "none":
		return "the variable volant_agent selects the agent"
	case short == "local", h.set.installed(short).exists:
		return ""
	case short != "ssh":
		return "the connection '" + connection + "' requires the agent"
	case cmp.Or(way, h.set.Config.String("VOLANT_ROUTE"), "direct") != "direct":
		return "hosts behind a relay require the agent"
	case h.set.Login.PrivateKeyText != "":
		return "the private key is not available to ssh"
	}
	return ""
}
