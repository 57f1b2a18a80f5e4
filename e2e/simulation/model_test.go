package simulation

import (
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
)

// expected is the model: what follows from the manual for the actions and runs so far.
type expected struct {
	version       int        // of the project's files
	releases      []*process // the runs and plans that have released a version and were not undone
	hosts         map[string]*host
	holds         []*hold
	approved      map[int64]int          // the version that the approver saw, by request
	approvedUndo  map[int64]bool         // by rollout
	withdrawn     map[int64]bool         // requests that were canceled or rejected before their start
	catchUps      map[int64]bool         // by request
	rejected      map[int]map[int64]bool // the requests that have rejected a version, and whether by a gate
	contents      map[model.Content]int  // versions
	plans         map[int64]*process     // by the open request that they are for
	rollout       rollout                // the latest that has started a wave
	holdsOutdated bool                   // a push has ended holds, and no server has had the time to notice
	reassessing   bool                   // a host may have got or lost a rejected version, which the next assessment shows
}

var failed = []model.HostStatus{model.HostFailed}

type host struct {
	files
	reached []*process         // the runs that give it a revision, the latest last
	status  []model.HostStatus // those that the manual allows; nil if it does not say
	known   bool               // a run has applied the job, or found the host in sync
	unclear bool               // that run has failed or was undone, so a difference may count as drift or as pending
	drifted bool               // in the last check
	clean   bool               // the last run was a check without differences, and no gate has held the host since

	failedRun *process // the last one that failed on it
	replaced  bool     // the server may show what the machine before it had
	awaitsRun bool     // it shows Failed for a gate, even if other hosts have released that version since

	plan       *process           // its last run, if that was a plan
	beforePlan []model.HostStatus // its status until then
}

// revision returns the version of the last run that reached the host and was not undone there, or 0.
func (h *host) revision(name string) int {
	for _, p := range slices.Backward(h.reached) {
		if !p.undone[name] {
			return p.version
		}
	}
	return 0
}

type hold struct {
	hosts []string
	gate  int64    // the rollout whose gate has failed, or 0 after an undo
	undo  *process // whose end decides which hosts stay held
}

type rollout struct {
	id      int64
	version int
	hosts   []string // that its waves have reached
	ungated bool     // a wave has succeeded, and its gate has neither passed nor been skipped
	failed  bool     // that gate
}

func newExpected() expected {
	e := expected{
		hosts: map[string]*host{}, approved: map[int64]int{}, approvedUndo: map[int64]bool{}, withdrawn: map[int64]bool{}, catchUps: map[int64]bool{},
		rejected: map[int]map[int64]bool{}, contents: map[model.Content]int{}, plans: map[int64]*process{},
	}
	for _, name := range hostNames {
		e.hosts[name] = &host{}
	}
	return e
}

