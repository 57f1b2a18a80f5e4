package plan

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"volant/internal/transaction"
)

// difference is how a task on a host departs from the plan.
type difference struct {
	task, text string
	detail     string // it follows the text
	// explained says that changes of the plan that are already made could be the cause.
	explained bool
	// partlyMade says that the task needs only some of its planned packages.
	partlyMade bool
	// omitted are the planned changes of packages that the task no longer makes.
	omitted []transaction.Change
}

const (
	otherEffect = "would make another change than planned"
	notNeeded   = "has a planned change that is already made or not needed"
	noPackages  = "would change none of its planned packages"
	notReached  = "is in the plan, but would not run"
	otherBatch  = "has run_once, and would not run because the limit divides the batches of serial differently from the plan"
)

// Differences compares the plan with now, a new one for the hosts of the run, and returns sentences
// without a final period. partial says that a part of the plan may have been applied.
func (h *Hold) Differences(now *Plan, partial bool) (sentences []string) {
	tasks := map[string]Task{}
	for _, e := range slices.Concat(h.Plan.Report.Entries, now.Report.Entries) {
		tasks[e.Task.ID] = e.Task
	}
	var order []string
	hosts := map[string][]string{} // by text, in which \x00 stands for them
	add := func(host, text string) {
		if list := hosts[text]; len(list) == 0 {
			order = append(order, text)
		} else if list[len(list)-1] == host {
			return
		}
		hosts[text] = append(hosts[text], host)
	}
	failed := maps.Clone(h.failed)
	for _, host := range now.Report.Pending {
		failed[host] = true
	}
	for _, host := range slices.Sorted(maps.Keys(h.unfit)) {
		if !failed[host] {
			add(host, "\x00 cannot be held to a plan: "+h.unfit[host])
		}
		failed[host] = true
	}
	for _, f := range now.Report.Failures {
		for _, host := range f.Hosts {
			if !failed[host] && (!f.Unreachable || !h.IgnoreUnreachable) {
				add(host, fmt.Sprintf("on \x00, %s cannot be checked: %s", describeTask(f.Task), strings.TrimSuffix(f.Message, ".")))
			}
			failed[host] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now.Inputs.Files)) {
		// Tasks of another wave may have written other files, and those of a partial run may include more.
		if h.Plan.Inputs.Files[name] == "" && !partial && slices.Contains([]string{".yml", ".yaml", ".j2"}, path.Ext(name)) {
			sentences = append(sentences, "file "+name+" is new")
		}
	}
	current := now.ByHost()
	for _, host := range slices.Concat(h.Plan.Report.Hosts, now.Report.Hosts) {
		if failed[host] || !h.Covers(host) {
			continue
		}
		failed[host] = true // most hosts are in both lists
		for _, d := range h.unexplained(host, h.compare(host, current[host]), partial) {
			if len(d.omitted) > 0 {
				if d.detail = h.packages[[2]string{host, d.task}].describe(d.omitted); d.detail == "" {
					continue
				}
			}
			add(host, fmt.Sprintf("on \x00, %s %s", describeTask(tasks[d.task]), d.text+d.detail))
		}
	}
	for _, text := range order {
		sentences = append(sentences, strings.Replace(text, "\x00", strings.Join(hosts[text], ", "), 1))
	}
	return sentences
}

func describeTask(t Task) string {
	if t.Name+t.Module == "" {
		return "the play"
	}
	text := fmt.Sprintf("task %q", cmp.Or(t.Name, t.Module))
	if t.Path != "" {
		text += " (" + t.Path + ")"
	}
	return text
}

