package reach

import (
	"context"
	"fmt"
	"strings"

	"volant/controller/link/fleet"
	"volant/controller/project/lang/playbook"
	"volant/internal/platform"
	"volant/internal/py/value"
)

// NotBuiltIn is the error of Target for a host that is Agentless.
type NotBuiltIn struct{ Connection string }

// Error says what is missing.
func (e *NotBuiltIn) Error() string {
	if Ours(e.Connection) {
		return "this host runs without an agent because of agent, volant_agent or ansible_shell_type; ansible-core is needed to run tasks on it (run `volant setup` to install it)"
	}
	return fmt.Sprintf("the connection plugin '%s' was not found", e.Connection)
}

// Agentless reports whether ansible-core's executor runs the host's tasks. It does so if the
// connection plugin, one of its options or the shell is not ours, or if the agent is set to "none".
func (h *Host) Agentless(ctx context.Context, connection string) bool {
	if !Ours(connection) || h.needsPlugin(ctx, connection) {
		return true
	}
	if builtin(connection) == "local" {
		return platform.Portable // such a build has no agent of its own
	}
	shell, _ := h.Text(ctx, "ansible_shell_type")
	switch shell[strings.LastIndexByte(shell, '.')+1:] {
	case "", "sh", "csh", "fish":
		mode, _ := h.Text(ctx, "volant_agent")                                   // Target reports an error
		if mode == "" && h.set.Config != nil && builtin(connection) != "relay" { // there the agent is the connection
			mode = h.set.Config.String("VOLANT_AGENT")
		}
		return mode == "none" && !h.set.IgnoreNone
	}
	return true
}

// ExecutorConnection is the name by which ansible-core knows a connection plugin.
func ExecutorConnection(connection string) string {
	if short := builtin(connection); short == "volant" || short == "smart" {
		return "ssh"
	}
	return connection
}

// fallback fills in what may replace an agent that cannot run on the host.
func (h *Host) fallback(ctx context.Context, short string, t *Target) error {
	v, err := h.Value(ctx, "volant_agent_fallback")
	if err != nil {
		return err
	}
	allowed := h.set.Config == nil || h.set.Config.Bool("VOLANT_AGENT_FALLBACK")
	if v != nil {
		var ok bool
		if allowed, ok = playbook.ToBool(v); !ok {
			return invalid(v, "volant_agent_fallback")
		}
	}
	switch {
	case !allowed:
		t.NoFallback = "agent_fallback is off; with `volant_agent: none`, ansible-core runs the tasks of this host."
	case short == "command":
		t.Fleet.Fallback, t.NoFallback = fleet.ToTransient, "The connection volant.command requires the agent."
	case h.set.CoreVersion == "":
		t.Fleet.Fallback, t.NoFallback = fleet.ToTransient, "A host without an agent requires ansible-core, which was not found. Run `volant setup` to install it."
	default:
		t.Fleet.Fallback = fleet.ToAgentless
	}
	return nil
}

// PluginKeywords are what the task and the command line give to a connection plugin in Python
// and its become plugin, by ansible-core's names. What was not given is nil. It fails if a
// managed host chose a file or command of the login.
func (h *Host) PluginKeywords(ctx context.Context) (*value.Dict, error) {
	for name := range onController {
		if _, _, err := h.get(ctx, name); err != nil && h.untrusted {
			return nil, err
		}
	}
	if platform.Portable && h.Local(ctx) {
		if err := h.checkLocalShell(ctx); err != nil {
			return nil, err
		}
	}
	k, login := h.keywords, &h.set.Login
	d := h.becomeKeywords()
	d.Update(value.DictOf("become", k.Become, "become_method", given(k.BecomeMethod), "remote_user", given(k.RemoteUser), "port", nil,
		"password", given(login.Password), "private_key_file", given(login.PrivateKey), "timeout", int64(login.Timeout.Seconds()),
		"ssh_common_args", given(login.SSHCommonArgs), "ssh_extra_args", given(login.SSHExtraArgs)))
	if login.PrivateKeyText != "" && login.KeyAgent != nil {
		a, err := login.KeyAgent()
		if err != nil {
			return nil, err
		}
		d.Update(value.DictOf("private_key_file", a.PublicKey, "auth_sock", a.Socket))
	}
	if k.Port != 0 {
		d.Set("port", int64(k.Port))
	}
	return d, nil
}
