package runindex_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestInconclusiveGateDoesNotEndARejection(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := worktest.FailedGate(t)
		r.Verdict = model.GateInconclusive
		must(t, r.Rollouts.Act(worktest.As(t, "carla"), id, model.PipelineResume, ""))
		r.Settle()
		r.Is(id, model.PipelinePaused, "inconclusive")
		must(t, r.Rollouts.Act(worktest.As(t, "carla"), id, model.PipelineCancel, ""))
		r.ExpectRevisions("after the rollout", "rejected [web1 web2]")
	})
}

func TestUndoTakesTheRevisionThatALaterPlanHasFound(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], "+worktest.Gated+"}")
		r.Plan(nil)
		undone := r.Wave("web1")
		must(t, r.Rollouts.Act(ana, id, model.PipelineCancel, ""))
		r.Wait(time.Minute)
		id = worktest.Ask(ana, t, r.Server, model.Options{}).ID
		rest := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{
			Hosts: []string{"web1", "web2"}, Entries: []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: []string{"web2"}}},
		}}
		run, err := sample.Write(string(r.History.Records()), sample.Run{
			Begun: *r.Clock, Job: "infra/site", Request: r.Running().ID, Check: true, Hosts: rest.Report.Hosts,
			Tasks: []sample.Task{{Name: "Write"}}, Lines: []record.Line{&record.Plan{Data: rest.Encode()}},
		})
		must(t, err, r.History.Add(t.Context(), run))
		r.Settle()
		r.Wave("web2")
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineSucceeded, "")
		r.ExpectRevisions("after the second rollout", "released [web1 web2]")
		_, err = r.Requests.Undo(ana, model.Options{Undo: &model.Undo{Run: undone}, Hosts: []string{"web1"}}, "")
		must(t, err)
		r.Undo(undone, record.HostUndone)
		r.ExpectRevisions("after the undo", "released [web2]")
	})
}

func TestUnrelatedChangeDoesNotSpreadARejectedRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := worktest.FailedGate(t)
		must(t, r.Rollouts.Act(worktest.As(t, "carla"), id, model.PipelineCancel, ""))
		for _, c := range []struct {
			file  string
			state model.RequestState
			text  string
		}{{"README", model.RequestCanceled, "no commit has corrected it"}, {"site.yml", model.RequestQueued, ""}} {
			r.Edit(t, c.file, "- hosts: web\n")
			var request int64
			rejected, err := r.Queue.SubmitScheduled(t.Context(), model.ScheduledRun{Project: "infra", Job: "site"}, func(_ *store.Tx, id int64) error {
				request = id
				return nil
			})
			if rejected != "" || err != nil {
				t.Fatalf("after a change of %s: expected a request, got %q, %v", c.file, rejected, err)
			}
			r.Settle()
			r.Expect(t, request, c.state, c.text)
		}
	})
}

func TestPlanWithoutChangesDoesNotReleaseARejectedRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := worktest.FailedGate(t)
		carla := worktest.As(t, "carla")
		must(t, r.Rollouts.Act(carla, id, model.PipelineCancel, ""), r.Holds.Release(carla, 1, nil))
		q := worktest.Ask(carla, t, r.Server, model.Options{})
		empty := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: []string{"web1", "web2"}}}
		r.Record(r.Running(), empty.Report.Hosts, nil, &record.Plan{Data: empty.Encode()})
		r.Expect(t, q.ID, model.RequestFinished, "")
		r.ExpectRevisions("after the plan", "rejected [web1 web2]")
	})
}

func TestCanceledRolloutIsNotRepeatedWithoutItsGates(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], "+worktest.Gated+"}")
		r.Plan(nil)
		r.Wave("web1")
		must(t, r.Rollouts.Act(ana, id, model.PipelineCancel, ""))
		history, err := r.History.Revisions(t.Context(), "infra", "site")
		must(t, err)
		d := history.Decide(revision.Facts{Host: "web1", Trigger: revision.Drift})
		if d.Action != revision.Wait || !strings.Contains(d.Why, "has not succeeded") {
			t.Errorf("expected a repair to wait, got %+v", d)
		}
	})
}

