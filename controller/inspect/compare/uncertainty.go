package compare

import (
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/template"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// This file finds out whether a task has read something that a real run may see differently.
// effects.go keeps track of what that is.

// level says how far a value in check mode can be from that in a real run.
type level uint8

// The levels, in ascending order.
const (
	certain level = iota
	// outdated is a value that a real run could have too, such as the state of a file before a
	// change. Engines that treat it differently do differ.
	outdated
	// unknown is a value that only check mode has, such as the result of a skipped command.
	unknown
)

// uncertainty is why a real run may see another value.
type uncertainty struct {
	level  level
	reason gapReason
}

// or returns the greater uncertainty, or the first of two equal ones.
func (u uncertainty) or(other uncertainty) uncertainty {
	if other.level > u.level {
		return other
	}
	return u
}

// because returns an uncertainty that is at most outdated, with another reason.
func (u uncertainty) because(reason gapReason) uncertainty {
	return uncertainty{min(u.level, outdated), reason}
}

// forReaders returns the uncertainty about a task with a reason that is true of the tasks that read
// its variables. own is the uncertainty about its result.
func (u uncertainty) forReaders(own uncertainty) uncertainty {
	switch u.reason {
	case reasonInclude, reasonRescue, reasonBlock, reasonHandler, reasonMeta, reasonPlay, reasonInventory:
		u.reason = reasonUnreached
	case reasonInconclusive:
		u.reason = reasonDiffers
	case reasonOwnResult:
		u.reason = own.reason
	}
	return u
}

// inputs are the uncertainties about a task on a host.
type inputs struct {
	byStage map[string]uncertainty // about what the task has read
	reached uncertainty            // about whether a real run comes to the task
	names   uncertainty            // about the names in the keys of set_fact
	// listed are the variables with an unknown value that the task has read along with all others
	// of a host. They explain only a mismatch in themselves.
	listed []string
}

// all returns the greatest uncertainty.
func (in inputs) all() uncertainty {
	var u uncertainty
	for _, stage := range stages {
		u = u.or(in.byStage[stage])
	}
	return u.or(in.reached)
}

// loading returns the uncertainty about what the task loads if it runs.
func (in inputs) loading() level {
	return max(in.byStage[evidence.Loop].level, in.byStage[evidence.Arguments].level, in.byStage[evidence.Action].level)
}

// stageInputs are, by stage, the stages whose reads can cause a mismatch in it.
var stageInputs = map[string][]string{
	evidence.Loop:      {evidence.Loop},
	evidence.Condition: {evidence.Loop, evidence.Condition},
	evidence.Keywords:  {evidence.Loop, evidence.Keywords},
	evidence.Arguments: {evidence.Loop, evidence.Arguments},
	evidence.Action:    {evidence.Loop, evidence.Keywords, evidence.Arguments, evidence.Action},
	evidence.Result:    {evidence.Loop, evidence.Keywords, evidence.Arguments, evidence.Action, evidence.Result},
}

// explains reports whether a value that only check mode has may be the cause of a mismatch.
func (in inputs) explains(m mismatch) bool {
	_, keys, _ := strings.Cut(m.field, ".")
	if slices.ContainsFunc(word.Regexp().FindAllString(keys, -1), func(name string) bool { return slices.Contains(in.listed, name) }) {
		return true
	}
	return slices.ContainsFunc(stageInputs[m.stage], func(stage string) bool { return in.byStage[stage].level == unknown })
}

// inputs returns the uncertainties about a task of Volant. own is that about its own result.
func (s *state) inputs(r *record, v *view, own uncertainty) inputs {
	h := s.host(r.host)
	in := inputs{byStage: map[string]uncertainty{}, reached: h.allTasks.or(s.play(v)).or(h.plays[text(v.all, "play")])}
	for _, place := range texts(v.all, "includes") {
		include := h.includes[place]
		in.reached = in.reached.or(include.all().because(reasonInclude))
		in.names = in.names.or(include.byStage[evidence.Loop])
		if loop := include.byStage[evidence.Loop]; loop.level == unknown { // so is the loop variable
			in.byStage[evidence.Loop] = loop
		}
	}
	if v.all.Bool("rescuable") && h.mayLeaveBlock {
		in.reached = in.reached.or(uncertainty{outdated, reasonBlock})
	}
	if v.all.Bool("in_rescue") {
		in.reached = in.reached.or(h.rescue)
	}
	if names := texts(v.all, "notified_by"); len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return h.notified[name] }) {
		in.reached = in.reached.or(uncertainty{outdated, reasonHandler})
	}
	reads := v.reads(r.host)
	listings := slices.DeleteFunc(slices.Clone(reads), func(r read) bool { return r.name != template.AllVariables })
	for _, read := range reads {
		u := s.read(read.variable).or(s.cacheRead(reads, read))
		if u.level == unknown && listsHost(listings, read) {
			u.level, in.listed = outdated, append(in.listed, read.name)
		}
		isOwn := read.host == r.host && (read.name == "_task" || v.sets(read.name))
		switch {
		case isOwn && read.stage == evidence.Result && own.level > certain:
			u = uncertainty{own.level, reasonOwnResult}
		case isOwn && read.stage == evidence.Result && slices.Contains(texts(v.all, "registered"), read.name):
			u = uncertainty{} // its earlier value is gone
		case isOwn && v.loop: // of an earlier item
			u = u.or(own)
		case read.name == "ansible_facts" && !readsFact(reads, read):
			u = u.or(s.host(read.host).facts)
		}
		in.byStage[read.stage] = in.byStage[read.stage].or(u)
	}
	for _, file := range v.sourceFiles(r) {
		if s.mayWrite(file) {
			in.byStage[evidence.Action] = in.byStage[evidence.Action].or(uncertainty{outdated, reasonController})
		}
	}
	in.names = in.names.or(in.byStage[evidence.Loop]).or(in.byStage[evidence.Names])
	return in
}

