package simulation

import (
	"errors"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/core"
)

// action is something that a user, a host or the clock does. do reports whether it was possible.
type action struct {
	weight int
	do     func(*world) bool
	// optional actions are left out of some histories. With all of them, long sequences such as a repair are rarely completed.
	optional bool
}

var actions = []action{
	{80, (*world).endRun, false},
	{3, (*world).killRun, true},
	{4, (*world).push, true},
	{10, (*world).editHost, false},
	{3, (*world).jump, false},
	{60, when((*world).awaitsClock, (*world).jump), false},
	{5, (*world).crash, true},
	{30, (*world).restartDown, false},
	{5, served((*world).requestRun), false},
	{40, when((*world).awaitsRun, served((*world).requestRun)), false},
	{3, served((*world).requestCheck), false},
	{40, when((*world).awaitsCheck, served((*world).requestCheck)), false},
	{4, served((*world).catchUp), true},
	{6, served((*world).requestUndo), true},
	{60, served((*world).decide), false},
	{2, served((*world).cancel), true},
	{25, served((*world).controlRollout), false},
	{20, served((*world).releaseHold), true},
}

// arrivalActions are added where the job converges.
var arrivalActions = []action{
	{25, (*world).leave, false},
	{8, (*world).arrive, false},
	{40, when((*world).awaitsRelease, (*world).push), false},
	{40, when((*world).awaitsArrival, (*world).arrive), false},
}

// chooseActions returns the actions of a history.
func (w *world) chooseActions() []action {
	chosen := slices.DeleteFunc(slices.Clone(actions), func(a action) bool { return a.optional && w.chance(35) })
	if w.rules.converge {
		return append(chosen, arrivalActions...)
	}
	return chosen
}

// when makes an action that is possible only in some states.
func when(possible, do func(*world) bool) func(*world) bool {
	return func(w *world) bool { return possible(w) && do(w) }
}

// awaitsClock reports whether a bake time or a grace period may be running.
func (w *world) awaitsClock() bool { return w.timed }

// awaitsRun reports whether nobody has requested the newest version on all hosts.
func (w *world) awaitsRun() bool { return w.requested != w.version }

// awaitsCheck reports whether a host was edited since a check was last requested.
func (w *world) awaitsCheck() bool { return w.edited }

// served makes an action of one that needs a server.
func served(do func(*world, *Server) bool) func(*world) bool {
	return func(w *world) bool {
		servers := w.running()
		return len(servers) > 0 && do(w, pick(w, servers))
	}
}

// step does one possible action, and compares the result with the model.
func (w *world) step() {
	w.jumped.Add(int64(core.DoubleClickWithin))
	total := 0
	for _, a := range w.actions {
		total += a.weight
	}
	for done := false; !done; {
		n := w.random.IntN(total)
		i := slices.IndexFunc(w.actions, func(a action) bool { n -= a.weight; return n < 0 })
		done = w.actions[i].do(w)
	}
	wait := reaction
	if w.holdsOutdated && len(w.running()) > 0 { // the files of a directory are polled
		wait, w.holdsOutdated = 2*core.PollInterval, false
	}
	if w.converging { // for the listing and for further arrivals
		wait, w.converging = max(wait, core.PollInterval), false
	}
	w.settle(wait)
	for w.reassessing && len(w.running()) > 0 {
		w.reassessing = false
		w.settle(core.PollInterval)
	}
	if len(w.running()) > 0 {
		w.compare()
	}
}

// drain ends all runs, and checks that no request is left running without a process.
func (w *world) drain() {
	w.note("all runs end")
	w.restart()
	w.settle(core.PollInterval)
	for range 100 {
		alive := w.alive()
		if len(alive) == 0 {
			break
		}
		w.finish(alive[0], "")
		w.settle(reaction)
	}
	stuck := w.open(func(q *model.Request) bool { return q.State == model.RequestRunning && !q.Delegated })
	w.require(len(stuck) == 0, "all runs to end, got %d", len(stuck))
}

// requireRepair checks that drift on the released revision is repaired, in a history in which nothing may prevent that.
func (w *world) requireRepair() {
	repairOrKilled := func(p *process) bool { return p.killed || p.request.Requester.Kind == model.ByRemediation }
	if w.released() != w.version || len(w.rejected[w.version]) > 0 || len(w.withdrawn) > 0 || len(w.find(repairOrKilled)) > 0 {
		return
	}
	if len(w.open(anyRequest)) == 0 && w.editHost() { // random histories rarely end with drift
		w.requestCheck(w.running()[0])
		w.drain()
	}
	for _, name := range model.Without(w.hostsExcept(w.away), w.held(false)) {
		h := w.hosts[name]
		if !slices.Equal(h.status, []model.HostStatus{model.HostDrifted}) || h.revision(name) != w.version || len(w.open(anyRequest)) > 0 {
			continue
		}
		w.advance(2 * time.Minute)
		w.settle(reaction)
		w.require(len(w.open(func(q *model.Request) bool { return q.Requester.Kind == model.ByRemediation })) > 0, "a repair of %s after the grace period", name)
		w.saw("required repair", true)
	}
}

