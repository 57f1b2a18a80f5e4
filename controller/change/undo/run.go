package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"

	"volant/actions"
	"volant/controller/change"
	"volant/controller/change/plan/redact"
	"volant/controller/change/summary"
	"volant/controller/engine/run"
	"volant/controller/link/reach"
	"volant/controller/project/inventory"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/wire"
)

// Options say how to undo a run.
type Options struct {
	// Request has the limit, the login, the check and diff modes and the tracker of the undo.
	Request run.Request
	Keys    *change.Keys // see Plan.Keys
	// Given are the login options that take precedence over the recorded logins.
	Given                        reach.Login
	Credentials, Handlers, Purge bool // see wire.UndoRequest
	SkipHTTPCheck                bool // see wire.UndoRequest.AskSites
	Override                     bool // see wire.UndoRequest
	// Keep names the items that stay as they are. See CleanKept.
	Keep []string
	// SharesKeep says that Keep is also for other runs, so its names need not match anything here.
	SharesKeep bool
	// Exact leaves mixed hosts alone, except those of AllowMixed.
	Exact      bool
	AllowMixed []string
	SaveLimit  int64 // see wire.UndoRequest
	// RecordDiffs allows the diffs of world-readable files into the task's result, and so into the record.
	RecordDiffs bool
	// Departed are the hosts that are known to have left or to be other machines now. With
	// OwnInventory, which says that the inventory is the run's, those that it has lost count too.
	Departed     []string
	OwnInventory bool
	Listen       func(*events.Bus) // adds the callbacks
	// Health runs the playbooks of Request.Health. It is nil if there are none.
	Health *run.Health
}

// Report is how an undo ended.
type Report struct {
	*run.Summary                  // nil if no task ran
	Hosts        []*record.Undone // the selected hosts that the run changed, by name
}

// countLateFailures adds the hosts that became incomplete after their task to the statistics.
func (r *Report) countLateFailures() {
	if r.Summary == nil || r.Stats == nil {
		return
	}

	for _, done := range r.Hosts {
		if counts, ran := r.Stats.Lookup(done.Host); ran && done.Incomplete() && counts.Unreachable == 0 {
			r.Stats.Host(done.Host).Failed = max(counts.Failed, 1)
		}
	}
}

// undoing is an undo in progress.
type undoing struct {
	plan     *Plan
	opt      *Options
	project  *run.Project
	plays    plays
	added    map[string]bool // hosts that the inventory lacks
	departed map[string]bool
	batchOf  map[string]int  // see record.Undone.Batch
	awaiting map[string]bool // see awaitingOthers
	// sites are the web sites that worked before the first batch, by host.
	sites map[string][]wire.UndoItem

	// selected has the hosts that each of the playbooks drain, verify and undrain applies to.
	selected map[record.HealthStep]map[string]bool

	// unhealthy has the hosts that failed verify before their undo. It changes only between tasks.
	unhealthy map[string]bool

	names     []string  // of the hosts to undo
	addresses *sync.Map // of the hosts to undo, as keys

	mu           sync.Mutex // guards what follows
	results      map[string]*record.Undone
	recorded     map[string]bool
	firstFailure *record.Undone
}

// Run undoes the plan's run. p has read its inventory. The report is also returned with an error
// that interrupted the undo. A preview and then the undo can use the same project.
func Run(ctx context.Context, p *run.Project, plan *Plan, opt *Options) (*Report, error) {
	if opt.Request.Health.Verify != "" { // it replaces the requests to web sites
		opt = new(*opt)
		opt.SkipHTTPCheck = true
	}
	u := &undoing{
		plan: plan, opt: opt, project: p, added: map[string]bool{}, addresses: new(sync.Map),
		results: map[string]*record.Undone{}, recorded: map[string]bool{}, unhealthy: map[string]bool{},
	}
	defer u.removeAdded(p.Inventory)
	names, err := u.selectHosts(p.Inventory)
	if err != nil || len(names) == 0 {
		return &Report{}, err
	}
	u.names = names
	u.findDeparted(p.Inventory)
	if err := u.selectForPlaybooks(); err != nil {
		return &Report{}, err
	}
	batches := u.divideForDrain(plan.listing.UndoBatches(names))
	u.useBatches(batches)
	u.awaiting = u.awaitingOthers(batches)
	present := slices.DeleteFunc(slices.Clone(names), u.isGone)
	if err := u.checkKept(ctx, present); err != nil {
		return &Report{}, err
	}
	u.noteSites(ctx, present)

	report := &Report{}
	if u.takesTurns() {
		report.Summary, err = u.runInTurns(ctx, batches)
	} else {
		report.Summary, err = u.runTask(ctx, batches, opt.Listen)
		if u.plays.prepared == nil {
			return &Report{}, err
		}
	}
	for _, name := range names {
		u.reportMissed(name)
		report.Hosts = append(report.Hosts, u.results[name])
	}
	u.checkSites(ctx, batches)
	report.countLateFailures()
	u.record(names)
	return report, err
}

