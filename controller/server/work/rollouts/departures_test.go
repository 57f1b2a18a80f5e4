package rollouts_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline/promgate"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// scalingGroup is the inventory of a rig, and notes the hosts that its gates judge.
type scalingGroup struct {
	removed []string // from the inventory, sorted
	down    []string // sorted
	broken  bool     // the listing fails
	judged  []string
}

func newScalingGroup(r *worktest.Rig) *scalingGroup {
	g := &scalingGroup{}
	r.Rollouts.Inventory = func(ctx context.Context, probe *model.Request) ([]string, bool, error) {
		if _, _, err := r.Requests.Admit(ctx, probe); err != nil && ctx.Err() == nil {
			r.T.Errorf("expected the listing to be admitted, got %v", err)
		}
		if g.broken {
			return nil, false, errors.New("the cloud does not answer")
		}
		return model.Without(strings.Fields("db1 web1 web2 web3 web4 web5 web6 web7"), g.removed), true, nil
	}
	r.Rollouts.Reachable = func(_ context.Context, q *model.Request) ([]string, error) {
		return model.Without(model.Without(q.Options.Hosts, g.removed), g.down), nil
	}
	r.Rollouts.Evaluate = func(_ context.Context, _ promgate.Config, _ string, gate model.Gate, hosts []string, _, _ time.Time) model.GateResult {
		g.judged = append(g.judged, strings.Join(hosts, " "))
		return model.GateResult{Gate: gate, Verdict: r.Verdict}
	}
	return g
}

func (g *scalingGroup) expectJudged(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(g.judged, want) {
		t.Errorf("expected gates on %q, got them on %q", want, g.judged)
	}
}

func TestDepartedCanaryIsReplaced(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		for _, keys := range []string{"converge: true", "forks: 5"} {
			r, _, id := worktest.RollingOut(t, keys+", rollout: {waves: [1, 100%], "+worktest.Gated+"}")
			g := newScalingGroup(r)
			r.Plan(nil)
			r.Wave("web1")
			g.removed = []string{"web1"}
			r.Wait(10 * time.Minute)
			for _, hosts := range []string{"web2", "web3 web4"} {
				r.Wave(hosts)
				r.Wait(10 * time.Minute)
			}
			r.Is(id, model.PipelineSucceeded, "These hosts have left: web1.")
			g.expectJudged(t, "web2", "web3 web4")
			r.ExpectRelease(keys, id)
		}
	})
}

func TestLostHostThatTurnsOutToHaveDepartedFailsNothingOnResume(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [2, 100%], "+worktest.Gated+"}")
		g, carla := newScalingGroup(r), worktest.As(t, "carla")
		r.EndOldest("web1 web2")
		g.removed, g.broken = []string{"web1"}, true
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineHalted, "Lost during the bake time: web1.")

		g.broken = false
		must(t, r.Rollouts.Act(carla, id, model.PipelineResume, ""))
		r.EndOldest("web3:lost web4")
		r.Is(id, model.PipelineHalted, "failed on web3.")
		r.ExpectHeld(t, "after the gate has passed")

		g.removed = []string{"web1", "web3"}
		must(t, r.Rollouts.Act(carla, id, model.PipelineResume, ""))
		r.Settle()
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineSucceeded, "have left: web1, web3.")
		r.ExpectRelease("after the rollout", id)
	})
}

func TestDynamicInventoryMayLagBehindALostHost(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [100%], "+worktest.Gated+"}")
		g := newScalingGroup(r)
		list := r.Rollouts.Inventory
		r.Rollouts.Inventory = func(ctx context.Context, q *model.Request) ([]string, bool, error) {
			hosts, _, err := list(ctx, q)
			g.removed = g.down
			return hosts, false, err
		}
		g.down = []string{"web1"}
		r.EndOldest("web1:lost web2 web3 web4")
		g.down = []string{"web1", "web2"}
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineSucceeded, "have left: web1, web2.")
	})
}

