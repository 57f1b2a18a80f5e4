package compare

import (
	"slices"

	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Equal tasks leave a host in the same state under both engines, so a later task meets the same
// host. This file is about the tasks after one for which that is not known.

// absolutePath matches the paths in an argument.
var absolutePath = lazyregexp.New(`(^|[\s'"=>])(/[^\s'";|&]+)`)

// paths returns the absolute paths in the arguments of an item, except those in the content of a
// file.
func (e ending) paths() []string {
	var paths []string
	for name, argument := range dict(e.call.Lookup("arguments")).All() {
		if name == "content" || name == "line" || name == "block" {
			continue
		}
		for _, match := range absolutePath.Regexp().FindAllStringSubmatch(value.Str(argument), -1) {
			paths = append(paths, match[2])
		}
	}
	return paths
}

// noteDivergence notes a task that may do something else under each engine in a real run.
func (s *state) noteDivergence(r *record, volant, ansible *view) {
	if volant.all.Bool("reads_only") && !r.isInclude() {
		return
	}
	for _, own := range volant.endings {
		_, machine := s.target(r, own)
		if s.divergent[machine] == nil {
			s.divergent[machine] = map[string]bool{}
		}
		for _, path := range own.paths() {
			s.divergent[machine][path] = true
		}
	}
	paths := s.divergent[s.host(r.host).machine]
	for _, e := range ansible.endings { // they do not name their machine
		for _, path := range e.paths() {
			if paths != nil {
				paths[path] = true
			}
		}
	}
}

// meetsDivergence reports whether a task reads from a machine after such a task, or works on one of
// its paths.
func (s *state) meetsDivergence(r *record, v *view) bool {
	return !r.onController() && slices.ContainsFunc(v.endings, func(e ending) bool {
		_, machine := s.target(r, e)
		paths, divergent := s.divergent[machine]
		if !divergent || e.passedOver() {
			return false
		}
		onlyReads := v.all.Bool("reads_only") || e.call.Bool("reads_only")
		return onlyReads || slices.ContainsFunc(e.paths(), func(path string) bool { return paths[path] })
	})
}