// runTask runs the play of the undo on some batches. listen adds callbacks.
func (u *undoing) runTask(ctx context.Context, batches [][]string, listen func(*events.Bus)) (*run.Summary, error) {
	r := u.opt.Request
	r.RevertOnLockout = u.plan.lockoutWithin()
	r.Task = &run.Task{Name: "Undo run " + u.plan.ID, Module: wire.UndoModule, Pattern: "all", Dir: u.plan.PlaybookDir(), Action: u.action, Batches: batches}
	prepared, err := u.project.PrepareTask(ctx, nil, r) // the agents need no ansible-core for this
	if err != nil {
		return nil, err
	}
	defer prepared.Close()

	u.plays = plays{prepared: prepared}
	return prepared.RunTask(ctx, func(bus *events.Bus) error {
		bus.Add(u)
		listen(bus)
		return nil
	})
}

// preview examines some hosts without a record or output, and returns a result for each. ended is
// nil if no task ran.
func (u *undoing) preview(ctx context.Context, hosts []string) (results map[string]*record.Undone, ended *run.Summary, err error) {
	if len(hosts) == 0 {
		return nil, nil, nil
	}

	opt := *u.opt
	opt.Request.Check = true
	opt.Request.Changes = nil
	preview := &undoing{
		plan: u.plan, opt: &opt, project: u.project, added: u.added, departed: u.departed, awaiting: u.awaiting,
		unhealthy: u.unhealthy, addresses: u.addresses, results: map[string]*record.Undone{},
	}
	if ended, err = preview.runTask(ctx, [][]string{hosts}, func(*events.Bus) {}); err != nil {
		return nil, nil, err
	}
	for _, name := range hosts {
		preview.reportMissed(name)
	}
	return preview.results, ended, nil
}

// reportMissed gives a host a result, unless it has one.
func (u *undoing) reportMissed(name string) {
	u.report(cmp.Or(u.departure(name), u.notReached(name), u.unreached(name, "the undo stopped before it reached this host")))
}

// isGone reports whether a host has departed, or the inventory has lost it.
func (u *undoing) isGone(name string) bool {
	return u.departed[name] || (u.added[name] && u.plan.hosts[name].listed)
}

