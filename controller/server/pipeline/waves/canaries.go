package waves

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"volant/internal/plural"
	"volant/internal/transaction"
)

const defaultCanaries = 5

// subject is what a canary tests: a changed task, or else a package with its new version.
type subject struct{ task, name, version string }

func subjects(tasks []string, packages []transaction.Change) iter.Seq[subject] {
	return func(yield func(subject) bool) {
		for _, task := range tasks {
			if !yield(subject{task: task}) {
				return
			}
		}
		for _, c := range packages {
			if !yield(subject{name: c.Name, version: c.New}) {
				return
			}
		}
	}
}

// canaries picks at most limit hosts that together have every subject. It takes the leaders, which
// are at the front of hosts, and then each time the first host with the most that are not covered
// yet. Both lists keep the order of hosts, which must not be empty.
func canaries(hosts []string, leaders int, changed map[string][]string, packages map[string][]transaction.Change, limit int) (picked, rest []string, message string) {
	uncovered := map[subject][]int{} // the hosts of each
	gain := make([]int, len(hosts))
	for i, h := range hosts {
		for s := range subjects(changed[h], packages[h]) {
			if list := uncovered[s]; len(list) == 0 || list[len(list)-1] != i {
				uncovered[s] = append(list, i)
				gain[i]++
			}
		}
	}
	tasks, _ := byKind(uncovered)

	chosen := map[int]bool{}
	for len(chosen) == 0 || ((len(chosen) < leaders || len(uncovered) > 0) && len(chosen) < limit) {
		best := len(chosen)
		if best >= leaders {
			best = slices.Index(gain, slices.Max(gain))
		}
		chosen[best] = true
		for s := range subjects(changed[hosts[best]], packages[hosts[best]]) {
			for _, i := range uncovered[s] {
				gain[i]--
			}
			delete(uncovered, s)
		}
	}
	for i, h := range hosts {
		if chosen[i] {
			picked = append(picked, h)
		} else {
			rest = append(rest, h)
		}
	}
	return picked, rest, describeUncovered(uncovered, tasks, limit)
}

// byKind returns the number of tasks among some subjects, and their sorted packages.
func byKind(all map[subject][]int) (tasks int, packages []transaction.Change) {
	for s := range all {
		if s.name == "" {
			tasks++
		} else {
			packages = append(packages, transaction.Change{Name: s.name, New: s.version})
		}
	}
	slices.SortFunc(packages, func(a, b transaction.Change) int { return cmp.Compare(a.String(), b.String()) })
	return tasks, packages
}

func describeUncovered(uncovered map[subject][]int, allTasks, limit int) string {
	if len(uncovered) == 0 {
		return ""
	}
	var parts []string
	tasks, packages := byKind(uncovered)
	if tasks > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d changed tasks", tasks, allTasks))
	}
	if len(packages) > 0 {
		parts = append(parts, plural.Count(len(packages), "package change")+" ("+transaction.List(packages)+")")
	}
	return fmt.Sprintf("The canaries do not cover %s, because max_canaries is %d.", strings.Join(parts, " and "), limit)
}
