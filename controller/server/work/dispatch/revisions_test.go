package dispatch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func (r *rig) expectRevisions(when, want string) {
	r.t.Helper()
	history, err := r.History.Revisions(r.t.Context(), "infra", "site")
	must(r.t, err)
	var got []string
	for _, v := range history.Revisions {
		got = append(got, fmt.Sprint(v.Status, " ", v.Hosts))
	}
	if text := strings.Join(got, ", "); text != want {
		r.t.Errorf("%s: expected the revisions %q, got %q", when, want, text)
	}
	r.expectSameRevisionsByHost(when, history)
}

// expectSameRevisionsByHost compares the revisions of all hosts with those that are derived for one
// host, and for none.
func (r *rig) expectSameRevisionsByHost(when string, all revision.History) {
	r.t.Helper()
	verdicts, err := r.History.RevisionVerdicts(r.t.Context(), "infra", "site")
	must(r.t, err)
	if got, want := verdictsOf(verdicts), verdictsOf(all); got != want || len(verdicts.Hosts) > 0 {
		r.t.Errorf("%s: expected the verdicts %q on no host, got %q on %v", when, want, got, verdicts.Hosts)
	}

	for _, host := range []string{"web1", "web2", "web3", "web4", "departed"} {
		describe := func(h revision.History) string {
			return fmt.Sprint(verdictsOf(h), h.Hosts[host], h.Earlier[host], h.Former[host], h.MissedRelease(host))
		}
		one, err := r.History.RevisionsOn(r.t.Context(), "infra", "site", host)
		must(r.t, err)
		if got, want := describe(one), describe(all); got != want || len(one.Hosts) > 1 {
			r.t.Errorf("%s: expected %q for only %s, got %q for %d hosts", when, want, host, got, len(one.Hosts))
		}
	}
}

func verdictsOf(h revision.History) (text string) {
	for _, v := range h.Revisions {
		if v.Status == revision.Released || v.Status == revision.Rejected {
			text += fmt.Sprintln(v.ID, v.Status, v.Request, v.Gate, v.RolledBack, v == h.Released)
		}
	}
	return text
}

// failedGate returns a rollout whose gate has failed after its second wave.
func failedGate(t *testing.T) (*rig, int64) {
	t.Helper()
	r, _, id := rollingOut(t, "rollout: {waves: [1, 2, 100%], "+gated+"}")
	r.plan(nil)
	r.wave("web1")
	r.expectRevisions("during the first wave", "candidate [web1]")
	r.wait(10 * time.Minute)
	r.wave("web2")
	r.verdict = model.GateFailed
	r.wait(10 * time.Minute)
	r.is(id, model.PipelineHalted, "failed")
	r.expectRevisions("after the gate", "rejected [web1 web2]")
	r.expectHeld(t, "after the gate", "web1", "web2")
	r.expectStatus(t, model.HostFailed)
	return r, id
}

func TestFailedGateHoldsItsHostsUntilItPassesOrIsSkipped(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for _, action := range []model.PipelineAction{model.PipelineResume, model.PipelineSkip} {
			r, id := failedGate(t)
			r.verdict = model.GatePassed
			must(t, r.Rollouts.Act(as(t, "carla"), id, action, "The probe was wrong."))
			r.settle()
			r.expectHeld(t, "after "+string(action))
			r.expectStatus(t, model.HostInSync)
			r.wave("web3 web4")
			r.wait(10 * time.Minute)
			r.is(id, model.PipelineSucceeded, "")
			r.expectRevisions("after the rollout", "released [web1 web2 web3 web4]")
		}
	})
}

func TestInconclusiveGateDoesNotEndARejection(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := failedGate(t)
		r.verdict = model.GateInconclusive
		must(t, r.Rollouts.Act(as(t, "carla"), id, model.PipelineResume, ""))
		r.settle()
		r.is(id, model.PipelinePaused, "inconclusive")
		must(t, r.Rollouts.Act(as(t, "carla"), id, model.PipelineCancel, ""))
		r.expectRevisions("after the rollout", "rejected [web1 web2]")
	})
}