// selectHosts confines the inventory to the changed hosts within the limit. It adds those that it
// lacks, so that they are matched and reported.
func (u *undoing) selectHosts(inv *inventory.Inventory) (names []string, err error) {
	known := map[string]bool{}
	for _, h := range inv.Hosts() {
		known[h.Name] = true
	}
	groups := map[string][]string{}
	if recorded := u.plan.Hosts; recorded != nil {
		for _, group := range slices.Sorted(maps.Keys(recorded.Groups)) {
			for _, name := range recorded.Members(group) {
				if !known[name] {
					groups[name] = append(groups[name], group)
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(u.plan.hosts)) {
		u.added[name] = !known[name]
		if !known[name] {
			if _, err := inv.AddHost(name, groups[name], value.NewDict(0)); err != nil {
				return nil, fmt.Errorf("host %q of run %s: %w", name, u.plan.ID, err)
			}
		}
	}
	limit := u.opt.Request.Limit
	if err := u.project.Limit(limit, "all"); err != nil {
		return nil, err
	}
	selected, err := inv.Select("all")
	if err != nil {
		return nil, err
	}
	selected = slices.DeleteFunc(selected, func(h *inventory.Host) bool { return u.plan.hosts[h.Name] == nil })
	if limit != "" && len(selected) == 0 {
		return nil, fmt.Errorf("the limit %q matches no host that run %s changed; a change with delegate_to belongs to the delegated host", limit, u.plan.ID)
	}
	for _, h := range selected {
		if plan := u.plan.hosts[h.Name]; plan.changed() || plan.drained {
			names = append(names, h.Name)
		}
	}
	for _, name := range u.opt.AllowMixed {
		if u.plan.hosts[name] == nil {
			return nil, fmt.Errorf("the allowed host %q is not a host of run %s", name, u.plan.ID)
		}
	}
	inv.Only(names)
	slices.Sort(names)
	return names, nil
}

func (u *undoing) removeAdded(inv *inventory.Inventory) {
	inv.RemoveHosts(slices.DeleteFunc(slices.Collect(maps.Keys(u.added)), func(name string) bool { return !u.added[name] }))
}

// action undoes the run on one host. It implements actions.Action.
func (u *undoing) action(ctx context.Context, r *actions.Run) (actions.Result, error) {
	if done := cmp.Or(u.departure(r.Hostname), u.notReached(r.Hostname)); done != nil {
		u.report(done)
		return u.taskResult(done), nil
	}
	plan := u.plan.hosts[r.Hostname]
	h := u.newHostUndo(plan, u.opt, asker(r, &u.plays))
	var leftAlone *record.Undone
	var err error
	absent := u.added[plan.name] && plan.listed && len(h.logins) > 0
	if absent {
		err = absence(u.project.Inventory.Unread)
	} else if leftAlone, err = u.undoIfAllowed(ctx, r, h); err != nil && ctx.Err() != nil {
		err = fmt.Errorf("the undo was interrupted; `volant undo %s` continues it", u.plan.ID) // "last" would undo this undo
	}
	done := leftAlone
	if done == nil {
		done = h.result(err)
	}
	gone, unreachable := errors.AsType[*actions.Unreachable](err)
	done.Offline = absent || (unreachable && !*h.answered)
	u.report(done)
	if unreachable {
		return nil, gone
	}
	return u.taskResult(done), nil
}

func (u *undoing) newHostUndo(plan *hostPlan, opt *Options, send ask) *hostUndo {
	of := u.plan
	h := &hostUndo{hostPlan: plan, run: of.ID, opt: opt, ask: send, answered: new(false), addresses: u.addresses}
	h.ofUndo = of.Command == Command
	h.unhealthy = u.unhealthy[plan.name]
	h.othersPending = u.awaiting[plan.name]
	h.provisional = u.hasNotedSites() || u.selected[record.StepVerify][plan.name]
	h.logins = route{given: opt.Given, locate: of.Locate, added: u.added[plan.name]}.logins(plan)
	h.unwrap = func(file []byte) ([]byte, error) { return opt.Keys.Unwrap(file, of.ID, plan.name) }
	return h
}

func asker(r *actions.Run, p *plays) ask { return askerWith(r, p, undoHost.Undo) }

// undoHost is a host that can also preview an undo during a run that is not in check mode.
type undoHost interface {
	actions.UndoHost
	PreviewUndo(context.Context, actions.Login, *wire.UndoRequest) (*wire.UndoReply, error)
}

// undoMethod is a method of undoHost.
type undoMethod func(undoHost, context.Context, actions.Login, *wire.UndoRequest) (*wire.UndoReply, error)

func askerWith(r *actions.Run, p *plays, send undoMethod) ask {
	type sshLogin struct {
		address, user, key string
		port               int
	}
	unreachable := map[sshLogin]error{} // so that each become user does not wait for the same timeout
	return func(ctx context.Context, via *login, req wire.UndoRequest) (*wire.UndoReply, error) {
		host, ok := r.Host.(undoHost)
		ssh := sshLogin{via.Address, via.User, via.KeyFile, via.Port}
		if err := cmp.Or(via.err, unreachable[ssh]); !ok || err != nil {
			return nil, cmp.Or(err, errors.ErrUnsupported)
		}
		if !via.completed {
			via.completed = true
			p.complete(ctx, r.Hostname, via)
		}
		reply, err := send(host, ctx, actions.Login{
			Variables: via.variables, PlayFile: via.Play.File, PlayDir: via.Play.Dir, PlayKey: via.Play.Key,
			Connected: func(account string) { via.account = account },
		}, &req)
		if errors.As(err, new(*actions.Unreachable)) {
			unreachable[ssh] = err
		}
		return reply, err
	}
}

// report keeps and records the first result of a host.
func (u *undoing) report(done *record.Undone) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.results[done.Host] != nil {
		return
	}
	done.Classify()
	done.Batch, u.results[done.Host] = u.batchOf[done.Host], done
	done.FailedBefore = u.unhealthy[done.Host]
	if u.opt.Request.Check {
		u.predictPlaybooks(done)
	}
	if stopsLaterBatches(done) && u.firstFailure == nil {
		u.firstFailure = done
	}
	if !u.defersResults() && !u.takesTurns() {
		u.record([]string{done.Host})
	}
}

// stopsLaterBatches reports whether a host has failed, or stays drained. The latter counts even if
// it is offline or left alone, since a later batch would take another host out of service.
func stopsLaterBatches(done *record.Undone) bool {
	return done.Drained || (done.State == record.HostUndoFailed && !done.Offline)
}

// record writes the results of hosts, each only once. They must be final.
func (u *undoing) record(names []string) {
	for _, name := range names {
		if t := u.opt.Request.Changes; t != nil && !u.recorded[name] {
			u.recorded[name] = true
			t.Recorder().Undone(u.results[name])
		}
	}
}

// Event reports the hosts that failed before the action, such as for an error in their variables.
// It implements events.Callback.
func (u *undoing) Event(e events.Event) {
	if r, ok := e.(events.Result); ok && r.Status != events.OK {
		u.noteLockout(r)
		failed := &record.Undone{Run: u.plan.ID, Host: r.Host, State: record.HostUndoFailed, Reason: failure(r), Offline: r.Status == events.Unreachable}
		u.report(cmp.Or(u.departure(r.Host), failed))
	}
}

func failure(r events.Result) string {
	if msg, _ := r.Value.Str("msg"); msg != "" || r.Err == nil {
		return cmp.Or(msg, r.Status.String())
	}
	return r.Err.Error()
}

// maxRecordedDiffs bounds the text of the diffs in the result of one host. A record keeps about as
// much of a result, so masking further ones would be wasted.
const maxRecordedDiffs = 1 << 20

// taskResult is a host's result as that of a task.
func (u *undoing) taskResult(done *record.Undone) actions.Result {
	changed, diffs := false, value.ListOf()
	size, omitted := 0, 0
	for _, it := range done.Items {
		changed = changed || (it.Status == wire.UndoRestored && !done.Refused())
		switch {
		case it.Diff.Dict == nil || !u.opt.RecordDiffs || it.Mode&syscall.S_IROTH == 0:
		case size > maxRecordedDiffs:
			omitted++
		default:
			text := u.hidden(it.Diff.Dict)
			size += len(text)
			diffs.Items = append(diffs.Items, value.DictOf("prepared", text))
		}
	}
	if omitted > 0 {
		diffs.Items = append(diffs.Items, value.DictOf("prepared", fmt.Sprintf("... (%d diffs more)\n", omitted)))
	}
	msg := summary.State(done, u.opt.Request.Check)
	if done.Reason != "" {
		msg += ": " + done.Reason
	}
	var causes []string
	for _, cause := range done.Causes {
		causes = append(causes, summary.Cause(cause))
	}
	if len(causes) > 0 {
		msg += ": " + strings.Join(causes, "; ")
	}
	failed := done.Incomplete() && !u.isUndoneIfVerified(done)
	res := value.DictOf("changed", changed, "failed", failed, "msg", msg)
	if len(diffs.Items) > 0 {
		res.Set("diff", diffs)
	}
	return res
}

// hidden is the text of a diff without known secrets, which would not be recognized between its markers.
func (u *undoing) hidden(diff *value.Dict) string {
	diff = diff.Clone()
	present, hasPresent := diff.Str("before")
	restored, hasRestored := diff.Str("after")
	if hasPresent && hasRestored { // either side may have the value that a secret had before a rotation
		secrets := record.Secrets{Masker: u.project.Masker}
		present, restored = secrets.HideReplaced(present, restored)
		restored, present = secrets.HideReplaced(restored, present)
		diff.Set("before", present)
		diff.Set("after", restored)
	}
	for _, side := range []string{"before", "after"} {
		if text, ok := diff.Str(side); ok {
			diff.Set(side, u.project.Masker.Hide(text))
		}
	}
	return record.MaskDiff(redact.Unplanned(nil), events.DiffText(diff), diff)
}
