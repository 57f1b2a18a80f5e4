package reach

import (
	"context"
	"maps"
	"slices"
)

// LoginVariables choose where and as whom the controller logs in, by the field of a recorded login.
var LoginVariables = map[string][]string{
	"connection":       {"ansible_connection"},
	"address":          {"ansible_host", "ansible_ssh_host", "ansible_paramiko_host"},
	"port":             {"ansible_port", "ansible_ssh_port", "ansible_paramiko_port"},
	"user":             {"ansible_user", "ansible_ssh_user", "ansible_paramiko_user"},
	"private_key_file": {"ansible_private_key_file", "ansible_ssh_private_key_file", "ansible_paramiko_private_key_file"},
}

// becomeCommand are the variables that choose the program of a become method.
var becomeCommand = []string{
	"ansible_become_exe", "ansible_become_flags", "ansible_sudo_exe", "ansible_sudo_flags", "ansible_su_exe", "ansible_su_flags", "ansible_doas_exe", "ansible_doas_flags",
}

// Chosen reports whether data from a managed host is in the variables that choose the login, and in
// those that choose the become command. It does not affect Untrusted.
func (h *Host) Chosen(ctx context.Context) (login, command bool) {
	before := h.untrusted
	defer func() { h.untrusted = before }()
	chosen := func(names []string) bool {
		h.untrusted = false
		for _, name := range names {
			_, _, _ = h.get(ctx, name) // Target reports errors in the variables that count
		}
		return h.untrusted
	}
	return chosen(slices.Concat(slices.Collect(maps.Values(LoginVariables))...)), h.keywords.BecomeChosen || chosen(becomeCommand)
}
