package vars

import (
	"slices"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

func sortStrings(s []string) { slices.Sort(s) }

// reserved are the names that play objects and templates use themselves.
var reserved = map[string]bool{
	"action": true, "always": true, "any_errors_fatal": true, "args": true, "async": true, "async_val": true,
	"become": true, "become_exe": true, "become_flags": true, "become_method": true, "become_user": true,
	"block": true, "changed_when": true, "check_mode": true, "collections": true, "connection": true,
	"cycler": true, "debugger": true, "delay": true, "delegate_facts": true, "delegate_to": true, "dict": true,
	"diff": true, "environment": true, "fact_path": true, "failed_when": true, "force_handlers": true,
	"gather_facts": true, "gather_timeout": true, "handlers": true, "hosts": true, "ignore_errors": true,
	"ignore_unreachable": true, "joiner": true, "lipsum": true, "local_action": true, "lookup": true,
	"loop": true, "loop_control": true, "loop_with": true, "max_fail_percentage": true, "module_defaults": true,
	"name": true, "namespace": true, "no_log": true, "notify": true, "now": true, "omit": true, "order": true,
	"poll": true, "port": true, "post_tasks": true, "pre_tasks": true, "q": true, "query": true, "range": true,
	"register": true, "remote_user": true, "rescue": true, "retries": true, "roles": true, "run_once": true,
	"serial": true, "strategy": true, "tags": true, "tasks": true, "throttle": true, "timeout": true,
	"undef": true, "until": true, "vars_files": true, "vars_prompt": true, "when": true, "with_": true,
}

// noteReserved notes the reserved names that a dict of variables sets.
func (s *Store) noteReserved(d *value.Dict) {
	if s.opt.Sink == nil || d.Len() == 0 {
		return
	}
	if _, seen := s.looked.LoadOrStore(d, true); seen {
		return
	}
	for k, v := range d.All() {
		name, _ := value.Text(k)
		s.warnInert(name, v, d)
		if reserved[name] {
			s.taken.Store(name, true)
			s.anyTaken.Store(true)
		}
	}
}

// warnReserved warns once of each reserved name among the variables, where it
// is written first: in the lowest of the layers that have it. The warnings have the order of Names.
func (c *Context) warnReserved() {
	s := c.store
	if !s.anyTaken.Load() {
		return
	}
	var found []place
	s.taken.Range(func(k, _ any) bool {
		name, _ := k.(string)
		var lowest *value.Dict
		c.walkFrom(name, func(_ any, _ bool, from *value.Dict) bool {
			if from != nil {
				lowest = from
			}
			return true
		})
		if lowest == nil {
			return true
		}
		pos := lowest.KeyPos(name)
		if _, said := s.looked.LoadOrStore(place{name, pos}, true); !said {
			found = append(found, place{name, pos})
		}
		return true
	})

	if len(found) > 1 {
		order := c.names("", func(name string) bool { return reserved[name] }, func(string) bool { return false })
		slices.SortFunc(found, func(a, b place) int { return slices.Index(order, a.name) - slices.Index(order, b.name) })
	}
	for _, p := range found {
		s.WarnReserved(p.name, p.pos)
	}
}

// place is a reserved name that was warned of.
type place struct {
	name string
	pos  value.Pos
}

// WarnReserved warns of a variable that a task sets, written at pos, when its
// name is reserved.
func (s *Store) WarnReserved(name string, pos value.Pos) {
	if reserved[name] && s.opt.Sink != nil {
		s.opt.Sink.Warning(&usererr.Error{Msg: "Found variable using reserved name '" + name + "'.", Pos: pos, Excerpt: name})
	}
}
