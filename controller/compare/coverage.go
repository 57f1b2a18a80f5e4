package compare

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/plural"
)

// TaskCounts counts each task of the files once, however many hosts and plays use it. The worst of
// its results decides.
type TaskCounts struct {
	// Total is the sum of the next five.
	Total int `json:"total"`
	// Same ran on at least one host, and were the same or skipped by both engines on all.
	Same        int `json:"same"`
	Skipped     int `json:"skipped"`
	Different   int `json:"different"`
	Accepted    int `json:"accepted"`
	NotCompared int `json:"not_compared"`
	// PartlySame of NotCompared ran and were the same on some hosts, or if both engines reach them.
	PartlySame int `json:"partly_same"`
	// UnknownIncludes of NotCompared have further tasks, which no number counts.
	UnknownIncludes int `json:"unknown_includes"`
	// LeftOut are excluded by tags or --start-at-task.
	LeftOut int `json:"left_out"`
}

// Unreached is a task that has no result on some hosts.
type Unreached struct {
	Task   string `json:"task"`
	File   string `json:"file"`
	Line   int    `json:"line"`
	Reason string `json:"reason"`
	// Hosts is empty if the reason applies to a whole play.
	Hosts     []string `json:"hosts"`
	MoreHosts int      `json:"more_hosts,omitempty"`
	// UnknownTasks marks an include whose tasks are not listed.
	UnknownTasks bool `json:"unknown_tasks,omitempty"`
}

// maxHosts limits the hosts that an Unreached lists.
const maxHosts = 20

// taskState is what is known about all results of a task.
type taskState struct {
	different, accepted, unreached, unknown bool
	// gaps are the hosts on which a result was not compared or is missing.
	gaps hostSet
	// afterStop says that a result has reasonMayStop. Such a result adds no host to gaps.
	afterStop bool
	// ran says that the task ran on a host that is not in gaps.
	ran, hasResult bool
}

// taskStates are the tasks by their position.
type taskStates struct {
	dir    string
	byPath map[string]*taskState // a cache for the spellings of a position
	byLine map[string]*taskState
}

func (s *taskStates) at(file string, line, column int) *taskState {
	if !filepath.IsAbs(file) {
		file = filepath.Join(s.dir, file)
	}
	path := pathOf(file, line, column)
	if s.byPath[path] == nil {
		var r record
		r.locate(path)
		s.byLine[r.place] = cmp.Or(s.byLine[r.place], &taskState{gaps: hostSet{}})
		s.byPath[path] = s.byLine[r.place]
	}
	return s.byPath[path]
}

// coverage lists the tasks that neither run reached, and counts all tasks.
func (c *comparison) coverage() {
	states := &taskStates{dir: c.Dir, byPath: map[string]*taskState{}, byLine: map[string]*taskState{}}
	c.NotReached, c.LeftOut = []Unreached{}, []Unreached{}
	counted := map[*taskState]bool{}
	for _, t := range c.Outline.tasks {
		state := states.at(t.file, t.line, t.column)
		counted[state] = true
		c.listMisses(t, state)
	}
	for _, d := range c.Differences {
		states.at(d.File, d.Line, d.column).different = true
	}
	for _, a := range c.Accepted {
		states.at(a.File, a.Line, a.column).accepted = true
	}
	for _, gap := range c.NotCompared {
		state := states.at(gap.File, gap.Line, gap.column)
		if gap.Reason == reasonMayStop {
			state.afterStop = true
		} else {
			state.gaps[gap.Host] = true
		}
	}
	for _, r := range slices.Concat(c.Volant.records, c.Ansible.records) {
		state := states.at(r.file, r.line, r.column)
		if slices.Contains(implicitActions, r.action) && !counted[state] { // no file has it
			continue
		}
		counted[state], state.hasResult = true, true
		if !state.ran && !state.gaps[r.host] {
			state.ran = r.view().status != "skipped"
		}
	}
	for _, t := range c.Outline.tasks {
		state := states.at(t.file, t.line, t.column)
		if t.leftOut != "" && counted[state] && !state.hasResult && !state.unreached {
			delete(counted, state)
			c.LeftOut = append(c.LeftOut, c.unreached(t, t.leftOut, nil))
		}
	}
	c.Tasks = TaskCounts{LeftOut: len(c.LeftOut)}
	for state := range counted {
		c.Tasks.add(state)
	}
}

// listMisses adds the entries for the hosts on which neither run reached a task.
func (c *comparison) listMisses(t *outlineTask, state *taskState) {
	for _, reason := range slices.Sorted(maps.Keys(t.missed)) {
		unknown := reason == missUnknown || reason == missUnloaded
		var hosts []string
		for host := range t.missed[reason] {
			k := key{host: host, place: t.place}
			onlyAnsibleReached := c.Ansible.repeats[k] > c.Volant.repeats[k] // so it has a result
			if unknown || !onlyAnsibleReached {
				hosts = append(hosts, host)
				state.gaps[host] = true
			}
		}
		if len(hosts) == 0 && len(t.missed[reason]) > 0 {
			continue
		}
		entry := c.unreached(t, reason, hosts)
		entry.UnknownTasks = unknown
		c.NotReached = append(c.NotReached, entry)
		state.unreached, state.unknown = true, state.unknown || unknown
	}
}

