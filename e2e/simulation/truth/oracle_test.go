package truth

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// facts follow from the actions of a history, and from what its user is told about her own
// requests.
type facts struct {
	head        map[string]version // by job, like the other maps
	attempts    map[string][]*attempt
	password    string // that the server has
	restored    bool
	unconfirmed map[string]bool // since a restore
	// oldGroups says that a restore has taken back volant.enrolled, and no user has run lb since.
	oldGroups bool
	hints     map[int64]bool // the requests that the watch service has made

	changed     time.Time // a machine, the inventory or the secret
	interrupted time.Time // by a request of the user, or by a server that was down
	lastOutage  time.Time // of a host
}

func newFacts() facts {
	return facts{head: map[string]version{}, attempts: map[string][]*attempt{}, unconfirmed: map[string]bool{}, hints: map[int64]bool{}}
}

func (f *facts) interrupt() { f.interrupted = time.Now() }

// attempt is a request of the user to give all hosts of a job a version.
type attempt struct {
	request int64
	version version
	commit  string
	// replaces has the versions that a rollback rejects when it starts.
	replaces []version
	// skipsUnreachable says that the hosts that a rollback leaves out get it on their return.
	skipsUnreachable bool
	// inventory is the static one that it has, or nil.
	inventory inventory
	// extended says that a limited run has given its version to a new host.
	extended bool

	open      bool
	succeeded bool
	cutShort  bool // its process has ended early; a restore removes that process
	rejected  bool // by a gate, an automatic undo or a rollback
	undone    bool // by the user
	// undoFailed says that its undo has written nothing, but may hold the hosts.
	undoFailed bool
}

func (a *attempt) releases() bool { return a.succeeded && !a.rejected && !a.undone }

func (f *facts) last(job string) *attempt {
	list := f.attempts[job]
	if len(list) == 0 {
		return &attempt{}
	}
	return list[len(list)-1]
}

// released returns the released version of a job, or "", and the versions that the user has tried
// since then. Hosts may keep those, unless they were rejected.
func (f *facts) released(job string) (_ version, candidates []version) {
	for _, a := range slices.Backward(f.attempts[job]) {
		if a.releases() {
			return a.version, candidates
		}
		if !a.rejected && !a.undone {
			candidates = append(candidates, a.version)
		}
	}
	return "", candidates
}

func (w *world) request(id int64) *model.Request {
	q, err := w.db.Request(w.t.Context(), id)
	w.must(err)
	return q
}

// observe notes how the last attempt of each job has ended.
func (w *world) observe() {
	for job := range w.attempts {
		a := w.last(job)
		q := w.request(a.request)
		a.open = q.State.Open()
		finished := q.State == model.RequestFinished && q.Error == ""
		if p := w.processOf(a.request); p != nil {
			reachedHosts := len(p.reached) > 0 || len(p.hosts) == 0
			a.cutShort = !a.open && (!p.complete || !reachedHosts)
		}
		finished = finished && !a.cutShort
		if finished && !a.succeeded {
			a.succeeded = true
			w.unconfirmed[job] = false // a new release needs no confirmation
			w.oldGroups = w.oldGroups && job != lb
		}
		if finished || !q.Started.IsZero() {
			for _, earlier := range w.attempts[job] {
				earlier.rejected = earlier.rejected || slices.Contains(a.replaces, earlier.version)
			}
		}
		if q.Pipeline == "" {
			continue
		}

		rollout, err := w.db.Pipeline(w.t.Context(), a.request)
		w.must(err)
		failedGate := slices.ContainsFunc(rollout.Stages, func(s model.Stage) bool {
			return s.State != model.StageSucceeded && slices.ContainsFunc(s.Gates, func(g model.GateResult) bool { return g.Verdict == model.GateFailed })
		})
		reversed := []model.PipelineState{model.PipelineUndone, model.PipelinePartlyUndone, model.PipelineRolledBack}
		a.rejected = failedGate || slices.Contains(reversed, rollout.State)
		w.saw("failed gate", failedGate)
		w.saw("rollout that is "+string(rollout.State), true)
		if a.succeeded && a.version.is(bad) {
			w.t.Errorf("expected the gate to stop version %s, got a release by rollout %d", a.version, a.request)
		}
	}
}

