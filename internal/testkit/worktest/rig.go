package worktest

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline/promgate"
	"volant/internal/testkit/sample"
)

// Rig drives pipelines with real passes. The processes exit at once, and the test writes their
// records.
type Rig struct {
	*Server
	T        *testing.T
	Clock    *time.Time
	Verdict  model.Verdict  // of every gate
	Topology *plan.Topology // of every plan
}

// NewRig returns a rig whose gates pass. now is the clock of the server.
func NewRig(t *testing.T, e *Server, now *time.Time) *Rig {
	r := &Rig{Server: e, T: t, Clock: now, Verdict: model.GatePassed}
	e.Executor.System = EffectiveListings{e.Executor.System}
	e.Rollouts.Evaluate = func(_ context.Context, _ promgate.Config, _ string, g model.Gate, _ []string, _, _ time.Time) model.GateResult {
		return model.GateResult{Gate: g, Time: *r.Clock, Verdict: r.Verdict}
	}
	return r
}

// Settle makes passes until nothing changes.
func (r *Rig) Settle() {
	r.T.Helper()
	for {
		before, _ := r.History.Changes.Value()
		Step(r.T, r.Server)
		r.Work.Wait()
		if after, _ := r.History.Changes.Value(); after == before {
			return
		}
	}
}

// Wait advances the clock and settles.
func (r *Rig) Wait(d time.Duration) {
	r.T.Helper()
	*r.Clock = r.Clock.Add(d)
	r.Settle()
}

// Running returns the only request that has a process.
func (r *Rig) Running() *model.Request {
	r.T.Helper()
	r.Settle()
	list, err := r.DB.RunningRequests(r.T.Context())
	if list = slices.DeleteFunc(list, func(q *model.Request) bool { return q.Delegated }); err != nil || len(list) != 1 {
		r.T.Fatalf("expected one run, got %d: %v\n%s", len(list), err, r.Dump())
	}
	return list[0]
}

// Dump describes all requests, for the message of a failure.
func (r *Rig) Dump() (text string) {
	all, _ := r.DB.Requests(r.T.Context(), model.RequestQuery{Limit: 100, Ascending: true})
	for _, q := range all {
		wait, _ := r.Requests.Waits(r.T.Context(), q)
		text += strings.Join([]string{q.Job, string(q.State), q.Options.Where(), q.Error, wait, "\n"}, " | ")
	}
	return text
}

// Record ends the run of a request. It changes its hosts, except those that fail.
func (r *Rig) Record(q *model.Request, hosts, failed []string, lines ...record.Line) string {
	r.T.Helper()
	return r.RecordAs("", q, hosts, failed, lines...)
}

// RecordAs is Record for another command than the default.
func (r *Rig) RecordAs(command string, q *model.Request, hosts, failed []string, lines ...record.Line) string {
	r.T.Helper()
	*r.Clock = r.Clock.Add(time.Second)
	id, err := sample.Write(string(r.History.Records()), sample.Run{
		Command: command, Begun: *r.Clock, Job: q.FullName(), Request: q.ID, Check: q.Options.Check, Hosts: hosts, Limit: strings.Join(q.Options.Hosts, ","), Lines: lines,
		Tasks: []sample.Task{{Name: "Write", On: func(host string) sample.Outcome {
			if slices.Contains(failed, host) {
				return sample.Outcome{Is: record.Failed, Message: "No."}
			}
			return sample.Outcome{Is: record.Changed}
		}}},
	})
	Must(r.T, err, r.History.Add(r.T.Context(), id))
	r.Settle()
	return id
}

// EndOldest ends the oldest run with an outcome for each of its hosts, given as in "web1:offline
// web2". Hosts without one are changed.
func (r *Rig) EndOldest(outcomes string, lines ...record.Line) {
	r.T.Helper()
	r.Settle()
	running, err := r.DB.RunningRequests(r.T.Context())
	running = slices.DeleteFunc(running, func(q *model.Request) bool { return q.Delegated })
	if err != nil || len(running) == 0 {
		r.T.Fatalf("expected a run, got %v\n%s", err, r.Dump())
	}
	q, results := slices.MinFunc(running, func(a, b *model.Request) int { return cmp.Compare(a.ID, b.ID) }), map[string]sample.Outcome{}
	var hosts []string
	for field := range strings.FieldsSeq(outcomes) {
		host, outcome, _ := strings.Cut(field, ":")
		hosts = append(hosts, host)
		results[host] = map[string]sample.Outcome{
			"": {Is: record.Changed}, "failed": {Is: record.Failed}, "lost": {Is: record.Unreachable}, "offline": {Is: record.Unreachable, Offline: true},
		}[outcome]
	}
	if q.Options.Parent != nil && !slices.Equal(hosts, q.Options.Hosts) {
		r.T.Fatalf("expected a run on %q, got one on %q", hosts, q.Options.Hosts)
	}
	*r.Clock = r.Clock.Add(time.Second)
	id, err := sample.Write(string(r.History.Records()), sample.Run{
		Begun: *r.Clock, Job: q.FullName(), Request: q.ID, Check: q.Options.Check, Hosts: hosts, Limit: strings.Join(q.Options.Hosts, ","), Lines: lines,
		Tasks: []sample.Task{{Name: "Write", On: func(host string) sample.Outcome { return results[host] }}},
	})
	Must(r.T, err, r.History.Add(r.T.Context(), id))
	r.Settle()
}

// Plan ends the run of a plan that would change web1 to web4, and not db1.
func (r *Rig) Plan(unplanned []string, lines ...record.Line) {
	r.T.Helper()
	p := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: strings.Fields("db1 web1 web2 web3 web4")}}
	p.Topology = r.Topology
	p.Report.Entries = []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: p.Report.Hosts[1:]}}
	if unplanned != nil {
		p.Report.Failures = []plan.Failure{{Task: plan.Task{Name: "Write"}, Hosts: unplanned, Message: "No."}}
	}
	r.Record(r.Running(), p.Report.Hosts, unplanned, append(lines, &record.Plan{Data: p.Encode()})...)
}

// ShowPlanAsPending turns the drift that a plan has found on hosts in sync into pending changes.
// The rig's plans have no digests that would show a change of the project.
func (r *Rig) ShowPlanAsPending() {
	r.T.Helper()
	ctx := r.T.Context()
	job, jobErr := r.DB.JobID(ctx, "infra/site")
	results, err := r.DB.HostResults(ctx, job)
	Must(r.T, jobErr, err, r.DB.Update(ctx, func(tx *store.Tx) error {
		return tx.ChangeFactsOf(ctx, job, slices.Collect(maps.Keys(results)), *r.Clock, func(_ string, f *status.Facts) {
			if f.Last.Found == model.HostDrifted {
				f.Last.Found, f.Last.FromSync = model.HostPending, true
			}
		})
	}))
}

// Undo expects the undo of a run, and ends it with a result on its hosts.
func (r *Rig) Undo(run string, state record.UndoState) *model.Request {
	r.T.Helper()
	q := r.Running()
	if q.Options.Undo == nil || q.Options.Undo.Run != run {
		r.T.Fatalf("expected an undo of %s, got %+v", run, q.Options)
	}
	hosts, err := r.Requests.UndoHosts(r.T.Context(), run)
	Must(r.T, err)
	var lines []record.Line
	for _, host := range hosts {
		lines = append(lines, &record.Undone{Run: run, Host: host, State: state})
	}
	r.Record(q, hosts, nil, lines...)
	return q
}
