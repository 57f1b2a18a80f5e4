package strategy

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"volant/controller/engine/health"
	"volant/controller/engine/task"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/controller/report/record"
)

// care puts the steps of Options.Health around the batches of a run: drain, take the baseline, the
// play, check the baseline, verify, undrain.
type care struct {
	*Runner
	verifiable map[string]bool // the hosts that the verify playbook selects; nil until needed
	already    map[string]bool // drained by an earlier run, and not undrained since
	drained    map[string]bool // by this run, and not undrained since
	verified   map[string]record.HealthVerdict
	stopped    health.Stopped
	halted     bool // no further batch may run
}

func newCare(r *Runner) *care {
	return &care{
		Runner: r, already: setOf(r.opt.Health.Drained), drained: map[string]bool{}, verified: map[string]record.HealthVerdict{}, stopped: health.Stopped{},
	}
}

// inPlay reports whether a host has neither failed nor been lost.
func (r *Runner) inPlay(host string) bool {
	return !r.failed[host] && !r.unreachable[host] && !r.aborted[host]
}

// codeAfter adds the hosts that steps have failed to the code of a batch.
func (r *Runner) codeAfter(code int) int {
	switch {
	case code&failedBreak != 0:
		return code
	case len(r.unreachable) > len(r.offline):
		return CodeUnreachable
	case len(r.failed) > 0:
		return CodeFailed
	}
	return code
}

// batch is Runner.batch with the steps around it. Without serial, it may run the play in turns.
func (c *care) batch(ctx context.Context, p *playbook.Play, v *playbook.Values, hosts []string, total int) (code int, ended bool, err error) {
	changing, err := c.changing(p, hosts)
	if err != nil {
		return 0, false, err
	}
	drain, err := c.opt.Health.Selected(record.StepDrain)
	if err != nil {
		return 0, false, err
	}
	leftOut := those(c.opt.Health.Drained, func(host string) bool { return !drain[host] })
	maps.DeleteFunc(drain, func(host string, _ bool) bool { return !changing[host] || !c.inPlay(host) })
	if err := c.warnOfDrained(leftOut, drain); err != nil {
		return 0, false, err
	}

	started := c.startDone // each turn starts at the same task
	if len(v.Serial) == 0 && len(drain) > 1 {
		c.division = &division{hosts: hosts, once: map[string][]*task.Outcome{}, seen: map[string]int{}}
		defer func() { c.division = nil }()
		if code, err = c.gatherFirst(ctx, p, v); err != nil || code&failedBreak != 0 {
			return code, false, err
		}
	}
	if err := c.reach(ctx, p, those(hosts, func(host string) bool { return drain[host] && c.inPlay(host) })); err != nil {
		return code, false, err
	}
	maps.DeleteFunc(drain, func(host string, _ bool) bool { return !c.inPlay(host) })

	turns := [][]string{hosts}
	if c.division != nil {
		turns, total = health.Turns(hosts, drain, c.already), len(hosts)
		if err := c.checkFirstTurn(hosts, turns[0], drain); err != nil {
			return code, false, err
		}
	}
	for i, turn := range turns {
		c.startDone = started
		if c.division != nil {
			clear(c.division.seen)
		}
		t := &careTurn{care: c, play: p, hosts: turn, changing: changing, drain: drain}
		var endsPlay bool
		code, endsPlay, err = t.run(ctx, v, total)
		ended = ended || endsPlay
		if err != nil || c.halted || code&failedBreak != 0 {
			c.stats.Aborted = c.stats.Aborted || (err == nil && i < len(turns)-1)
			break
		}
	}
	return c.codeAfter(code), ended, err
}

// warnOfDrained warns if hosts are to be drained while others of a pool, which the run will not
// return, are still drained.
func (c *care) warnOfDrained(leftOut []string, drain map[string]bool) error {
	if len(leftOut) == 0 || !slices.ContainsFunc(slices.Collect(maps.Keys(drain)), c.opt.Health.mayServe) {
		return nil
	}
	var pools []string
	for _, p := range c.opt.Health.plays(record.StepDrain) {
		pool, err := c.opt.Health.pool(p)
		if err != nil {
			return err
		}
		pools = append(pools, pool...)
	}
	if leftOut = among(leftOut, pools); len(leftOut) > 0 {
		c.opt.Warn("This run leaves out these hosts, which are still drained: " + strings.Join(leftOut, ", ") + ".")
	}
	return nil
}

// changing returns those of the hosts that a play may change. A host that is drained already and
// has nothing left to change counts too, since it would otherwise never be undrained.
func (c *care) changing(p *playbook.Play, hosts []string) (map[string]bool, error) {
	if hold := c.opt.Hold; hold != nil {
		inPlay, inRun := hold.Changing(p)
		return setOf(those(hosts, func(host string) bool { return inPlay[host] || (c.already[host] && !inRun[host]) })), nil
	}
	compiled, err := compile.Compile(c.opt.Loader.Quiet(), p, c.opt.Compile)
	if err != nil {
		return nil, err
	}
	for step := range compiled.Steps() {
		if readOnly, certain := compile.ReadOnly(step.Task); !readOnly || !certain || step.Task.Include != playbook.NotInclude {
			return setOf(hosts), nil
		}
	}
	if c.opt.Ledger != nil && len(compiled.Handlers) > 0 { // they may be due
		return setOf(hosts), nil
	}
	return nil, nil
}