func anyRequest(*model.Request) bool { return true }

// did logs an action of a user, and reports whether the server accepted it. It may refuse, but not fail.
func (w *world) did(err error, format string, args ...any) bool {
	w.note(format, args...)
	if err != nil {
		w.note("  refused: %v", err)
		w.require(model.Refusal(err) != "" || errors.As(err, new(model.ForbiddenError)), "a refusal, got %T: %[1]v", err)
	}
	return err == nil
}

func (w *world) someHosts() []string {
	if w.chance(75) {
		return nil
	}
	return []string{pick(w, w.hostsExcept(w.away))}
}

func (w *world) endRun() bool {
	alive := w.alive()
	if len(alive) == 0 {
		return false
	}
	p, failing := pick(w, alive), ""
	if p.applies() && len(p.hosts) > 0 && w.chance(8) {
		failing = pick(w, p.hosts)
	}
	w.note("a run ends")
	w.finish(p, failing)
	return true
}

func (w *world) killRun() bool {
	alive := w.alive()
	if len(alive) > 0 {
		w.note("a run is killed")
		w.kill(pick(w, alive))
	}
	return len(alive) > 0
}

// push makes a new version of the playbook, which ends all holds.
func (w *world) push() bool {
	w.version++
	w.saw("push", w.version > 1)
	w.note("push of version %d", w.version)
	w.write("site.yml", "- hosts: all\n"+strings.Repeat("#\n", w.version))
	w.holdsOutdated = w.holdsOutdated || len(w.held(false)) > 0
	w.release(hostNames, func(*hold) bool { return true })
	return true
}

func (w *world) editHost() bool {
	name := pick(w, hostNames)
	if !w.hosts[name].motd || w.away[name] {
		return false
	}
	w.note("%s is edited by hand", name)
	w.hosts[name].motd, w.edited = false, true
	w.saw("drift after a failed gate", w.rollout.failed && slices.Contains(w.rollout.hosts, name))
	return true
}

// jump moves the wall clock past bake times and grace periods, and sometimes past the expiry of approvals.
func (w *world) jump() bool {
	d := 2 * time.Minute
	if w.chance(4) {
		d = 8 * 24 * time.Hour
		w.saw("long clock jump", true)
	}
	w.mu.Lock()
	w.verdict = pick(w, []model.Verdict{model.GatePassed, model.GatePassed, model.GatePassed, model.GateFailed, model.GateFailed, model.GateInconclusive})
	w.mu.Unlock()
	w.advance(d)
	return true
}

func (w *world) advance(d time.Duration) {
	w.note("the clock jumps by %s", d)
	w.timed = false
	w.jumped.Add(int64(d))
	for _, s := range w.running() {
		s.Wake()
	}
}

func (w *world) crash() bool {
	servers := w.running()
	if len(servers) == 0 {
		return false
	}
	if w.chance(40) {
		when := "crash after a start"
		if len(w.servers) == 1 && w.chance(50) { // only a lease would tell other servers of it
			when = "crash before a start"
		}
		w.note("next: %s", when)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.crashAt = when
		return true
	}
	w.note("a server crashes")
	w.saw("crash during a run", len(w.alive()) > 0)
	s := pick(w, servers)
	s.Stop()
	return true
}

func (w *world) restartDown() bool {
	if len(w.running()) == len(w.servers) {
		return false
	}
	w.note("the servers restart")
	w.restart()
	return true
}

func (w *world) requestRun(s *Server) bool { return w.submit(s, model.Options{Hosts: w.someHosts()}) }

func (w *world) requestCheck(s *Server) bool { return w.submit(s, model.Options{Check: true}) }

func (w *world) submit(s *Server, o model.Options) bool {
	if len(w.open(func(q *model.Request) bool { return q.State.Pending() })) > 1 { // a long queue only waits
		return false
	}
	_, err := s.Requests.Submit(w.as("ana"), project, job, o, "")
	w.did(err, "ana requests the job on %v, check %t", o.Hosts, o.Check)
	if o.Check {
		w.edited = false
	} else if o.Hosts == nil {
		w.requested = w.version
	}
	return true
}

