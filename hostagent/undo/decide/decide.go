package decide

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"volant/wire"
)

// causes are in the order in which they are shown for an item that has several.
var causes = []wire.UndoCause{
	wire.CauseNewerData, wire.CauseCredential, wire.CauseChangedSince, wire.CauseDependency, wire.CauseIrreversible, "",
}

// lifts reports whether a host goes ahead despite a cause.
func (o Options) lifts(cause wire.UndoCause) bool {
	switch {
	case cause == "", o.Override:
		return true
	case o.Lockout:
		return cause != wire.CauseNewerData
	case cause == wire.CauseCredential:
		return o.Credentials
	}
	return cause == wire.CauseIrreversible && o.Unhealthy
}

// leaves reports whether a finding keeps its item from being restored on a host that goes ahead.
func (o Options) leaves(f Finding) bool {
	staysRevoked := f.Cause == wire.CauseCredential && !o.Credentials && !o.Lockout
	return f.Stays || staysRevoked || (o.Begun && !o.lifts(f.Cause))
}

// judge is the rule for one item. It returns what a host that goes ahead does with the item, and
// whether the item stops the host.
func (o Options) judge(it *Item) (action Action, stops bool) {
	if it.Done {
		return Action{}, false
	}

	action.Verb = Restore
	var shown Finding
	if len(it.Findings) > 0 {
		shown = slices.MinFunc(it.Findings, func(a, b Finding) int { return cmp.Compare(o.rank(a), o.rank(b)) })
		action.Cause, action.Reason, action.Detail = shown.Cause, shown.Reason, shown.Detail
	}
	if it.Kept {
		action.Verb = Keep
		return action, false
	}

	if i := slices.IndexFunc(it.Findings, o.leaves); i >= 0 {
		action.Verb, action.Harmless = Keep, shown.Harmless
		if !o.leaves(shown) {
			action.Reason += "; " + it.Findings[i].Reason
		}
	}
	return action, !o.lifts(action.Cause)
}

// rank orders the findings of an item: those that stop the host first, and notes last.
func (o Options) rank(f Finding) int {
	rank := slices.Index(causes, f.Cause)
	if o.lifts(f.Cause) {
		rank += len(causes)
	}
	if f.Harmless {
		rank++
	}
	return rank
}

// decision is a Plan under construction.
type decision struct {
	Host
	plan  Plan
	byKey map[Key]int
	// stopping are the items that stop the host.
	stopping map[int]bool
}

// Decide returns what to do with each item and restart of a host, and whether to do it.
func Decide(h *Host) Plan {
	d := &decision{Host: *h, byKey: make(map[Key]int, len(h.Items)), stopping: map[int]bool{}}
	d.Items = slices.Clone(h.Items)
	d.plan = Plan{Items: make([]Action, len(h.Items)), Restarts: make([]Action, len(h.Restarts))}
	for i, it := range d.Items {
		d.byKey[it.Key] = i
		d.plan.Items[i], d.stopping[i] = d.judge(&it)
	}

	d.findRevokedAccess()
	d.findOnlyLogin()
	for i, it := range d.Items {
		if d.stays(i) || it.Leftover {
			d.leaveHolders(i)
		}
	}
	d.decideLocks()
	d.decideRestarts()

	stopped := d.Irreversible && !d.lifts(wire.CauseIrreversible)
	for i, it := range d.Items {
		stopped = stopped || (d.stopping[i] && it.Origin == ThisStore)
	}
	d.plan.LeftAlone = stopped && !d.Begun
	return d.plan
}

// add judges an item again with another finding. The caller's Host stays as it is.
func (d *decision) add(i int, f Finding) {
	it := &d.Items[i]
	it.Findings = slices.Clip(it.Findings)
	it.Add(f)
	d.plan.Items[i], d.stopping[i] = d.judge(it)
}

// leaveHolders leaves what the run created and what cannot be removed while an item remains: the
// system refuses that for a directory, a user's group and a package's dependency, and the next
// account would get the ID of a removed owner, and so its files.
func (d *decision) leaveHolders(i int) {
	it := &d.Items[i]
	if it.Absent {
		return
	}

	leave := func(key Key, format string) {
		holder, ok := d.findNew(key.Kind, key.Name)
		if ok && d.plan.Items[holder].Verb == Restore && !d.Items[holder].Packaged {
			note := Note(fmt.Sprintf(format, d.describe(i)))
			if key.Kind == wire.ChangeFile {
				note.Detail = wire.DetailHoldsKept
			}
			d.add(holder, note)
			d.leaveHolders(holder)
		}
	}
	format := "%s stays and cannot be without it"
	if it.Kind == wire.ChangeFile {
		for _, dir := range ancestors(it.Name) {
			leave(Key{wire.ChangeFile, dir}, "it contains %s, which stays")
		}
		format = "it owns %s, which stays"
	}
	for _, key := range it.Requires {
		leave(key, format)
	}
}

// describe names an item in the reason of another.
func (d *decision) describe(i int) string {
	switch it := &d.Items[i]; {
	case it.Private:
		return fmt.Sprintf("a %s of a task with no_log", it.Kind)
	case it.Kind == wire.ChangeFile:
		return it.Name
	case it.Kind == wire.ChangeUnit:
		return "the service " + it.Name
	default:
		return fmt.Sprintf("the %s %s", it.Kind, it.Name)
	}
}

func (d *decision) stays(i int) bool { return d.plan.Items[i].Verb == Keep }

// find returns the item of the run that has a key.
func (d *decision) find(kind wire.ChangeKind, name string) (int, bool) {
	i, ok := d.byKey[Key{kind, name}]
	return i, ok
}

// findNew is find for an item that the run created and that still exists.
func (d *decision) findNew(kind wire.ChangeKind, name string) (int, bool) {
	i, ok := d.find(kind, name)
	return i, ok && d.Items[i].New && !d.Items[i].Absent
}

// ancestors returns the directories above a file, the nearest first and without the root.
func ancestors(file string) (dirs []string) {
	for dir := path.Dir(file); len(dir) > 1; dir = path.Dir(dir) {
		dirs = append(dirs, dir)
	}
	return dirs
}