func TestUndoTakesTheRevisionThatALaterPlanHasFound(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "rollout: {waves: [1, 100%], "+gated+"}")
		r.plan(nil)
		undone := r.wave("web1")
		must(t, r.Rollouts.Act(ana, id, model.PipelineCancel, ""))
		r.wait(time.Minute)
		id = ask(ana, t, r.Services, model.Options{}).ID
		rest := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{
			Hosts: []string{"web1", "web2"}, Entries: []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: []string{"web2"}}},
		}}
		run, err := sample.Write(string(r.History.Records()), sample.Run{
			Begun: *r.now, Job: "infra/site", Request: r.running().ID, Check: true, Hosts: rest.Report.Hosts,
			Tasks: []sample.Task{{Name: "Write"}}, Lines: []record.Line{&record.Plan{Data: rest.Encode()}},
		})
		must(t, err, r.History.Add(t.Context(), run))
		r.settle()
		r.wave("web2")
		r.wait(10 * time.Minute)
		r.is(id, model.PipelineSucceeded, "")
		r.expectRevisions("after the second rollout", "released [web1 web2]")
		_, err = r.Requests.Undo(ana, model.Options{Undo: &model.Undo{Run: undone}, Hosts: []string{"web1"}}, "")
		must(t, err)
		r.undo(undone, record.HostUndone)
		r.expectRevisions("after the undo", "released [web2]")
	})
}

func TestRejectedRevisionStaysFailedAndIsNotCaughtUp(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := failedGate(t)
		must(t, r.Rollouts.Act(as(t, "carla"), id, model.PipelineCancel, ""))
		_, err := r.Requests.Submit(as(t, "carla"), "infra", "site", checkOnly, "")
		must(t, err)
		r.record(r.running(), []string{"web1", "web2"}, nil)
		r.expectStatus(t, model.HostFailed)
		r.expectRevisions("after a check", "rejected [web1 web2]")

		run := model.ScheduledRun{Project: "infra", Job: "site", Hosts: []string{"web4"}}
		if _, err := r.Reconciler.RequestCatchUp(t.Context(), run); !strings.Contains(model.Refusal(err), "revision was rejected") {
			t.Errorf("expected catching up to be refused, got %v", err)
		}
	})
}

func TestUnrelatedChangeDoesNotSpreadARejectedRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := failedGate(t)
		must(t, r.Rollouts.Act(as(t, "carla"), id, model.PipelineCancel, ""))
		for _, c := range []struct {
			file  string
			state model.RequestState
			text  string
		}{{"README", model.RequestCanceled, "no commit has corrected it"}, {"site.yml", model.RequestQueued, ""}} {
			r.edit(t, c.file, "- hosts: web\n")
			var request int64
			rejected, err := r.Queue.SubmitScheduled(t.Context(), model.ScheduledRun{Project: "infra", Job: "site"}, func(_ *store.Tx, id int64) error {
				request = id
				return nil
			})
			if rejected != "" || err != nil {
				t.Fatalf("after a change of %s: expected a request, got %q, %v", c.file, rejected, err)
			}
			r.settle()
			r.expect(t, request, c.state, c.text)
		}
	})
}

func TestPlanWithoutChangesDoesNotReleaseARejectedRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := failedGate(t)
		carla := as(t, "carla")
		must(t, r.Rollouts.Act(carla, id, model.PipelineCancel, ""), r.Holds.Release(carla, 1, nil))
		q := ask(carla, t, r.Services, model.Options{})
		empty := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: []string{"web1", "web2"}}}
		r.record(r.running(), empty.Report.Hosts, nil, &record.Plan{Data: empty.Encode()})
		r.expect(t, q.ID, model.RequestFinished, "")
		r.expectRevisions("after the plan", "rejected [web1 web2]")
	})
}

func TestCanceledRolloutIsNotRepeatedWithoutItsGates(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "rollout: {waves: [1, 100%], "+gated+"}")
		r.plan(nil)
		r.wave("web1")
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
		e, ana, now, push := inGit(t, keys)
		r := newRig(t, e, now)
		run := func(o model.Options, hosts []string, failed ...string) string {
			t.Helper()
			ask(ana, t, e, o)
			return r.record(r.running(), hosts, failed)
		}
		both := []string{"web1", "web2"}
		run(model.Options{}, both)
		r.expectRevisions("after a run", "released [web1 web2]")
		run(model.Options{Hosts: both[:1], Answers: map[string]string{"version": "2"}}, both[:1])
		r.expectRevisions("after a limited run", "candidate [web1], released [web2]")
		push(keys + "tags: new")
		run(model.Options{}, both, "web2")
		r.expectRevisions("after a failed run", "candidate [web1 web2], released []")
		push(keys + "tags: newer")
		last := run(model.Options{}, both)
		r.expectRevisions("after the next run", "released [web1 web2]")
		_, err := e.Requests.Undo(ana, model.Options{Undo: &model.Undo{Run: last}}, "")
		must(t, err)
		r.undo(last, "undone")
		r.expectRevisions("after its undo", "rejected [], candidate [web1 web2], released []")
	})
}