// inRelease reports whether the release of a job can know a host. A static inventory is a part of
// the revision.
func (w *world) inRelease(job, host string) bool {
	for _, a := range slices.Backward(w.attempts[job]) {
		if a.releases() && w.rules.static {
			_, listed := a.inventory[host]
			return listed
		}
	}
	return !w.rules.static
}

// mismatch says how a host differs from what its job would write now, or returns "".
func (w *world) mismatch(job, host string) string {
	var held files
	if m := w.machines[host]; m != nil {
		held = m.files[job]
	}
	v, candidates := w.released(job)
	// A restore may have lost the run of the newest version. A job without converge has no other.
	hasNewest := job == tools && w.restored && held.version() == w.head[job]
	if slices.Contains(candidates, held.version()) || hasNewest {
		v = held.version()
	}

	inv := w.inventory
	if job == lb && w.rules.follow[lb] {
		listed := held.backendHosts()
		inv = maps.Clone(inv)
		maps.DeleteFunc(inv, func(member string, _ entry) bool { return !listed[member] && !w.serves(member) })
	}
	if job == lb && w.rules.static { // it has the inventory of the release, or of a later attempt
		for _, a := range slices.Backward(w.attempts[job]) {
			inv = a.inventory
			if a.releases() || w.difference(job, host, v, inv) == "" {
				break
			}
		}
	}
	return w.difference(job, host, v, inv)
}

// difference says how a host differs from what a version of its job would write, or returns "".
func (w *world) difference(job, host string, v version, inv inventory) string {
	wanted := w.rules.render(job, v, host, inv, w.password)
	if job == lb && !w.rules.shared {
		wanted[secret] = ""
	}
	for _, t := range w.rules.tasks(job) {
		switch text, exists := w.read(t.place(job, host, v)); {
		case !t.lasts():
		case !exists:
			return fmt.Sprintf("it has no %s", t.name)
		case text != wanted[t.name]:
			return fmt.Sprintf("its %s is %.200q instead of %.200q", t.name, text, wanted[t.name])
		}
	}
	if w.machines[host].unloaded[job] {
		return "its service has not loaded the files"
	}
	return ""
}

// drained returns the web hosts that the balancer has out of service.
func (w *world) drained() []string {
	return filter(w.inventory.members(web), func(host string) bool { return w.machines[balancer].files[members][host] == down })
}

// serves reports whether a load balancer has no reason to leave out a web host.
func (w *world) serves(host string) bool {
	return w.reachable(host) && w.untroubled(web) && w.mismatch(base, host) == "" && w.mismatch(web, host) == ""
}

// untroubled reports whether nothing that the user has done keeps a job from converging.
func (w *world) untroubled(job string) bool {
	if job == web && !w.untroubled(base) {
		return false
	}
	awaitsRun := job == lb && w.oldGroups
	return w.last(job).releases() && !w.last(job).undoFailed && !w.unconfirmed[job] && !awaitsRun
}

// claims returns the good statuses that the server shows for a host, by job.
func (w *world) claims(host string, fleet map[string]model.HostStatus) map[string][]string {
	claims := map[string][]string{}
	page, err := w.index.Host(w.t.Context(), host)
	w.must(err)
	if page == nil {
		return claims
	}

	for _, job := range jobs {
		i := slices.IndexFunc(page.Jobs, func(j *runindex.HostJob) bool { return j.Job == project+"/"+job })
		if i >= 0 && page.Jobs[i].State == model.HostInSync && !page.Jobs[i].Removed {
			claims[job] = append(claims[job], "In sync")
		}
		if fleet[host] == model.HostInSync && (i >= 0 || (job != tools && w.inRelease(job, host))) {
			claims[job] = append(claims[job], "In sync in Fleet")
		}
	}
	for _, c := range page.Convergences {
		if c.State == model.ConvergenceDone {
			claims[c.Job] = append(claims[c.Job], "converged")
		}
	}
	return claims
}

// eachClaim calls visit for each host of some jobs.
func (w *world) eachClaim(jobs []string, visit func(job, host string, claims []string)) {
	lines, _, err := w.index.Hosts(w.t.Context(), runindex.HostQuery{})
	w.must(err)
	fleet := map[string]model.HostStatus{}
	for _, line := range lines {
		fleet[line.Name] = line.State
	}

	for _, host := range w.inventory.members("all") {
		claims := w.claims(host, fleet)
		for _, job := range jobs {
			selected := pattern(job) == "all" || pattern(job) == w.inventory[host].group
			if m := w.machines[host]; selected && m != nil && !m.disguised() {
				visit(job, host, claims[job])
			}
		}
	}
}