// listsHost reports whether a stage that has read a variable has also listed all those of its host.
func listsHost(listings []read, of read) bool {
	return slices.ContainsFunc(listings, func(r read) bool { return r.host == of.host && r.stage == of.stage })
}

// readsFact reports whether a task that has read ansible_facts has asked for a fact by its name.
func readsFact(reads []read, of read) bool {
	return slices.ContainsFunc(reads, func(r read) bool { return r.host == of.host && r.stage == of.stage && isFact(r.name) })
}

var (
	// notFact matches the variables of ansible-core that begin like a fact.
	notFact = lazyregexp.New(`^ansible_((play|role|parent|dependent|become|loop|ssh_(?:[^h]|host$))\w*|facts|run_tags|skip_tags|version|index_var|managed|` +
		`search_path|config_file|forks|verbosity|inventory_sources|limit|playbook_python|collection_name|connection|host|port|user|password|python_interpreter)$`)
	// stableFact matches the facts that tasks are taken not to change: the platform and its
	// release.
	stableFact = lazyregexp.New(`^ansible_(system|os_family|distribution(_\w+)?|architecture|machine|userspace_\w+|pkg_mgr|service_mgr|virtualization_(type|role))$`)
	// fixedName matches the names that no task sets.
	fixedName = lazyregexp.New(`^(item|inventory_\w+|playbook_dir|role_\w+|hostvars|vars|groups|group_names|omit|lookup|query|q|range|dict|ansible_\w+)$`)
	// hostLists are the variables with the hosts of the play.
	hostLists = strings.Fields("ansible_current_hosts ansible_failed_hosts ansible_play_batch ansible_play_hosts ansible_play_hosts_all play_hosts")
	// pureLookups read nothing that a task can change, except through variables or the files of
	// mayWrite.
	pureLookups = strings.Fields(`config dict env file first_found flattened indexed_items items list nested random_choice sequence subelements
		template together vars`)
)

