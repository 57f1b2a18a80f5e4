package truth

import (
	"slices"
	"time"

	"volant/controller/server/model"
)

// A false alarm is a status other than In sync on a host that holds the desired content. It is
// allowed until one check that skips no command, or one apply, has reached the host.

// tally counts the judgments of one kind.
type tally struct {
	judged int
	wrong  map[[2]string]bool // by job and host
}

// score has both kinds of error of a history.
type score struct {
	inSync, alarms tally
	counts         bool // the history continues after an error, to count all of them
}

func newScore() score {
	return score{inSync: tally{wrong: map[[2]string]bool{}}, alarms: tally{wrong: map[[2]string]bool{}}}
}

// judge counts a judgment about a host in a job, and fails the test at the first wrong one.
func (w *world) judge(t *tally, job, host string, wrong bool, format string, args ...any) {
	w.t.Helper()
	t.judged++
	if key := [2]string{job, host}; wrong && !t.wrong[key] {
		t.wrong[key] = true
		w.note("  WRONG: "+format, args...)
		w.t.Errorf(format, args...)
	}
}

// disturb notes something after which the server may doubt what earlier runs have found.
func (w *world) disturb() { w.epoch.Add(1) }

// noteProof notes whether the last run of a job on a host was a complete apply, or a check that has
// evaluated every task and found no difference.
func (w *world) noteProof(p *process, host string, proves bool) {
	delete(w.machines[host].proof, p.job)
	if proves {
		w.machines[host].proof[p.job] = p
	}
}

// desired returns the version that the hosts of a job are to have: the newest one if the user has
// tried it and nothing has rejected it, and otherwise the released one.
func (w *world) desired(job string) version {
	v, candidates := w.released(job)
	if slices.Contains(candidates, w.head[job]) {
		return w.head[job]
	}
	return v
}

// holdsDesired reports whether a run of the desired version would reach a host and change nothing.
func (w *world) holdsDesired(job, host string) bool {
	hasFiles := w.difference(job, host, w.desired(job), w.inventory) == "" && w.mismatch(job, host) == ""
	return w.reachable(host) && !w.last(job).open && hasFiles
}

// checkAlarm judges the status of a host by the runs that the history has had anyway.
func (w *world) checkAlarm(job, host string, claims []string) {
	w.t.Helper()
	m := w.machines[host]
	inSync := slices.Contains(claims, "In sync")
	p := m.proof[job]
	if p != nil && p.epoch == w.epoch.Load() && w.idle() && w.holdsDesired(job, host) {
		w.judge(&w.alarms, job, host, !inSync, "expected %s to be In sync in the job %s after request %d, got %s", host, job, p.request, w.whyUnless(inSync, job, host))
	}

	if job == lb && inSync && !slices.Contains(claims, "In sync in Fleet") && w.counts {
		w.judge(&w.alarms, job, host, w.troubledJobs(host) == nil, "expected %s to be In sync in Fleet, as it is in all its jobs", host)
	}

	untouched := !m.edited[job] && w.mismatch(job, host) == ""
	if !inSync && untouched && w.status(job, host) == model.HostDrifted {
		w.judge(&w.alarms, job, host, true, "expected %s not to be Drifted in the job %s, since only that job has written its files: %s", host, job, w.why(job, host))
	}
}

// whyUnless saves the queries of why for a status that needs no explanation.
func (w *world) whyUnless(inSync bool, job, host string) string {
	if inSync {
		return "In sync"
	}
	return w.why(job, host)
}

// alarmed returns the hosts that hold the desired content of a job and are not In sync in it. The
// balancer counts for web if it has a status there and has drained no host.
func (w *world) alarmed(job string) []string {
	w.observe()
	hosts := filter(w.inventory.members(pattern(job)), func(host string) bool {
		return w.holdsDesired(job, host) && w.status(job, host) != model.HostInSync
	})
	if job == web && w.rules.delegates && !w.last(job).open && len(w.drained()) == 0 {
		if slices.Contains(w.troubledJobs(balancer), project+"/"+job) {
			hosts = append(hosts, balancer)
		}
	}
	return hosts
}

// troubledJobs returns the present jobs in which the page of a host does not say In sync.
func (w *world) troubledJobs(host string) (names []string) {
	page, err := w.index.Host(w.t.Context(), host)
	w.must(err)
	for _, j := range page.Jobs {
		if !j.Removed && j.State != model.HostInSync {
			names = append(names, j.Job)
		}
	}
	return names
}

// clearAlarms does what a user does about hosts that are good and not In sync. She reverts the
// commits that were rejected, checks each job once, and runs it once if the check could not decide.
func (w *world) clearAlarms() {
	w.t.Helper()
	doubted := map[string][]string{}
	for _, job := range jobs {
		hosts := w.alarmed(job)
		if len(hosts) == 0 {
			continue
		}
		doubted[job] = hosts
		if v := w.desired(job); v != w.head[job] {
			w.reinstate(job, v)
		}
	}

	for _, job := range jobs {
		if doubted[job] != nil {
			w.check(job)
		}
	}
	undecided := func(job, host string) bool { return w.machines[host].skipped[job] || (job == web && host == balancer) }
	doubted = w.judgeAlarms(doubted, "check", undecided)

	for _, job := range jobs {
		if doubted[job] != nil {
			w.run(job)
		}
	}
	w.judgeAlarms(doubted, "run", func(string, string) bool { return false })
}

// judgeAlarms waits for the user's requests, and judges the hosts that were doubted before them. It
// returns the hosts that are still doubted and have an excuse.
func (w *world) judgeAlarms(doubted map[string][]string, remedy string, excused func(job, host string) bool) map[string][]string {
	w.t.Helper()
	if len(doubted) == 0 {
		return nil
	}
	w.finishRequests()
	w.wait(time.Second)
	if slices.ContainsFunc(jobs, func(job string) bool { return len(only(w.alarmed(job), doubted[job])) > 0 }) {
		w.settle()
	}

	left := map[string][]string{}
	for _, job := range jobs {
		alarmed := w.alarmed(job)
		for _, host := range doubted[job] {
			lasts := slices.Contains(alarmed, host)
			if lasts && excused(job, host) {
				left[job] = append(left[job], host)
				continue
			}
			w.saw("alarm that a "+remedy+" has ended", !lasts)
			w.judge(&w.alarms, job, host, lasts, "expected %s to be In sync in the job %s after one %s, got %s", host, job, remedy, w.whyUnless(!lasts, job, host))
		}
	}
	return left
}