func (w *world) catchUp(s *Server) bool {
	run := model.ScheduledRun{Project: project, Job: job, Hosts: []string{pick(w, w.hostsExcept(w.away))}}
	id, err := s.Reconciler.RequestCatchUp(w.t.Context(), run)
	skipped := model.Refusal(err)
	if skipped != "" {
		err = nil
	}
	w.saw("catch-up of a rejected revision", len(w.rejected[w.version]) > 0)
	if w.did(err, "%v catches up: %s", run.Hosts, skipped) && skipped == "" {
		w.catchUps[id] = true
	}
	return true
}

func (w *world) requestUndo(s *Server) bool {
	runs := w.find(func(p *process) bool { return p.applies() && len(p.before) > len(p.undone) })
	if len(runs) == 0 {
		return false
	}
	for name := range runs[len(runs)-1].before {
		if w.away[name] || !slices.Contains(w.hosts[name].reached, runs[len(runs)-1]) && w.rules.converge { // the simulated undo needs that machine
			return false
		}
	}
	o := model.Options{Undo: &model.Undo{Run: runs[len(runs)-1].record.ID(), Override: w.chance(30)}, Hosts: w.someHosts()}
	_, err := s.Requests.Undo(w.as("ana"), o, "")
	w.did(err, "ana requests an undo of %s on %v, override %t", o.Undo.Run, o.Hosts, o.Undo.Override)
	return true
}

// decide approves or rejects a request. Only ben is an approver.
func (w *world) decide(s *Server) bool {
	waiting := w.open(func(q *model.Request) bool { return q.State == model.RequestAwaitingApproval && !q.NeedsPlan() })
	if len(waiting) == 0 {
		return false
	}
	id := pick(w, waiting).ID
	switch {
	case w.chance(10):
		w.require(!w.did(s.Requests.Approve(w.as("ana"), id, "", nil), "ana approves %d", id), "that ana cannot approve")
	case w.chance(15):
		w.withdrawn[id] = w.did(s.Requests.Reject(w.as("ben"), id, "No."), "ben rejects %d", id)
		w.saw("rejected request", w.withdrawn[id])
	case w.did(s.Requests.Approve(w.as("ben"), id, "", nil), "ben approves %d", id):
		w.approved[id] = w.version
	}
	return true
}

func (w *world) cancel(s *Server) bool {
	open := w.open(anyRequest)
	if len(open) == 0 {
		return false
	}
	q := pick(w, open)
	w.withdrawn[q.ID] = w.did(s.Queue.Cancel(w.as("ana"), q.ID), "ana cancels %d", q.ID)
	w.saw("canceled request", w.withdrawn[q.ID])
	return true
}

// controlRollout acts on a rollout that waits for a person.
func (w *world) controlRollout(s *Server) bool {
	open := w.open(func(q *model.Request) bool { return q.Delegated })
	if len(open) == 0 {
		return false
	}
	p, err := s.Rollouts.Pipeline(w.as("ben"), open[0].ID)
	Must(w.t, err)
	user, act := "ana", pick(w, []model.PipelineAction{model.PipelineResume, model.PipelineSkip, model.PipelineCancel, model.PipelineCancel, model.PipelineUndo})
	switch {
	case p.State == model.PipelineAwaitingApproval:
		user, act = "ben", model.PipelineApprove
	case p.State != model.PipelineHalted && p.State != model.PipelinePaused:
		return false
	case act == model.PipelineSkip:
		user = "ben"
	}
	if !w.did(s.Rollouts.Act(w.as(user), p.ID, act, "A reason."), "%s: %s rollout %d, which is %s", user, act, p.ID, p.State) {
		return true
	}
	switch act {
	case model.PipelineSkip:
		w.saw("skipped gate", w.rollout.failed)
		w.gateCleared()
	case model.PipelineResume:
		w.timed = true
	case model.PipelineApprove:
		w.approvedUndo[p.ID] = true
	}
	return true
}

// releaseHold releases all holds on a host.
func (w *world) releaseHold(s *Server) bool {
	held := w.held(false)
	if len(held) == 0 {
		return false
	}
	hosts := []string{pick(w, held)}
	holds, err := w.db.Holds(w.t.Context(), project, job)
	Must(w.t, err)
	for _, h := range holds {
		if slices.Contains(h.Hosts, hosts[0]) {
			Must(w.t, s.Holds.Release(w.as("ana"), h.ID, hosts))
		}
	}
	w.note("ana releases %v", hosts)
	w.release(hosts, func(*hold) bool { return true })
	return true
}
