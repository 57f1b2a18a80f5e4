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
	Same int `json:"same"`
	// Skipped would not run on any host under either engine.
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
	// Certain says that a real run would not reach the task either, so it is not missing.
	Certain bool `json:"certain,omitempty"`
}

// maxHosts limits the hosts that an Unreached lists.
const maxHosts = 20

// taskState is what is known about all results of a task.
type taskState struct {
	different, accepted, unknown bool
	// unreached says that a host has not reached the task, and missing that a real run may.
	unreached, missing bool
	// gaps are the hosts on which a result was not compared or is missing.
	gaps hostSet
	// afterStop says that a result that ran has reasonMayStop. It adds no host to gaps.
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
		if gap.cause != reasonMayStop {
			state.gaps[gap.Host] = true
		} else if !gap.skipped { // a skipped task does nothing, whichever engine reaches it
			state.afterStop = true
		}
	}
	for _, r := range slices.Concat(c.Volant.records, c.Ansible.records) {
		state := states.at(r.file, r.line, r.column)
		inNoFile := slices.Contains(implicitActions, r.action) && !counted[state]
		if inNoFile && len(state.gaps) == 0 {
			continue
		}
		counted[state], state.hasResult = true, true
		if !state.ran && !state.gaps[r.host] {
			state.ran = r.view().status != "skipped"
		}
	}
	for _, t := range c.Outline.tasks {
		state := states.at(t.file, t.line, t.column)
		if t.leftOut != noMiss && counted[state] && !state.hasResult && !state.unreached {
			delete(counted, state)
			c.LeftOut = append(c.LeftOut, c.unreached(t, t.leftOut, nil))
		}
		c.listSampled(t, state)
	}
	c.Tasks = TaskCounts{LeftOut: len(c.LeftOut)}
	for state := range counted {
		c.Tasks.add(state)
	}
}

// listMisses adds the entries for the hosts on which neither run reached a task.
func (c *comparison) listMisses(t *outlineTask, state *taskState) {
	byText := func(a, b missReason) int { return cmp.Compare(a.String(), b.String()) }
	for _, reason := range slices.SortedFunc(maps.Keys(t.missed), byText) {
		unknown := reason.hidesTasks()
		if len(t.missed[reason]) == 0 {
			c.listMiss(t, state, reason, nil, !c.doubts.mayReach(t, reason, ""))
			continue
		}
		byCertainty := map[bool][]string{}
		for host := range t.missed[reason] {
			k := key{host: host, place: t.place}
			onlyAnsibleReached := c.Ansible.repeats[k] > c.Volant.repeats[k] // so it has a result
			if unknown || !onlyAnsibleReached {
				certain := !c.doubts.mayReach(t, reason, host)
				byCertainty[certain] = append(byCertainty[certain], host)
			}
		}
		for _, certain := range []bool{false, true} {
			if hosts := byCertainty[certain]; len(hosts) > 0 {
				c.listMiss(t, state, reason, hosts, certain)
			}
		}
	}
}

// listMiss adds one entry. certain says that a real run would not reach the task either.
func (c *comparison) listMiss(t *outlineTask, state *taskState, reason missReason, hosts []string, certain bool) {
	entry := c.unreached(t, reason, hosts)
	entry.UnknownTasks, entry.Certain = reason.hidesTasks(), certain
	c.NotReached = append(c.NotReached, entry)
	state.unreached = true
	state.unknown = state.unknown || entry.UnknownTasks
	if certain {
		return
	}
	state.missing = true
	for _, host := range hosts {
		state.gaps[host] = true
		c.doubts.noteMissing(t, host)
	}
}

// listSampled adds an entry for a task that ran nowhere, but may run on hosts that are left out.
func (c *comparison) listSampled(t *outlineTask, state *taskState) {
	listed := state.missing || state.different || state.accepted || len(state.gaps) > 0
	if state.ran || listed {
		return
	}
	for host := range c.Representatives {
		if c.doubts.sampled[key{host: host, place: t.place}] {
			c.listMiss(t, state, missSample, nil, false)
			return
		}
	}
}

func (c *comparison) unreached(t *outlineTask, reason missReason, hosts []string) Unreached {
	slices.Sort(hosts)
	listed := append([]string{}, hosts[:min(len(hosts), maxHosts)]...)
	return Unreached{
		Task: c.Mask(t.name), File: c.relative(t.file), Line: t.line, Reason: reason.String(), Hosts: listed, MoreHosts: len(hosts) - len(listed),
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
	case s.missing || s.afterStop || len(s.gaps) > 0 || (!s.hasResult && !s.unreached):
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
		return differences + " in a comparison with errors"
	case p.Verdict == VerdictDifferent:
		return differences
	case p.Verdict == VerdictIncomplete:
		return "Incomplete comparison (" + plural.Count(p.Tasks.NotCompared, "task") + " not compared)"
	case p.Verdict == VerdictSame && len(p.Accepted) > 0:
		return "Only accepted differences"
	case p.Verdict == VerdictSame:
		return "No differences"
	}
	return "The comparison failed"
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
