package simulation

import (
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
)

// compare checks the data of the pages against the model.
func (w *world) compare() {
	held, err := w.db.HeldHosts(w.t.Context(), project, job)
	Must(w.t, err)
	w.require(slices.Equal(held, w.held(false)), "holds on %v, got %v", w.held(false), held)
	w.compareRevisions()
	fleet, _, err := w.index.Hosts(w.t.Context(), runindex.HostQuery{Limit: len(hostNames)})
	Must(w.t, err)
	for _, name := range hostNames {
		want := w.afterRejectedPlan(name)
		if want != nil && w.hosts[name].clean && !w.failedGate(w.hosts[name].revision(name)) {
			want = []model.HostStatus{model.HostInSync}
			if w.failedUnreleased(name) {
				want = failed
			}
		}
		if len(w.rejected[w.hosts[name].revision(name)]) > 0 && slices.Contains(want, model.HostInSync) {
			want = w.statusOnRejected(name)
		}
		if h := w.hosts[name]; w.rules.converge && want != nil && h.unclear && len(w.rejected[h.revision(name)]) > 0 {
			want = append(slices.Clone(want), model.HostFailed) // an undo has left a part of it
		}
		if i := slices.Index(want, model.HostInSync); i >= 0 && w.isBeingUndone(name) {
			want = slices.Clone(want)
			want[i] = model.HostUnknown
		}
		if slices.Contains(want, model.HostInSync) && w.awaitsLaterUndo(name) {
			want = append(slices.Clone(want), model.HostUnknown)
		}
		if slices.Contains(w.held(true), name) {
			want = failed
		}
		if w.hosts[name].replaced || w.away[name] || w.rules.converge && w.lacks(name) {
			continue
		}
		i := slices.IndexFunc(fleet, func(line *runindex.HostLine) bool { return line.Name == name })
		if i < 0 {
			w.require(want == nil, "%s in the list of hosts", name)
			continue
		}
		if want != nil && !slices.Contains(want, fleet[i].State) {
			w.t.Fatalf("expected %s to show %v, got %s because of %+v", name, want, fleet[i].State, w.reasons(name))
		}
		if name == hostNames[len(w.log)%len(hostNames)] { // one page for each step, since they take long to read
			w.compareHost(name, fleet[i].State)
		}
	}
}

// reasons returns why a host has its status.
func (w *world) reasons(name string) (reasons []model.Reason) {
	page, err := w.index.Host(w.t.Context(), name)
	Must(w.t, err)
	for _, j := range page.Jobs {
		reasons = append(reasons, j.Reasons...)
	}
	return reasons
}

// isBeingUndone reports whether a running undo may change a host.
func (w *world) isBeingUndone(name string) bool {
	return slices.ContainsFunc(w.alive(), func(p *process) bool {
		return p.command == "undo" && !p.check && slices.Contains(p.hosts, name)
	})
}

// awaitsLaterUndo reports whether an undo of a host was killed before its first task, and another
// undo is running. If that one followed at once, the host stays Unknown until it ends.
func (w *world) awaitsLaterUndo(name string) bool {
	isUndo := func(p *process) bool { return p.command == "undo" && !p.check }
	killed := w.find(func(p *process) bool { return isUndo(p) && p.killed && slices.Contains(p.hosts, name) })
	return len(killed) > 0 && slices.ContainsFunc(w.alive(), isUndo)
}

// statusOnRejected returns what a host with a rejected version shows in place of In sync.
func (w *world) statusOnRejected(name string) []model.HostStatus {
	statuses := []model.HostStatus{model.HostPending, model.HostFailed}
	reached := w.hosts[name].reached
	parent := reached[len(reached)-1].request.Options.Parent
	if parent != nil && w.request(parent.Pipeline).State.Open() { // a user may have requested it again
		statuses = append(statuses, model.HostInSync)
	}
	isAccepted := func(p *process) bool { return len(w.rejected[p.version]) == 0 }
	if w.rules.converge && !slices.ContainsFunc(reached, isAccepted) {
		statuses = append(statuses, model.HostNew)
	}
	return statuses
}

// compareHost checks that the page of a host has the status that the list of hosts shows.
func (w *world) compareHost(name string, want model.HostStatus) {
	page, err := w.index.Host(w.t.Context(), name)
	Must(w.t, err)
	w.require(page != nil && page.State == want, "the page of %s to show %s, got %+v", name, want, page)
	for _, j := range page.Jobs {
		w.require(j.State == want, "the job on the page of %s to show %s, got %s", name, want, j.State)
	}
	for _, h := range w.holds {
		if h.gate != 0 && slices.Contains(h.hosts, name) {
			cause := fmt.Sprintf("Rollout %d failed a gate", h.gate)
			w.require(len(page.Jobs) == 1 && len(page.Jobs[0].Findings) > 0 && page.Jobs[0].Findings[0].Task == cause, "the page of %s to say %q, got %+v", name, cause, page.Jobs[0])
		}
	}
}

func (w *world) compareRevisions() {
	revisions, err := w.index.Revisions(w.t.Context(), project, job)
	Must(w.t, err)
	for _, r := range revisions.Revisions {
		version, want := w.contents[r.Content], []revision.Status{revision.Candidate, revision.Superseded}
		if len(w.rejected[version]) > 0 {
			want = []revision.Status{revision.Rejected}
		} else if version == w.released() {
			want = []revision.Status{revision.Released}
			w.saw("released revision", true)
		}
		w.require(slices.Contains(want, r.Status), "version %d to be %v, got %s", version, want, r.Status)
	}
	for _, name := range hostNames {
		version, want := 0, w.hosts[name].revision(name)
		if r := revisions.ByID(revisions.Hosts[name].Revision); r != nil {
			version = w.contents[r.Content]
		}
		w.require(version == want || w.hosts[name].replaced, "%s to show version %d, got %d", name, want, version)
	}
}
