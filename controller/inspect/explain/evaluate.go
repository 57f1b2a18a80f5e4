package explain

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"volant/controller/link/reach"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// site is a point of a playbook on one host.
type site struct {
	*explainer
	vars     *vars.Context
	search   []string
	role     *playbook.Role    // may be nil
	keywords playbook.Keywords // of the task or play
	local    []*setter         // that hold only here, and not in hostvars
}

// read is a variable that a template read. host is empty unless it did so through hostvars.
type read struct{ host, name string }

// anyName is the name that is read by listing all variables.
const anyName = "*"

// evaluation is the outcome of rendering something, and what that depended on.
type evaluation struct {
	value  any
	err    error
	reads  []read
	seen   map[read]bool
	causes []Cause // why only a run can know the value
	secret bool    // it depends on vault content
	locked bool    // err is about content that could not be decrypted, and quotes none
}

func (ev *evaluation) read(r read) {
	if !ev.seen[r] {
		ev.seen[r] = true
		ev.reads = append(ev.reads, r)
	}
}

func (ev *evaluation) add(c Cause) {
	if !slices.ContainsFunc(ev.causes, func(o Cause) bool {
		return o.Location == c.Location && o.Reason == c.Reason && o.Variable == c.Variable
	}) {
		ev.causes = append(ev.causes, c)
	}
}

// known reports whether the value is certain and may be shown.
func (ev *evaluation) known() bool { return ev.err == nil && len(ev.causes) == 0 && !ev.secret }

// render evaluates a value as written.
func (s *site) render(ctx context.Context, raw any) *evaluation {
	return s.evaluate(ctx, func(scope *template.Scope) (any, error) {
		v, _, err := scope.Render(raw)
		return v, err
	})
}

// evaluate calls f with a new scope, so that no cached value hides a dependency.
func (s *site) evaluate(ctx context.Context, f func(*template.Scope) (any, error)) *evaluation {
	ev := &evaluation{seen: map[read]bool{}}
	opt := s.store.ScopeOptions(s.vars, s.search)
	opt.Sink, opt.Hosts = usererr.Discard, watchedHosts{opt.Hosts, ev}
	if s.role != nil {
		opt.RolePath = s.role.Path
	}
	opt.Reads = func(_, name string) {
		if name == template.Unrepeatable {
			ev.add(Cause{Reason: "it depends on the time or a random value"})
		}
	}
	own := &watchedVars{Context: s.vars.Clone(), ev: ev}
	own.scope = s.project.Engine.Scope(ctx, own, opt)
	own.Fallback = s.connectionVariables(ctx, own)
	_ = s.secrets.lockedValue() // what failed earlier does not concern this value
	used := s.secrets.used()
	s.current = ev
	ev.value, ev.err = f(own.scope)
	s.current = nil
	ev.secret = s.secrets.used() != used
	if err := cmp.Or(s.secrets.lockedValue(), s.secrets.lockedFile()); err != nil {
		ev.err, ev.locked = err, true
	} else if at := decryptionFailure(ev.err); at != "" {
		ev.err, ev.locked = errors.New("cannot read the encrypted file "+at), true
	}
	for _, r := range ev.reads {
		defs := s.definitions(r, nil)
		ev.secret = ev.secret || slices.ContainsFunc(contributing(defs), func(d *definition) bool { return d.secret })
		for _, c := range s.causes(r, defs) {
			ev.add(c)
		}
	}
	return ev
}

// connectionVariables gives ansible_host and its like their values where no variable sets them.
func (s *site) connectionVariables(ctx context.Context, own *watchedVars) func(string) (any, bool, bool) {
	busy := false
	return func(name string) (v any, marked, ok bool) {
		if busy || !reach.HasVariable(name) {
			return nil, false, false
		}
		busy = true
		defer func() { busy = false }()
		k := s.reach.Login.Keywords()
		for keyword, to := range map[playbook.Keyword]*string{playbook.Connection: &k.Connection, playbook.RemoteUser: &k.RemoteUser} {
			if v, _, err := own.scope.Render(s.keywords.Value(keyword)); err == nil && v != nil && v != value.Omit {
				*to = value.Str(v)
			}
		}
		v, marked = s.reach.Host(own.HostName(), &k, own).Variable(ctx, name)
		return v, marked, v != nil
	}
}

// watchedVars records the variables that are read.
type watchedVars struct {
	*vars.Context
	ev    *evaluation
	host  string
	scope *template.Scope
}

// Lookup implements template.Vars.
func (w *watchedVars) Lookup(name string) (v any, marked, ok bool) {
	w.ev.read(read{w.host, name})
	return w.Context.Lookup(name)
}

// Names implements template.Vars.
func (w *watchedVars) Names() iter.Seq[string] {
	w.ev.read(read{w.host, anyName})
	return w.Context.Names()
}

// SearchNames implements template.NameSearcher.
func (w *watchedVars) SearchNames(prefix string, match func(name string) bool) []string {
	w.ev.read(read{w.host, anyName})
	return w.Context.SearchNames(prefix, match)
}

// Has is Context.Has, noted as a read.
func (w *watchedVars) Has(name string) bool {
	w.ev.read(read{w.host, anyName})
	return w.Context.Has(name)
}

// Own implements reach.Variables.
func (w *watchedVars) Own(name string) (v any, marked, ok bool) {
	w.ev.read(read{w.host, name})
	return w.Context.Own(name)
}

// Render implements reach.Variables.
func (w *watchedVars) Render(_ context.Context, raw any) (any, bool, error) {
	return w.scope.Render(raw)
}

// watchedHosts records what is read through hostvars.
type watchedHosts struct {
	all template.Hosts
	ev  *evaluation
}

// HostVars implements template.Hosts.
func (w watchedHosts) HostVars(host string) (template.Vars, error) {
	v, err := w.all.HostVars(host)
	if c, ok := v.(*vars.Context); ok {
		return &watchedVars{Context: c, ev: w.ev, host: c.HostName()}, err
	}
	return v, err
}

// Known implements template.Hosts.
func (w watchedHosts) Known(host string) bool { return w.all.Known(host) }

// Hosts implements template.Hosts.
func (w watchedHosts) Hosts() []string { return w.all.Hosts() }

// Match implements template.Hosts.
func (w watchedHosts) Match(pattern string) ([]string, error) {
	w.ev.read(read{name: "groups"})
	return w.all.Match(pattern)
}
