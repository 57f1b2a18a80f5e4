// Package watch derives the resources that a run manages on each host from its tasks, and
// registers them with the hosts' agents, which watch them for drift.
package watch

import (
	"encoding/binary"
	"iter"
	"path"
	"sync"
	"time"

	"volant/controller/link/fleet"
	"volant/wire"
)

// Tracker collects the resources of a run. Its methods may be called concurrently.
type Tracker struct {
	// Root says that the job asks for a root watcher. It is set before the run starts.
	Root bool

	start time.Time

	mu        sync.Mutex       // guards what follows
	resources []resource       // each distinct one, shared by all hosts
	index     map[resource]int // into resources
	hosts     map[string]*host
}

// host is what the run did on one inventory host.
type host struct {
	// log has two varints for each resource of each item: the differences of its index and of its
	// time from those before. That is about three bytes.
	log       []byte
	index, at int64 // of the last entry; times are milliseconds since Tracker.start
	acted     int64 // when the run last changed the host
	lost      bool  // a task did not reach it, even if the play went on
	logins    []login
}

// login is an agent of a host. Plays that log in as different users have different agents.
type login struct {
	link fleet.Link
	root *wire.Become // nil if the settings are not valid, or the login user is root
}

// New returns a Tracker without resources.
func New() *Tracker {
	return &Tracker{start: time.Now(), index: map[resource]int{}, hosts: map[string]*host{}}
}

func (t *Tracker) host(name string) *host {
	h := t.hosts[name]
	if h == nil {
		h = new(host)
		t.hosts[name] = h
	}
	return h
}

// now rounds up, so that a task's own change is never later than its end.
func (t *Tracker) now() int64 { return time.Since(t.start).Milliseconds() + 1 }

// transit allows for the time that a registration takes to reach the agent, which makes each task
// seem that much later. It is less than the agent's delay of a hint, so that a check does not take
// the change that has started it for a new one.
const transit = 150 * time.Millisecond

// Note adds the resources of an item that has just ended.
func (t *Tracker) Note(name string, it *Item) {
	found := derive(it)
	t.mu.Lock()
	defer t.mu.Unlock()
	h, now := t.host(name), t.now()
	if it.Acted && it.Elsewhere == "" {
		h.acted = now
	}
	if !it.Acted && it.Age > 0 { // the host may have read the resource at any time since
		now = max(now-(it.Age+transit).Milliseconds(), min(h.acted, now-it.Age.Milliseconds()))
	}
	for _, r := range found {
		i, ok := t.index[r]
		if !ok {
			i = len(t.resources)
			t.resources, t.index[r] = append(t.resources, r), i
		}
		h.log = binary.AppendVarint(binary.AppendVarint(h.log, int64(i)-h.index), now-h.at)
		h.index, h.at = int64(i), now
	}
}

// entries returns the log of h: resources with their times.
func (t *Tracker) entries(h *host) iter.Seq2[resource, int64] {
	return func(yield func(resource, int64) bool) {
		var index, at int64
		for log := h.log; len(log) > 0; {
			step, n := binary.Varint(log)
			later, m := binary.Varint(log[n:])
			index, at, log = index+step, at+later, log[n+m:]
			if !yield(t.resources[index], at) {
				return
			}
		}
	}
}

// managed returns each resource of h once, without the temporary files of the run. Note must not be called meanwhile.
func (t *Tracker) managed(h *host, secret func(string) bool) []wire.Managed {
	type key struct {
		wire.Resource
		skip string
	}
	var list []resource
	place := map[key]int{}
	removed := map[string]int64{} // files -> the number of the entry that removed them last
	var last []int64              // for each of list, the number of its last entry that did not remove it
	now, n := t.now(), int64(0)
	for r, at := range t.entries(h) {
		n++
		r.Age = time.Duration(now-at) * time.Millisecond
		k := key{r.Resource, r.Skip}
		i, seen := place[k]
		if !seen {
			i, place[k] = len(list), len(list)
			list, last = append(list, r), append(last, 0)
		}
		m := &list[i]
		m.Age, m.Tree, m.Private, m.Shallow = r.Age, m.Tree || r.Tree, m.Private || r.Private, m.Shallow && r.Shallow
		switch {
		case r.temporary:
			last[i], removed[r.Resource.Name] = n, 1<<62
		case r.removes:
			removed[r.Resource.Name] = max(n, removed[r.Resource.Name])
		default:
			last[i] = n
		}
	}
	out := make([]wire.Managed, 0, len(list))
	for i, r := range list {
		if r.Resource.Kind == wire.ChangeFile && removedAfter(removed, r.Resource.Name, last[i]) {
			continue
		}
		// Any later task may have changed it: a package's script, a command, a restarted service. For the
		// content of a file that is rare, and only a check can tell it from an edit during the run.
		if r.Resource.Kind != wire.ChangeFile || r.Tree || r.Shallow {
			r.Age = min(r.Age, time.Duration(now-h.acted)*time.Millisecond)
		}
		if r.Private = r.Private || secret(r.Resource.Name); r.Private && r.Skip != "" {
			r.Resource.Name = "(hidden)" // the host has no use for it
		}
		out = append(out, r.Managed)
	}
	return out
}

// removedAfter reports whether the run removed a file or a directory above it after entry n, which
// managed it. n is 0 for a file that was only removed: that one is managed, unless its directory went too.
func removedAfter(removed map[string]int64, name string, n int64) bool {
	if n > 0 && removed[name] > n {
		return true
	}
	for dir := path.Dir(name); len(dir) > 1; dir = path.Dir(dir) {
		if removed[dir] > max(n, removed[name]) {
			return true
		}
	}
	return false
}
