package dispatch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/wire"
)

func TestCanaryWithLeftoversIsPendingUntilAUserAcknowledgesThem(t *testing.T) {
	t.Parallel()
	testLeftovers(t, false)
}

func TestReleaseOfTheRejectedRevisionEndsItsLeftovers(t *testing.T) {
	t.Parallel()
	testLeftovers(t, true)
}

// testLeftovers rolls a canary back, and then releases the same revision or another one.
func testLeftovers(t *testing.T, sameRevision bool) {
	storetest.Simulate(t, func(t *testing.T) {
		s := newSecondRelease(t, rollsBack, rollsBack, nil)
		expect := func(host string, status model.HostStatus) {
			t.Helper()
			_, err := s.Reconciler.Pass(t.Context())
			must(t, err)
			s.Work.Wait()
			page, err := s.History.Host(s.ana, host)
			must(t, err)
			if page.State != status {
				t.Errorf("expected %s to be %s, got %s", host, status, page.State)
			}
		}

		s.wave("web1") // its record lists no changes, so any may stay
		s.verdict = model.GateFailed
		s.wait(10 * time.Minute)
		s.rollback("web1")
		s.is(s.second, model.PipelineRolledBack, "May stay in place")
		expect("web1", model.HostPending)

		s.verdict = model.GatePassed
		if !sameRevision {
			s.push(rollsBack + ", description: corrected")
		}
		third := ask(s.ana, t, s.Services, model.Options{}).ID
		s.plan(nil)
		for _, hosts := range []string{"web1", "web2 web3 web4"} {
			s.wave(hosts)
			s.wait(10 * time.Minute)
		}
		s.is(third, model.PipelineSucceeded, "")
		if sameRevision {
			expect("web1", model.HostInSync)
			return
		}
		expect("web1", model.HostPending)
		expect("web2", model.HostInSync)

		s.acknowledgeCause("web1")
		expect("web1", model.HostInSync)
		*s.now = s.now.AddDate(0, 4, 0) // the acknowledgment expires
		expect("web1", model.HostInSync)
	})
}

func TestRequestedRollbackNamesTheLeftoversOfEachHost(t *testing.T) {
	t.Parallel()
	hosts := strings.Fields("web1 web2 web3 web4")
	writes := func(host, name, before string) record.Line {
		return &record.Changes{Task: 1, Host: host, Changes: []wire.Change{{Kind: wire.ChangeFile, Name: name, Before: before, After: "new"}}}
	}
	managed := []record.Line{writes("web1", "/managed", "old"), writes("web2", "/managed", "old")}

	for name, keys := range map[string]string{"run": "", "rollout": "rollout: {waves: [100%]}"} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := newReleases(t)
				reconcile := func() {
					_, err := r.Reconciler.Pass(t.Context())
					must(t, err)
					r.Work.Wait()
				}
				good := r.release("1")
				r.push("", "play.yml", "- hosts: all # 2")
				ask(r.ana, t, r.Services, model.Options{})
				r.record(r.running(), hosts, nil, append(managed, writes("web1", "/extra", ""))...)
				r.push(keys, "README", "changed")
				r.rollBack(good)
				if keys != "" {
					r.plan(nil)
				}
				r.record(r.running(), hosts, nil, managed...)

				for range 2 {
					r.expectHostStatus("web1", model.HostPending)
					r.expectHostStatus("web2", model.HostInSync)
					causes, err := r.DB.StatusCauses(r.ana, "web1")
					if cause := causes[store.JobHost{Job: "infra/site", Host: "web1"}]; !strings.Contains(cause, ": file /extra. ") {
						t.Errorf("expected a cause that names only /extra, got %q, %v", cause, err)
					}
					reconcile()
				}

				r.release("3")
				reconcile()
				r.expectHostStatus("web1", model.HostPending)
				r.acknowledgeCause("web1")
				reconcile()
				r.expectHostStatus("web1", model.HostInSync)
			})
		})
	}
}

