package plan

import (
	"fmt"
	"slices"
	"sync"

	"volant/controller/project/lang/playbook"
)

// Hold decides which items of a run the plan allows to change a host. Package task enforces that.
// It is safe for concurrent use.
type Hold struct {
	Plan *Plan
	// IgnoreUnreachable keeps Differences from naming hosts that cannot be reached.
	IgnoreUnreachable bool

	key      *Key
	project  Project
	bindings map[string]map[string][]*Binding // by host and task
	selected map[string]bool                  // nil: all hosts of the plan
	failed   map[string]bool                  // hosts that could not be planned
	outside  map[string]string                // by task: a host that is not selected and has bindings of it

	mu   sync.Mutex // guards the fields below
	used map[use]int
	// These are noted for Differences.
	within   map[string][]string         // Identity.Within by task
	shared   map[string]bool             // tasks that act on another host than their own
	borrowed map[[2]string]bool          // host and task for which RunOnce has answered
	unfit    map[string]string           // why a host cannot be held to the plan
	packages map[[2]string]packageStates // by host and task
}

type use struct {
	host    string
	binding *Binding
}

// NewHold returns the Hold of one run.
func NewHold(p *Plan, k *Key, project Project) *Hold {
	h := &Hold{
		Plan: p, key: k, project: project, bindings: p.ByHost(), failed: map[string]bool{}, outside: map[string]string{}, used: map[use]int{},
		within: map[string][]string{}, shared: map[string]bool{}, borrowed: map[[2]string]bool{}, unfit: map[string]string{},
		packages: map[[2]string]packageStates{},
	}
	for _, f := range p.Report.Failures {
		for _, host := range f.Hosts {
			h.failed[host], h.bindings[host] = true, nil
		}
	}
	return h
}

// Select says, before the run, that it has only these hosts of the plan.
func (h *Hold) Select(hosts []string) {
	if len(hosts) == len(h.Plan.Report.Hosts) {
		return
	}
	h.selected = map[string]bool{}
	for _, host := range hosts {
		h.selected[host] = true
	}
	for _, host := range slices.Backward(h.Plan.Report.Hosts) {
		for task, bindings := range h.bindings[host] {
			if !h.selected[host] && standbyFor(bindings) == "" {
				h.outside[task] = host
			}
		}
	}
}

// Project implements Hook.
func (h *Hold) Project() Project { return h.project }

// Shuffle implements Hook.
func (h *Hold) Shuffle(hosts []string) { h.key.shuffle(hosts) }

// Before implements Hook.
func (*Hold) Before(*Item) error { return nil }

// After implements Hook.
func (*Hold) After(*Item) {}

// Covers reports whether the run may act on a host.
func (h *Hold) Covers(host string) bool { return h.selected == nil || h.selected[host] }

// Note tells Differences about an item of the check. local says that it acts on the controller.
func (h *Hold) Note(it *Item, local bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.within[it.ID] = it.Within
	if local || it.Delegate != "" && it.Delegate != it.Host {
		h.shared[it.ID] = true
	}
}

// Unfit notes that a host cannot be held to the plan.
func (h *Hold) Unfit(host, why string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unfit[host] = why
}