func (e *expected) held(byGate bool) (hosts []string) {
	for _, h := range e.holds {
		if h.gate != 0 || !byGate {
			hosts = append(hosts, h.hosts...)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// release ends the holds that match on some hosts. They keep the status that a failed gate gave them.
func (e *expected) release(hosts []string, match func(*hold) bool) {
	for _, h := range e.holds {
		if !match(h) {
			continue
		}
		for _, name := range h.hosts {
			if h.gate != 0 && slices.Contains(hosts, name) {
				e.hosts[name].status = failed
			}
		}
		h.hosts = model.Without(h.hosts, hosts)
	}
}

func (e *expected) reject(version int, request int64, byGate bool) {
	if e.rejected[version] == nil {
		e.rejected[version] = map[int64]bool{}
	}
	e.rejected[version][request] = byGate
	e.reassessing = true
}

// failedGate reports whether the last request that has rejected a version did so by a gate.
func (e *expected) failedGate(version int) bool {
	requests := slices.Collect(maps.Keys(e.rejected[version]))
	return len(requests) > 0 && e.rejected[version][slices.Max(requests)]
}

func (e *expected) releaseVersion(p *process) {
	e.releases = append(e.releases, p)
	e.reassessing = e.reassessing || len(e.rejected) > 0
	delete(e.rejected, p.version)
}

// released returns the last version that was released, even if it has failed a gate since, or 0.
func (e *expected) released() int {
	if len(e.releases) == 0 {
		return 0
	}
	return e.releases[len(e.releases)-1].version
}

func (w *world) require(ok bool, format string, args ...any) {
	w.t.Helper()
	if !ok {
		w.t.Fatalf("expected "+format, args...)
	}
}

// origin returns the request that a stage or a retry carries out.
func (w *world) origin(q *model.Request) int64 {
	if q.Options.Parent != nil {
		return q.Options.Parent.Pipeline
	}
	var earlier int64
	if _, err := fmt.Sscanf(q.Reason, "Retry of request %d,", &earlier); err != nil {
		return q.ID
	}
	runs := w.processesOf(earlier)
	w.require(w.rules.retry && len(runs) == 1 && runs[0].killed, "a retry only of a killed run of a job with retry, got request %d", q.ID)
	w.saw("retry", true)
	return w.origin(w.request(earlier))
}

// started checks the rules for the start of a run.
func (w *world) started(p *process) {
	q := p.request
	origin, automatic := w.origin(q), q.Options.Parent != nil && q.Options.Parent.Automatic
	w.require(len(w.processesOf(p.id)) == 1, "request %d to run once", p.id)
	w.require(!w.withdrawn[p.id], "request %d not to run after it was canceled or rejected", p.id)
	if p.check {
		return
	}
	if q.Options.Converge != nil {
		w.startedConvergence(p)
		return
	}
	w.require(len(w.find(func(o *process) bool { return !o.ended() && !o.check })) == 1, "request %d to wait for the other run of its job", p.id)
	if p.command == "undo" {
		approved := w.approved[origin] != 0
		if q.Options.Parent != nil {
			approved = w.approvedUndo[origin] || automatic && w.rules.undoOnFailure
		}
		w.require(approved || !w.rules.approve, "an approval of the undo %d", p.id)
		if q.Options.Parent != nil { // it holds all its hosts, and replaces other holds at once
			w.release(p.hosts, func(*hold) bool { return true })
		}
		w.holds = append(w.holds, &hold{hosts: p.hosts, undo: p})
		w.saw("undo", true)
		w.saw("automatic undo", automatic)
		return
	}
	w.contents[q.Content] = p.version
	w.require(!w.rules.approve || w.approved[origin] == p.version, "an approval of version %d for request %d, got one of version %d", p.version, p.id, w.approved[origin])
	held := w.held(false)
	w.require(len(model.Without(p.hosts, held)) == len(p.hosts), "request %d to leave out the held hosts %v", p.id, held)
	repair := q.Requester.Kind == model.ByRemediation
	if repair || w.catchUps[origin] && q.Options.Parent == nil || w.catchUps[origin] && w.rollout.id != origin {
		w.require(len(w.rejected[p.version]) == 0, "request %d not to apply the rejected version %d", p.id, p.version)
		w.require(len(w.rejected[w.released()]) == 0, "request %d to wait while the released version %d is rejected", p.id, w.released())
	}
	switch {
	case repair:
		for _, name := range p.hosts {
			h := w.hosts[name]
			w.require(h.drifted || h.unclear, "a repair only after a check has found drift on %s", name)
			w.require(h.app == p.version || h.revision(name) == p.version, "the repair of %s to keep version %d, got %d", name, h.app, p.version)
		}
	case w.rules.rollout && w.rollout.id != origin:
		w.require(q.Options.Parent != nil, "request %d to be a wave", p.id)
		w.rollout = rollout{id: origin, version: p.version}
	case w.rules.rollout:
		w.require(!w.rollout.ungated, "the wave %d to wait for the gate", p.id)
		w.require(w.rollout.version == p.version, "the wave %d to have version %d", p.id, w.rollout.version)
	}
	w.saw("repair", repair)
	w.saw("catch-up", w.catchUps[origin])
	w.saw("approved run", w.rules.approve)
	w.saw("run beside a hold", len(held) > 0)
}

// finished applies the result of a run to the model.
func (w *world) finished(p *process, failing string) {
	o := p.request.Options
	w.reassessing = w.reassessing || len(w.rejected) > 0
	for _, name := range p.hosts {
		h := w.hosts[name]
		h.plan, h.beforePlan = nil, h.status
		if p.command == "plan" {
			h.plan = p
		}
		h.awaitsRun = h.awaitsRun && p.check
		h.clean = p.check && h.files == files{true, p.version} && !slices.Contains(w.held(true), name)
		switch {
		case p.command == "undo" && p.automatic() && !w.recorded(p.target).undone[name]:
			h.status, h.unclear = failed, true
		case p.command == "undo":
			h.status, h.unclear = nil, true
		case p.check:
			hadFailed, applied := slices.Equal(h.status, failed), h.revision(name)
			w.checked(h, p)
			restored := h.files == files{true, p.version} && !w.failedGate(p.version)
			switch {
			case restored:
			case hadFailed && (w.failedGate(applied) || h.awaitsRun):
				h.status, h.awaitsRun = failed, true
				w.saw("failure after its hold", !slices.Contains(w.held(true), name))
			case w.failedGate(applied): // the rollout has not reached the host, or was undone
				h.status = append(h.status, model.HostFailed)
			}
			w.timed = w.timed || h.drifted
			w.saw("drift on a rejected revision", h.drifted && len(w.rejected[applied]) > 0 && !slices.Contains(w.held(false), name))
			w.saw("check after a failed gate", slices.Contains(w.held(true), name))
		case name == failing:
			h.reached, h.status, h.unclear = append(h.reached, p), failed, true
			h.failedRun = p
		default:
			h.reached, h.status = append(h.reached, p), []model.HostStatus{model.HostInSync}
			h.known, h.unclear, h.drifted = true, false, false
			h.replaced = h.replaced && len(w.find(func(o *process) bool { return o.id != p.id && slices.Contains(o.hosts, name) })) > 0
		}
	}
	switch {
	case p.command == "plan":
		w.plans[o.PlanFor], w.contents[p.request.Content] = p, p.version
	case p.command == "undo":
		run := w.recorded(p.target)
		restored := slices.DeleteFunc(slices.Clone(p.hosts), func(name string) bool { return !run.undone[name] })
		w.confirmHold(p, restored)
		asWhole := len(run.undone) == len(run.before) || (o.Hosts == nil && len(restored) > 0)
		if asWhole && isWhole(run.request) {
			earlier := slices.DeleteFunc(slices.Clone(w.releases), func(r *process) bool { return r.record.ID() >= p.target })
			if len(earlier) == 0 || earlier[len(earlier)-1].version != run.version { // otherwise it has only repeated the release
				w.reject(run.version, run.id, false)
			}
			w.releases = slices.DeleteFunc(w.releases, func(r *process) bool { return r.version == run.version && r.record.ID() >= p.target })
		}
	case p.check:
	case o.Parent != nil:
		w.rollout.hosts, w.rollout.ungated = append(w.rollout.hosts, p.hosts...), failing == "" && len(p.hosts) > 0
		w.timed = true
	case isWhole(p.request) && failing == "":
		staysRejected := len(p.hosts) == 0 && len(w.rejected[p.version]) > 0
		if !staysRejected {
			w.releaseVersion(p)
		}
	}
}

// confirmHold ends the hold of a user's undo on the hosts that it has left alone. On the others, it
// replaces the earlier holds.
func (w *world) confirmHold(p *process, changed []string) {
	if p.request.Options.Parent != nil {
		return
	}
	own := slices.IndexFunc(w.holds, func(h *hold) bool { return h.undo == p })
	if own < 0 {
		return
	}
	confirmed := slices.DeleteFunc(slices.Clone(w.holds[own].hosts), func(name string) bool { return !slices.Contains(changed, name) })
	w.holds[own].hosts = confirmed
	w.release(confirmed, func(h *hold) bool { return slices.Index(w.holds, h) < own })
}

// killedUndo makes those hosts of a killed undo Unknown that were in sync.
func (w *world) killedUndo(p *process) {
	for _, name := range p.hosts {
		h := w.hosts[name]
		if h.clean && h.status != nil {
			h.status = []model.HostStatus{model.HostInSync}
		}
		h.clean = false
		i := slices.Index(h.status, model.HostInSync)
		switch {
		case i < 0:
		case len(w.rejected[h.revision(name)]) > 0:
			h.status = append(w.statusOnRejected(name), model.HostUnknown)
			h.status = slices.DeleteFunc(h.status, func(s model.HostStatus) bool { return s == model.HostInSync })
		default:
			h.status = slices.Clone(h.status)
			h.status[i] = model.HostUnknown
		}
	}
}

// failedUnreleased reports whether the job converges, and its last run on a host has failed there
// with another version than the released one.
func (w *world) failedUnreleased(name string) bool {
	h := w.hosts[name]
	lastFailed := h.failedRun != nil && h.failedRun == h.reached[len(h.reached)-1] && !h.failedRun.undone[name]
	return w.rules.converge && lastFailed && w.released() != 0 && h.failedRun.version != w.released()
}

// afterRejectedPlan returns the statuses of a host. One that has the release, and was in sync until
// the plan of a rejected rollout, is so again when that rollout has ended.
func (w *world) afterRejectedPlan(name string) []model.HostStatus {
	h := w.hosts[name]
	if h.plan == nil || !slices.Contains(h.status, model.HostPending) || len(w.rejected[h.plan.version]) == 0 {
		return h.status
	}

	rollout := h.plan.request.Options.PlanFor
	mayHaveBeenInSync := h.beforePlan == nil || slices.Contains(h.beforePlan, model.HostInSync)
	if !mayHaveBeenInSync || h.revision(name) != w.released() || w.request(rollout).State.Open() {
		return h.status
	}

	_, rejectedByIt := w.rejected[h.plan.version][rollout]
	if rejectedByIt && len(h.beforePlan) == 1 && len(h.status) == 1 {
		return []model.HostStatus{model.HostInSync}
	}

	// The earlier status is unknown, or another request has rejected the version, perhaps later.
	return append(slices.Clone(h.status), model.HostInSync)
}

func isWhole(q *model.Request) bool { return q.Options.Hosts == nil && q.Options.Parent == nil }

func (w *world) checked(h *host, p *process) {
	h.drifted = !h.motd
	switch {
	case h.files == files{true, p.version}:
		h.status, h.known = []model.HostStatus{model.HostInSync}, true
	case h.unclear:
		h.status = []model.HostStatus{model.HostDrifted, model.HostPending, model.HostNew}
	case !h.known:
		h.status = []model.HostStatus{model.HostNew}
	case h.drifted:
		h.status = []model.HostStatus{model.HostDrifted}
	default:
		h.status = []model.HostStatus{model.HostPending}
	}
}

func (w *world) gateEvaluated(verdict model.Verdict) {
	r := &w.rollout
	w.note("  the gate of rollout %d: %s", r.id, verdict)
	if verdict == model.GatePassed && w.rules.converge && r.version != w.version { // the hosts cannot be probed with a changed directory
		verdict = model.GateInconclusive
	}
	switch verdict {
	case model.GatePassed:
		w.saw("passed gate", true)
		w.gateCleared()
	case model.GateFailed:
		w.saw("failed gate", true)
		w.reject(r.version, r.id, true)
		r.failed = true
		if !w.rules.undoOnFailure {
			w.holds = append(w.holds, &hold{hosts: slices.Clone(r.hosts), gate: r.id})
			for _, name := range r.hosts {
				w.hosts[name].clean = false // only a later run ends the status Failed
			}
		}
	}
}

// gateCleared records that the gate has passed or was skipped. The manual does not say which status follows Failed.
func (w *world) gateCleared() {
	r := &w.rollout
	delete(w.rejected[r.version], r.id)
	w.release(hostNames, func(h *hold) bool { return h.gate == r.id })
	if r.failed {
		for _, name := range r.hosts {
			w.hosts[name].status = nil
		}
	}
	r.ungated, r.failed = false, false
}

// noteSuccesses gives the revision of a successful rollout to the hosts for which its plan had no change.
func (w *world) noteSuccesses() {
	for _, id := range slices.Sorted(maps.Keys(w.plans)) {
		p, q := w.plans[id], w.request(id)
		if q.State.Open() {
			continue
		}
		if isWhole(q) && (q.Pipeline == model.PipelineUndone || q.Pipeline == model.PipelinePartlyUndone) {
			version := w.contents[q.Content] // the directory may have changed since the plan
			if failedGate := w.rejected[version][id]; failedGate || version != w.released() {
				w.reject(version, id, failedGate)
			}
		}
		delete(w.plans, id)
		if q.State != model.RequestFinished || q.Error != "" {
			continue
		}
		for _, name := range p.hosts {
			_, changes := p.before[name]
			undoneSincePlan := w.hosts[name].app != p.version
			if !changes && !undoneSincePlan {
				w.hosts[name].reached, w.hosts[name].awaitsRun = append(w.hosts[name].reached, p), false
			}
		}
		// No gate has judged a rollout without a wave: its plan had no changes, or only on hosts that are held.
		waves := w.find(func(o *process) bool {
			return o.request != nil && o.request.Options.Parent != nil && o.request.Options.Parent.Pipeline == id && !o.check
		})
		if isWhole(q) && (len(waves) > 0 || len(w.rejected[p.version]) == 0) {
			w.releaseVersion(p)
		}
	}
}
