package worktest

import (
	"context"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// CheckOnly are the options of a check.
var CheckOnly = model.Options{Check: true}

// UndoOf returns the options of the undo of a run.
func UndoOf(run string) model.Options { return model.Options{Undo: &model.Undo{Run: run}} }

// Ask requests the job site.
func Ask(ctx context.Context, t *testing.T, e *Server, o model.Options) *model.Request {
	t.Helper()
	q, err := e.Requests.Submit(ctx, "infra", "site", o, "")
	Must(t, err)
	return q
}

// SubmitScheduled fires a schedule of the job site, and returns why it starts no run, or "".
func SubmitScheduled(t *testing.T, r *Server, run model.ScheduledRun) (rejected string) {
	t.Helper()
	run.Project, run.Job = "infra", "site"
	rejected, err := r.Queue.SubmitScheduled(t.Context(), run, func(*store.Tx, int64) error { return nil })
	Must(t, err)
	return rejected
}

// SubmitCheck requests the check that follows a hint of watched hosts.
func SubmitCheck(t *testing.T, e *Server, job string, hosts ...string) *model.Request {
	t.Helper()
	id, _, err := e.Watch.SubmitCheck(t.Context(), "infra", job, hosts)
	Must(t, err)
	return e.StateOf(t, id)
}

// StateOf reads a request again.
func (e *Server) StateOf(t *testing.T, id int64) *model.Request {
	t.Helper()
	q, err := e.Requests.Request(t.Context(), id)
	Must(t, err)
	return q
}

// Expect checks the state of a request and a part of its error.
func (e *Server) Expect(t *testing.T, id int64, state model.RequestState, text string) *model.Request {
	t.Helper()
	q := e.StateOf(t, id)
	if q.State != state || !strings.Contains(q.Error, text) {
		t.Errorf("request %d: got %s, %q; want %s, %q", id, q.State, q.Error, state, text)
	}
	return q
}

// ExpectRefusal checks that an error is a refusal that contains text.
func ExpectRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if !strings.Contains(model.Refusal(err), text) {
		t.Errorf("expected the refusal %q, got %v", text, err)
	}
}

// CommandOf returns the arguments with which a queued request would start.
func CommandOf(t *testing.T, e *Server, id int64, held ...string) (dir, args string) {
	t.Helper()
	spec, project, err := e.Requests.Admit(t.Context(), e.StateOf(t, id))
	Must(t, err)
	spec.Options.Held = held
	cmd, _, err := e.Executor.Command(t.Context(), spec, project, nil)
	Must(t, err)
	return cmd.Dir, strings.Join(cmd.Args[1:], " ")
}

// Step makes a pass of the rollouts and the holds, and then settles the queue.
func Step(t *testing.T, e *Server) {
	t.Helper()
	_, rolloutsErr := e.Rollouts.Pass(t.Context())
	_, holdsErr := e.Holds.Pass(t.Context())
	Must(t, rolloutsErr, holdsErr, e.SettleQueue(t.Context()))
}