func TestRevisionsFollowRunsOnAllAndOnSomeHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = "prompts: {version: {default: '1'}}, "
		e, ana, now, push := worktest.InGit(t, keys)
		r := worktest.NewRig(t, e, now)
		run := func(o model.Options, hosts []string, failed ...string) string {
			t.Helper()
			worktest.Ask(ana, t, e, o)
			return r.Record(r.Running(), hosts, failed)
		}
		both := []string{"web1", "web2"}
		run(model.Options{}, both)
		r.ExpectRevisions("after a run", "released [web1 web2]")
		run(model.Options{Hosts: both[:1], Answers: map[string]string{"version": "2"}}, both[:1])
		r.ExpectRevisions("after a limited run", "candidate [web1], released [web2]")
		push(keys + "tags: new")
		run(model.Options{}, both, "web2")
		r.ExpectRevisions("after a failed run", "candidate [web1 web2], released []")
		push(keys + "tags: newer")
		last := run(model.Options{}, both)
		r.ExpectRevisions("after the next run", "released [web1 web2]")
		_, err := e.Requests.Undo(ana, model.Options{Undo: &model.Undo{Run: last}}, "")
		must(t, err)
		r.Undo(last, "undone")
		r.ExpectRevisions("after its undo", "rejected [], candidate [web1 web2], released []")
	})
}

func TestHostsOfARejectedRevisionStayFailedAfterTheirHold(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := worktest.FailedGate(t)
		carla := worktest.As(t, "carla")
		must(t, r.Rollouts.Act(carla, id, model.PipelineCancel, ""), r.Holds.Release(carla, 1, nil))
		worktest.Ask(carla, t, r.Server, worktest.CheckOnly)
		r.Record(r.Running(), []string{"web1", "web2"}, nil)
		r.ExpectStatus(t, model.HostFailed)
		rejected, err := r.Queue.SubmitScheduled(t.Context(), model.ScheduledRun{Project: "infra", Job: "site"}, func(*store.Tx, int64) error { return nil })
		if err != nil || !strings.Contains(rejected, "Only a user can request it again") {
			t.Errorf("expected the schedule to be refused, got %q, %v", rejected, err)
		}
	})
}

func TestRevisionsOutlastTheirRequestsAndRuns(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := worktest.FailedGate(t)
		must(t, r.Rollouts.Act(worktest.As(t, "carla"), id, model.PipelineCancel, ""), r.History.StoreRevisions(t.Context(), *r.Clock))
		storetest.Exec(t, r.DB, "DELETE FROM runs")
		r.ExpectRevisions("without the runs", "rejected [web1 web2]")
		must(t, r.Requests.Forget(t.Context(), r.Clock.AddDate(2, 0, 0)))
		r.ExpectRevisions("without the requests", "rejected [web1 web2]")
	})
}

func TestOldRevisionIsKeptBehindManyRequests(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, now, push := worktest.InGit(t, "")
		r := worktest.NewRig(t, e, now)
		e.RunWith(t, model.Options{}, "cc")
		push("tags: new")
		for i := range 60 {
			e.RunWith(t, model.Options{Hosts: []string{"web1"}}, "..")
			if i%20 == 15 {
				must(t, e.History.StoreRevisions(t.Context(), *now))
			}
		}
		if j, err := e.DB.RevisionJournal(t.Context(), "infra", "site", store.StoredJournal{}); j.Final < 2 || len(j.Events) > 3 {
			t.Errorf("expected the first request to be final, and few events; got %+v, %v", j, err)
		}
		r.ExpectRevisions("after 60 limited runs", "candidate [web1], released [web2]")
	})
}

func TestUndoRejectsARevisionThatALaterRunHasRepeated(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, push := worktest.InGit(t, "")
		r := worktest.NewRig(t, e, now)
		run := func() string {
			worktest.Ask(ana, t, e, model.Options{})
			return r.Record(r.Running(), []string{"web1", "web2"}, nil)
		}
		run()
		push("tags: new")
		undone := run()
		run()
		_, err := e.Requests.Undo(ana, model.Options{Undo: &model.Undo{Run: undone}}, "")
		must(t, err)
		r.Undo(undone, record.HostUndone)
		r.ExpectRevisions("after the undo", "rejected [], released [web1 web2]")
	})
}

func TestRepeatedUndoDoesNotTakeBackALaterRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		undone := r.RunJob()
		undo := func() {
			_, err := r.Requests.Undo(r.Ana, worktest.UndoOf(undone), "")
			must(t, err)
			r.Undo(undone, record.HostUndone)
		}

		undo()
		must(t, r.Holds.Release(r.Ana, 1, nil))
		r.Wait(time.Minute)
		later := r.RunJob()
		undo()
		if got := r.Revisions().Hosts["web1"].Run; got != later {
			t.Errorf("expected web1 to keep the run %s, got %q", later, got)
		}
	})
}

