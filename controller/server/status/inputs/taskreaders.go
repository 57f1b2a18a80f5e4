package inputs

import (
	"slices"

	"volant/controller/project/reads"
	"volant/controller/report/record"
)

// taskReaders is record.Readers with sorted lists of hosts.
type taskReaders struct {
	variables, groups, environment map[string][]string
}

// newTaskReaders returns nil if r is nil. The ranges of r refer to hosts.
func newTaskReaders(r *record.Readers, hosts []string) *taskReaders {
	if r == nil {
		return nil
	}

	parsed := map[string][]string{} // equal sets share their memory
	parse := func(sets map[string]string) map[string][]string {
		out := make(map[string][]string, len(sets))
		for name, ranges := range sets {
			if _, done := parsed[ranges]; !done {
				parsed[ranges] = slices.Sorted(slices.Values(namesOf(ranges, hosts)))
			}
			out[name] = parsed[ranges]
		}
		return out
	}
	return &taskReaders{variables: parse(r.Variables), groups: parse(r.Groups), environment: parse(r.Environment)}
}

// lookup returns the map for the kind of an input, and its key there.
func (t *taskReaders) lookup(in input) (readers map[string][]string, name string) {
	switch {
	case in.use.inEnv:
		return t.environment, in.use.variable
	case in.kind == secretInput:
		return t.variables, in.use.variable
	case in.kind == groupMembers:
		return t.groups, in.name
	}
	return t.variables, in.name
}

// names reports whether the tasks are known to have read an input by its name on a host.
func (t *taskReaders) names(host string, in input) bool {
	if t == nil {
		return false
	}
	readers, name := t.lookup(in)
	return contains(readers[name], host)
}

// excludes reports whether the tasks are known not to have read an input on a host.
func (t *taskReaders) excludes(host string, in input) bool {
	if t == nil {
		return false
	}

	readers, name := t.lookup(in)
	switch {
	case in.kind == groupOrder:
		return !contains(readers[name], host) && !contains(readers[reads.OrderPrefix+record.Everything], host)
	case name != record.Everything:
		return !hasRead(readers, name, host)
	}
	for _, hosts := range readers {
		if contains(hosts, host) {
			return false
		}
	}
	return true
}
