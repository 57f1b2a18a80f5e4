package compare

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// controller stands for the machine of local connections. No address has a space.
const controller = "the controller"

// state is what the tasks so far have made uncertain. It gets them in the order in which they ran.
type state struct {
	dir   string // of the project
	hosts map[string]*hostState
	cache *FactCache // may be nil
	// sampled says that hosts are left out. They lack facts, and the variables in setByTasks.
	sampled    bool
	setByTasks map[string]bool
	// hostsMayLeave says that a real run may lose a host that continues in check mode.
	hostsMayLeave bool
	// firstStop is the first task after which a real run may stop under one engine only, or nil.
	firstStop *record
	// divergent has the machines that each engine may leave in another state, with the paths that
	// are known to be affected.
	divergent map[string]map[string]bool
	// changed are the machines, by address, that a real run may have changed by now.
	changed map[string]bool
	// localNames are the file names in the arguments of the tasks that may have changed the
	// controller.
	localNames map[string]bool
	groups     uncertainty
	// included has, by the place of an include and the host, the variables of its tasks that were
	// not reached.
	included map[key][]string
	// testsResult has outlineTask.testsResult by place.
	testsResult map[string]bool

	currentPlay string
	playHosts   uncertainty // see play
}

// hostState is the part of state about one host.
type hostState struct {
	machine             string // "" until a task shows it
	changed, hasResults bool
	// open says that a task may end differently in a real run, which can then reach other tasks.
	open bool

	cached *cachedFacts // see state.cached

	variables   map[string]uncertainty
	facts       uncertainty // about all of them
	anyVariable uncertainty // after a task that may set variables whose names are unknown
	// unreached are the variables of tasks that only a real run may reach. Those of unreachedLater
	// count once the host is open.
	unreached, unreachedLater map[string]uncertainty

	// These are about whether a real run reaches a task.
	allTasks uncertainty
	plays    map[string]uncertainty
	includes map[string]inputs // of the last run of each
	rescue   uncertainty       // about the last failure that a block has rescued
	notified map[string]bool   // by a task that was compared
	handling bool              // the last task was a handler
	// mayLeaveBlock says that one engine may have gone to a rescue section in a real run. It holds
	// until a task that no block rescues.
	mayLeaveBlock bool
}

func newState(in Input) *state {
	s := &state{
		dir: in.Dir, cache: in.Cache, sampled: in.Omitted > 0, hosts: map[string]*hostState{}, changed: map[string]bool{}, localNames: map[string]bool{},
		included: map[key][]string{}, divergent: map[string]map[string]bool{}, setByTasks: map[string]bool{}, testsResult: map[string]bool{},
	}
	for _, r := range in.Volant.records {
		s.host(r.host).hasResults = true
	}
	for _, t := range cmp.Or(in.Outline, &Outline{}).tasks {
		s.testsResult[t.place] = t.testsResult
		for _, name := range t.maySet {
			s.setByTasks[name] = true
		}
		for reason, hosts := range t.missed {
			for host := range hosts {
				s.noteUnreached(t, reason, host)
			}
		}
	}
	return s
}

// noteUnreached notes the variables of a task that a host has not reached in check mode.
func (s *state) noteUnreached(t *outlineTask, reason missReason, host string) {
	names, includes := t.maySet, t.includes
	switch reason {
	case missUnknown, missUnloaded:
		names, includes = []string{evidence.AnyVariable}, append(slices.Clip(includes), t.place)
	case missInclude:
	default:
		for _, name := range names {
			s.host(host).unreachedLater[name] = uncertainty{outdated, reasonUnreached}
		}
		return
	}
	for _, place := range includes {
		k := key{host: host, place: place}
		s.included[k] = append(s.included[k], names...)
	}
}

// noteVariables keeps what a use of the task may set, and the includes that lead to it.
func (t *outlineTask) noteVariables(use *playbook.Task) {
	names := slices.Concat(t.maySet, use.RegisteredNames(), evidence.MaySet(use))
	t.maySet = slices.Compact(slices.Sorted(slices.Values(names)))
	for _, include := range use.Includes() {
		var r record
		r.locate(evidence.Path(include.Pos))
		if !slices.Contains(t.includes, r.place) {
			t.includes = append(t.includes, r.place)
		}
	}
}

func (s *state) host(name string) *hostState {
	if s.hosts[name] == nil {
		s.hosts[name] = &hostState{
			variables: map[string]uncertainty{}, unreached: map[string]uncertainty{}, unreachedLater: map[string]uncertainty{},
			plays: map[string]uncertainty{}, includes: map[string]inputs{}, notified: map[string]bool{},
		}
	}
	return s.hosts[name]
}

