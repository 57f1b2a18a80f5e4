package worktest

import (
	"context"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
)

// Gated are the keys of a rollout with a bake time and one gate.
const Gated = "bake: 10m, gates: [{name: errors, query: up, host_label: instance, max: 1}]"

// RollingOut requests the job site of a directory project.
func RollingOut(t *testing.T, keys string) (_ *Rig, ana context.Context, id int64) {
	t.Helper()
	e, ana, now := InDirectory(t, "jobs:\n  site: {playbook: site.yml, "+keys+"}\n")
	return NewRig(t, e, now), ana, Ask(ana, t, e, model.Options{}).ID
}

// FailedGate returns a rollout whose gate has failed after its second wave.
func FailedGate(t *testing.T) (*Rig, int64) {
	t.Helper()
	r, _, id := RollingOut(t, "rollout: {waves: [1, 2, 100%], "+Gated+"}")
	r.Plan(nil)
	r.Wave("web1")
	r.ExpectRevisions("during the first wave", "candidate [web1]")
	r.Wait(10 * time.Minute)
	r.Wave("web2")
	r.Verdict = model.GateFailed
	r.Wait(10 * time.Minute)
	r.Is(id, model.PipelineHalted, "failed")
	r.ExpectRevisions("after the gate", "rejected [web1 web2]")
	r.ExpectHeld(t, "after the gate", "web1", "web2")
	r.ExpectStatus(t, model.HostFailed)
	return r, id
}

// Wave expects a wave on some hosts, ends it, and returns its run.
func (r *Rig) Wave(hosts string, failed ...string) string {
	r.T.Helper()
	q := r.Running()
	if got := strings.Join(q.Options.Hosts, " "); got != hosts || q.Options.Parent == nil || q.Options.Plan == nil {
		r.T.Fatalf("expected a wave on %s, got %+v", hosts, q.Options)
	}
	return r.Record(q, q.Options.Hosts, failed)
}

// Is checks the state of a pipeline and a part of its message.
func (r *Rig) Is(id int64, state model.PipelineState, text string) *model.Pipeline {
	r.T.Helper()
	r.Settle()
	p, err := r.Rollouts.Pipeline(r.T.Context(), id)
	if err != nil || p.State != state || !strings.Contains(p.Message, text) {
		r.T.Fatalf("pipeline %d: expected %s, %q; got %+v, %v\n%s", id, state, text, p, err, r.Dump())
	}
	return p
}
