package compare

import (
	"slices"
)

// A task that neither check run executes is missing from the comparison unless a real run would
// skip it too. That is certain if everything that decides about the task was compared.

// doubts says where a real run may execute tasks that both check runs have skipped or not reached.
type doubts struct {
	// results are those that differ or were not compared, by host and place.
	results map[key]bool
	// sampled are the skipped results whose condition may be true on a host that is left out.
	sampled map[key]bool
	// skipped are the results that were skipped each time.
	skipped map[key]bool
	// handlers has the hosts on which a real run may notify other handlers, and blocks those on
	// which it may leave a block at another task.
	handlers, blocks hostSet
	// meta says that a meta task was not compared, and inventory that a play may have other hosts.
	meta, inventory bool

	notifies map[string]bool // by place
}

func newDoubts(o *Outline) *doubts {
	d := &doubts{
		results: map[key]bool{}, sampled: map[key]bool{}, skipped: map[key]bool{},
		handlers: hostSet{}, blocks: hostSet{}, notifies: map[string]bool{},
	}
	for _, t := range o.tasks {
		d.notifies[t.place] = t.notifies
	}
	return d
}

// note takes a result. same says that it was compared and is the same, own is the uncertainty about
// it, and represents says that its host stands for others.
func (d *doubts) note(r *record, v *view, same bool, own uncertainty, represents bool) {
	k := key{host: r.host, place: r.place}
	if !same {
		d.results[k] = true
	}
	d.skipped[k] = v.status == "skipped" && (r.repetition == 0 || d.skipped[k])
	if represents && v.status == "skipped" && readsHost(r, v) {
		d.sampled[k] = true
	}

	uncertain := !same || own.level > certain
	hasNotified := same && v.status == "changed"
	if d.notifies[r.place] && uncertain && !hasNotified {
		d.handlers[r.host] = true
	}
	if v.all.Bool("rescuable") && uncertain {
		d.blocks[r.host] = true
	}
	d.meta = d.meta || (r.action == "meta" && !same)
	addsHosts := r.action == "add_host" || r.action == "group_by"
	d.inventory = d.inventory || (addsHosts && (!same || d.sampled[k]))
}

// readsHost reports whether a task has read something in which hosts of the same groups can differ.
func readsHost(r *record, v *view) bool {
	return slices.ContainsFunc(v.reads(r.host), func(read read) bool { return read.name != "group_names" && read.name != "groups" })
}

// mayReach reports whether a real run may bring a host to a task that it has not reached for a
// reason. host is "" if the reason applies to a whole play.
func (d *doubts) mayReach(t *outlineTask, reason missReason, host string) bool {
	doubtful := func(place string) bool {
		k := key{host: host, place: place}
		return d.results[k] || d.sampled[k]
	}
	switch reason {
	case missHandler:
		return d.handlers[host]
	case missRescue:
		return d.blocks[host]
	case missPassed:
		return d.blocks[host] || d.meta
	case missNoHosts:
		return d.inventory
	case missInclude:
		return slices.ContainsFunc(t.includes, doubtful)
	case missUnknown: // a host that has not reached the include has a second reason
		return doubtful(t.place)
	case missUnloaded:
		return doubtful(t.place) || !d.skipped[key{host: host, place: t.place}]
	}
	return true
}

// noteMissing takes a task that only a real run may reach, and that may then lead to others.
func (d *doubts) noteMissing(t *outlineTask, host string) {
	loadsTasks := t.action == "include_tasks" || t.action == "include_role"
	if t.notifies || loadsTasks {
		d.handlers[host] = true
	}
	d.inventory = d.inventory || t.action == "add_host" || t.action == "group_by"
}
