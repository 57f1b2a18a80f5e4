package reach

import (
	"context"
	"slices"
	"strings"
)

// RootTarget is Target for a task that becomes root with the host's become method and password.
func (h *Host) RootTarget(ctx context.Context) (*Target, error) {
	k := *h.keywords
	k.Become, k.BecomeUser = true, "root"
	return h.set.Host(h.name, &k, asRoot{h.vars}).Target(ctx)
}

// asRoot hides the variables that turn become off or name another user.
type asRoot struct{ Variables }

var becomeUsers = []string{"become", "sudo", "su", "doas", "dzdo", "ksu", "machinectl", "pbrun", "pfexec", "run0", "sesu"}

// Own implements Variables.
func (r asRoot) Own(name string) (v any, untrusted, ok bool) {
	rest, _ := strings.CutPrefix(name, "ansible_")
	if method, isUser := strings.CutSuffix(rest, "_user"); name == "ansible_become" || isUser && slices.Contains(becomeUsers, method) {
		return nil, false, false
	}
	return r.Variables.Own(name)
}