// RunOnce is called for an item with run_once. A limit can give it to another host than the plan
// did. It then returns the plan's host if the item is to be skipped, so that it acts only once over
// all runs. A handler and an item that only reads are allowed again, and a delegated change must be
// made already. The check before an apply evaluates a standby as the plan did.
func (h *Hold) RunOnce(it *Item, check bool) (plannedOn string) {
	if !check && h.leavesToOtherWave(it) {
		return h.StandbyFor(it)
	}
	other := h.outside[it.ID]
	if other == "" || h.failed[it.Host] || len(h.bindings[it.Host][it.ID]) > 0 {
		return ""
	}
	planned := h.bindings[other][it.ID]
	planned = slices.DeleteFunc(slices.Clone(planned), func(b *Binding) bool { return b.Converged })
	if len(planned) == 0 {
		return ""
	}
	if it.Delegate != "" && !it.Task.Handler && !slices.ContainsFunc(planned, func(b *Binding) bool { return b.Class != ClassChange }) {
		return ""
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.borrowed[[2]string{it.Host, it.ID}] = true
	if !it.Task.Handler && slices.ContainsFunc(planned, func(b *Binding) bool { return !b.ReadsOnly }) {
		return other
	}
	return ""
}

// ChangesOn reports whether an item that RunOnce leaves to host is certain to report a change
// there. In the check before an apply, as in the plan, a command reports none.
func (h *Hold) ChangesOn(host string, it *Item, check bool, without func(places string) Terms) bool {
	if conditions := it.Task.Keywords.List(playbook.ChangedWhen); len(conditions) > 0 {
		if len(conditions) > 1 || conditions[0] != true {
			return false
		}
	}
	alwaysChanges := !check && commands[it.base()] && !it.Args.Has("creates") && !it.Args.Has("removes")
	return slices.ContainsFunc(h.sameTerms(host, it, without), func(b *Binding) bool {
		return b.Class == ClassChange || (b.Class == ClassUnevaluated && alwaysChanges)
	})
}

// anyTerms returns the binding that allows a task whatever its terms, or nil.
func (h *Hold) anyTerms(host, task, module string, within []string) *Binding {
	for _, id := range append([]string{task}, within...) {
		for _, b := range h.bindings[host][id] {
			if b.Args == "" && (id != task || b.Module == "" || b.Module == module) {
				return b
			}
		}
	}
	return nil
}

// sameTerms returns the bindings of the item's task whose known terms it has.
func (h *Hold) sameTerms(host string, it *Item, without func(places string) Terms) (found []*Binding) {
	type form struct{ unknown, digest string }
	digests := map[form]string{} // "" if the item has other terms
	for _, b := range h.bindings[host][it.ID] {
		f := form{b.Unknown, digestForm(b.Args)}
		digest, done := digests[f]
		if !done {
			known := it.terms()
			if b.Unknown != "" {
				known = without(b.Unknown)
			}
			if b.Unknown == "" || known.allow(it.terms()) {
				text := it.arguments(known)
				digest = h.key.digestLike(b.Args, text, text)
			}
			digests[f] = digest
		}
		if digest != "" && digest == b.Args {
			found = append(found, b)
		}
	}
	return found
}

// HasContent reports whether a binding holds an item to the files that it sends.
func (h *Hold) HasContent(b *Binding) bool { return b.Content != "" && !h.key.Matches(b.Content, nil) }

// SameContent reports whether the item has read exactly the files of a binding.
func (h *Hold) SameContent(b *Binding, it *Item) bool {
	return h.key.matchesWords(b.Content, it.Content(), it.rendered())
}

// Allow returns the binding that lets an item change its host, and counts it as used. Without one,
// why completes the sentence "The task would make a change, but". readContent is called at most
// once, to have the action read or render its files without changing anything. without renders the
// item's terms without the values at Known.Places.
func (h *Hold) Allow(it *Item, readContent func(), without func(places string) Terms) (b *Binding, why string) {
	host := it.Host
	h.mu.Lock()
	if h.borrowed[[2]string{host, it.ID}] {
		host = h.outside[it.ID]
	}
	h.mu.Unlock()
	if b := h.anyTerms(host, it.ID, it.Module, it.Within); b != nil {
		return b, ""
	}
	found := h.sameTerms(host, it, without)
	switch {
	case h.failed[it.Host]:
		return nil, fmt.Sprintf("%s could not be planned", it.Host)
	case len(h.bindings[host][it.ID]) == 0:
		return nil, "the plan lists none"
	case len(found) == 0:
		return nil, "the plan does not list it with these arguments"
	case slices.ContainsFunc(found, h.HasContent):
		readContent()
		if found = slices.DeleteFunc(found, func(b *Binding) bool { return h.HasContent(b) && !h.SameContent(b, it) }); len(found) == 0 {
			return nil, OtherContent
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, b := range found {
		if u := (use{it.Host, b}); h.used[u] < b.Count || b.Class == ClassAtApply {
			h.used[u]++
			return b, ""
		}
	}
	return nil, "it has already run as often as the plan lists it"
}

// OtherContent is the reason of Allow for an item whose files differ from the plan's.
const OtherContent = "its content differs from the plan"
