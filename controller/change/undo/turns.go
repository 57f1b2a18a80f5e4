package undo

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"volant/controller/change/summary"
	"volant/controller/engine/health"
	"volant/controller/engine/run"
	"volant/controller/report/events"
	"volant/controller/report/record"
)

const (
	noDrainHint  = "to undo it without draining, add --no-drain"
	noVerifyHint = "to undo it despite that, add --no-verify"
	staysDrained = "the undo left the host drained"
)

// codeUnreachable is the exit code of a run with an unreachable host.
const codeUnreachable = 4

// turns is an undo whose batches each have the playbooks drain, verify and undrain around them.
type turns struct {
	*undoing
	events  joinedRuns
	stats   *events.Stats
	drained map[string]bool // the hosts that are or may be out of service
	// triedUndrain has the hosts for which the record has a verdict of undrain.
	triedUndrain map[string]bool
}

// takesTurns reports whether playbooks run between the batches.
func (u *undoing) takesTurns() bool { return u.opt.Health != nil && !u.opt.Request.Check }

// runInTurns undoes the batches one after the other, until one fails. Every host has a result
// afterward.
func (u *undoing) runInTurns(ctx context.Context, batches [][]string) (_ *run.Summary, err error) {
	t := &turns{undoing: u, stats: events.NewStats(), drained: map[string]bool{}, triedUndrain: map[string]bool{}}
	t.events.to = events.NewBus()
	u.opt.Listen(t.events.to)
	t.events.Event(events.PlaybookStart{Path: "__adhoc_playbook__"})
	for _, name := range u.names {
		t.drained[name] = u.wasDrained(name)
	}

	for _, hosts := range batches {
		if err == nil && u.firstFailure == nil {
			err = cmp.Or(t.undoBatch(ctx, hosts), ctx.Err())
		}
		t.settle(hosts)
	}

	t.events.to.Event(events.StatsReady{Stats: t.stats})
	ended := &run.Summary{Stats: t.stats}
	if slices.ContainsFunc(u.names, func(name string) bool { return t.stats.Host(name).Unreachable > 0 }) {
		ended.Code = codeUnreachable
	}
	return ended, err
}

// undoBatch drains, undoes, verifies and undrains the hosts of one batch.
func (t *turns) undoBatch(ctx context.Context, hosts []string) error {
	drainedNow, err := t.drain(ctx, hosts)
	if err != nil {
		return err
	}
	hosts = filter(hosts, func(name string) bool { return t.results[name] == nil })
	if len(hosts) == 0 {
		return nil
	}

	before, err := t.runPlaybook(ctx, record.StepVerify, hosts, nil)
	if err != nil {
		return err
	}
	t.noteUnhealthy(before)

	ended, err := t.runTask(ctx, [][]string{hosts}, t.events.listen)
	t.count(ended, hosts)
	for _, name := range hosts {
		t.reportMissed(name)
		if slices.Contains(drainedNow, name) {
			t.results[name].Passed = []record.HealthStep{record.StepDrain}
		}
		if line := baselineOf(t.results[name]); line != nil {
			line.Drained = t.drained[name]
			t.recordHealth(line)
		}
	}
	if err != nil {
		return err
	}

	hosts = filter(hosts, func(name string) bool {
		drainedInVain := t.results[name].State == record.HostLeftAlone && slices.Contains(drainedNow, name)
		return mayPass(t.results[name]) || (drainedInVain && !t.wasDrained(name))
	})
	if err := t.verify(ctx, hosts, before); err != nil {
		return err
	}
	return t.undrain(ctx, filter(hosts, t.mayUndrain))
}

// drain drains the hosts that the undo will change, and returns them. A host that cannot be
// examined or drained gets its result, and so stays unchanged.
func (t *turns) drain(ctx context.Context, hosts []string) (drained []string, _ error) {
	changing, err := t.examine(ctx, filter(hosts, func(name string) bool { return t.selected[record.StepDrain][name] }))
	if err != nil {
		return nil, err
	}

	if isRefused, err := t.keepOneInService(ctx, changing); isRefused || err != nil {
		return nil, err
	}

	lines, err := t.runPlaybook(ctx, record.StepDrain, changing, t.events.listen)
	for _, line := range lines {
		t.drained[line.Host] = t.drained[line.Host] || line.Drained
		t.recordVerdict(line)
		if line.Verdict == record.HealthPassed {
			drained = append(drained, line.Host)
			continue
		}
		reason := describeVerdict(line) + ", so the host was not changed; " + noDrainHint
		t.report(&record.Undone{Run: t.plan.ID, Host: line.Host, State: record.HostUndoFailed, Reason: reason})
	}
	return drained, err
}

// keepOneInService fails hosts whose drain would leave no host in service, and reports whether it
// has.
func (t *turns) keepOneInService(ctx context.Context, hosts []string) (isRefused bool, _ error) {
	outage, err := t.opt.Health.Outage(ctx, hosts, t.added)
	if outage == nil {
		return false, err
	}
	reason := "the host was not changed, because " + outage.String() + "; " + noDrainHint
	for _, name := range hosts {
		t.report(&record.Undone{Run: t.plan.ID, Host: name, State: record.HostUndoFailed, Reason: reason})
	}
	return true, nil
}