// gatherFirst gathers the facts of all hosts of a division, since a template may read them.
func (c *care) gatherFirst(ctx context.Context, p *playbook.Play, v *playbook.Values) (code int, err error) {
	d := c.division
	if !slices.ContainsFunc(d.hosts, func(host string) bool { return c.wantsFacts(v, host) }) {
		return CodeOK, nil
	}
	d.gathering = true
	code, _, err = c.Runner.batch(ctx, p, v, d.hosts, 0)
	d.gathering, d.gathered = false, true
	c.completion.set(d.hosts, false)
	return code, err
}

// reach fails the hosts that have no baseline to take. Such a host would stay drained, and so an
// offline host would stop the run for all others.
func (c *care) reach(ctx context.Context, p *playbook.Play, hosts []string) error {
	out := newRelay(c.opt.Bus, record.StepDrain)
	out.quiet = true
	if err := c.ownTask(ctx, p, out, "Reach the host before it is drained", health.Take(setOf(hosts)), hosts); err != nil {
		return err
	}
	missed := those(hosts, func(host string) bool { return out.failures[host].Outcome != nil })
	out.show(missed)
	for _, host := range missed {
		lost, n := out.failures[host].Status == events.Unreachable, c.stats.Host(host)
		c.fail(host, lost)
		if n.Offline = lost && c.tasks.Offline(host, &compile.Step{}) && !n.HasChanges(); n.Offline {
			c.offline[host] = true
		}
	}
	return nil
}

// checkFirstTurn refuses to start with a host that is drained already if the plan has a task with
// run_once on the host whose place it takes.
func (c *care) checkFirstTurn(hosts, turn []string, drain map[string]bool) error {
	usual, first := those(hosts, func(host string) bool { return drain[host] }), those(turn, func(host string) bool { return drain[host] })
	if c.opt.Hold == nil || len(usual) == 0 || usual[0] == first[0] || !slices.Contains(c.opt.Hold.Plan.Report.LeadingHosts, usual[0]) {
		return nil
	}
	return &usererr.Error{
		Msg:  first[0] + " is still drained, so " + usual[0] + " cannot be drained before it. But the plan runs a task with run_once on " + usual[0] + ".",
		Help: "Run with --limit " + first[0] + " first.",
	}
}

// fail takes a host out of the run. lost counts it as unreachable.
func (c *care) fail(host string, lost bool) {
	n := c.stats.Host(host)
	if lost {
		n.Unreachable++
		c.unreachable[host] = true
		return
	}
	n.Failed++
	c.failed[host], c.aborted[host] = true, true
}

// note records a verdict, unless the run has done so before it was resumed.
func (c *care) note(v record.Health) {
	v.Drained = c.drained[v.Host]
	if v.Step == record.StepVerify {
		c.verified[v.Host] = v.Verdict
	}
	if !c.resume.Muted {
		c.opt.Health.Record(&v)
	}
}

// step runs a playbook, and fails the hosts that do not pass. Any failure halts the run, but an
// unreachable host does so only if it stays drained.
func (c *care) step(ctx context.Context, step record.HealthStep, hosts []string) ([]record.Health, error) {
	verdicts, unreachable, err := c.runStep(ctx, step, hosts)
	for _, v := range verdicts {
		switch {
		case v.Drained:
			c.drained[v.Host] = true
		case step == record.StepUndrain:
			delete(c.drained, v.Host)
			delete(c.already, v.Host)
		}
		if v.Verdict != record.HealthPassed && err == nil {
			c.fail(v.Host, unreachable[v.Host])
			c.halted = c.halted || !unreachable[v.Host]
		}
		c.note(v)
	}
	return verdicts, err
}

// verifyRest gives a verdict to the hosts that have none at the end of the run, because they did
// not change or were lost.
func (c *care) verifyRest(ctx context.Context, code int) (int, error) {
	selected, err := c.opt.Health.Selected(record.StepVerify)
	if err != nil {
		return code, err
	}
	var rest []string
	for _, host := range slices.Sorted(maps.Keys(c.completion)) {
		switch {
		case !selected[host] || c.offline[host]:
		case c.unreachable[host] && c.verified[host] != record.HealthInconclusive:
			c.note(record.Health{Host: host, Step: record.StepVerify, Verdict: record.HealthInconclusive, Message: "The host is unreachable."})
		case c.verified[host] == "" && c.inPlay(host) && c.completion[host] && !c.halted:
			rest = append(rest, host)
		}
	}
	verdicts, err := c.step(ctx, record.StepVerify, rest)
	if slices.ContainsFunc(verdicts, func(v record.Health) bool { return v.Verdict != record.HealthPassed }) {
		code = c.codeAfter(code)
	}
	return code, err
}

// reportDrained ends the output with the hosts that the run leaves drained. c may be nil.
func (c *care) reportDrained() {
	if c != nil && len(c.drained) > 0 {
		c.tasks.Report().Error(errors.New(health.StillDrained(slices.Sorted(maps.Keys(c.drained)))))
	}
}

// noteStopped keeps the baseline from reporting what a task has stopped on purpose.
func (b *batch) noteStopped(j *running, it *task.Outcome) {
	c := b.runner.care
	if c == nil || it.Status != events.OK || it.Shown.Check {
		return
	}
	host := j.h.name
	if it.Delegate != "" {
		host = b.runner.tasks.HostNamed(it.Delegate)
	}
	// The journal of a resumed run has no arguments, but the result of a service repeats them.
	c.stopped.Note(host, j.step.Task.Resolved, cmp.Or(it.Args, it.Value))
}