// requireTruth fails the test if a good status of some jobs is false, or if a host that is proven
// to be good has another status.
func (w *world) requireTruth(jobs ...string) {
	w.t.Helper()
	w.note("the truth is checked")
	w.eachClaim(jobs, func(job, host string, claims []string) {
		mismatch := w.mismatch(job, host)
		if *showHistory {
			w.note("  = %s %s holds %t: %s", job, host, mismatch == "", w.why(job, host))
		}
		if w.machines[host].unseen[job] { // nothing can have told the server
			return
		}
		if len(claims) > 0 {
			w.judge(&w.inSync, job, host, mismatch != "", "expected %s not to be %q in the job %s, since %s%s", host, claims, job, mismatch, w.context(job, host))
		}
		if drained := w.drained(); job == lb && len(drained) > 0 {
			w.saw("drained host", true)
			w.judge(&w.inSync, web, host, slices.Contains(claims, "In sync in Fleet"), "expected %s not to be In sync in Fleet, since it has drained %s", host, drained)
		}
		w.saw("outdated host", mismatch != "")
		w.checkCandidate(job, host, claims)
		w.checkAlarm(job, host, claims)
	})
	w.stopIfFailed()
}

// checkCandidate checks the good statuses of a host that keeps an unreleased version after its
// attempt has ended. It is not converged, and in sync only while the project has that version.
func (w *world) checkCandidate(job, host string, claims []string) {
	w.t.Helper()
	held := w.machines[host].files[job].version()
	released, candidates := w.released(job)
	inProgress := w.last(job).open && w.last(job).version == held
	if released == "" || held == released || inProgress || !slices.Contains(candidates, held) {
		return
	}

	if slices.Contains(claims, "converged") {
		w.judge(&w.inSync, job, host, true, "expected %s not to be converged in the job %s, since it has %s and the release is %s", host, job, held, released)
	}
	if len(claims) > 0 && held != w.head[job] {
		w.judge(&w.inSync, job, host, true, "expected %s not to be %q in the job %s, since it has %s and the project has %s", host, claims, job, held, w.head[job])
	}
}

// context adds to a mismatch what else is known.
func (w *world) context(job, host string) (text string) {
	held := w.machines[host].files[job].version()
	if slices.ContainsFunc(w.attempts[job], func(a *attempt) bool { return a.version == held && (a.rejected || a.undone) }) {
		text += "; that version was rejected"
	}
	if w.machines[host].rebuilt {
		text += "; it was rebuilt"
	}
	if w.restored {
		text += "; the server was restored"
	}
	return text
}

// requireProgress ends the test if a host that nothing holds back lacks the release or, with
// follow, is not in sync. Without it, a server that never says In sync would pass.
func (w *world) requireProgress() {
	w.t.Helper()
	w.eachClaim([]string{base, web, lb}, func(job, host string, claims []string) {
		m := w.machines[host]
		if !m.online || !w.untroubled(job) || !w.admitted(job, host) || !w.inRelease(job, host) {
			return
		}

		// Only a user repairs drift, since no job has remediate.
		awaitsUser := m.lastWord[job] || (m.edited[job] && w.mismatch(job, host) != "")

		v, _ := w.released(job)
		if held := m.files[job].version(); held != v {
			w.t.Errorf("expected %s to get version %s of %s, got %q: %s", host, v, job, held, w.why(job, host))
		} else if w.rules.follow[job] && !awaitsUser && len(only(claims, []string{"In sync", "converged"})) < 2 {
			w.judge(&w.alarms, job, host, true, "expected %s to be In sync and converged in the job %s, got %q: %s", host, job, claims, w.why(job, host))
		}
		w.saw("required progress", true)
	})
	w.stopIfFailed()
}

// admitted reports whether a job may converge on a host.
func (w *world) admitted(job, host string) bool {
	e := w.inventory[host]
	return !e.enrolled() || slices.Contains(e.enrollment.Jobs, project+"/"+job)
}

