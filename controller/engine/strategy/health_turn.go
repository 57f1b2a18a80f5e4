package strategy

import (
	"cmp"
	"context"

	"volant/controller/engine/health"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/controller/report/record"
)

// careTurn is a play on the hosts that are changed together, with the steps around it.
type careTurn struct {
	*care
	play            *playbook.Play
	hosts           []string
	changing, drain map[string]bool

	baselines map[string]string
	missing   map[string]string // why a host has no baseline
	changed   map[string]bool
	explained map[string]bool   // hosts that have a verdict of undrain
	causes    map[string]string // why a host is not undrained
}

// run is Runner.batch with the steps.
func (t *careTurn) run(ctx context.Context, v *playbook.Values, total int) (code int, ended bool, err error) {
	t.baselines, t.missing, t.changed = map[string]string{}, map[string]string{}, map[string]bool{}
	t.explained, t.causes = map[string]bool{}, map[string]string{}
	if err := t.keepOneInService(ctx); err != nil {
		return 0, false, err
	}
	defer func() { t.leaveDrained(err) }()
	if _, err := t.step(ctx, record.StepDrain, t.left(t.drain)); err != nil {
		return 0, false, err
	}
	t.blame("its drain did not finish. It was not changed")
	if err := t.takeBaseline(ctx); err != nil {
		return 0, false, err
	}
	t.blame("its baseline could not be taken. It was not changed")

	if code, ended, err = t.runPlay(ctx, v, total); err != nil {
		return code, false, err
	}
	t.blame("the play did not succeed on it")
	_, lockedOut := t.confirmLogins(ctx, code) // a host that is about to revert must get no traffic
	t.halted = t.halted || lockedOut
	t.blame("access to it was not confirmed")

	if err := t.checkBaseline(ctx); err != nil {
		return code, false, err
	}
	t.blame("it did not pass the baseline")
	if _, err := t.step(ctx, record.StepVerify, t.left(t.changed)); err != nil {
		return code, false, err
	}
	t.blame("it did not pass the verify playbook")
	verdicts, err := t.step(ctx, record.StepUndrain, t.left(t.drained))
	for _, v := range verdicts {
		t.explained[v.Host] = true
	}
	return code, ended, err
}

// keepOneInService refuses a turn that would drain the last hosts of a pool that are in service.
func (t *careTurn) keepOneInService(ctx context.Context) error {
	outage, err := t.Outage(ctx, t.play, t.left(t.drain), nil)
	if outage == nil {
		return err
	}
	// The advice is part of the message, since a halted rollout shows only that.
	return &usererr.Error{Msg: "The run has stopped, because " + outage.String() + ". " + t.opt.Health.LastHostHelp}
}

// left returns the hosts of the turn that are in a set and have not failed.
func (t *careTurn) left(set map[string]bool) []string {
	return those(t.hosts, func(host string) bool { return set[host] && t.inPlay(host) })
}

// blame notes the cause for the drained hosts that the last step has failed.
func (t *careTurn) blame(cause string) {
	for host := range t.drained {
		if !t.inPlay(host) {
			t.causes[host] = cmp.Or(t.causes[host], cause)
		}
	}
}

// runPlay runs the play itself, and notes the hosts that need to be verified.
func (t *careTurn) runPlay(ctx context.Context, v *playbook.Values, total int) (code int, ended bool, err error) {
	if len(t.drained) > 0 && len(t.left(setOf(t.hosts))) == 0 {
		return CodeOK, false, nil
	}
	before := map[string]events.Counts{}
	for _, host := range t.hosts {
		before[host], _ = t.stats.Lookup(host)
	}
	code, ended, err = t.Runner.batch(ctx, t.play, v, t.hosts, total)
	for _, host := range t.hosts {
		after, _ := t.stats.Lookup(host)
		t.changed[host] = t.drained[host] || after.Changed > before[host].Changed || after.PartlyChanged != before[host].PartlyChanged
	}
	return code, ended, err
}

