package explain

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"volant/controller/project/lang/vars"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// setter is a statement that may define a variable in a run.
type setter struct {
	reason string
	name   string          // may contain *; factNames stands for facts
	def    definition      // level and pos are always set
	hosts  map[string]bool // nil: all
	except string          // a host that skips the statement
	ofRole bool            // it is a variable of a public role that only some runs include
}

// factNames is the name of a setter that gathers facts.
const factNames = "<facts>"

// setters are those that have run before the current task.
type setters struct {
	named    map[string][]*setter
	patterns []*setter
}

func (all *setters) add(list ...*setter) {
	for _, s := range list {
		if s.name == factNames || strings.Contains(s.name, "*") {
			all.patterns = append(all.patterns, s)
			continue
		}
		if all.named == nil {
			all.named = map[string][]*setter{}
		}
		all.named[s.name] = append(all.named[s.name], s)
	}
}

// notFacts matches variables of ansible-core that vars.Restricted allows but no module returns.
var notFacts = lazyregexp.New(`^ansible_(managed|remote_te?mp|async_dir|shell_.*|su(do)?_.*|failed_.*|httpapi_.*|.*_interpreter_.*|admin_users|system_tmpdirs|common_remote_group|host_key_checking|command_timeout|connect_timeout)$`)

// mayBeFact reports whether gathering facts can define the variable.
func (e *explainer) mayBeFact(name string) bool {
	if name == "ansible_facts" || name == "ansible_local" {
		return true
	}
	if !e.project.Config.Bool("INJECT_FACTS_AS_VARS") || vars.Restricted(name) || notFacts.MatchString(name) {
		return false
	}
	prefix, _, _ := strings.Cut(name, "_")
	return prefix != name && (prefix == "ansible" || prefix == "facter" || prefix == "ohai") ||
		name == "discovered_interpreter_python" || name == "module_setup" || name == "gather_subset"
}

// volatile are the magic variables that change while a play runs.
var volatile = strings.Fields("ansible_play_hosts ansible_play_batch play_hosts ansible_current_hosts ansible_failed_hosts role_uuid")

// causes returns why only a run can know a variable that has these definitions.
func (s *site) causes(r read, defs []*definition) []Cause {
	host := cmp.Or(r.host, s.vars.HostName())
	var lowest definition // a setter must reach its level to matter
	if from := contributing(defs); len(from) > 0 {
		lowest = *from[len(from)-1]
		if _, isDict := lowest.raw.(*value.Dict); isDict && s.merge {
			lowest.level = 0
		}
	}
	switch {
	case lowest.level == vars.Magic && slices.Contains(volatile, r.name):
		return []Cause{{Reason: "it depends on batches, failures or the identity of the run", Variable: r.name}}
	case s.loader == nil && s.mayBeFact(r.name) && len(defs) == 0:
		return []Cause{{Reason: "gathering facts", Variable: r.name, Definition: *(&definition{level: vars.HostFacts}).shown(r.name)}}
	}
	list := slices.Concat(s.setters.named[r.name], s.setters.patterns)
	if r.name == anyName {
		for _, name := range slices.Sorted(maps.Keys(s.setters.named)) {
			list = append(list, s.setters.named[name]...)
		}
	}
	if r.host == "" {
		list = append(list, s.local...)
	}
	var out []Cause
	gathered := false
	for _, set := range list {
		if set.def.level < lowest.level || set.hosts != nil && !set.hosts[host] || host != "" && set.except == host {
			continue
		}
		if set.ofRole && set.def.from == lowest.from {
			continue // inside the role
		}
		matches, _ := path.Match(set.name, r.name)
		if set.name == factNames {
			matches, gathered = !gathered && s.mayBeFact(r.name), true
		}
		if matches && (set.name == r.name || !slices.Contains(globals, r.name)) || r.name == anyName {
			out = append(out, Cause{Reason: set.reason, Variable: r.name, Definition: *set.def.shown(r.name)})
		}
	}
	return out
}

// settersOf returns a setter for each variable of a mapping. It is a copy of like.
func (e *explainer) settersOf(d *value.Dict, like setter) []*setter {
	var out []*setter
	for key := range d.All() {
		s := like
		s.name = value.Str(key)
		s.def = *e.expand(d, s.name, like.def.level)[0]
		if s.def.pos.IsZero() {
			s.def.pos = like.def.pos
		}
		s.def.level, s.def.secret = like.def.level, s.def.secret || e.secrets.encrypted(like.def.pos.File)
		s.name = templatePart.ReplaceAllString(s.name, "*")
		out = append(out, &s)
	}
	return out
}