func TestHostsOfARejectedRevisionStayFailedAfterTheirHold(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := failedGate(t)
		carla := as(t, "carla")
		must(t, r.Rollouts.Act(carla, id, model.PipelineCancel, ""), r.Holds.Release(carla, 1, nil))
		ask(carla, t, r.Services, checkOnly)
		r.record(r.running(), []string{"web1", "web2"}, nil)
		r.expectStatus(t, model.HostFailed)
		rejected, err := r.Queue.SubmitScheduled(t.Context(), model.ScheduledRun{Project: "infra", Job: "site"}, func(*store.Tx, int64) error { return nil })
		if err != nil || !strings.Contains(rejected, "Only a user can request it again") {
			t.Errorf("expected the schedule to be refused, got %q, %v", rejected, err)
		}
	})
}

func TestCatchUpIsRefusedIfItsRevisionIsRejectedWhileItWaits(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := failedGate(t)
		q, err := r.Requests.NewRequest(model.RunSpec{Project: "infra", Job: "site", Requester: model.Trigger(model.BySchedule), Options: model.Options{Hosts: []string{"web4"}}}, nil)
		must(t, err, r.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.AddRequest(t.Context(), q) }))
		must(t, r.Rollouts.Act(as(t, "carla"), id, model.PipelineCancel, ""))
		r.settle()
		r.expect(t, q.ID, model.RequestCanceled, "revision was rejected")
	})
}

func TestRevisionsOutlastTheirRequestsAndRuns(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := failedGate(t)
		must(t, r.Rollouts.Act(as(t, "carla"), id, model.PipelineCancel, ""), r.History.StoreRevisions(t.Context(), *r.now))
		storetest.Exec(t, r.DB, "DELETE FROM runs")
		r.expectRevisions("without the runs", "rejected [web1 web2]")
		must(t, r.Requests.Forget(t.Context(), r.now.AddDate(2, 0, 0)))
		r.expectRevisions("without the requests", "rejected [web1 web2]")
	})
}

func TestOldRevisionIsKeptBehindManyRequests(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, now, push := inGit(t, "")
		r := newRig(t, e, now)
		e.runs(t, model.Options{}, "cc")
		push("tags: new")
		for i := range 60 {
			e.runs(t, model.Options{Hosts: []string{"web1"}}, "..")
			if i%20 == 15 {
				must(t, e.History.StoreRevisions(t.Context(), *now))
			}
		}
		if j, err := e.DB.RevisionJournal(t.Context(), "infra", "site"); j.Final < 2 || len(j.Events) > 3 {
			t.Errorf("expected the first request to be final, and few events; got %+v, %v", j, err)
		}
		r.expectRevisions("after 60 limited runs", "candidate [web1], released [web2]")
	})
}

func TestComparisonRevealsDriftBehindAPendingChange(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		// P is the same commit with other input, as from a dynamic inventory.
		for found, want := range map[string]model.HostStatus{"c.": model.HostDrifted, "..": model.HostPending, "P.": model.HostPending} {
			const keys = "remediate: {grace: 1m, skip_tags: [migrate]}, "
			e, _, now, push := inGit(t, keys)
			applied := e.Projects.Commit("infra")
			e.runs(t, model.Options{}, "cc")
			push(keys + "tags: new")
			e.runs(t, checkOnly, "P.")
			e.expectStatus(t, model.HostPending)
			for _, restarted := range []*reconcile.Service{e.Reconciler, reconcile.New(e.Requests)} {
				_, err := restarted.Pass(t.Context())
				must(t, err)
			}
			open, err := e.DB.OpenRequests(t.Context())
			if len(open) != 1 || !open[0].Options.IsComparison() {
				t.Fatalf("expected one comparison, got %+v, %v", open, err)
			}
			if dir, args := commandOf(t, e, open[0].ID); !strings.HasSuffix(dir, applied) || !strings.Contains(args, "--limit web1 --check") {
				t.Errorf("expected a check of the applied commit on web1, got %q in %s", args, dir)
			}
			e.ends(t, open[0], found, map[bool]string{true: "2", false: "1"}[found == "P."])
			e.expectStatus(t, want)
			if want != model.HostDrifted {
				continue
			}
			e.runs(t, checkOnly, "P.")
			e.expectStatus(t, model.HostDrifted)
			q, _ := e.remediates(t, now)
			if dir, args := commandOf(t, e, q.ID); !strings.HasSuffix(dir, applied) || !strings.Contains(args, "--skip-tags migrate") {
				t.Errorf("expected a repair with the applied commit and without migrations, got %q in %s", args, dir)
			}
			e.ends(t, q, "c.", "1")
			e.expectStatus(t, model.HostPending)
		}
	})
}

