package undo

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"volant/actions"
	"volant/controller/engine/run"
	"volant/controller/link/reach"
	"volant/controller/report/record"
	"volant/internal/py/value"
)

// unrecorded are the variables of a login that records lack, because they are or may contain secrets.
var unrecorded = []string{
	"ansible_password", "ansible_ssh_pass", "ansible_ssh_password", "ansible_become_password", "ansible_become_pass",
	"ansible_private_key", "ansible_ssh_private_key", "ansible_private_key_passphrase", "ansible_ssh_private_key_passphrase",
	"ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args", "ansible_ssh_executable",
	"ansible_host_key_checking", "ansible_ssh_host_key_checking", "volant_ssh", "volant_route", "volant_command",
}

// plays reads what records lack from the variables of the plays that made the logins.
type plays struct {
	prepared *run.Prepared

	mu   sync.Mutex // guards read and the loader of prepared
	read map[record.PlayRef]func() (run.PlayVariables, error)
}

func (p *plays) of(ref record.PlayRef) (run.PlayVariables, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.read == nil {
		p.read = map[record.PlayRef]func() (run.PlayVariables, error){}
	}
	if p.read[ref] == nil {
		p.read[ref] = sync.OnceValues(func() (run.PlayVariables, error) { return p.prepared.PlayVariables(ref.File, ref.Dir, ref.Key) })
	}
	return p.read[ref]()
}

// complete adds the variables of a login's play. The login may work without them, so a failure
// only becomes a part of later errors.
func (p *plays) complete(ctx context.Context, host string, via *login) {
	if via.Play.File == "" {
		return
	}
	names := slices.Concat(append(slices.Collect(maps.Values(reach.LoginVariables)), unrecorded)...)
	if m := via.BecomeMethod; m != "" {
		names = append(names, "ansible_"+m[strings.LastIndexByte(m, '.')+1:]+"_pass")
	}
	var found *value.Dict
	render, err := p.of(via.Play)
	if err == nil {
		found, err = render(ctx, host, names)
	}
	if err != nil {
		via.hint = fmt.Sprintf(" (the variables of its play cannot be read: %s)", strings.SplitN(err.Error(), "\n", 2)[0])
		return
	}
	var first []actions.LoginVariable // the recorded ones replace them
	for name, v := range found.All() {
		first = append(first, actions.LoginVariable{Names: []string{value.Str(name)}, Value: v, Rank: actions.BelowExtraVars})
	}
	via.variables = append(first, via.variables...)
}
