package compile

import (
	"fmt"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// Use is a plugin that a run needs though no task names it: a setting, or a
// variable of a host, does.
type Use struct {
	Kind, Name string
	From       string // "ansible_connection of web1"
	Pos        value.Pos
	Refused    string // why it cannot run, if it is a setting and no plugin
}

// Needs are the plugin choices that the tasks of a play leave to settings and variables.
type Needs struct {
	Connection bool // some task names no connection
	Become     bool // some task becomes another user
	Method     bool // some such task does not say how
}

// Reacher is a Support that knows what plays use beyond what they name.
type Reacher interface {
	Uses(p *playbook.Play, n Needs) []Use
}

// need notes the choices that a step leaves open, and reports whether it becomes another user.
func (n *Needs) need(kw playbook.Keywords) (become bool) {
	set := func(k playbook.Keyword) bool {
		v, ok := kw.Get(k)
		return ok && v != nil
	}
	n.Connection = n.Connection || !set(playbook.Connection)
	if v, ok := kw.Get(playbook.Become); ok && v != nil && v != false {
		n.Become = true
		n.Method = n.Method || !set(playbook.BecomeMethod)
		return true
	}
	return false
}

// variables are those that name plugins, with the kind.
var variables = []struct{ kind, name string }{
	{"connection", "ansible_connection"}, {"become", "ansible_become_method"}, {"shell", "ansible_shell_type"},
}

// reached checks the variables of a play or task that name plugins.
func (f *preflight) reached(t *playbook.Task, vars *value.Dict, become bool) {
	for _, v := range variables {
		if v.kind == "become" && !become {
			continue
		}
		named, ok := vars.Get(v.name)
		if name, isText := value.Text(named); ok && isText && !playbook.MaybeTemplate(named) {
			pos := vars.KeyPos(v.name)
			if t != nil && pos.IsZero() {
				pos = t.Pos
			}
			f.plugin(t, v.kind, name, nil, pos)
		}
	}
}

// elsewhere checks the plugins that a play uses without naming them.
func (f *preflight) elsewhere(p *playbook.Play) {
	f.reached(nil, p.Vars, f.needs.Become)
	r, ok := f.support.(Reacher)
	if !ok {
		return
	}
	for _, u := range r.Uses(p, f.needs) {
		switch {
		case u.Refused != "":
			f.from(u.From, func() { f.report(nil, u.Kind, u.Name, u.Refused, false, u.Pos) })
		case u.Kind == "strategy":
			f.strategy(u.Name, u.From, u.Pos)
		default:
			f.from(u.From, func() { f.plugin(nil, u.Kind, u.Name, nil, u.Pos) })
		}
	}
}

// Strategy is the built-in strategy that a name of Mitogen's stands for; any
// other name stays as it is.
func Strategy(name string) string {
	switch name[strings.LastIndexByte(name, '.')+1:] {
	case "mitogen", "mitogen_linear":
		return "linear"
	case "mitogen_free":
		return "free"
	case "mitogen_host_pinned":
		return "host_pinned"
	}
	return name
}

// strategy checks a strategy, and reports which built-in one replaces it, if any.
func (f *preflight) strategy(name, from string, pos value.Pos) {
	if f.seen["strategy "+name] {
		return
	}
	if own := Strategy(name); own != name {
		f.report(nil, "strategy", name, "", true, pos)
		f.out[len(f.out)-1].Note = fmt.Sprintf("The strategy '%s' runs as '%s', using Volant's agent.", name, own)
		return
	}
	if d, ok := f.support.(Deriver); ok {
		if base := d.StrategyBase(name); base != "" {
			f.report(nil, "strategy", name, "", true, pos)
			f.out[len(f.out)-1].Note = fmt.Sprintf("The strategy '%s' runs as '%s', from which it derives without a change.", name, base)
			return
		}
	}
	f.from(from, func() { f.plugin(nil, "strategy", name, nil, pos) })
}

// Deriver is a Support that knows which built-in strategy one in Python is equal to.
type Deriver interface {
	// StrategyBase is the name of the built-in strategy, "" for none.
	StrategyBase(name string) string
}

// from notes what names the plugin that judge refuses.
func (f *preflight) from(from string, judge func()) {
	n := len(f.out)
	judge()
	if len(f.out) > n {
		f.out[n].From = from
	}
}
