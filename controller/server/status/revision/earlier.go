package revision

import "slices"

// A run that is incomplete or has tags replaces only a part of what a host had before.

// isWhole reports whether the run has completed all tasks of its revision on the host.
func (a Applied) isWhole() bool { return !a.Incomplete && a.PartOf == "" }

// setApplied makes a run the latest one on a host.
func (h *History) setApplied(host string, a Applied) {
	if before, known := h.Hosts[host]; known && !a.isWhole() {
		sameRevision := func(other Applied) bool { return other.Revision == a.Revision }
		h.Earlier[host] = slices.DeleteFunc(append(h.Earlier[host], before), sameRevision)
	} else {
		delete(h.Earlier, host)
	}
	h.Hosts[host] = a
}

// trimEarlier keeps Earlier from growing with each commit of a job that only runs with tags.
func (h *History) trimEarlier(byID map[string]*Revision) {
	for host, runs := range h.Earlier {
		untagged, _ := h.lastWithoutTags(host)
		h.Earlier[host] = slices.DeleteFunc(runs, func(a Applied) bool {
			status := byID[a.Revision].Status
			return status != Rejected && status != Released && a.Request != untagged.Request
		})
		if len(h.Earlier[host]) == 0 {
			delete(h.Earlier, host)
		}
	}
}

// lastWithoutTags returns the latest run on a host that had neither tags nor skip_tags.
func (h History) lastWithoutTags(host string) (_ Applied, known bool) {
	if a, known := h.Hosts[host]; a.PartOf == "" {
		return a, known
	}
	for _, a := range slices.Backward(h.Earlier[host]) {
		if a.PartOf == "" {
			return a, true
		}
	}
	return Applied{}, false
}

// hasRunOf reports whether Hosts or Earlier has the run of a request on a host.
func (h History) hasRunOf(host string, request int64) bool {
	isOfRequest := func(a Applied) bool { return a.Request == request }
	return isOfRequest(h.Hosts[host]) || slices.ContainsFunc(h.Earlier[host], isOfRequest)
}

// EarlierRejected returns the rejected revisions that a host may still have in part, besides the
// revision of its last run.
func (h History) EarlierRejected(host string) (rejected []*Revision) {
	for _, a := range h.Earlier[host] {
		if r := h.ByID(a.Revision); r.rejected() {
			rejected = append(rejected, r)
		}
	}
	return rejected
}