func TestUndoOfAStoredReleaseMakesTheOneBeforeItReleased(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, push := worktest.InGit(t, "")
		r := worktest.NewRig(t, e, now)
		run := func(o model.Options, hosts ...string) string {
			worktest.Ask(ana, t, e, o)
			return r.Record(r.Running(), hosts, nil)
		}
		run(model.Options{}, "web3", "departed")
		push("tags: new")
		undone := run(model.Options{}, "web3", "departed")
		run(model.Options{Hosts: []string{"web1", "web2"}}, "web1", "web2")

		history, err := e.History.Revisions(t.Context(), "infra", "site")
		journal := revision.Journal{Final: history.Hosts["web1"].Request + 1, Events: history.Events}
		must(t, err, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.SaveRevisionJournal(t.Context(), "infra", "site", journal) }))

		_, err = e.Requests.Undo(ana, model.Options{Undo: &model.Undo{Run: undone}}, "")
		must(t, err)
		undo := r.Running()
		undo.Options.Hosts = []string{"web3"}
		r.Record(undo, undo.Options.Hosts, nil, &record.Undone{Run: undone, Host: "web3", State: record.HostUndone})
		r.ExpectRevisions("after the undo", "rejected [departed web1 web2], released []")

		e.RunWith(t, worktest.CheckOnly, "..")
		e.ExpectStatus(t, model.HostPending)
	})
}

func TestReleaseEndsTheStatusOfARejectedRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		failed, halted := worktest.FailedGate(t)
		must(t, failed.Rollouts.Act(worktest.As(t, "carla"), halted, model.PipelineCancel, ""))
		failed.Verdict = model.GatePassed
		releaseAgain(failed, model.HostFailed)

		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], "+worktest.Gated+"}")
		r.Plan(nil)
		wave := r.Wave("web1")
		must(t, r.Rollouts.Act(ana, id, model.PipelineUndo, ""))
		r.Undo(wave, record.HostConflict)
		r.ExpectRevisions("after the undo", "rejected [web1]")
		releaseAgain(r, model.HostPending)
	})
}

// releaseAgain releases the rejected revision of web1 with a rollout that has no change there. web1
// has the status before until then, and is in sync afterward.
func releaseAgain(r *worktest.Rig, before model.HostStatus) {
	t := r.T
	t.Helper()
	storetest.Exec(t, r.DB, "DELETE FROM holds")

	r.Wait(time.Minute)
	id := worktest.Ask(worktest.As(t, "carla"), t, r.Server, model.Options{}).ID
	rest := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{
		Hosts: []string{"web1", "web2"}, Entries: []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: []string{"web2"}}},
	}}
	run, err := sample.Write(string(r.History.Records()), sample.Run{
		Begun: *r.Clock, Job: "infra/site", Request: r.Running().ID, Check: true, Hosts: rest.Report.Hosts,
		Tasks: []sample.Task{{Name: "Write"}}, Lines: []record.Line{&record.Plan{Data: rest.Encode()}},
	})
	must(t, err, r.History.Add(t.Context(), run))
	_, err = r.Reconciler.Pass(t.Context())
	must(t, err)
	r.ExpectStatus(t, before)

	r.Wave("web2")
	r.Wait(10 * time.Minute)
	r.Is(id, model.PipelineSucceeded, "")
	_, err = r.Reconciler.Pass(t.Context())
	must(t, err)
	r.ExpectStatus(t, model.HostInSync)
}

func TestPlanOfAJobThatNeverRanLeavesConfiguredHostsInSync(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		other := sample.Run{Begun: time.Now().Add(-time.Hour), Job: "infra/base", Inventory: "other", Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "motd"}}}
		id, err := sample.Write(string(e.History.Records()), other)
		must(t, err, e.History.Add(t.Context(), id))
		expect := func(name string, want model.HostStatus) {
			t.Helper()
			host, err := e.History.Host(t.Context(), name)
			must(t, err)
			if host.State != want {
				t.Errorf("expected %s to be %s, got %s", name, want, host.State)
			}
		}

		plan := worktest.Ask(ana, t, e, worktest.CheckOnly)
		planning := *plan
		planning.Options.PlanFor = 99
		must(t, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.UpdateRequest(t.Context(), plan, &planning) }))
		e.EndWith(t, plan, "C.", "1")
		expect("web1", model.HostInSync)
		expect("web2", model.HostNew)

		e.RunWith(t, worktest.CheckOnly, "C.")
		expect("web1", model.HostPending)
	})
}
