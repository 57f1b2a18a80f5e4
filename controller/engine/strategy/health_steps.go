package strategy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/engine/resume"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/wire"
)

// This file runs one step of Options.Health. health.go decides when.

// Health describes the steps around each batch. The baseline is always among them.
type Health struct {
	// Books are the playbooks of the steps that have one.
	Books map[record.HealthStep]*playbook.Playbook
	// Store and Loader are those of the playbooks, which share no variables with the run's plays.
	Store  *vars.Store
	Loader *playbook.Loader
	// Drained are the hosts that earlier runs have left drained, and that this one undrains.
	Drained []string
	// Record receives each verdict.
	Record func(*record.Health)
	// LastHostHelp says how to change a host that must not be drained.
	LastHostHelp string

	outOfService map[string]bool // as of the latest drain or undrain
	silent       map[string]bool // the hosts that did not answer when they were last asked
}

// NewHealth returns steps without playbooks. The hosts of outOfService are those that any run has
// left drained, or that have yet to serve.
func NewHealth(store *vars.Store, outOfService []string) *Health {
	return &Health{
		Books: map[record.HealthStep]*playbook.Playbook{}, Store: store, Record: func(*record.Health) {},
		outOfService: setOf(outOfService), silent: map[string]bool{},
	}
}

// Selected returns the hosts within the run's limit that the playbook of a step selects.
func (h *Health) Selected(step record.HealthStep) (map[string]bool, error) {
	selected := map[string]bool{}
	for _, p := range h.plays(step) {
		hosts, err := h.hostsOf(p)
		if err != nil {
			return nil, err
		}
		for _, host := range hosts {
			selected[host.Name] = true
		}
	}
	return selected, nil
}

func (h *Health) plays(step record.HealthStep) []*playbook.Play {
	if book := h.Books[step]; book != nil {
		return book.Plays
	}
	return nil
}

func (h *Health) hostsOf(p *playbook.Play) (hosts []*inventory.Host, err error) {
	h.Store.Inventory(func(inv *inventory.Inventory) { hosts, err = inv.Select(p.Values.Hosts...) })
	return hosts, err
}

// stepRunner returns a runner for a step on some hosts. Its tasks share the connections and the
// journal of r, and nothing that plans, tracks or restricts changes.
func (r *Runner) stepRunner(out *relay, hosts []string, adjust func(*Options)) *Runner {
	opt := r.opt
	opt.Bus, opt.Loader, opt.Compile, opt.Resume = events.NewBus(out), opt.Health.Loader, compile.Options{}, resume.Options{}
	opt.Plan, opt.Hold, opt.Ledger, opt.Packages, opt.Inputs = nil, nil, nil, nil, nil
	opt.Changes, opt.Lockout, opt.Managed, opt.Updates, opt.Ahead, opt.Health = nil, nil, nil, nil, nil, nil
	opt.GuardRunOnce, opt.Partial, opt.Slice, opt.AutomaticLimit, opt.FindOffline = false, "", false, false, false
	opt.StartAt, opt.Step, opt.Unwritable = "", false, nil
	adjust(&opt)
	runner := New(opt)
	runner.resume, runner.only = r.resume, setOf(hosts)
	return runner
}

// RunStep runs the playbook of a step on those of the hosts that it selects, and returns their
// verdicts, also with an error. It neither records nor counts them.
func (r *Runner) RunStep(ctx context.Context, step record.HealthStep, hosts []string) ([]record.Health, error) {
	verdicts, _, err := r.runStep(ctx, step, hosts)
	return verdicts, err
}

