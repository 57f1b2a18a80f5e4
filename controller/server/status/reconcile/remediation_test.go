package reconcile_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRemediationRepeatsTheAppliedCommitUnderCurrentRules(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = worktest.Remediated + "prompts: {version: {default: '1'}}, "
		e, _, now, push := worktest.InGit(t, keys+"tags: old")
		applied := e.Projects.Commit("infra")
		e.RunWith(t, model.Options{Answers: map[string]string{"version": "2"}}, "cc")
		push(keys + "tags: other")
		e.RunWith(t, worktest.CheckOnly, "..") // it does not make that commit the host's
		e.RunWith(t, model.Options{}, "uu")
		newest := push(keys + `tags: new, approve: leads, windows: ["sat 03:00-05:00 UTC"]`)
		e.RunWith(t, worktest.CheckOnly, "cP")

		q, _ := e.Remediate(t, now)
		e.Expect(t, q.ID, model.RequestAwaitingApproval, "")
		must(t, e.Requests.Approve(worktest.As(t, "ben"), q.ID, q.Digest(), nil))
		worktest.Step(t, e)
		e.Expect(t, q.ID, model.RequestQueued, "")
		if dir, args := worktest.CommandOf(t, e, q.ID); !strings.HasSuffix(dir, applied) || !strings.Contains(args, "--limit web1 --tags old") || q.Options.Answers["version"] != "2" {
			t.Errorf("expected the first run again on web1, got %q in %s with %v", args, dir, q.Options.Answers)
		}
		*now = now.Add(time.Hour)
		worktest.Step(t, e)
		e.EndWith(t, e.Expect(t, q.ID, model.RequestRunning, ""), "c.", "1")
		e.ExpectStatus(t, model.HostPending)

		if q, _ = e.Remediate(t, now); q == nil || !q.Options.Check || q.Content.Commit != newest || q.Options.Answers["version"] != "2" {
			t.Fatalf("expected a check of the newest commit with the same answers, got %+v", q)
		}
		e.EndWith(t, q, ".P", "1")
		if q, s := e.Remediate(t, now); q != nil || s.Host != "" {
			t.Errorf("expected nothing more to do, got %+v and %+v", q, s)
		}
		e.ExpectStatus(t, model.HostPending)
	})
}

func TestPlanTokenNeitherCausesNorAltersARemediation(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, now, _ := worktest.InGit(t, worktest.Remediated+"watch: true, prompts: {version: {default: '1'}}, ")
		ci := auth.With(t.Context(), &model.User{Name: "ana", Role: model.Operator, Scope: model.ScopePlan})
		previews := func(outcomes, version string) {
			t.Helper()
			q, err := e.Requests.Submit(ci, "infra", "site", model.Options{Check: true, Answers: map[string]string{"version": version}}, "")
			must(t, err)
			if env, err := e.Executor.WatchEnviron(ci, q.RunSpec); env != nil || err != nil {
				t.Errorf("expected the check to leave watching as it is, got %v, %v", env, err)
			}
			e.EndWith(t, q, outcomes, "1")
		}
		e.RunWith(t, worktest.CheckOnly, "..")
		previews("c.", "1")
		if q, _ := e.Remediate(t, now); q != nil {
			t.Fatalf("expected no repair after the token's check, got %+v", q)
		}

		e.RunWith(t, worktest.CheckOnly, "c.")
		previews("..", "2")
		e.ExpectStatus(t, model.HostDrifted)
		if q, s := e.Remediate(t, now); q == nil || q.Options.Answers["version"] == "2" {
			t.Errorf("expected a repair without the token's answer, got %+v and %+v", q, s)
		}
	})
}

