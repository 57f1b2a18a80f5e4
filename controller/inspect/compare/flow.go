package compare

import (
	"slices"

	"volant/internal/py/value"
)

// A value that only check mode has can make a task end differently under each engine, and the host
// then reaches other tasks. Those are not compared. This file finds them, so that all other tasks
// that only one engine reaches remain differences.

// flow knows where the engines may have taken different paths because of such a value. It gets the
// records of each host in the order in which they ran.
type flow struct {
	// allHosts says that this holds for all later tasks of all hosts.
	allHosts bool
	// hosts has only the hosts on which it has happened.
	hosts map[string]*hostFlow
}

// hostFlow is the part of flow about one host.
type hostFlow struct {
	// apart is true until both engines reach a task that neither the includes nor a rescue section
	// decide about.
	apart     bool
	includes  []string
	rescuable bool
	// notified says that the engines may have notified different handlers in the play.
	notified bool
	play     string
	// misaligned says that one engine has run a task more often, so that later records may be
	// matched with the wrong repetition.
	misaligned bool
}

// explains reports whether a task may be missing under one engine, or run at another time, only
// because of an unknown value.
func (f *flow) explains(r *record, v *view) bool {
	h := f.hosts[r.host]
	if f.allHosts || h == nil {
		return f.allHosts
	}
	return h.apart || h.misaligned || (h.notified && v.all.Bool("is_handler"))
}

// split notes a task that the engines end differently, or that only one of them reaches, possibly
// because of an unknown value. It gets the views of the engines that have reached it.
func (f *flow) split(r *record, views ...*view) {
	h := f.hosts[r.host]
	if h == nil {
		h = &hostFlow{}
		f.hosts[r.host] = h
	}
	h.apart = true
	for _, v := range views {
		path := text(v.all, "path")
		if r.isInclude() && !slices.Contains(h.includes, path) {
			h.includes = append(h.includes, path)
		}
		if v.all.Has("play") { // the records of ansible-playbook have none
			h.play = text(v.all, "play")
		}
		h.rescuable = h.rescuable || v.all.Bool("rescuable")
		h.notified = h.notified || v.hasKeyword("notify")
	}
	failsOthers := slices.ContainsFunc(views, func(v *view) bool { return v.hasKeyword("run_once") || v.hasKeyword("any_errors_fatal") })
	steersOthers := r.action == "meta" || r.action == "add_host" || r.action == "group_by"
	f.allHosts = f.allHosts || steersOthers || (failsOthers && h.rescuable)
}

// meet notes a task that both engines have reached. equallyOften is about their whole runs.
func (f *flow) meet(r *record, volant *view, equallyOften bool) {
	h := f.hosts[r.host]
	if h == nil {
		return
	}
	h.misaligned = h.misaligned || !equallyOften
	if play := text(volant.all, "play"); play != h.play {
		h.play, h.notified = play, false
	}
	inInclude := slices.ContainsFunc(texts(volant.all, "includes"), func(path string) bool { return slices.Contains(h.includes, path) })
	inBlock := h.rescuable && (volant.all.Bool("rescuable") || volant.all.Bool("in_rescue"))
	if !inInclude && !inBlock {
		h.apart, h.includes, h.rescuable = false, nil, false
	}
}

// hasKeyword reports whether a keyword of any item has a true value.
func (v *view) hasKeyword(name string) bool {
	return slices.ContainsFunc(v.endings, func(e ending) bool { return value.Truth(dict(e.call.Lookup("keywords")).Lookup(name)) })
}