func TestUndoRejectsARevisionThatALaterRunHasRepeated(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, push := inGit(t, "")
		r := newRig(t, e, now)
		run := func() string {
			ask(ana, t, e, model.Options{})
			return r.record(r.running(), []string{"web1", "web2"}, nil)
		}
		run()
		push("tags: new")
		undone := run()
		run()
		_, err := e.Requests.Undo(ana, model.Options{Undo: &model.Undo{Run: undone}}, "")
		must(t, err)
		r.undo(undone, record.HostUndone)
		r.expectRevisions("after the undo", "rejected [], released [web1 web2]")
	})
}

func TestRepeatedUndoDoesNotTakeBackALaterRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		undone := r.run()
		undo := func() {
			_, err := r.Requests.Undo(r.ana, undoOf(undone), "")
			must(t, err)
			r.undo(undone, record.HostUndone)
		}

		undo()
		must(t, r.Holds.Release(r.ana, 1, nil))
		r.wait(time.Minute)
		later := r.run()
		undo()
		if got := r.history().Hosts["web1"].Run; got != later {
			t.Errorf("expected web1 to keep the run %s, got %q", later, got)
		}
	})
}

func TestUndoOfAStoredReleaseMakesTheOneBeforeItReleased(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, push := inGit(t, "")
		r := newRig(t, e, now)
		run := func(o model.Options, hosts ...string) string {
			ask(ana, t, e, o)
			return r.record(r.running(), hosts, nil)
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
		undo := r.running()
		undo.Options.Hosts = []string{"web3"}
		r.record(undo, undo.Options.Hosts, nil, &record.Undone{Run: undone, Host: "web3", State: record.HostUndone})
		r.expectRevisions("after the undo", "rejected [departed web1 web2], released []")

		e.runs(t, checkOnly, "..")
		e.expectStatus(t, model.HostPending)
	})
}

func TestReleaseEndsTheStatusOfARejectedRevision(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		failed, halted := failedGate(t)
		must(t, failed.Rollouts.Act(as(t, "carla"), halted, model.PipelineCancel, ""))
		failed.verdict = model.GatePassed
		failed.releaseAgain(model.HostFailed)

		r, ana, id := rollingOut(t, "rollout: {waves: [1, 100%], "+gated+"}")
		r.plan(nil)
		wave := r.wave("web1")
		must(t, r.Rollouts.Act(ana, id, model.PipelineUndo, ""))
		r.undo(wave, record.HostConflict)
		r.expectRevisions("after the undo", "rejected [web1]")
		r.releaseAgain(model.HostPending)
	})
}

// releaseAgain releases the rejected revision of web1 with a rollout that has no change there. web1
// has the status before until then, and is in sync afterward.
func (r *rig) releaseAgain(before model.HostStatus) {
	t := r.t
	t.Helper()
	storetest.Exec(t, r.DB, "DELETE FROM holds")

	r.wait(time.Minute)
	id := ask(as(t, "carla"), t, r.Services, model.Options{}).ID
	rest := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{
		Hosts: []string{"web1", "web2"}, Entries: []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: []string{"web2"}}},
	}}
	run, err := sample.Write(string(r.History.Records()), sample.Run{
		Begun: *r.now, Job: "infra/site", Request: r.running().ID, Check: true, Hosts: rest.Report.Hosts,
		Tasks: []sample.Task{{Name: "Write"}}, Lines: []record.Line{&record.Plan{Data: rest.Encode()}},
	})
	must(t, err, r.History.Add(t.Context(), run))
	_, err = r.Reconciler.Pass(t.Context())
	must(t, err)
	r.expectStatus(t, before)

	r.wave("web2")
	r.wait(10 * time.Minute)
	r.is(id, model.PipelineSucceeded, "")
	_, err = r.Reconciler.Pass(t.Context())
	must(t, err)
	r.expectStatus(t, model.HostInSync)
}