func TestRemediationRefusesWhatItCannotReproduce(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = worktest.Remediated + "launch: [tags], prompts: {word: {type: secret}}, "
		e, ana, now, push := worktest.InGit(t, keys)
		expect := func(reason string) {
			t.Helper()
			q, s := e.Remediate(t, now)
			if !strings.Contains(s.Reason, reason) || (q == nil) == (reason == "") {
				t.Fatalf("expected the reason %q, got %+v and the request %+v", reason, s, q)
			} else if q != nil {
				must(t, e.Queue.Cancel(ana, q.ID))
			}
		}
		e.RunWith(t, worktest.CheckOnly, "..")
		e.RunWith(t, worktest.CheckOnly, "c.")
		expect("") // a check that found it in sync counts
		for reason, o := range map[string]model.Options{"other tags": {Tags: []string{"a"}}, "secret answers": {Answers: map[string]string{"word": "wardrobe"}}, "failed": {}} {
			e.RunWith(t, model.Options{}, "..")
			e.RunWith(t, o, map[bool]string{true: "cf", false: "cc"}[reason == "failed"])
			e.RunWith(t, worktest.CheckOnly, "c.")
			expect(reason)
		}
		e.RunWith(t, model.Options{}, "..")
		e.EndWith(t, worktest.Ask(ana, t, e, worktest.CheckOnly), "cP", "2")
		expect("dynamic inventory")
		push(keys)
		e.RunWith(t, worktest.CheckOnly, ".N")
		e.RunWith(t, worktest.CheckOnly, "cN")
		expect("match a commit")
		e.RunWith(t, model.Options{}, "..")
		push(keys + "limit: db")
		e.RunWith(t, worktest.CheckOnly, "c.")
		expect("inventory or limit")
	})
}

func TestRemediationKeepsAManualFixAfterACommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, push := worktest.InGit(t, worktest.Remediated)
		for _, c := range []struct{ committed, reason string }{{"N", "match a commit"}, {"P", "acknowledged"}, {"-", "acknowledged"}} {
			e.RunWith(t, model.Options{}, "..")
			e.RunWith(t, worktest.CheckOnly, ".c")
			if c.committed != "N" {
				must(t, e.History.Mark(ana, &model.Mark{Key: model.FindingKey{State: model.HostDrifted, Job: "infra/site", Task: "sshd", Hosts: []string{"web1"}}}))
			}
			push(worktest.Remediated)
			if c.committed != "N" {
				e.RunWith(t, worktest.CheckOnly, "."+c.committed)
				e.Remediate(t, now)
			}
			storetest.Exec(t, e.DB, "UPDATE marks SET at = (SELECT max(begun) FROM runs)") // the runs are in the past
			e.RunWith(t, worktest.CheckOnly, "c"+c.committed)
			if q, s := e.Remediate(t, now); q != nil || !strings.Contains(s.Reason, c.reason) {
				t.Fatalf("%s: expected the reason %q, got %+v and the request %+v", c.committed, c.reason, s, q)
			}
		}
		e.RunWith(t, model.Options{}, "..")
		push(worktest.Remediated)
		e.RunWith(t, worktest.CheckOnly, "cP")
		if q, s := e.Remediate(t, now); q == nil {
			t.Errorf("expected a request after a complete run, got %+v", s)
		}
	})
}

func TestRemediationIsDecidedAgainAtItsStart(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for want, happen := range map[string]func(context.Context, *worktest.Server){
			"acknowledged by ana": func(ana context.Context, e *worktest.Server) {
				must(t, e.History.Mark(ana, &model.Mark{Key: model.FindingKey{State: model.HostDrifted, Job: "infra/site", Task: "motd", Hosts: []string{"web1"}}}))
			},
			"not drifted":           func(_ context.Context, e *worktest.Server) { e.RunWith(t, worktest.CheckOnly, "..") },
			"directory has changed": func(_ context.Context, e *worktest.Server) { e.Edit(t, "site.yml", "- hosts: web\n") },
			"held on this host": func(ana context.Context, e *worktest.Server) {
				worktest.HoldHosts(ana, t, e, e.StateOf(t, 1).Run, "web1")
			},
			"undo of the job is open": func(ana context.Context, e *worktest.Server) {
				_, err := e.Requests.Undo(ana, worktest.UndoOf(e.StateOf(t, 1).Run), "")
				must(t, err)
			},
			"turned off": func(_ context.Context, e *worktest.Server) {
				e.Edit(t, "volant.yml", "jobs:\n  site: {playbook: site.yml}\n")
			},
		} {
			e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {"+worktest.Remediated+"playbook: site.yml}\n")
			e.RunWith(t, model.Options{}, "cc")
			e.RunWith(t, worktest.CheckOnly, "c.")
			q, _ := e.Remediate(t, now)
			happen(ana, e)
			*now = now.Add(time.Minute)
			worktest.Step(t, e)
			e.Expect(t, q.ID, model.RequestCanceled, want)
		}
	})
}

