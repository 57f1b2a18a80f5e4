package run

import (
	"context"
	"strings"

	"volant/controller/link/reach"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// RequiredPlugins says which plugins plays need by settings and by variables of their hosts.
type RequiredPlugins struct {
	*compile.Have
	p     *Project
	ctx   context.Context      //nolint:containedctx // lives as long as the preflight
	inv   *inventory.Inventory // nil for none
	store *vars.Store
	login *reach.Login
	hosts map[string]*named // by directory of the play and name
}

// named are the names in a host's variables, "" where there is none.
type named struct{ connection, method, shell, become string }

var _ compile.Reacher = (*RequiredPlugins)(nil)

// RequiredPlugins looks at the hosts of an inventory, which may be nil.
func (p *Project) RequiredPlugins(ctx context.Context, names *compile.Catalog, inv *inventory.Inventory, store *vars.Store, login *reach.Login) *RequiredPlugins {
	return &RequiredPlugins{Have: p.Have(names), p: p, ctx: ctx, inv: inv, store: store, login: login, hosts: map[string]*named{}}
}

// Uses implements compile.Reacher.
func (u *RequiredPlugins) Uses(p *playbook.Play, n compile.Needs) []compile.Use {
	out := u.settings(p)
	seen := map[string]bool{}
	add := func(kind, name, from string) {
		if name != "" && !seen[kind+" "+name] {
			seen[kind+" "+name] = true
			out = append(out, compile.Use{Kind: kind, Name: name, From: from})
		}
	}
	var hosts []*inventory.Host
	if p.Values != nil && u.inv != nil {
		hosts = u.inv.Peek(p.Values.Hosts...)
	}
	for _, h := range hosts {
		v := u.host(h.Name, p.Dir)
		add("connection", v.connection, "ansible_connection of "+h.Name)
		if v.connection != "" && !reach.Ours(v.connection) {
			continue // ansible-core runs the tasks there, with its own plugins of all kinds
		}
		add("shell", v.shell, "ansible_shell_type of "+h.Name)
		become := n.Become || u.login.Become || v.become != ""
		if become {
			add("become", v.method, "ansible_become_method of "+h.Name)
		}
		if v.connection == "" && n.Connection {
			add("connection", u.login.Connection, u.origin("DEFAULT_TRANSPORT", "--connection"))
		}
		if v.method == "" && (n.Method || become && !n.Become) {
			add("become", u.login.BecomeMethod, u.origin("DEFAULT_BECOME_METHOD", "--become-method"))
		}
	}
	return out
}

// settings are the plugins that the configuration names for every play, and its refused settings.
func (u *RequiredPlugins) settings(p *playbook.Play) []compile.Use {
	var out []compile.Use
	for _, r := range u.p.Config.Refusals() {
		from := strings.TrimPrefix(u.p.Config.Lookup(r.Setting).Origin, "env: ")
		out = append(out, compile.Use{Kind: "setting", Name: r.Setting, From: from, Refused: r.Why})
	}
	if p.Values == nil || p.Values.Strategy == "" {
		if s := u.p.Config.String("DEFAULT_STRATEGY"); s != "" {
			out = append(out, compile.Use{Kind: "strategy", Name: s, From: u.origin("DEFAULT_STRATEGY", "")})
		}
	}
	if s := u.p.Config.String("CACHE_PLUGIN"); s != "" {
		if _, known := u.Plugin("cache", s, nil); known { // else it was warned of
			out = append(out, compile.Use{Kind: "cache", Name: s, From: u.origin("CACHE_PLUGIN", "")})
		}
	}
	return out
}

// origin returns where a setting, or the option that overrides it, comes from.
func (u *RequiredPlugins) origin(setting, option string) string {
	if !u.p.Config.IsSet(setting) {
		return option
	}
	return "setting " + setting + ", " + strings.TrimPrefix(u.p.Config.Lookup(setting).Origin, "env: ")
}

// host reads the plugin names in a host's variables. One that does not render fails later, when it is
// used.
func (u *RequiredPlugins) host(name, dir string) *named {
	key := dir + "\x00" + name
	if v := u.hosts[key]; v != nil {
		return v
	}
	v := &named{}
	u.hosts[key] = v
	c, err := u.store.Host(name, dir)
	if err != nil {
		return v
	}
	for variable, to := range map[string]*string{
		"ansible_connection": &v.connection, "ansible_become_method": &v.method, "ansible_shell_type": &v.shell,
		"ansible_become": &v.become,
	} {
		found, _, ok := c.Lookup(variable)
		if !ok || found == nil {
			continue
		}
		if playbook.MaybeTemplate(found) {
			if found, _, err = u.p.Engine.Scope(u.ctx, c, template.ScopeOptions{Basedir: dir, Sink: usererr.Discard}).Render(found); err != nil {
				continue
			}
		}
		if text, isText := value.Text(found); isText {
			*to = text
		} else if variable == "ansible_become" && value.Truth(found) {
			*to = "true"
		}
	}
	if on, ok := playbook.ToBool(v.become); ok && !on {
		v.become = ""
	}
	return v
}