// why returns what the server says about a host in a job.
func (w *world) why(job, host string) (text string) {
	page, err := w.index.Host(w.t.Context(), host)
	w.must(err)
	if page == nil {
		return "the host is unknown"
	}
	for _, j := range page.Jobs {
		if j.Job == project+"/"+job {
			text += fmt.Sprintf("status %s", j.State)
			if len(j.Findings) > 0 {
				text += fmt.Sprintf(" %q", j.Findings[0].Task)
			}
			for _, r := range j.Reasons {
				text += " " + string(r.Kind)
			}
			text += "; "
		}
	}
	for _, c := range page.Convergences {
		if c.Job == job {
			text += fmt.Sprintf("convergence %s %q", c.State, c.Why)
		}
	}
	return text
}

func (w *world) stopIfFailed() {
	if w.t.Failed() && !w.counts {
		w.t.FailNow()
	}
}

// checkStart checks that a process was allowed to start, and counts it.
func (w *world) checkStart(p *process) {
	q := w.request(p.request)
	byUser := q.Requester.Kind == model.ByUser
	p.prompted = byUser || w.hints[q.ID]
	p.compares = q.Options.IsComparison()
	p.baseKnew = map[*machine]bool{}
	for _, m := range p.reached {
		p.baseKnew[m] = !m.rebuilt || m.seenBy[base]
	}
	p.inRollout = q.Options.Parent != nil
	kind := p.name()
	if kind == "playbook" && p.checks() {
		kind = "check"
	}
	w.mu.Lock()
	w.started[fmt.Sprintf("%s of %s by %s", kind, p.job, q.Requester.Kind)]++
	w.mu.Unlock()

	p.rollback = q.Options.Rollback != nil
	completesRollback := q.Options.Converge != nil && w.last(tools).skipsUnreachable
	w.saw("return of a host that a rollback has left out", p.job == tools && completesRollback)
	if p.job == tools && !byUser && !completesRollback {
		w.t.Errorf("expected no run of a job without converge or watch, got request %d by %s", q.ID, q.Initiator())
	}
	if w.unconfirmed[p.job] {
		w.observe()
	}
	if p.converges() && w.unconfirmed[p.job] {
		w.t.Errorf("expected no convergence of %s between a restore and its confirmation, got request %d", p.job, q.ID)
	}
}

// listedWithin is how soon a load balancer that follows lists a host that has converged.
const listedWithin = 30 * time.Second

// checkWrite checks a change that a process is about to make.
func (w *world) checkWrite(p *process, host string, m *machine) {
	obeysOrder := p.converges() && !p.inRollout // a rollback returns hosts that a user's rollout has changed
	if p.job == web && obeysOrder && !m.had[base] && p.baseKnew[m] && w.inRelease(base, host) {
		w.t.Errorf("expected base to run before web on %s, got request %d: %s", host, p.request, w.why(base, host))
	}
	if !w.rules.follow[lb] {
		return
	}

	if p.job == lb {
		before := m.files[lb].backendHosts()
		for member := range p.wanted[host].backendHosts() {
			other := w.machines[member]
			predatesRun := other != nil && !other.created.After(p.begun)
			if !before[member] && predatesRun && !other.had[web] && !other.rebuilt {
				w.t.Errorf("expected %s not to list %s before that has converged, got request %d", host, member, p.request)
			}
		}
	}
	if p.job == web && p.converges() && !m.had[web] {
		converged := time.Now()
		w.after(listedWithin, func() { w.checkListed(host, m, converged) })
	}
}

// checkListed checks that the load balancers list a new host, unless something has been in the way.
func (w *world) checkListed(host string, m *machine, converged time.Time) {
	const recovery = 10 * time.Second
	disturbed := w.server.Down() || w.interrupted.After(converged.Add(-recovery)) || w.lastOutage.After(converged)
	if disturbed || w.machines[host] != m || w.inventory[host].group != web {
		return
	}
	w.observe()
	if !w.untroubled(lb) || !w.serves(host) {
		return
	}

	if w.reachable(balancer) {
		if !w.machines[balancer].files[lb].backendHosts()[host] {
			w.t.Errorf("expected %s to list %s within %s of its convergence: %s", balancer, host, listedWithin, w.why(lb, balancer))
		}
		w.saw("listed in time", true)
	}
}