func TestFailedRemediationStopsUntilItIsResumed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {"+worktest.Remediated+"playbook: site.yml}\n")
		var notified []string
		e.RemediationStopped = func(_ context.Context, _ *store.Tx, _, _ string, hosts []string, _ string) error {
			notified = append(notified, hosts...)
			return nil
		}
		e.RunWith(t, model.Options{}, "cc")
		e.RunWith(t, worktest.CheckOnly, "c.")
		q, _ := e.Remediate(t, now)
		e.EndWith(t, q, "f.", "1")
		e.RunWith(t, worktest.CheckOnly, "c.")
		if q, s := e.Remediate(t, now); q != nil || !s.Stopped || !slices.Equal(notified, []string{"web1"}) {
			t.Fatalf("expected one stop of web1, got %+v, %+v and %q", q, s, notified)
		}
		if e.Reconciler.ResumeRemediation(t.Context(), "infra", "site", "web1", "") == nil || e.Reconciler.ResumeRemediation(ana, "infra", "site", "web2", "") == nil {
			t.Error("expected resuming to need a user and a stop")
		}
		must(t, e.Reconciler.ResumeRemediation(ana, "infra", "site", "web1", "fixed"))
		if q, s := e.Remediate(t, now); q == nil {
			t.Errorf("expected another request, got %+v", s)
		}
		if n := storetest.Value[int](t, e.DB, "SELECT count(*) FROM audit WHERE action IN ('remediation stopped', 'remediation resumed')"); n != 2 {
			t.Errorf("expected both in the audit log, got %d entries", n)
		}
	})
}

func TestRemediationWaitsForPipelinesAndGroupsHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, slices: 2, remediate: {grace: 1m, hosts_at_a_time: 2}}\n")
		e.RunWith(t, model.Options{}, "CC")
		e.RunWith(t, worktest.CheckOnly, "C.")
		open := worktest.Ask(ana, t, e, model.Options{})
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'pipeline' WHERE id = $1", open.ID)
		if q, s := e.Remediate(t, now); q.ID != open.ID || !strings.Contains(s.Reason, "pipeline of the job is open") {
			t.Errorf("expected a suspension, got %+v", s)
		}
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'withdrawn' WHERE id = $1", open.ID)
		if q, _ := e.Remediate(t, now); q == nil || q.Options.Where() != "web1, web2" || q.PipelineKind() != "" {
			t.Errorf("expected one plain run on both hosts, got %+v", q)
		}
	})
}

func TestStaticInventory(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		for name, text := range map[string]string{"static/hosts": "web1\n", "cloud/aws.yml": "---\nplugin: aws_ec2\n", "script": "#!/bin/sh\n"} {
			e.Edit(t, name, text)
		}
		p := e.Projects.Get("infra")
		must(t, os.Chmod(filepath.Join(p.Path, "script"), 0o700))
		for source, want := range map[string]bool{"static": true, "web1,": true, "cloud": false, "script": false, "missing": false, "/elsewhere": false} {
			if got := e.Projects.StaticInventory(p, []string{"static/hosts", source}); got != want {
				t.Errorf("%s: got %t, want %t", source, got, want)
			}
		}
	})
}

func TestTwoServersRequestOneRemediation(t *testing.T) {
	single, _, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, remediate: {grace: 0s}}\n")
	a, b := worktest.Pair(t, single.Settings)
	a.RunWith(t, model.Options{}, "cc")
	a.RunWith(t, worktest.CheckOnly, "c.")
	var passes sync.WaitGroup
	for _, e := range []*worktest.Server{a, b, a, b} {
		passes.Go(func() {
			if _, err := e.Reconciler.Reconcile(t.Context(), "infra/site"); core.Ignore(err, store.ErrRequestChanged) != nil {
				t.Error(err)
			}
		})
	}
	passes.Wait()
	if open, err := b.DB.OpenRequests(t.Context()); len(open) != 1 {
		t.Errorf("expected one request, got %d: %v", len(open), err)
	}
}