// target returns the host that an item works on, and its machine.
func (s *state) target(r *record, e ending) (h *hostState, machine string) {
	h = s.host(cmp.Or(text(e.call, "target"), r.host))
	machine = cmp.Or(text(e.call, "address"), h.machine)
	if e.call.Bool("local") {
		machine = controller
	}
	h.machine = cmp.Or(h.machine, machine)
	return h, machine
}

// result returns the uncertainty about the result of a task whose inputs are certain.
func (s *state) result(r *record, v *view) uncertainty {
	var u uncertainty
	for _, e := range v.endings {
		target, machine := s.target(r, e)
		switch {
		case e.passedOver():
		case e.stage == evidence.Action && r.onController():
			u = u.or(uncertainty{outdated, reasonOutdated}) // its message is not compared
		case e.gap() != noGap:
			u = u.or(uncertainty{unknown, reasonDepends})
		case r.onController():
		case e.changes() || target.changed || s.changed[machine]:
			u = u.or(uncertainty{outdated, reasonOutdated})
		}
	}
	if v.unreadable || v.aborted {
		u = u.or(uncertainty{unknown, reasonDepends})
	}
	return u
}

// changes reports whether the action of an item says that it would change something.
func (e ending) changes() bool {
	if e.call.Bool("for_real") { // a command always says so
		return false
	}
	if changes, ok := e.call.Lookup("changes").(bool); ok {
		return changes
	}
	return e.status == "changed"
}

// outcome is what the comparison has found out about a task.
type outcome struct {
	inputs inputs
	// result is the uncertainty about what the task returns.
	result uncertainty
	// same says that it was compared, and does the same.
	same bool
	// differs says that the engines have not done the same in check mode.
	differs bool
}

// apply notes what a task makes uncertain.
func (s *state) apply(r *record, v *view, o outcome) {
	h := s.host(r.host)
	u := o.inputs.all()
	if o.differs {
		u = u.or(uncertainty{outdated, reasonDiffers})
	}
	s.applyChanges(r, v, u)
	s.applyVariables(r, v, o, u)
	s.replaceCached(r, v)
	s.applyFlow(r, v, o, u)
	s.applyBlock(r, v, o, u)
	h.open = h.open || h.changed || !o.same
}

// fileName matches what can be the last part of a path.
var fileName = lazyregexp.New(`[\w.@+-]+`)

// applyChanges notes the machines that the task may change in a real run. u is the uncertainty
// about its inputs.
func (s *state) applyChanges(r *record, v *view, u uncertainty) {
	reachesOtherTasks := r.isInclude() || r.action == "meta"
	for _, e := range v.endings {
		onlyReads := v.all.Bool("reads_only") || (e.call.Bool("reads_only") && u.level == certain)
		mayChange := !onlyReads && (u.level > certain || e.changes() || e.gap() != noGap)
		mayNotify := u.level > certain && len(list(dict(e.call.Lookup("keywords")), "notify")) > 0
		if !mayChange && !mayNotify && (!reachesOtherTasks || u.level == certain) {
			continue
		}
		target, machine := s.target(r, e)
		target.changed, s.host(r.host).changed = true, true // a delegate often acts on the host
		if machine != "" {
			s.changed[machine] = true
		}
		if machine != controller {
			continue
		}
		for name, argument := range dict(e.call.Lookup("arguments")).All() {
			if name == "src" || name == "content" {
				continue
			}
			for _, file := range fileName.Regexp().FindAllString(value.Str(argument), -1) {
				s.localNames[file] = true
			}
		}
	}
}

// applyVariables notes the variables that the task sets. u is the uncertainty about its inputs.
func (s *state) applyVariables(r *record, v *view, o outcome, u uncertainty) {
	result := u.or(o.result).forReaders(o.result)
	if v.all.Bool("rescuable") && s.host(r.host).open { // a real run may fail before it
		result = result.or(uncertainty{outdated, reasonUnreached})
	}
	hosts := append(texts(v.all, "shared_with"), r.host)
	for _, name := range hosts {
		for _, registered := range texts(v.all, "registered") {
			s.host(name).variables[registered] = result
		}
	}
	for _, e := range v.endings {
		if e.call.Bool("delegate_facts") {
			hosts = append(hosts, text(e.call, "target"))
		}
	}
	// The result has all names, unless the task may do something else in a real run.
	names := v.facts
	anyItemRan := slices.ContainsFunc(v.endings, func(e ending) bool { return !e.passedOver() })
	knownFile := r.action == "include_vars" && v.status == "ok" && o.inputs.loading() == certain
	if (anyItemRan || u.level > certain) && !knownFile {
		names = append(slices.Clip(names), v.maySet(o.inputs)...)
	}
	for _, host := range hosts {
		h := s.host(host)
		for _, name := range names {
			if result.level > certain {
				h.raise(h.variables, name, result, r.action)
			} else if r.action == "set_fact" && slices.Contains(v.facts, name) && len(hosts) == 1 { // others have less precedence
				delete(h.variables, name)
			}
		}
	}
}

