package simulation

import (
	"cmp"
	"crypto/ed25519"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
)

// In a history with converge, all hosts are enrolled. The first one stays; the others go offline,
// return, depart, and arrive as new machines.

// enroll makes a host a new machine that is connected.
func (w *world) enroll(name string) {
	w.jumped.Add(int64(time.Second))
	key, _, err := ed25519.GenerateKey(nil)
	Must(w.t, err)
	Must(w.t, w.db.Update(w.t.Context(), func(tx *store.Tx) error {
		link := &model.Enrollment{Hosts: 1, Created: w.now(), Expires: w.now().Add(time.Hour)}
		if err := tx.AddEnrollment(w.t.Context(), name+w.now().String(), link); err != nil {
			return err
		}
		return tx.AddEnrolledHost(w.t.Context(), model.EnrolledHost{Name: name, Agent: key, Link: link.ID, Seen: w.now(), Jobs: []string{project + "/" + job}})
	}))
	w.jumped.Add(int64(time.Second))
	w.hosts[name] = &host{replaced: true, unclear: true}
	w.setPresence(name, true, true)
}

func (w *world) setPresence(name string, enrolled, online bool) {
	w.mu.Lock()
	changed := w.departed[name] == enrolled
	w.departed[name], w.away[name] = !enrolled, !online
	w.mu.Unlock()
	for _, s := range w.running() {
		if changed {
			s.Inventories.Add(1)
			s.Wake()
		}
	}
	w.converging = true
}

// hostsExcept returns the hosts that are not in w.departed or w.away.
func (w *world) hostsExcept(set map[string]bool) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(hostNames), func(name string) bool { return set[name] })
}

func (w *world) connected() map[string]time.Time {
	since := map[string]time.Time{}
	for _, name := range w.hostsExcept(w.away) {
		since[name] = time.Unix(1, 0)
	}
	return since
}

// leave disconnects or removes a host. The simulated runs cannot lose one, so it does so only between them.
func (w *world) leave() bool {
	name := pick(w, hostNames[1:])
	others := w.open(func(q *model.Request) bool { return q.Options.Converge == nil })
	if !w.rules.converge || w.departed[name] || len(w.alive()) > 0 || len(others) > 0 {
		return false
	}
	if !w.away[name] && w.chance(60) {
		w.note("%s goes offline", name)
		w.hosts[name].status = nil
		w.setPresence(name, true, false)
		return true
	}
	w.note("%s departs", name)
	w.saw("departure", true)
	Must(w.t, w.db.Update(w.t.Context(), func(tx *store.Tx) error {
		_, err := tx.RemoveEnrolledHost(w.t.Context(), name, w.now())
		return err
	}))
	w.hosts[name] = &host{replaced: true, unclear: true}
	w.setPresence(name, false, false)
	return true
}

// arrive lets a host return, or enrolls a new machine under its name.
func (w *world) arrive() bool {
	name := pick(w, hostNames[1:])
	switch {
	case w.departed[name]:
		w.note("%s arrives", name)
		w.enroll(name)
	case w.away[name]:
		w.note("%s returns", name)
		w.setPresence(name, true, true)
	default:
		return false
	}
	return true
}

// awaitsRelease reports whether an offline host has the newest version, so that it would miss the next one.
func (w *world) awaitsRelease() bool {
	return slices.ContainsFunc(hostNames, func(name string) bool { return w.away[name] && w.hosts[name].revision(name) == w.version })
}

// awaitsArrival reports whether a host that arrives or returns could get the released version.
func (w *world) awaitsArrival() bool { return w.released() == w.version }

// lacks reports whether a host has neither the latest release nor a version that a user has applied
// since. A rejected version is older than every other.
func (w *world) lacks(name string) bool {
	if len(w.releases) == 0 {
		return false
	}
	release := w.releases[len(w.releases)-1]
	for _, p := range slices.Backward(w.hosts[name].reached) {
		switch {
		case p.undone[name]:
		case len(w.rejected[p.version]) > 0:
			return true
		case p.version == release.version: // the release may have missed the host
			return p != release && p.request.Started.Before(w.request(cmp.Or(release.request.Options.PlanFor, release.id)).Started)
		case !p.request.Options.Repeats():
			return p.id < max(release.request.Options.PlanFor, release.id) && w.origin(p.request) != release.request.Options.PlanFor
		}
	}
	return true
}

// startedConvergence checks the rules for the start of a convergence run.
func (w *world) startedConvergence(p *process) {
	w.require(w.rules.converge && p.version == w.released(), "request %d to have the released version %d, got %d", p.id, w.released(), p.version)
	w.require(len(w.rejected[p.version]) == 0, "request %d not to apply the rejected version %d", p.id, p.version)
	w.require(slices.Equal(p.hosts, model.Without(p.request.Options.Hosts, w.held(false))), "request %d to name only hosts that are connected, got %v", p.id, p.request.Options.Hosts)
	for _, name := range p.hosts {
		h := w.hosts[name]
		w.require(!slices.Contains(w.held(false), name), "request %d to leave out the held host %s", p.id, name)
		w.require(w.lacks(name) || h.unclear, "request %d to leave %s alone, which has version %d", p.id, name, h.revision(name))
		w.saw("arrival", len(h.reached) == 0)
		w.saw("return", len(h.reached) > 0 && !h.unclear)
	}
	for _, other := range w.find(func(o *process) bool { return !o.ended() && !o.check && o != p }) {
		shared := len(model.Without(p.hosts, other.hosts)) < len(p.hosts)
		w.require(w.request(other.id).Options.Converge != nil && !shared, "request %d to wait for request %d", p.id, other.id)
		w.saw("batches side by side", true)
	}
	w.saw("convergence during a rollout", len(w.open(func(q *model.Request) bool { return q.Delegated })) > 0)
}

// requireConvergence checks that all connected hosts get the released version, in a history in which nothing may prevent that.
func (w *world) requireConvergence() {
	for range 4 {
		if !w.rules.converge || w.released() != w.version || len(w.rejected[w.version]) > 0 {
			return
		}
		w.advance(time.Hour)
		w.settle(core.PollInterval + converge.CollectFor)
		w.drain()
	}
	if w.released() != w.version || slices.ContainsFunc(slices.Collect(maps.Keys(w.withdrawn)), func(id int64) bool { return w.request(id).Options.Converge != nil }) {
		return
	}
	for _, name := range model.Without(w.hostsExcept(w.away), w.held(false)) {
		w.require(!w.lacks(name), "%s to get the released version %d, got %d", name, w.version, w.hosts[name].revision(name))
	}
	w.saw("required convergence", true)
}