// takeBaseline fails only hosts that are drained. Any other may be new, so that the play has yet
// to wait for it or to install sudo.
func (t *careTurn) takeBaseline(ctx context.Context) error {
	hosts, out := t.left(t.changing), newRelay(t.opt.Bus, record.StepBaseline)
	out.quiet = true
	if t.verifiable == nil {
		var err error
		if t.verifiable, err = t.opt.Health.Selected(record.StepVerify); err != nil {
			return err
		}
	}
	if err := t.ownTask(ctx, t.play, out, "Take the baseline", health.Take(t.verifiable), hosts); err != nil {
		return err
	}

	var failed []string
	for _, host := range hosts {
		failure, fails := out.failures[host]
		if !fails {
			if result, ok := out.results[host]; ok && result.Status == events.OK {
				t.baselines[host], _ = result.Value.Str("baseline")
			}
			continue
		}
		t.missing[host] = describeFailure(failure)
		if t.drained[host] {
			failed = append(failed, host)
			t.fail(host, failure.Status == events.Unreachable)
			t.note(record.Health{Host: host, Step: record.StepBaseline, Verdict: record.HealthInconclusive, Message: t.missing[host]})
		}
	}
	out.show(failed)
	return nil
}

func (t *careTurn) checkBaseline(ctx context.Context) error {
	hosts := those(t.left(t.changing), func(host string) bool { return t.baselines[host] != "" })
	out := newRelay(t.opt.Bus, record.StepBaseline)
	if err := t.ownTask(ctx, t.play, out, "Check that what worked before still works", health.Check(t.baselines, t.stopped), hosts); err != nil {
		return err
	}

	for _, host := range t.hosts {
		v := record.Health{Host: host, Step: record.StepBaseline, Verdict: record.HealthInconclusive, Baseline: t.baselines[host], Stopped: t.stopped.On(host)}
		result, checked := out.results[host]
		switch {
		case checked:
			t.judge(&v, result)
		case v.Baseline != "" && t.unreachable[host]:
			v.Message = "The host is unreachable."
		case t.missing[host] != "" && t.inPlay(host) && t.changed[host]:
			v.Message = t.missing[host]
			t.tasks.Report().Note("The baseline of %s was not checked. %s", host, v.Message)
		default:
			continue
		}
		t.note(v)
	}
	return nil
}

// judge completes the verdict of a baseline from the result of its check.
func (t *careTurn) judge(v *record.Health, result events.Result) {
	v.Restarted = result.Value.Bool("restarted")
	t.changed[v.Host] = t.changed[v.Host] || v.Restarted // changed_when may have hidden that
	lost := result.Status == events.Unreachable
	switch {
	case result.Status == events.OK:
		v.Verdict = record.HealthPassed
		return
	case result.Value.Has("restarted"):
		v.Verdict, v.Message = record.HealthFailed, messageOf(result)
	default: // the module did not get to look
		v.Message = describeFailure(result)
	}
	t.fail(v.Host, lost)
	t.halted = t.halted || !lost
}

// leaveDrained fails the hosts that the turn has not undrained, and halts the run, since each
// further drain would take one more host out of service. err is what has ended the turn.
func (t *careTurn) leaveDrained(err error) {
	otherwise := "the undrain playbook does not select it"
	if err != nil {
		otherwise = "the run has ended early"
	}
	for _, host := range those(t.hosts, func(host string) bool { return t.drained[host] }) {
		n := t.stats.Host(host)
		n.Failed, n.Offline = max(n.Failed, 1), false
		delete(t.offline, host)
		t.failed[host], t.halted = true, true
		if !t.explained[host] {
			message := "The host is still drained, because " + cmp.Or(t.causes[host], otherwise) + "."
			t.note(record.Health{Host: host, Step: record.StepUndrain, Verdict: record.HealthInconclusive, Message: message})
		}
	}
}
