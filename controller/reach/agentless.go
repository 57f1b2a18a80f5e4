package reach

import (
	"context"
	"fmt"
	"strings"

	"volant/internal/py/value"
)

// NotBuiltIn is the error of Target for a host that is Agentless.
type NotBuiltIn struct{ Connection string }

// Error says what is missing.
func (e *NotBuiltIn) Error() string {
	if Ours(e.Connection) {
		return "this host gets no agent, because of its volant_agent or ansible_shell_type; ansible-core is needed to run tasks on it"
	}
	return fmt.Sprintf("the connection plugin '%s' was not found", e.Connection)
}

// Agentless reports whether ansible-core's executor runs the host's tasks. It does so if the
// connection plugin or the shell is not ours, or if volant_agent is "none".
func (h *Host) Agentless(ctx context.Context, connection string) bool {
	if !Ours(connection) {
		return true
	}
	if builtin(connection) == "local" {
		return false
	}
	shell, _ := h.Text(ctx, "ansible_shell_type")
	switch shell[strings.LastIndexByte(shell, '.')+1:] {
	case "", "sh", "csh", "fish":
		mode, _ := h.Text(ctx, "volant_agent") // Target reports an error
		return mode == "none"
	}
	return true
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
	k, login := h.keywords, &h.set.Login
	d := h.becomeKeywords()
	d.Update(value.DictOf("become", k.Become, "become_method", given(k.BecomeMethod), "remote_user", given(k.RemoteUser), "port", nil,
		"password", given(login.Password), "private_key_file", given(login.PrivateKey), "timeout", int64(login.Timeout.Seconds()),
		"ssh_common_args", given(login.SSHCommonArgs), "ssh_extra_args", given(login.SSHExtraArgs)))
	if k.Port != 0 {
		d.Set("port", int64(k.Port))
	}
	return d, nil
}