func (r *Runner) runStep(ctx context.Context, step record.HealthStep, hosts []string) (verdicts []record.Health, unreachable map[string]bool, err error) {
	h, out := r.opt.Health, newRelay(r.opt.Bus, step)
	if len(hosts) == 0 || h.Books[step] == nil {
		return nil, nil, nil
	}
	selected, err := h.Selected(step)
	if err != nil {
		return nil, nil, err
	}
	hosts = those(hosts, func(host string) bool { return selected[host] })
	if len(hosts) == 0 {
		return nil, nil, nil
	}
	defer r.opt.Ahead.Acted()
	h.Store.Change(func(*inventory.Inventory) {}) // the run's tasks may have changed groups
	runner := r.stepRunner(out, hosts, func(opt *Options) {
		opt.Store = h.Store
		if step == record.StepDrain { // the tasks that follow would be refused
			opt.Unwritable = r.opt.Unwritable
		}
	})

	unfinished, err := runner.playAll(ctx, h, step)
	for _, host := range hosts {
		v := record.Health{Host: host, Step: step, Verdict: record.HealthPassed}
		failure, reported := out.failures[host]
		switch {
		case runner.unreachable[host]:
			v.Verdict, v.Message = record.HealthInconclusive, describeFailure(failure)
		case reported && runner.stats.Host(host).Failed > 0:
			v.Verdict, v.Message = record.HealthFailed, describeFailure(failure)
		case runner.failed[host]:
			v.Verdict, v.Message = record.HealthFailed, "A failure on another host ended the playbook."
		case err != nil || unfinished[host]:
			v.Verdict, v.Message = record.HealthInconclusive, "The playbook did not finish."
		}
		v.Drained = step == record.StepDrain || (step == record.StepUndrain && v.Verdict != record.HealthPassed)
		if step != record.StepVerify {
			h.outOfService[host] = v.Drained
		}
		verdicts = append(verdicts, v)
	}
	return verdicts, runner.unreachable, err
}

// playAll runs those plays of a step that have hosts. A play in which all hosts fail does not end
// the playbook, since the hosts of later plays need their verdicts too.
func (r *Runner) playAll(ctx context.Context, h *Health, step record.HealthStep) (unfinished map[string]bool, _ error) {
	unfinished = map[string]bool{}
	for _, p := range h.plays(step) {
		hosts, err := h.hostsOf(p)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(hosts, func(host *inventory.Host) bool { return r.only[host.Name] && r.inPlay(host.Name) }) {
			continue
		}
		if _, _, err := r.play(ctx, p, CodeOK); err != nil {
			return nil, err
		}
		for host, finished := range r.completion {
			unfinished[host] = unfinished[host] || !finished
		}
	}
	return unfinished, nil
}

// ownTask runs an action on some hosts with the login and the variables of a play. Its results
// are in out.
func (r *Runner) ownTask(ctx context.Context, p *playbook.Play, out *relay, name string, action actions.Action, hosts []string) error {
	return r.runOwn(ctx, p, out, &compile.OwnTask{Name: name, Module: wire.BaselineModule}, action, hosts)
}

// runOwn is ownTask for any module. If action is nil, the module runs as in a playbook.
func (r *Runner) runOwn(ctx context.Context, p *playbook.Play, out *relay, own *compile.OwnTask, action actions.Action, hosts []string) error {
	if len(hosts) == 0 {
		return nil
	}
	defer r.opt.Ahead.Acted()
	runner := r.stepRunner(out, hosts, func(opt *Options) {
		opt.Compile.OnlyTask = own
		opt.Internal, opt.Actions = action, nil
		opt.FindOffline = r.opt.FindOffline && out.step == record.StepDrain
	})
	runner.only = nil // the play's variables may list its hosts
	_, _, err := runner.batch(ctx, p, &playbook.Values{Name: p.Values.Name, Hosts: p.Values.Hosts, Strategy: "linear"}, hosts, 0)
	return err
}

// describeFailure names a task that has failed, with its message unless that may be secret.
func describeFailure(r events.Result) string {
	if r.Outcome == nil {
		return "The host is unreachable."
	}
	name := r.Task.Action
	if t, ok := r.Task.Source.(*playbook.Task); ok { // a rendered name may have a secret
		name = t.Title(t.RawName(), true)
	}
	what := "failed"
	if r.Status == events.Unreachable {
		what = "did not reach its host"
	}
	if msg := messageOf(r); msg != "" {
		return fmt.Sprintf("The task '%s' %s: %s.", name, what, strings.TrimSuffix(msg, "."))
	}
	return fmt.Sprintf("The task '%s' %s.", name, what)
}

// messageOf returns the message of a result, or "" if it may be secret.
func messageOf(r events.Result) string {
	if r.Outcome == nil || r.Task.NoLog || r.Mark != nil || r.Value.Bool("_ansible_no_log") {
		return ""
	}
	msg, _ := r.Value.Str("msg")
	return msg
}

func setOf(hosts []string) map[string]bool {
	set := make(map[string]bool, len(hosts))
	for _, host := range hosts {
		set[host] = true
	}
	return set
}

// those returns the hosts for which keep is true.
func those(hosts []string, keep func(host string) bool) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !keep(host) })
}
