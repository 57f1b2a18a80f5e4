package waves

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"volant/controller/server/model"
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

// canaries picks some of hosts that together have every subject, up to max_canaries. It takes the
// leaders, which are at the front of hosts, and then each time the first host with the most that
// are not covered yet. The result keeps the order of hosts.
//
// The only host of a group, such as a single balancer, has no spare. It is taken last, and only for
// a subject that it shares with another host: a test that protects no later host is only a risk.
func (d *divider) canaries(hosts []string) (picked []string, message string) {
	if len(hosts) == 0 {
		return nil, ""
	}
	uncovered := map[subject][]int{} // the hosts of each
	for i, h := range hosts {
		for s := range subjects(d.Changed[h], d.Packages[h]) {
			if list := uncovered[s]; len(list) == 0 || list[len(list)-1] != i {
				uncovered[s] = append(list, i)
			}
		}
	}
	tasks, _ := byKind(uncovered)

	gain, isSole, hasOwn := make([]int, len(hosts)), make([]bool, len(hosts)), make([]bool, len(hosts))
	for i, h := range hosts {
		isSole[i] = has(d.Sole, h)
	}
	for s, list := range uncovered {
		if len(list) == 1 && isSole[list[0]] {
			hasOwn[list[0]] = true
			delete(uncovered, s)
			continue
		}
		for _, i := range list {
			gain[i]++
		}
	}

	leaders := 0
	for leaders < len(hosts) && slices.Contains(d.Leaders, hosts[leaders]) {
		leaders++
	}
	limit, chosen := cmp.Or(d.rollout.MaxCanaries, defaultCanaries), map[int]bool{}
	for len(chosen) == 0 || ((len(chosen) < leaders || len(uncovered) > 0) && len(chosen) < limit) {
		best := len(chosen)
		if best >= leaders {
			best = mostUseful(gain, isSole)
		}
		chosen[best] = true
		for s := range subjects(d.Changed[hosts[best]], d.Packages[hosts[best]]) {
			for _, i := range uncovered[s] {
				gain[i]--
			}
			delete(uncovered, s)
		}
	}

	var spared []string
	for i, h := range hosts {
		if chosen[i] {
			picked = append(picked, h)
		} else if hasOwn[i] {
			spared = append(spared, h)
		}
	}
	return picked, strings.TrimSpace(describeUncovered(uncovered, tasks, limit) + describeSpared(spared))
}

// mostUseful returns the first host with the highest gain. It is a group's only host only if no
// other host has any gain.
func mostUseful(gain []int, isSole []bool) int {
	best := -1
	for i := range gain {
		if !isSole[i] && gain[i] > 0 && (best < 0 || gain[i] > gain[best]) {
			best = i
		}
	}
	if best < 0 {
		return slices.Index(gain, slices.Max(gain))
	}
	return best
}

// describeSpared names the hosts whose own changes no canary tests, after a space, or returns "".
func describeSpared(hosts []string) string {
	if len(hosts) == 0 {
		return ""
	}
	return " The canaries do not cover changes that only the single host of a group gets: " + model.HostList(hosts) + "."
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
