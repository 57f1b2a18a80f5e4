package revision

import (
	"cmp"
	"slices"
)

// KeptReleases is the number of released revisions that a job can be rolled back to.
const KeptReleases = 10

// maxFullRuns bounds History.FullRuns of a revision, besides the run of its release.
const maxFullRuns = 200

// Derive returns the revisions that events lead to. They are in the order in which they happened.
func Derive(events []Event) History {
	h := History{Hosts: make(map[string]Applied, hostsOfLargestRevision(events)), Earlier: map[string][]Applied{}, FullRuns: map[string][]string{}}
	byID := map[string]*Revision{}
	wasReleased := map[*Revision]bool{}
	events = slices.Clone(events)
	for i := range events {
		e := &events[i]
		r := byID[e.Revision]
		if r == nil {
			r = &Revision{ID: e.Revision, Content: e.Content, Status: Candidate, Request: e.Request, Requested: e.Requested}
			byID[r.ID] = r
			h.Revisions = append(h.Revisions, r)
		}

		// No gate has judged it again, so it stays rejected. Nor has any host got the rejected
		// change: while its hosts are held, a plan reaches only those that it does not concern.
		if r.Status == Rejected && e.Empty {
			e.Verdict = ""
			e.Applied = nil
		}
		// Undoing a later run of the released revision, as one for a new secret, returns to its
		// release.
		undone := e.Verdict == Rejected && !e.Gate && !e.RolledBack
		if undone && r.Status == Released && !e.Decisive {
			e.Verdict = ""
		}
		// An undone rollback still releases its revision. What it has replaced stays rejected, so
		// the job would otherwise have no release, and new hosts would stay empty.
		if undone && e.Verdict == Rejected && e.Rollback {
			e.Verdict = Released
			e.Unfinished = true
		}
		alreadyReleased := r.Status == Released && !e.Decisive
		if e.Unfinished && (alreadyReleased || r.Status == Rejected) {
			e.Verdict = ""
		}
		// keep drops the events that explain these two verdicts. Without the mark, the stored
		// events would look like a repeated run of the release, and lose their verdict above.
		if e.Unfinished && e.Verdict == Released {
			e.Decisive = true
		}
		if undone && e.Verdict == Rejected && wasReleased[r] {
			e.Decisive = true
		}
		wasReleased[r] = wasReleased[r] || e.Verdict == Released
		h.apply(*e, r)
	}

	for host, a := range h.Hosts {
		r := byID[a.Revision]
		r.Hosts = append(r.Hosts, host)
		if a.Incomplete {
			r.Incomplete = append(r.Incomplete, host)
		}
	}
	for _, r := range h.Revisions {
		slices.Sort(r.Hosts)
		slices.Sort(r.Incomplete)
	}
	h.Revisions = slices.DeleteFunc(h.Revisions, func(r *Revision) bool { return !r.listed() })
	sortLatestFirst(h.Revisions)
	h.trimEarlier(byID)
	h.keep(events, byID)
	return h
}

// hostsOfLargestRevision estimates the size of History.Hosts.
func hostsOfLargestRevision(events []Event) (most int) {
	byRevision := map[string]int{}
	for _, e := range events {
		byRevision[e.Revision] += len(e.Applied) + len(e.Incomplete)
		most = max(most, byRevision[e.Revision])
	}
	return most
}

// apply adds an event about r.
func (h *History) apply(e Event, r *Revision) {
	if e.Verdict == Released {
		if h.Released != nil && h.Released.Status == Released {
			h.Released.Status = Superseded
		}
		h.Released = r
		h.ReleasedAt = e.Started
		h.ReleasedEmpty = e.Hostless
		h.ReleaseUnfinished = e.Unfinished
	}
	if e.Verdict != "" {
		r.Status = e.Verdict
		r.Gate = e.Gate
		r.RolledBack = e.RolledBack
		r.AlreadyRejectedBy = e.AlreadyRejectedBy
		r.Request = e.Request
		r.Requested = e.Requested
	}

	a := Applied{Revision: r.ID, Request: e.Request, Run: e.Run, Rollout: e.Rollout, Open: e.Open, Started: e.Started, Repeats: e.Repeats, PartOf: e.PartOf}
	for i, host := range slices.Concat(e.Applied, e.Incomplete) {
		a.Incomplete = i >= len(e.Applied)
		h.setApplied(host, a)
	}
}

// keep sets Releases, FullRuns and Events. Besides the latest release of each revision in Releases,
// it keeps the last KeptReleases of all releases, because an undo makes the one before it the
// latest.
func (h *History) keep(events []Event, byID map[string]*Revision) {
	releases := 0
	kept := map[*Revision]bool{}     // for Releases
	repeated := map[*Revision]bool{} // on some host, by a later event
	var restored []*Revision         // by a later rollback, since their last other release
	for _, e := range slices.Backward(events) {
		r := byID[e.Revision]
		sinceRelease := !kept[r]
		keptRelease := false
		if e.Verdict == Released {
			releases++
			keptRelease = releases <= KeptReleases
		}
		if e.Verdict == Released && !kept[r] && len(kept) < KeptReleases {
			kept[r] = true
			keptRelease = true
			h.Releases = append(h.Releases, Release{Revision: r, Request: e.Request, Started: e.Started})
		}
		isRestoredRelease := e.Verdict == Released && !e.Rollback && slices.Contains(restored, r)
		keptRelease = keptRelease || isRestoredRelease
		if r.Request != e.Request && !keptRelease {
			e.Verdict = ""
		}

		e.Remove(func(host string) bool { return !h.hasRunOf(host, e.Request) })
		hasHosts := len(e.Applied)+len(e.Incomplete) > 0
		repeated[r] = repeated[r] || (e.Repeats && hasHosts)
		mayMatter := hasHosts || keptRelease || repeated[r]
		isFullRun := sinceRelease && mayMatter && !slices.Contains(restored, r) && h.addFullRun(e, r)
		for _, later := range restored {
			isFullRun = h.addFullRun(e, later) || isFullRun
		}
		givesStatus := e.Request == r.Request && r.listed()
		if !hasHosts && !givesStatus && !keptRelease && !isFullRun {
			continue
		}
		h.Events = append(h.Events, e)

		switch {
		case isRestoredRelease:
			restored = slices.DeleteFunc(restored, func(other *Revision) bool { return other == r })
		case e.Rollback && sinceRelease && !slices.Contains(restored, r):
			restored = append(restored, r)
		}
	}
	slices.Reverse(h.Events)
}

// addFullRun adds the run of an event to the FullRuns of r, and reports whether it belongs there.
func (h *History) addFullRun(e Event, r *Revision) bool {
	inUse := len(r.Hosts) > 0 || r == h.Released
	hasRoom := len(h.FullRuns[r.ID]) < maxFullRuns || e.Verdict == Released
	if e.Repeats || e.Run == "" || !inUse || !hasRoom {
		return false
	}
	h.FullRuns[r.ID] = append(h.FullRuns[r.ID], e.Run)
	return true
}

// listed reports whether a revision is in History.Revisions.
func (r *Revision) listed() bool {
	return len(r.Hosts) > 0 || r.Status == Released || r.Status == Rejected
}

// sortLatestFirst puts the revision of a rollback before those that it has rejected.
func sortLatestFirst(list []*Revision) {
	slices.SortFunc(list, func(a, b *Revision) int {
		return cmp.Or(cmp.Compare(b.Request, a.Request), compareBool(a.RolledBack, b.RolledBack), cmp.Compare(a.ID, b.ID))
	})
}

// compareBool sorts false before true.
func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
