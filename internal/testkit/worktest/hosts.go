package worktest

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/runspec"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// Remediated are the keys of a job whose grace period Remediate lets pass.
const Remediated = "remediate: {grace: 1m}, "

// EndWith closes a request with a run on web1 and web2, or on its own hosts. is are the outcomes on
// web1 of the tasks motd and sshd; P is a change with new input, C a change on both hosts, and - a
// removed task. The inventory has the variables vars.
func (e *Server) EndWith(t *testing.T, q *model.Request, is, vars string) {
	t.Helper()
	run := sample.Run{
		Begun: time.Now().Add(time.Duration(q.ID-100) * time.Second), Job: q.FullName(), Request: q.ID, Who: q.Requester.Name, Check: q.Options.Check, Commit: q.Content.Commit,
		Variant: runspec.VariantOf(q.Options), Hosts: []string{"web1", "web2"}, Files: map[string]string{"site.yml": q.Content.Commit}, Variables: map[string]string{"web1": vars},
		Inputs: map[string]string{},
	}
	if q.Options.Hosts != nil {
		run.Hosts, run.Limit = q.Options.Hosts, strings.Join(q.Options.Hosts, ",")
	}
	for i, task := range []string{"motd", "sshd"} {
		name, digest := strings.Repeat(task, 2), strings.Repeat(task, 4)
		outcome := map[byte]byte{'c': record.Changed, 'C': record.Changed, 'P': record.Changed, 'f': record.Failed, 'u': record.Unreachable}[is[i]]
		if is[i] == 'P' || is[i] == 'N' { // N: it has new input and changes nothing
			digest = strings.ToUpper(digest)
		}
		if is[i] == '-' {
			continue
		}
		run.Inputs[name], run.Inputs[digest] = "0-1", "0-1"
		run.Tasks = append(run.Tasks, sample.Task{Name: task, On: func(host string) sample.Outcome {
			return sample.Outcome{Is: map[bool]byte{true: outcome}[host == "web1" || is[i] == 'C'], Input: name + "/" + digest}
		}})
	}
	id, err := sample.Write(string(e.History.Records()), run)
	Must(t, err, e.History.Add(t.Context(), id))
	storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over', run = $1, begun = $2 WHERE id = $3", id, run.Begun.UnixMilli(), q.ID)
}

// RunWith requests the job as carla, outside its windows if need be, and ends it with EndWith.
func (e *Server) RunWith(t *testing.T, o model.Options, is string) {
	t.Helper()
	o.Force = true
	q, err := e.Requests.Submit(As(t, "carla"), "infra", "site", o, "now")
	Must(t, err)
	e.EndWith(t, q, is, "1")
}

// FinishedRun requests the job site, and gives the request a run that changed web1 and web2 of
// three hosts.
func FinishedRun(ctx context.Context, t *testing.T, e *Server, o model.Options) string {
	t.Helper()
	q := Ask(ctx, t, e, o)
	id, err := sample.Write(string(e.History.Records()), sample.Run{
		Begun: time.Now().Add(time.Duration(q.ID-100) * time.Second), Job: "infra/site", Request: q.ID, Check: o.Check, Hosts: []string{"db1", "web1", "web2"},
		Files: map[string]string{"motd.j2": "1"},
		Tasks: []sample.Task{{Name: "Write", On: func(host string) sample.Outcome {
			return map[bool]sample.Outcome{true: {Is: record.Changed}}[host != "db1"]
		}}},
	})
	Must(t, err, e.History.Add(ctx, id))
	storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over', run = '"+id+"' WHERE run = '' AND state IN ('asked', 'waiting')")
	return id
}

// Reconcile makes a pass of the reconciler.
func (e *Server) Reconcile(t *testing.T) {
	t.Helper()
	_, err := e.Reconciler.Pass(t.Context())
	Must(t, err)
}

// Remediate lets the grace period pass, and returns the open request or nil, and the status of
// web1.
func (e *Server) Remediate(t *testing.T, now *time.Time) (q *model.Request, s model.RemediationStatus) {
	t.Helper()
	for _, d := range []time.Duration{0, time.Minute} {
		*now = now.Add(d)
		_, err := e.Reconciler.Reconcile(t.Context(), "infra/site")
		Must(t, err)
	}
	open, err := e.DB.OpenRequests(t.Context())
	list, listErr := e.Reconciler.RemediationStatuses(t.Context(), "infra", "", "web1")
	Must(t, err, listErr)
	if len(open) > 1 {
		t.Fatalf("expected at most one open request, got %d", len(open))
	}
	return append(open, nil)[0], append(list, s)[0]
}

// ExpectStatus checks the stored status of web1.
func (e *Server) ExpectStatus(t *testing.T, want model.HostStatus) {
	t.Helper()
	got := storetest.Value[string](t, e.DB, "SELECT state FROM host_jobs WHERE host = (SELECT id FROM hosts WHERE name = 'web1')")
	if got != string(want) {
		t.Errorf("expected web1 to be %s, got %s", want, got)
	}
}

// HoldHosts holds the job of a run on some sorted hosts, as the start of its undo does.
func HoldHosts(ctx context.Context, t *testing.T, e *Server, run string, hosts ...string) {
	t.Helper()
	q, err := e.Requests.Undoable(ctx, run)
	Must(t, err)
	add, err := e.Holds.NewHold(ctx, e.Projects.Get(q.Project), &model.Hold{Project: q.Project, Job: q.Job, Hosts: hosts, Run: run, User: q.Requester.Name})
	Must(t, err)
	Must(t, e.DB.Update(ctx, add))
}

// ExpectHeld checks which hosts the job site is held on. when names the moment in a failure.
func (e *Server) ExpectHeld(t *testing.T, when string, want ...string) {
	t.Helper()
	got, err := e.Holds.HeldHosts(t.Context(), &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site"}})
	if !slices.Equal(got, want) || err != nil {
		t.Errorf("%s: expected a hold on %q, got %q, %v", when, want, got, err)
	}
}