func TestDynamicInventoryMayLagBehindAHostThatThePlanHasLost(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, "rollout: {waves: [100%]}")
		g := newScalingGroup(r)
		list := r.Rollouts.Inventory
		r.Rollouts.Inventory = func(ctx context.Context, q *model.Request) ([]string, bool, error) {
			hosts, _, err := list(ctx, q)
			g.removed = []string{"web1"}
			return hosts, false, err
		}

		p := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}}
		p.Report.Hosts = []string{"web1", "web2"}
		p.Report.Entries = []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: []string{"web2"}}}
		p.Report.Failures = []plan.Failure{{Task: plan.Task{Name: "Write"}, Hosts: []string{"web1"}, Unreachable: true}}
		r.EndOldest("web1:lost web2", &record.Plan{Data: p.Encode()})
		r.Wave("web2")
		r.Is(id, model.PipelineSucceeded, "")
	})
}

func TestManyDeparturesHaltWithoutRejecting(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "converge: true, rollout: {waves: [1, 3, 100%], on_failure: undo, "+worktest.Gated+"}")
		g := newScalingGroup(r)
		r.Plan(nil)
		r.Wave("web1")
		r.Wait(10 * time.Minute)
		r.Wave("web2 web3")
		g.removed = []string{"web2", "web3"}
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineHalted, "2 of the 3 hosts that got the revision have left: web2, web3.")
		r.ExpectHeld(t, "after the departures")
		r.ExpectRevisions("after the departures", "candidate [web1 web2 web3]")

		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.Wave("web4")
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineSucceeded, "")
		g.expectJudged(t, "web1", "web1", "web4")
	})
}

func TestAnnouncedDeparturesAndRebuiltMachinesAreNotJudged(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, "rollout: {waves: [100%], "+worktest.Gated+"}")
		g := newScalingGroup(r)
		r.Plan(nil)
		started := r.Running().Started
		r.Wave("web1 web2 web3 web4")
		rebuilt := "UPDATE host_jobs SET rebuilt = %d WHERE host = (SELECT id FROM hosts WHERE name = '%s')"
		storetest.Exec(t, r.DB, fmt.Sprintf(rebuilt, r.Clock.UnixMilli(), "web1"))
		storetest.Exec(t, r.DB, fmt.Sprintf(rebuilt, started.UnixMilli(), "web2")) // the wave has changed the new machine
		left := max(r.Clock.UnixMilli(), time.Now().UnixMilli())
		storetest.Exec(t, r.DB, fmt.Sprintf("INSERT INTO left_hosts (agent, name, at, revocable) VALUES ('key', 'web3', %d, FALSE)", left))
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineSucceeded, "have left: web1, web3.")
		g.expectJudged(t, "web2 web4")
	})
}

// undoOn expects the undo of a run on some hosts, and ends it. The hosts of offline do not answer.
func undoOn(r *worktest.Rig, run, hosts string, offline ...string) {
	r.T.Helper()
	q := r.Running()
	if q.Options.Undo == nil || q.Options.Undo.Run != run {
		r.T.Fatalf("expected an undo of %s, got %+v", run, q.Options)
	}
	got, err := r.Requests.HostsOfUndo(r.T.Context(), q.Options)
	if err != nil || strings.Join(got, " ") != hosts {
		r.T.Fatalf("expected an undo on %s, got one on %q: %v", hosts, got, err)
	}
	var lines []record.Line
	for _, host := range got {
		line := &record.Undone{Run: run, Host: host, State: record.HostUndone}
		if slices.Contains(offline, host) {
			line.State, line.Offline = record.HostUndoFailed, true
		}
		lines = append(lines, line)
	}
	r.Record(q, got, nil, lines...)
}

func TestDepartedAndOfflineHostsDoNotStopAnUndo(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 2, 100%], on_failure: undo, "+worktest.Gated+"}")
		g := newScalingGroup(r)
		r.Plan(nil)
		first := r.Wave("web1")
		r.Wait(10 * time.Minute)
		r.Wave("web2")
		r.Wait(10 * time.Minute)
		third := r.Wave("web3 web4")
		g.removed, r.Verdict = []string{"web2", "web3"}, model.GateFailed
		r.Wait(10 * time.Minute)
		undoOn(r, third, "web4", "web4")
		undoOn(r, first, "web1")
		r.Is(id, model.PipelinePartlyUndone, "These hosts were offline: web4.")

		must(t, r.Rollouts.Act(ana, id, model.PipelineUndo, ""))
		undoOn(r, third, "web4")
		r.Is(id, model.PipelineUndone, "These hosts have left: web3.")
		r.ExpectHeld(t, "after the undo", "web1", "web4")
	})
}
