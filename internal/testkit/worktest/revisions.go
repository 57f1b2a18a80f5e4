package worktest

import (
	"fmt"
	"strings"

	"volant/controller/server/status/revision"
)

// ExpectRevisions checks the status and the hosts of each revision of the job site, given as in
// "rejected [web1], released [web2]".
func (r *Rig) ExpectRevisions(when, want string) {
	r.T.Helper()
	history, err := r.History.Revisions(r.T.Context(), "infra", "site")
	Must(r.T, err)
	var got []string
	for _, v := range history.Revisions {
		got = append(got, fmt.Sprint(v.Status, " ", v.Hosts))
	}
	if text := strings.Join(got, ", "); text != want {
		r.T.Errorf("%s: expected the revisions %q, got %q", when, want, text)
	}
	r.ExpectSameRevisionsByHost(when, history)
}

// ExpectSameRevisionsByHost compares the revisions of all hosts with those that are derived for one
// host, and for none.
func (r *Rig) ExpectSameRevisionsByHost(when string, all revision.History) {
	r.T.Helper()
	verdicts, err := r.History.RevisionVerdicts(r.T.Context(), "infra", "site")
	Must(r.T, err)
	if got, want := verdictsOf(verdicts), verdictsOf(all); got != want || len(verdicts.Hosts) > 0 {
		r.T.Errorf("%s: expected the verdicts %q on no host, got %q on %v", when, want, got, verdicts.Hosts)
	}

	for _, host := range []string{"web1", "web2", "web3", "web4", "departed"} {
		describe := func(h revision.History) string {
			return fmt.Sprint(verdictsOf(h), h.Hosts[host], h.Earlier[host], h.Former[host], h.MissedRelease(host))
		}
		one, err := r.History.RevisionsOn(r.T.Context(), "infra", "site", host)
		Must(r.T, err)
		if got, want := describe(one), describe(all); got != want || len(one.Hosts) > 1 {
			r.T.Errorf("%s: expected %q for only %s, got %q for %d hosts", when, want, host, got, len(one.Hosts))
		}
	}
}

func verdictsOf(h revision.History) (text string) {
	for _, v := range h.Revisions {
		if v.Status == revision.Released || v.Status == revision.Rejected {
			text += fmt.Sprintln(v.ID, v.Status, v.Request, v.Gate, v.RolledBack, v == h.Released)
		}
	}
	return text
}

// ExpectRelease checks which request has released the job's revision; 0 for none.
func (r *Rig) ExpectRelease(when string, want int64) {
	r.T.Helper()
	history, err := r.History.Revisions(r.T.Context(), "infra", "site")
	Must(r.T, err)
	var got int64
	if history.Released != nil {
		got = history.Released.Request
	}
	if got != want {
		r.T.Errorf("%s: expected the release of request %d, got that of %d\n%s", when, want, got, r.Dump())
	}
}

// ExpectNote checks a part of the note on what a request has released.
func (r *Rig) ExpectNote(id int64, want string) {
	r.T.Helper()
	if got := r.History.ReleaseNote(r.T.Context(), r.StateOf(r.T, id)); !strings.Contains(got, want) {
		r.T.Errorf("request %d: expected a note with %q, got %q", id, want, got)
	}
}