// examine previews the undo of hosts at their turn, and returns those that it would change. Those
// that it cannot examine or would leave alone get that result, since they might otherwise change
// without having been drained.
func (t *turns) examine(ctx context.Context, hosts []string) (changing []string, _ error) {
	results, ended, err := t.preview(ctx, hosts)
	if err != nil {
		return nil, err
	}

	doubtful := filter(hosts, func(name string) bool { return stopsOnlyIfHealthy(results[name]) })
	verdicts, err := t.runPlaybook(ctx, record.StepVerify, doubtful, nil)
	if err != nil {
		return nil, err
	}
	t.noteUnhealthy(verdicts)
	again, _, err := t.preview(ctx, filter(doubtful, func(name string) bool { return t.unhealthy[name] }))
	if err != nil {
		return nil, err
	}
	maps.Copy(results, again)

	for _, name := range hosts {
		switch done := results[name]; {
		case summary.Acts(done):
			changing = append(changing, name)
		case done.State == record.HostLeftAlone, done.State == record.HostUndoFailed && len(done.Items) == 0:
			t.report(done)
			t.count(ended, []string{name})
		}
	}
	return changing, nil
}

// verify fails the hosts that do not pass the verify playbook. It has the run's state put back on
// those that passed before the undo; on the others, that state is known to be no better.
func (t *turns) verify(ctx context.Context, hosts []string, before []record.Health) error {
	lines, err := t.runPlaybook(ctx, record.StepVerify, hosts, t.events.listen)
	for _, line := range lines {
		t.recordVerdict(line)
		done := t.results[line.Host]
		passedBefore := slices.ContainsFunc(before, func(was record.Health) bool {
			return was.Host == line.Host && was.Verdict == record.HealthPassed
		})
		switch {
		case line.Verdict == record.HealthPassed:
			done.Passed = append(done.Passed, record.StepVerify)
			if hasOnlyEffects(done) {
				done.State = record.HostUndone
			}
		case line.Verdict != record.HealthFailed || !needsPutBack(done):
			failUnhealthy(done, describeVerdict(line))
		case passedBefore:
			t.putBack(ctx, [][]string{{line.Host}}, describeVerdict(line), noVerifyHint)
		default:
			failUnhealthy(done, describeVerdict(line)+"; it did not pass before the undo either, so the run's state was not put back")
		}
	}
	return err
}

// mayUndrain reports whether a drained host has passed. One that the run left drained has not if
// the undo could reverse nothing and no playbook has verified it: it is as broken as before.
func (t *turns) mayUndrain(name string) bool {
	done := t.results[name]
	isAsBefore := done.ChangesRemain && !summary.Acts(done) && !slices.Contains(done.Passed, record.StepVerify)
	return t.drained[name] && done.State != record.HostUndoFailed && (!isAsBefore || !t.wasDrained(name))
}

func (t *turns) undrain(ctx context.Context, hosts []string) error {
	lines, err := t.runPlaybook(ctx, record.StepUndrain, hosts, t.events.listen)
	for _, line := range lines {
		t.drained[line.Host] = line.Verdict != record.HealthPassed
		t.triedUndrain[line.Host] = true
		t.recordVerdict(line)
		done := t.results[line.Host]
		if line.Verdict == record.HealthPassed {
			done.Passed = append(done.Passed, record.StepUndrain)
		} else {
			failUnhealthy(done, describeVerdict(line))
		}
	}
	return err
}

// settle completes the results of a batch, whether or not it has started.
func (t *turns) settle(hosts []string) {
	for _, name := range hosts {
		t.reportMissed(name)
		done := t.results[name]
		done.Drained = t.drained[name]
		if done.Drained && done.State != record.HostLeftAlone {
			failUnhealthy(done, staysDrained)
		}
		if t.drained[name] && !t.triedUndrain[name] {
			t.recordVerdict(record.Health{Host: name, Step: record.StepUndrain, Verdict: record.HealthInconclusive, Message: health.StillDrained([]string{name})})
		}

		if counts := t.stats.Host(name); done.Incomplete() && counts.Unreachable == 0 {
			counts.Failed = 1
		}
		if stopsLaterBatches(done) && !done.NotReached && t.firstFailure == nil {
			t.firstFailure = done
		}
	}
	if !t.defersResults() {
		t.record(hosts)
	}
}

// runPlaybook runs the playbook of a step on the hosts that it applies to. listen may be nil.
func (t *turns) runPlaybook(ctx context.Context, step record.HealthStep, hosts []string, listen func(*events.Bus)) ([]record.Health, error) {
	hosts = filter(hosts, func(name string) bool { return t.selected[step][name] })
	if len(hosts) == 0 {
		return nil, nil
	}
	return t.opt.Health.Run(ctx, step, hosts, listen)
}

// count takes the numbers of some hosts from the summary of a task, which may be nil.
func (t *turns) count(ended *run.Summary, hosts []string) {
	if ended == nil {
		return
	}
	for _, name := range hosts {
		*t.stats.Host(name), _ = ended.Stats.Lookup(name)
	}
}

// recordVerdict records the verdict of a playbook, with the host's present state.
func (t *turns) recordVerdict(line record.Health) {
	line.Drained = t.drained[line.Host]
	t.recordHealth(&line)
}

func (t *turns) recordHealth(line *record.Health) {
	if changes := t.opt.Request.Changes; changes != nil {
		changes.Recorder().Health(line)
	}
}

// describeVerdict says why a host has not passed a playbook.
func describeVerdict(line record.Health) string {
	outcome := " playbook failed"
	if line.Verdict == record.HealthInconclusive {
		outcome = " playbook was inconclusive"
	}
	return "the " + string(line.Step) + outcome + " (" + strings.TrimSuffix(line.Message, ".") + ")"
}

// failUnhealthy fails a host for a reason that says nothing about the run's changes.
func failUnhealthy(done *record.Undone, reason string) {
	done.Classify()
	done.Unhealthy = true
	done.State = record.HostUndoFailed
	addReason(done, reason)
}