func TestFileThatTheReleaseWouldWriteTooIsNoLeftover(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		input := "write/rotated"
		finish := func(outcome byte, inputs map[string]string, lines ...record.Line) {
			q := r.running()
			*r.now = r.now.Add(time.Second)
			id, err := sample.Write(string(r.History.Records()), sample.Run{
				Begun: *r.now, Job: q.FullName(), Request: q.ID, Hosts: strings.Fields("web1 web2 web3 web4"),
				Files: map[string]string{"play.yml": "1"}, Inputs: inputs, Lines: lines,
				Tasks: []sample.Task{{Name: "Write", Action: "template", On: func(string) sample.Outcome {
					return sample.Outcome{Is: outcome, Input: input}
				}}},
			})
			must(t, err, r.History.Add(t.Context(), id))
			r.settle()
		}
		rewrites := func(host string) record.Line {
			return &record.Changes{Task: 1, Host: host, Changes: []wire.Change{{Kind: wire.ChangeFile, Name: "/conf", Before: "old", After: "new"}}}
		}

		good := r.release("1")
		r.push("", "play.yml", "- hosts: all # 2")
		ask(r.ana, t, r.Services, model.Options{})
		finish(record.Changed, nil, rewrites("web1"), rewrites("web2"))
		r.rollBack(good)
		finish(record.OK, map[string]string{"write": "0-3", "rotated": "0", "another path": "1-3"})

		r.expectHostStatus("web1", model.HostInSync)
		r.expectHostStatus("web2", model.HostPending)

		releaseWith := func(digest string) {
			input = "write/" + digest
			r.push("", "play.yml", "- hosts: all # "+digest)
			ask(r.ana, t, r.Services, model.Options{})
			finish(record.Changed, nil, rewrites("web2"))
			_, err := r.Reconciler.Pass(t.Context())
			must(t, err)
			r.Work.Wait()
		}
		releaseWith("edit")
		r.expectHostStatus("web2", model.HostPending)
		releaseWith("target:whole")
		r.expectHostStatus("web2", model.HostInSync)
	})
}

func TestPlanOfARollbackListsNoFileThatTheReleaseManages(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		good := r.release("1")
		r.push("", "play.yml", "- hosts: all # 2")
		ask(r.ana, t, r.Services, model.Options{})

		*r.now = r.now.Add(time.Second)
		run := sample.Run{Begun: *r.now, Job: "infra/site", Request: r.running().ID, Hosts: []string{"web1", "web2"}}
		for i, name := range []string{"managed", "partly", "extra"} {
			run.Tasks = append(run.Tasks, sample.Task{Name: name, Action: "template", On: func(string) sample.Outcome {
				return sample.Outcome{Is: record.Changed, Input: "write/" + name}
			}})
			for _, host := range run.Hosts {
				run.Lines = append(run.Lines, &record.Changes{Task: uint64(i + 1), Host: host, Changes: []wire.Change{{Kind: wire.ChangeFile, Name: name, After: "new"}}})
			}
		}
		id, err := sample.Write(string(r.History.Records()), run)
		must(t, err, r.History.Add(t.Context(), id))
		r.settle()

		r.push("rollout: {waves: [100%]}", "README", "changed")
		q := r.rollBack(good)
		r.plan(nil, &record.Files{Inputs: map[string]string{"managed": "1-2", "partly": "1"}})
		got := r.Requests.Rollbacks().Leftovers(r.ana, r.stateOf(t, q.ID))
		if want := []model.Leftover{{Kind: "file", Name: "partly"}, {Kind: "file", Name: "extra"}}; !slices.Equal(got, want) {
			t.Errorf("expected the leftovers %v, got %v", want, got)
		}
	})
}

func TestRejectedPlanLeavesAHostPendingOnlyForWhatItHadBefore(t *testing.T) {
	t.Parallel()
	for earlierChecks, want := range []model.HostStatus{model.HostInSync, model.HostPending} {
		storetest.Simulate(t, func(t *testing.T) {
			e, ana, now, push := inGit(t, "tags: old")
			e.runs(t, model.Options{}, "cc")
			leftovers := []store.Leftovers{{Request: 1, Host: "web1", Names: "file /extra", At: *now}}
			must(t, e.DB.Update(ana, func(tx *store.Tx) error { return runindex.SaveLeftovers(ana, tx, "infra", "site", leftovers, *now) }))
			push("tags: new")
			for range earlierChecks + 1 {
				e.runs(t, checkOnly, "P.")
			}
			result := func() store.HostResult {
				job, jobErr := e.DB.JobID(ana, "infra/site")
				results, err := e.DB.HostResults(ana, job)
				must(t, jobErr, err)
				return results["web1"]
			}

			plan := result()
			if plan.Found() != model.HostPending {
				t.Fatalf("expected the plan to find pending changes, got %+v", plan)
			}
			must(t, e.DB.Update(ana, func(tx *store.Tx) error { return runindex.RevertPlan(ana, tx, plan.Run, []string{"web1"}, *now) }))
			if r := result(); r.Found() != want || r.Status != model.HostPending || !strings.Contains(r.Cause, "/extra") {
				t.Errorf("after %d earlier checks: expected %s apart from the leftovers, got %+v", earlierChecks, want, r)
			}
		})
	}
}