// maySet returns the variables that a task of Volant may set in a real run.
func (v *view) maySet(in inputs) []string {
	var rendered []string
	for _, e := range v.endings {
		if in.names.level > certain || !e.call.Has("names") {
			return texts(v.all, "may_set")
		}
		rendered = append(rendered, texts(e.call, "names")...)
	}
	if len(v.endings) == 0 {
		return texts(v.all, "may_set")
	}
	return rendered
}

// raise makes a variable uncertain in one of the host's maps. action is that of the task that sets
// it.
func (h *hostState) raise(variables map[string]uncertainty, name string, u uncertainty, action string) {
	gathered := action == "setup" || action == "gather_facts"
	switch {
	case name == evidence.AnyVariable:
		h.anyVariable = h.anyVariable.or(u.because(reasonAnyVariable))
	case name == evidence.AnyFact:
		h.facts = h.facts.or(u.because(u.reason))
	case gathered && (stableFact.MatchString(name) || !isFact(name)):
	default:
		variables[name] = variables[name].or(u)
		if fact := "ansible_" + name; !strings.HasPrefix(name, "ansible_") && isFact(fact) && !stableFact.MatchString(fact) {
			variables[fact] = variables[fact].or(u) // as ansible_facts has it
		}
	}
}

// applyFlow notes the tasks that a real run may not reach because of this one. u is the uncertainty
// about its inputs.
func (s *state) applyFlow(r *record, v *view, o outcome, u uncertainty) {
	h := s.host(r.host)
	isHandler := v.all.Bool("is_handler")
	if h.handling && !isHandler {
		clear(h.notified)
	}
	h.handling = isHandler
	for _, e := range v.endings {
		if !o.same || v.status != "changed" {
			break
		}
		for _, name := range texts(dict(e.call.Lookup("keywords")), "notify") {
			h.notified[name] = true
		}
	}
	if v.status == "failed" && v.all.Bool("rescuable") {
		onlyInCheckMode := !r.onController() && slices.ContainsFunc(v.endings, func(e ending) bool { return e.stage == evidence.Action || e.stage == evidence.Result })
		h.rescue = u.because(reasonRescue)
		if onlyInCheckMode {
			h.rescue = uncertainty{outdated, reasonRescue}
		}
	}
	mayEnd := u.level > certain && (r.action == "fail" || r.action == "assert" || r.action == "meta")
	s.hostsMayLeave = s.hostsMayLeave || mayEnd || v.status == "failed"
	if r.isInclude() {
		h.includes[text(v.all, "path")] = o.inputs
	}
	if u.level == certain {
		return
	}
	switch meta := text(v.all, "meta"); {
	case r.isInclude():
		for _, name := range s.included[key{host: r.host, place: r.place}] {
			h.raise(h.unreached, name, uncertainty{outdated, reasonUnreached}, "")
		}
	case meta == "end_host" || meta == "end_role":
		h.plays[text(v.all, "play")] = u.because(reasonMeta)
	case meta == "end_play" || meta == "end_batch":
		s.playHosts = s.playHosts.or(u.because(reasonMeta))
	case meta == "clear_facts":
		h.facts = h.facts.or(u)
	case r.action == "group_by":
		s.groups, h.allTasks = u.because(reasonInventory), u.because(reasonInventory)
	case r.action == "add_host":
		s.groups = u.because(reasonInventory)
		for _, e := range v.endings {
			args := dict(e.call.Lookup("arguments"))
			s.host(cmp.Or(text(args, "name"), text(args, "hostname"), text(args, "host"))).allTasks = s.groups
		}
	}
}

// applyBlock notes a task in a block with a rescue section that may fail under one engine only.
// u is the uncertainty about its inputs.
func (s *state) applyBlock(r *record, v *view, o outcome, u uncertainty) {
	h := s.host(r.host)
	switch {
	case !v.all.Has("rescuable"): // a record of ansible-playbook
	case !v.all.Bool("rescuable"):
		h.mayLeaveBlock = h.mayLeaveBlock && v.all.Bool("is_handler") // a block can flush handlers
	case !v.hasKeyword("ignore_errors"):
		testsUncertainResult := s.testsResult[r.place] && o.result.level > certain
		h.mayLeaveBlock = h.mayLeaveBlock || u.level > certain || testsUncertainResult
	}
}

// testsResult reports whether changed_when, failed_when or until has an expression.
func testsResult(kw playbook.Keywords) bool {
	conditions := slices.Concat(kw.List(playbook.ChangedWhen), kw.List(playbook.FailedWhen), kw.List(playbook.Until))
	return slices.ContainsFunc(conditions, func(condition any) bool {
		_, isText := value.Text(condition)
		return isText
	})
}