func isFact(name string) bool {
	return strings.HasPrefix(name, "ansible_") && !notFact.MatchString(name)
}

// read returns the uncertainty about a name that a template has read.
func (s *state) read(v variable) uncertainty {
	if lookup, ok := strings.CutPrefix(v.name, template.LookupPrefix); ok {
		return s.lookup(lookup, s.host(v.host))
	}
	if file, ok := strings.CutPrefix(v.name, template.FilePrefix); ok {
		if s.mayWrite(file) {
			return uncertainty{outdated, reasonController}
		}
		return uncertainty{}
	}
	h := s.host(v.host)
	u := h.variables[v.name].or(h.unreached[v.name])
	if h.open {
		u = u.or(h.unreachedLater[v.name])
	}
	switch {
	case v.name == "ansible_check_mode" || v.name == "ansible_diff_mode":
		return uncertainty{unknown, reasonCondition}
	case v.name == template.AllVariables && s.sampled && !h.hasResults:
		return uncertainty{outdated, reasonSample}
	case v.name == template.AllVariables:
		return h.variableNames()
	case v.name == evidence.Vaulted:
		return uncertainty{}
	case v.name == template.Unrepeatable:
		return uncertainty{outdated, reasonRandom}
	case s.sampled && !h.hasResults && (isFact(v.name) || s.setByTasks[v.name]):
		return uncertainty{outdated, reasonSample}
	case s.sampled && slices.Contains(hostLists, v.name):
		return uncertainty{outdated, reasonSample}
	case s.hostsMayLeave && v.name != "ansible_play_hosts_all" && slices.Contains(hostLists, v.name):
		return uncertainty{outdated, reasonHostList}
	case v.name == "groups" || v.name == "hostvars":
		return s.groups
	case stableFact.MatchString(v.name):
		return u
	case isFact(v.name):
		return u.or(h.facts)
	case fixedName.MatchString(v.name):
		return u
	}
	return u.or(h.anyVariable)
}

func (s *state) lookup(name string, h *hostState) uncertainty {
	switch {
	case name == "inventory_hostnames":
		return s.groups
	case name == "varnames" && h.open:
		return h.variableNames()
	case s.changed[controller] && !slices.Contains(pureLookups, name):
		return uncertainty{outdated, reasonController}
	}
	return uncertainty{}
}

// variableNames returns the uncertainty about which variables the host has.
func (h *hostState) variableNames() uncertainty {
	if h.open {
		return uncertainty{outdated, reasonUnreached}
	}
	return uncertainty{}
}

// mayWrite reports whether an earlier task may have written a file of the controller in a real run:
// it names the file, or the file is outside the project.
func (s *state) mayWrite(file string) bool {
	if !s.changed[controller] {
		return false
	}
	outside := filepath.IsAbs(file) && !strings.HasPrefix(file, s.dir+"/")
	return outside || s.localNames[filepath.Base(file)]
}

// word matches the name of a variable.
var word = lazyregexp.New(`\w+`)

// play returns the uncertainty about the hosts and batches of a task's play, as it was when the
// play began.
func (s *state) play(v *view) uncertainty {
	place := text(v.all, "play")
	if place == s.currentPlay || place == "" { // the records of ansible-playbook have none
		return s.playHosts
	}
	names := word.Regexp().FindAllString(text(v.all, "play_templates"), -1)
	var u uncertainty
	if slices.Contains(names, "ansible_check_mode") {
		u = uncertainty{outdated, reasonPlay}
	}
	if slices.Contains(names, "hostvars") || slices.Contains(names, "groups") {
		u = u.or(s.groups.because(reasonPlay))
		for _, h := range s.hosts {
			for _, name := range names {
				u = u.or(h.variables[name].because(reasonPlay))
			}
		}
	}
	s.currentPlay, s.playHosts = place, u
	return u
}

func texts(d *value.Dict, name string) []string {
	var out []string
	for _, v := range list(d, name) {
		out = append(out, value.Str(v))
	}
	return out
}