func (c *comparison) unreached(t *outlineTask, reason string, hosts []string) Unreached {
	slices.Sort(hosts)
	listed := append([]string{}, hosts[:min(len(hosts), maxHosts)]...)
	return Unreached{
		Task: c.Mask(t.name), File: c.relative(t.file), Line: t.line, Reason: reason, Hosts: listed, MoreHosts: len(hosts) - len(listed),
	}
}

// relative returns the name of a file as reports show it.
func (c *comparison) relative(file string) string {
	if relative, err := filepath.Rel(c.Dir, file); err == nil && filepath.IsLocal(relative) {
		return relative
	}
	return file
}

func (n *TaskCounts) add(s *taskState) {
	n.Total++
	switch {
	case s.different:
		n.Different++
	case s.accepted:
		n.Accepted++
	case s.unreached || s.afterStop || len(s.gaps) > 0 || !s.hasResult:
		n.NotCompared++
		if s.ran {
			n.PartlySame++
		}
		if s.unknown {
			n.UnknownIncludes++
		}
	case s.ran:
		n.Same++
	default:
		n.Skipped++
	}
}

// summary returns the last line of a report.
func (p *page) summary() string {
	n := p.Tasks
	var rest []string
	add := func(count int, one, many string) {
		if count > 0 {
			rest = append(rest, fmt.Sprint(count, " ", byNumber(count, one, many)))
		}
	}
	add(n.Different, "was different", "were different")
	add(n.Accepted, "had an accepted difference", "had accepted differences")
	add(n.Skipped, "was skipped by both", "were skipped by both")
	partly := ""
	if n.PartlySame > 0 {
		partly = fmt.Sprintf(" (%d of them only in part)", n.PartlySame)
	}
	add(n.NotCompared, "was not compared"+partly, "were not compared"+partly)
	line := fmt.Sprintf("%d of %s ran and %s the same", n.Same, plural.Count(n.Total, "task"), byNumber(n.Same, "was", "were"))
	if len(rest) > 0 {
		line += "; " + strings.Join(rest, ", ")
	}
	line += ". "
	if n.UnknownIncludes > 0 {
		line += fmt.Sprintf("The tasks of %s are unknown. ", plural.Count(n.UnknownIncludes, "include"))
	}
	if n.LeftOut > 0 {
		line += fmt.Sprintf("%d more %s left out. ", n.LeftOut, byNumber(n.LeftOut, "was", "were"))
	}
	hosts := plural.Count(p.Hosts, "host")
	if p.OmittedHosts > 0 {
		hosts = fmt.Sprintf("%d of %d hosts", p.Hosts, p.Hosts+p.hostsWithoutResults+p.OmittedHosts)
	}
	return fmt.Sprintf("%s%s on %s with ansible-core %s.", line, p.verdict(), hosts, p.AnsibleCore)
}

func (p *page) verdict() string {
	differences := plural.Count(len(p.Differences), "difference")
	switch {
	case p.Interrupted && p.Verdict == VerdictDifferent:
		return "Interrupted after " + differences
	case p.Interrupted:
		return "Interrupted comparison"
	case p.Verdict == VerdictDifferent && len(p.Errors) > 0:
		return differences + " in an incomplete comparison"
	case p.Verdict == VerdictDifferent:
		return differences
	case p.Verdict == VerdictSame && len(p.Accepted) > 0:
		return "Only accepted differences in what was compared"
	case p.Verdict == VerdictSame:
		return "No differences in what was compared"
	}
	return "Incomplete comparison"
}

func byNumber(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// unreached lists tasks without results by their reason.
func (p *page) unreached(title string, entries []Unreached) {
	byReason := map[string][]Unreached{}
	var reasons []string
	for _, e := range entries {
		if byReason[e.Reason] == nil {
			reasons = append(reasons, e.Reason)
		}
		byReason[e.Reason] = append(byReason[e.Reason], e)
	}
	for _, reason := range reasons {
		tasks := byReason[reason]
		p.heading(fmt.Sprintf("%s (%d): %s", title, len(tasks), reason))
		for _, e := range limited(p, tasks, shownGaps) {
			at := Location{Task: e.Task, File: e.File, Line: e.Line}
			if len(e.Hosts) > 0 {
				at.Host = e.Hosts[0]
			}
			p.item(0, p.task(at, len(e.Hosts)+e.MoreHosts))
		}
		if more := len(tasks) - shownGaps; more > 0 && !p.all {
			p.item(0, "and "+plural.Count(more, "other task"))
		}
	}
}
