package template

import (
	"volant/controller/project/lang/jinja"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Outside reads the variables of a scope for a plugin that runs outside of the engine.
// What a managed host sent counts as read by the render in progress.
type Outside struct {
	s *Scope
	c *jinja.Context
}

// OutsideOf returns the Outside of a render, which is valid until the plugin returns.
// ok is false for a render without a scope.
func OutsideOf(c *jinja.Context) (o Outside, ok bool) { return Outside{of(c), c}, of(c) != nil }

// Outside returns the Outside of a scope in which nothing is being rendered.
func (s *Scope) Outside() Outside { return Outside{s, s.context(value.Pos{})} }

// Beside returns the Outside of other variables, those of host, that the same task reads.
func (o Outside) Beside(host string, vars Vars) Outside {
	s := o.s
	return (&Scope{e: s.e, ctx: s.ctx, vars: vars, opt: s.opt, state: s.state, depth: s.depth, host: host}).Outside()
}

// HandOut notes that a plugin gets variables as they were written, so that the secrets among them
// are masked.
func (o Outside) HandOut(vars *value.Dict) {
	for k, v := range vars.All() {
		name, _ := value.Text(k)
		o.s.opt.Secrets.Variable(name, v, false)
	}
}

// Changing notes that a plugin's changes are about to reach its arguments. It may have encoded a
// secret in them, or have removed the one that its result is computed from.
func (o Outside) Changing(arguments value.Tuple) {
	known, _ := operations{o.s}.asRead(arguments, 0)
	o.s.opt.Secrets.HandedOut(known)
}

// Scope is the scope that is read.
func (o Outside) Scope() *Scope { return o.s }

// Read calls read, and reports whether its value holds text of a managed host.
func (o Outside) Read(read func(c *jinja.Context) (any, error)) (v any, untrusted bool, err error) {
	s := o.s
	outer := s.mark
	s.mark = false
	v, err = read(o.c)
	if f, ok := FactsOf(v); ok {
		v = f
	}
	s.opt.Secrets.HandedOut(v)
	v, untrusted = s.judge(v, s.mark)
	s.mark = outer || untrusted
	return v, untrusted, err
}

// Mute drops the warnings and deprecations of what is read, until restore is called.
func (o Outside) Mute() (restore func()) {
	sink := o.s.opt.Sink
	o.s.opt.Sink = usererr.Discard
	return func() { o.s.opt.Sink = sink }
}

// FactsOf returns the entries of v if it is the variable ansible_facts, and notes that
// they were read.
func FactsOf(v any) (*value.Dict, bool) {
	f, ok := v.(*factVars)
	if !ok {
		return nil, false
	}
	f.s.readFacts()
	return f.f.Dict, true
}

// Vars returns the unrendered variables of the task, or those that hostvars has for a host.
// They are nil for an unknown host.
func (o Outside) Vars(host string) (Vars, error) {
	if host == "" {
		return o.s.vars, nil
	}
	if o.s.opt.Hosts == nil {
		return nil, nil //nolint:nilnil // as Hosts.HostVars
	}
	sub, err := o.s.other(host)
	if sub == nil {
		return nil, err
	}
	return sub.vars, nil
}

// Raw returns one of vars as it was written. Call it in Read.
func (o Outside) Raw(vars Vars, name string) (v any, ok bool) {
	inputs(o.s).readWhole(name)
	v, marked, ok := vars.Lookup(name)
	if f, isFacts := v.(*Facts); isFacts {
		return &factVars{s: o.s, f: f}, true
	}
	o.s.opt.Secrets.Variable(name, v, marked)
	if marked {
		o.s.readHosts(name)
	}
	return v, ok
}

// Hosts are the hosts of hostvars; nil where there is no hostvars.
func (o Outside) Hosts() Hosts { return o.s.opt.Hosts }

// Decrypt decrypts the content of a vaulted file.
func (o Outside) Decrypt(data []byte) ([]byte, error) {
	v := o.s.e.opt.Vault
	if v == nil {
		return nil, failf("Attempting to decrypt but no vault secrets found.")
	}
	data, err := v.Decrypt(data, "")
	watchDecryption(o.s, "", err)
	return data, err
}

// Basedir is the playbook's directory.
func (o Outside) Basedir() string { return o.s.opt.Basedir }

// Context is the render that reads.
func (o Outside) Context() *jinja.Context { return o.c }

// HostVars is the variable hostvars, where there is one.
func (o Outside) HostVars() (jinja.Mapping, bool) { return &hostVars{o.s}, o.s.opt.Hosts != nil }

// HostOf returns the host whose entry of hostvars m is.
func HostOf(m jinja.Mapping) (string, bool) {
	if p, ok := m.(*peer); ok {
		all, err := p.withScope()
		if err != nil {
			return "", false
		}
		m = all
	}
	if v, ok := m.(*allVars); ok && v.reader != nil {
		name, _, _ := v.s.vars.Lookup("inventory_hostname")
		return value.Text(name)
	}
	return "", false
}

// Taint notes that the plugin's result may hold text of a managed host.
func (o Outside) Taint() { o.s.mark = true }

// Deprecate is Engine.DeprecateValue for a value that a plugin returns.
func (o Outside) Deprecate(v any, d usererr.Deprecation) any {
	o.c.SetWatch(o.s.watch)
	return o.s.e.DeprecateValue(v, d)
}
