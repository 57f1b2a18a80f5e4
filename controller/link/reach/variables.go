package reach

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// property is one thing about a connection that ansible-core makes variables of
// where nothing else sets them, such as ansible_host and ansible_user.
type property struct {
	name string // as in error messages; "" where they name none
	// vars all get the value. The first that is set gives it, unlike for the
	// connection itself, where more names count.
	vars []string
	kind playbook.Keyword // whose type the value is converted to; 0: as it is
}

// properties are in ansible-core's order, which the varnames lookup shows.
var properties = []property{
	{name: "connection", vars: []string{"ansible_connection"}},
	{name: "module_compression", vars: []string{"ansible_module_compression"}},
	{name: "shell", vars: []string{"ansible_shell_type"}}, // only from a delegate
	{name: "executable", vars: []string{"ansible_shell_executable"}},
	{name: "remote_addr", vars: []string{"ansible_ssh_host", "ansible_host"}},
	{name: "remote_user", vars: []string{"ansible_ssh_user", "ansible_user"}},
	{name: "password", vars: []string{"ansible_ssh_pass", "ansible_password"}},
	{name: "port", vars: []string{"ansible_ssh_port", "ansible_port"}, kind: playbook.Port},
	{name: "pipelining", vars: []string{"ansible_ssh_pipelining", "ansible_pipelining"}, kind: playbook.Become}, // a truth
	{name: "timeout", vars: []string{"ansible_ssh_timeout", "ansible_timeout"}, kind: playbook.Timeout},
	{name: "private_key_file", vars: []string{"ansible_ssh_private_key_file", "ansible_private_key_file"}},
	{name: "network_os", vars: []string{"ansible_network_os"}}, // only from a delegate
	{name: "connection_user", vars: []string{"ansible_connection_user"}},
	// These have no value of their own: a delegate's variables give them.
	{vars: []string{"ansible_ssh_executable"}},
	{vars: []string{"ansible_ssh_common_args"}},
	{vars: []string{"ansible_sftp_extra_args"}},
	{vars: []string{"ansible_scp_extra_args"}},
	{vars: []string{"ansible_ssh_extra_args"}},
	{vars: []string{"ansible_ssh_transfer_method"}},
	{name: "docker_extra_args", vars: []string{"ansible_docker_extra_args"}},
}

// becoming are the properties that are variables only if they are set.
var becoming = []property{
	{name: "become", vars: []string{"ansible_become"}},
	{name: "become_method", vars: []string{"ansible_become_method"}},
	{name: "become_user", vars: []string{"ansible_become_user"}},
	{name: "become_pass", vars: []string{"ansible_become_password", "ansible_become_pass"}},
	{name: "become_exe", vars: []string{"ansible_become_exe"}},
	{name: "become_flags", vars: []string{"ansible_become_flags"}},
}

// propertyOf finds one of properties by any of its variables, keywordOf the name
// of any property for error messages.
var propertyOf, keywordOf = func() (map[string]*property, map[string]string) {
	m, names := map[string]*property{}, map[string]string{}
	for _, list := range [][]property{properties, becoming} {
		for i := range list {
			for _, v := range list[i].vars {
				names[v] = list[i].name
				if &list[0] == &properties[0] {
					m[v] = &list[i]
				}
			}
		}
	}
	return m, names
}()

// HasVariable reports whether Variable may know a variable of this name.
func HasVariable(name string) bool { return propertyOf[name] != nil }

// Aliases returns the variables that Variable reads for a name that HasVariable accepts. The slice
// must not be changed.
func Aliases(name string) []string { return propertyOf[name].vars }

// VariableNames returns the names that HasVariable accepts. The slice must not be changed.
func VariableNames() []string { return variableNames() }

var variableNames = sync.OnceValue(func() (names []string) {
	for _, p := range properties {
		names = append(names, p.vars...)
	}
	return names
})

// Variable is the value that a connection variable such as ansible_host has for
// templates where nothing sets it; nil for none. Untrusted is about this value
// alone: a host is not reached differently because a template names its address.
func (h *Host) Variable(ctx context.Context, name string) (v any, untrusted bool) {
	before := h.untrusted
	h.untrusted = false
	defer func() { h.untrusted = before }()
	v = h.variable(ctx, name)
	return v, h.untrusted
}

func (h *Host) variable(ctx context.Context, name string) any {
	p := propertyOf[name]
	if p == nil {
		return nil
	}
	for _, n := range p.vars {
		v, _, err := h.get(ctx, n)
		switch {
		case err != nil:
			return nil
		case v == nil || v == "" && p.name == "remote_addr":
			continue
		case p.kind != 0:
			if c, err := playbook.Coerce(p.kind, v, value.Pos{}); err == nil {
				return c
			}
		}
		return v
	}
	return h.unset(ctx, p.name)
}

// Defaults are ansible_host, ansible_port and ansible_user of a delegate where
// its variables have none, nil for what is left to ssh.
func (h *Host) Defaults() iter.Seq2[string, any] {
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(n string) bool {
			_, _, ok := h.vars.Own(n)
			return ok
		})
	}
	return func(yield func(string, any) bool) {
		if !has("ansible_ssh_host", "ansible_host") && !yield("ansible_host", h.name) {
			return
		}
		if !has("ansible_ssh_port", "ansible_port") && !yield("ansible_port", h.setting("DEFAULT_REMOTE_PORT")) {
			return
		}
		if !has("ansible_ssh_user", "ansible_user") {
			yield("ansible_user", given(h.keywords.RemoteUser))
		}
	}
}

// unset is the value of a property that no variable sets.
func (h *Host) unset(ctx context.Context, property string) any {
	login := &h.set.Login
	switch property {
	case "connection":
		return cmp.Or(h.keywords.Connection, "ssh")
	case "remote_addr":
		return h.name
	case "remote_user":
		return given(h.keywords.RemoteUser)
	case "password":
		return given(login.Password)
	case "port":
		if h.keywords.Port != 0 && !h.Local(ctx) {
			return int64(h.keywords.Port)
		}
		return h.setting("DEFAULT_REMOTE_PORT")
	case "timeout":
		return int64(login.Timeout.Seconds())
	case "private_key_file":
		return given(login.PrivateKey)
	case "pipelining":
		return h.set.Config != nil && h.set.Config.Bool("ANSIBLE_PIPELINING")
	case "connection_user": // who would log in where nobody has to
		if h.Local(ctx) {
			return h.variable(ctx, "ansible_user")
		}
	case "executable":
		if h.set.Config == nil {
			return "/bin/sh"
		}
		return h.setting("DEFAULT_EXECUTABLE")
	case "module_compression":
		return h.setting("DEFAULT_MODULE_COMPRESSION")
	}
	return nil
}

// setting is a setting of the configuration, nil where it is empty.
func (h *Host) setting(name string) any {
	if h.set.Config == nil {
		return nil
	}
	if v := h.set.Config.Get(name); v != "" {
		return v
	}
	return nil
}