// compare returns how the bindings that a host has now differ from the plan's.
func (h *Hold) compare(host string, now map[string][]*Binding) (found []difference) {
	planned := h.bindings[host]
	ids := slices.AppendSeq(slices.Collect(maps.Keys(planned)), maps.Keys(now))
	slices.Sort(ids)
	for _, task := range slices.Compact(ids) {
		if h.borrowed[[2]string{host, task}] {
			continue
		}
		before, matched, undecided := len(found), map[*Binding]bool{}, false
		for _, b := range now[task] {
			if b.Precaution { // it has nothing to do now
				continue
			}
			match, d := closest(planned[task], b)
			matched[match] = true
			d.task = task
			switch {
			case d.text == "":
			case match == nil && slices.ContainsFunc(planned[task], b.knowsOtherTerms):
				undecided = true // the run compares the terms
			case match != nil || h.anyTerms(host, task, b.Module, h.within[task]) == nil:
				found = append(found, d)
			}
		}
		for _, b := range planned[task] {
			// Differences may accept omitted packages, so they must not hide another item.
			differs := slices.ContainsFunc(found[before:], func(d difference) bool { return len(d.omitted) == 0 })
			switch {
			case matched[b] || b.Class == ClassAtApply || undecided || differs:
			case len(now[task]) == 0 && h.moved(task):
				found = append(found, difference{task: task, text: otherBatch, explained: true})
			case b.Class == ClassChange && b.Packages != "":
				changes, _ := transaction.Parse(b.Packages) // Decode has validated them
				found = append(found, difference{task: task, text: noPackages, omitted: changes, explained: true})
			case b.Class == ClassChange:
				found = append(found, difference{task: task, text: notNeeded, explained: true})
			default:
				found = append(found, difference{task: task, text: notReached, explained: true})
			}
		}
	}
	return found
}

// moved reports whether the limit has given a task with run_once to another host than the plan did.
func (h *Hold) moved(task string) bool {
	for key := range h.borrowed {
		if key[1] == task {
			return true
		}
	}
	return false
}

// knowsOtherTerms reports whether the digests of two bindings cover different values. That happens when a
// part of the plan has been applied.
func (b *Binding) knowsOtherTerms(other *Binding) bool {
	return b.Unknown != other.Unknown || (b.Args == "") != (other.Args == "")
}

// bothDiffer reports whether two values are known and differ.
func bothDiffer(a, b string) bool { return a != "" && b != "" && a != b }

// closest returns the planned binding that is most like b, if any, and how b differs from it.
func closest(planned []*Binding, b *Binding) (match *Binding, d difference) {
	switch {
	case b.Class == ClassAtApply:
		d = difference{text: "may make a change that the plan does not list", explained: true}
	case len(planned) > 0:
		d.text = "has other arguments or items than planned"
	case b.Class == ClassChange:
		d.text = "would make a change that the plan does not list"
	default:
		d.text = "would run, but is not in the plan"
	}
	var sameRead *Binding // of another class, so it counts only if none of b's class is equal
	for _, p := range planned {
		switch {
		case p.Args != b.Args || p.Unknown != b.Unknown:
		case bothDiffer(p.Commit, b.Commit):
			match, d = p, difference{text: fmt.Sprintf("would check out commit %.12s instead of %.12s", b.Commit, p.Commit)}
		case bothDiffer(p.Download, b.Download):
			match, d = p, difference{text: "would download a file that has changed since the plan"}
		case p.Class == b.Class && p.Content != b.Content && p.Content != "" && b.Content != "":
			if match == nil {
				match, d = p, difference{text: "has other content than planned"}
			}
		case p.Class != b.Class && p.ReadsOnly && b.ReadsOnly:
			sameRead = p
		case p.Class == b.Class && p.Versions == b.Versions && p.Packages != b.Packages:
			match, d = p, otherPackages(p, b)
		case p.Class != b.Class || p.Effect != b.Effect || p.State != b.State:
			match, d = p, difference{text: otherEffect, explained: true}
		case p.Count != b.Count:
			return p, difference{text: fmt.Sprintf("would act %d times instead of %d", b.Count, p.Count), explained: b.Count < p.Count}
		default:
			return p, difference{}
		}
	}
	if sameRead != nil {
		return sameRead, difference{}
	}
	return match, d
}

// unexplained drops the differences that an earlier part of the same plan accounts for: one on the
// host itself if partial is set, or that of another wave on a host that tasks are delegated to.
func (h *Hold) unexplained(host string, found []difference, partial bool) []difference {
	waves, started := h.selected != nil, false
	for _, d := range found {
		started = started || d.explained && d.text != otherEffect && (partial || waves && h.shared[d.task])
		started = started || (partial && d.partlyMade)
	}
	for _, bindings := range h.bindings[host] {
		started = started || (partial && slices.ContainsFunc(bindings, (*Binding).leavesNoSign))
	}
	return slices.DeleteFunc(found, func(d difference) bool { return d.explained && (started || waves && h.shared[d.task]) })
}

// leavesNoSign reports whether the task may have acted without check mode showing it, as a command.
func (b *Binding) leavesNoSign() bool {
	return b.Class != ClassChange && !b.Precaution && (!b.ReadsOnly || b.Unverified)
}
