package dispatch

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline/promgate"
	"volant/internal/testkit/sample"
)

// rig drives pipelines with real passes. The processes exit at once, and the test writes their records.
type rig struct {
	*Services
	t        *testing.T
	now      *time.Time
	verdict  model.Verdict  // of every gate
	topology *plan.Topology // of every plan
}

func newRig(t *testing.T, e *Services, now *time.Time) *rig {
	r := &rig{Services: e, t: t, now: now, verdict: model.GatePassed}
	e.Executor.System = effectiveListings{e.Executor.System}
	e.Rollouts.Evaluate = func(_ context.Context, _ promgate.Config, _ string, g model.Gate, _ []string, _, _ time.Time) model.GateResult {
		return model.GateResult{Gate: g, Time: *r.now, Verdict: r.verdict}
	}
	return r
}

// settle makes passes until nothing changes.
func (r *rig) settle() {
	r.t.Helper()
	for {
		before, _ := r.History.Changes.Value()
		steps(r.t, r.Services)
		r.Work.Wait()
		if after, _ := r.History.Changes.Value(); after == before {
			return
		}
	}
}

func (r *rig) wait(d time.Duration) {
	r.t.Helper()
	*r.now = r.now.Add(d)
	r.settle()
}

// running returns the only request that has a process.
func (r *rig) running() *model.Request {
	r.t.Helper()
	r.settle()
	list, err := r.DB.RunningRequests(r.t.Context())
	if list = slices.DeleteFunc(list, func(q *model.Request) bool { return q.Delegated }); err != nil || len(list) != 1 {
		r.t.Fatalf("expected one run, got %d: %v\n%s", len(list), err, r.dump())
	}
	return list[0]
}

func (r *rig) dump() (text string) {
	all, _ := r.DB.Requests(r.t.Context(), model.RequestQuery{Limit: 100, Ascending: true})
	for _, q := range all {
		wait, _ := r.Requests.Waits(r.t.Context(), q)
		text += strings.Join([]string{q.Job, string(q.State), q.Options.Where(), q.Error, wait, "\n"}, " | ")
	}
	return text
}

// record ends the run of a request. It changes its hosts, except those that fail.
func (r *rig) record(q *model.Request, hosts, failed []string, lines ...record.Line) string {
	r.t.Helper()
	return r.recordAs("", q, hosts, failed, lines...)
}

// recordAs is record for another command than the default.
func (r *rig) recordAs(command string, q *model.Request, hosts, failed []string, lines ...record.Line) string {
	r.t.Helper()
	*r.now = r.now.Add(time.Second)
	id, err := sample.Write(string(r.History.Records()), sample.Run{
		Command: command, Begun: *r.now, Job: q.FullName(), Request: q.ID, Check: q.Options.Check, Hosts: hosts, Limit: strings.Join(q.Options.Hosts, ","), Lines: lines,
		Tasks: []sample.Task{{Name: "Write", On: func(host string) sample.Outcome {
			if slices.Contains(failed, host) {
				return sample.Outcome{Is: record.Failed, Message: "No."}
			}
			return sample.Outcome{Is: record.Changed}
		}}},
	})
	must(r.t, err, r.History.Add(r.t.Context(), id))
	r.settle()
	return id
}

// plan ends the run of a plan that would change web1 to web4, and not db1.
func (r *rig) plan(unplanned []string, lines ...record.Line) {
	r.t.Helper()
	p := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: strings.Fields("db1 web1 web2 web3 web4")}}
	p.Topology = r.topology
	p.Report.Entries = []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: p.Report.Hosts[1:]}}
	if unplanned != nil {
		p.Report.Failures = []plan.Failure{{Task: plan.Task{Name: "Write"}, Hosts: unplanned, Message: "No."}}
	}
	r.record(r.running(), p.Report.Hosts, unplanned, append(lines, &record.Plan{Data: p.Encode()})...)
}

// wave expects a wave on some hosts, ends it, and returns its run.
func (r *rig) wave(hosts string, failed ...string) string {
	r.t.Helper()
	q := r.running()
	if got := strings.Join(q.Options.Hosts, " "); got != hosts || q.Options.Parent == nil || q.Options.Plan == nil {
		r.t.Fatalf("expected a wave on %s, got %+v", hosts, q.Options)
	}
	return r.record(q, q.Options.Hosts, failed)
}

// undo expects the undo of a run, and ends it with a result on its hosts.
func (r *rig) undo(run string, state record.UndoState) *model.Request {
	r.t.Helper()
	q := r.running()
	if q.Options.Undo == nil || q.Options.Undo.Run != run {
		r.t.Fatalf("expected an undo of %s, got %+v", run, q.Options)
	}
	hosts, err := r.Requests.UndoHosts(r.t.Context(), run)
	must(r.t, err)
	var lines []record.Line
	for _, host := range hosts {
		lines = append(lines, &record.Undone{Run: run, Host: host, State: state})
	}
	r.record(q, hosts, nil, lines...)
	return q
}

// is checks the state of a pipeline and a part of its message.
func (r *rig) is(id int64, state model.PipelineState, text string) *model.Pipeline {
	r.t.Helper()
	r.settle()
	p, err := r.Rollouts.Pipeline(r.t.Context(), id)
	if err != nil || p.State != state || !strings.Contains(p.Message, text) {
		r.t.Fatalf("pipeline %d: expected %s, %q; got %+v, %v\n%s", id, state, text, p, err, r.dump())
	}
	return p
}

// refuses expects an action to fail.
func (r *rig) refuses(ctx context.Context, id int64, action model.PipelineAction, text string) {
	r.t.Helper()
	if err := r.Rollouts.Act(ctx, id, action, ""); err == nil || !strings.Contains(err.Error(), text) {
		r.t.Errorf("%s: expected an error with %q, got %v", action, text, err)
	}
}
