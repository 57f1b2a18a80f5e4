package template

import (
	"context"
	"errors"
	"iter"
	"slices"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// The built-in plugins that a shared part may call. Their results depend on nothing but their
// arguments, and they have no effect but warnings.
const (
	pureFilters = `b64encode bool checksum combine dict2items difference extract flatten hash intersect items2dict mandatory md5
		product quote regex_escape regex_findall regex_replace regex_search sha1 split subelements symmetric_difference ternary
		union unique zip zip_longest`
	pureTests = `all any changed contains failed falsy match regex search skipped subset succeeded success superset truthy version`
)

// maxRecordedNames bounds the variables of an outcome, which each reuse has to compare.
const maxRecordedNames = 256

// listsPlayHosts reports whether a variable is one of the lists of a play's hosts.
func listsPlayHosts(name string) bool {
	switch name {
	case "ansible_play_hosts", "ansible_play_hosts_all", "ansible_play_batch", "play_hosts", "ansible_current_hosts", "ansible_failed_hosts":
		return true
	}
	return false
}

var errNotShared = errors.New("the result cannot be shared among hosts")

// recorder notes what the evaluation of a part reads. It is the Hosts and the Sink of its scope.
type recorder struct {
	sharedOutcome
	cancel context.CancelFunc // ends the evaluation, whose outcome is then discarded

	abandoned  bool
	listsHosts bool
	peers      int
}

// record evaluates a part without any effect on s. It returns nil if the outcome cannot be shared,
// or if its cost does not depend on the fleet.
func record(s *Scope, p *jinja.Part, key shareKey) *sharedOutcome {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	r := &recorder{sharedOutcome: sharedOutcome{key: key, versions: map[string]uint64{}, fleet: s.opt.Fleet.Fork()}, cancel: cancel}

	opt := ScopeOptions{Hosts: r, Sink: r}
	if s.opt.Inputs != nil {
		opt.Inputs, _ = r.fleet.(Inputs)
	}
	if s.opt.Secrets != nil {
		r.secrets = new(s.e.opt.Secrets.Reader())
		opt.Secrets = r.secrets
	}
	if key.traced {
		r.trace = &trace{}
		opt.Reads, opt.Values = tracer{r}.read, tracer{r}
		opt.Texts = tracer{r}.text
	}
	own := s.e.Scope(ctx, recordedVars{Vars: s.vars, recorder: r}, opt)
	own.state.recorder, own.depth, own.inFile = r, s.depth, s.inFile
	render := own.render(s.at)
	render.Const = func(*value.Template) (any, error) { return nil, r.refuse() }

	r.Outcome = p.Evaluate(render, key.situation)
	growsWithFleet := r.listsHosts || r.peers > 1
	if r.Outcome == nil || ctx.Err() != nil || !growsWithFleet {
		return nil
	}
	for i, v := range r.Values { // only this scope knows which of its texts are the operator's
		r.Values[i], _ = own.judge(v, own.mark)
	}
	r.source, r.missedHostvars = own.source, own.state.missedHostvars
	outcome := r.sharedOutcome
	return &outcome
}

// abandon discards the evaluation. r may be nil.
func (r *recorder) abandon() {
	if r != nil {
		r.abandoned = true
		r.cancel()
	}
}

// refuse is abandon for callers that can fail.
func (r *recorder) refuse() error {
	r.abandon()
	return errNotShared
}

// noteVersion must be called before a variable is read, so that no later change is missed.
func (r *recorder) noteVersion(name string) {
	if _, known := r.versions[name]; !known {
		r.versions[name] = r.fleet.Version(name)
	}
	if len(r.versions) > maxRecordedNames {
		r.abandon()
	}
}

// HostVars implements Hosts.
func (r *recorder) HostVars(host string) (Vars, error) {
	r.noteVersion("")
	r.peers++
	if r.fleet.Implicit(host) {
		return nil, r.refuse()
	}
	vars, err := r.fleet.HostVars(host)
	if err != nil {
		return nil, r.refuse()
	}
	if vars == nil {
		return nil, nil
	}
	return recordedVars{Vars: vars, recorder: r, ofPeer: true}, nil
}

// Known implements Hosts.
func (r *recorder) Known(host string) bool {
	r.noteVersion("")
	if r.fleet.Implicit(host) {
		r.abandon()
		return false
	}
	return r.fleet.Known(host)
}

// Hosts implements Hosts.
func (r *recorder) Hosts() []string {
	r.noteVersion("")
	r.listsHosts = true
	return r.fleet.Hosts()
}

// Match implements Hosts.
func (r *recorder) Match(string) ([]string, error) { return nil, r.refuse() }

// Load implements jinja.Loader.
func (r *recorder) Load(*jinja.Context, string, string) (*jinja.Template, error) {
	return nil, r.refuse()
}

// Warning implements usererr.Sink.
func (r *recorder) Warning(error) { r.abandon() }

// Verbose implements usererr.Sink.
func (r *recorder) Verbose(int, string) { r.abandon() }

// Deprecated implements usererr.Sink.
func (r *recorder) Deprecated(d usererr.Deprecation) {
	known := slices.ContainsFunc(r.deprecations, func(have usererr.Deprecation) bool { return have.Msg == d.Msg && have.Pos == d.Pos })
	if !known {
		r.deprecations = append(r.deprecations, d)
	}
}

// recordedVars are the variables of the task's host, or of one that is read through hostvars.
type recordedVars struct {
	Vars
	recorder *recorder
	ofPeer   bool
}

// Lookup implements Vars.
func (v recordedVars) Lookup(name string) (raw any, marked, ok bool) {
	r := v.recorder
	if v.ofPeer {
		r.noteVersion(name)
		return v.Vars.Lookup(name)
	}
	for _, read := range r.variables {
		if read.name == name {
			return read.value, read.marked, read.defined
		}
	}
	differsByHost := name == "inventory_hostname" || name == "ansible_facts"
	if differsByHost || !isStable(v.Vars, name) || len(r.variables) >= maxRecordedNames {
		r.abandon()
	}
	if r.abandoned { // from here on, the part may read what its ordinary evaluation does not
		return nil, false, false
	}
	read := readVariable(v.Vars, name)
	r.variables = append(r.variables, read)
	r.listsHosts = r.listsHosts || name == "groups" || listsPlayHosts(name)
	return read.value, read.marked, read.defined
}

// Has implements nameSet.
func (v recordedVars) Has(name string) bool {
	_, _, ok := v.Lookup(name)
	return ok
}

// Names implements Vars. No version covers the names of all variables.
func (v recordedVars) Names() iter.Seq[string] {
	v.recorder.abandon()
	return func(func(string) bool) {}
}

// InjectedByDefault implements InjectedFacts.
func (v recordedVars) InjectedByDefault(name string) bool { return isInjected(v.Vars, name) }
