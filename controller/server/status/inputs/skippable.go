package inputs

import (
	"slices"

	"volant/controller/project/reads"
	"volant/controller/report/record"
)

// Skippable is what the tasks that a job's skip_tags leave out have read, on any host. The zero
// value is empty.
type Skippable struct {
	variables, groups, environment nameSet
}

type nameSet map[string]bool

func (s *nameSet) add(names []string) {
	if *s == nil {
		*s = nameSet{}
	}
	for _, name := range names {
		(*s)[name] = true
	}
}

// overlaps reports whether the set has a name. Either may be record.Everything.
func (s *nameSet) overlaps(name string) bool {
	return (*s)[name] || (*s)[record.Everything] || (name == record.Everything && len(*s) > 0)
}

// Add adds what such tasks have read in a run, which may be nil.
func (s *Skippable) Add(run *Snapshot) {
	if run != nil && run.skippable != nil {
		s.addNames(run.skippable)
	}
}

func (s *Skippable) addNames(read *record.Skippable) {
	s.variables.add(read.Variables)
	s.groups.add(read.Groups)
	s.environment.add(read.Environment)
}

// Reads reports whether such a task has read the input that has changed.
func (s *Skippable) Reads(c Change) bool {
	switch in := c.input; in.kind {
	case secretInput:
		if in.use.inEnv {
			return s.environment.overlaps(in.use.variable)
		}
		return s.variables.overlaps(in.use.variable)
	case ownGroups:
		return s.variables.overlaps(reads.GroupNames)
	case groupMembers:
		return s.groups.overlaps(in.name)
	case groupOrder:
		return s.variables[in.name] || s.variables[reads.OrderPrefix+record.Everything]
	case ownVariable, peerVariable:
		return s.variables.overlaps(in.name)
	}
	return false
}

// AppendOutstanding adds to the changes of a host those that such tasks have not got. full is the
// last run that had these tasks. check is as in Outstanding, and counts only if it had them too.
func (s *Skippable) AppendOutstanding(changes []Change, host string, full, check *Comparison) []Change {
	if check != nil && check.skippable == nil {
		check = nil
	}
	for _, change := range Outstanding(host, full, check) {
		listed := slices.ContainsFunc(changes, func(other Change) bool { return other.input == change.input })
		if !listed && s.Reads(change) {
			changes = append(changes, change)
		}
	}
	return changes
}

// RanSkippable reports whether the run has ended well on a host, and included the tasks that the
// job's skip_tags leave out.
func (s *Snapshot) RanSkippable(host string) bool {
	return s != nil && s.skippable != nil && contains(s.reached, host) && !contains(s.failed, host)
}
