package dispatch

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/runspec"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

const remediated = "remediate: {grace: 1m}, "

// ends closes a request with a run on web1 and web2, or on its own hosts. is are the outcomes on
// web1 of the tasks motd and sshd; P is a change with new input, C a change on both hosts, and - a removed task.
// The inventory has the variables vars.
func (e *Services) ends(t *testing.T, q *model.Request, is, vars string) {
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
	must(t, err, e.History.Add(t.Context(), id))
	storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over', run = $1, begun = $2 WHERE id = $3", id, run.Begun.UnixMilli(), q.ID)
}

// runs requests the job as carla, outside its windows if need be, and ends the run.
func (e *Services) runs(t *testing.T, o model.Options, is string) {
	t.Helper()
	o.Force = true
	q, err := e.Requests.Submit(as(t, "carla"), "infra", "site", o, "now")
	must(t, err)
	e.ends(t, q, is, "1")
}

var checkOnly = model.Options{Check: true}

// remediates lets the grace period pass, and returns the open request or nil, and the status of web1.
func (e *Services) remediates(t *testing.T, now *time.Time) (q *model.Request, s model.RemediationStatus) {
	t.Helper()
	for _, d := range []time.Duration{0, time.Minute} {
		*now = now.Add(d)
		_, err := e.Reconciler.Reconcile(t.Context(), "infra/site")
		must(t, err)
	}
	open, err := e.DB.OpenRequests(t.Context())
	list, listErr := e.Reconciler.RemediationStatuses(t.Context(), "infra", "", "web1")
	must(t, err, listErr)
	if len(open) > 1 {
		t.Fatalf("expected at most one open request, got %d", len(open))
	}
	return append(open, nil)[0], append(list, s)[0]
}

func (e *Services) expectStatus(t *testing.T, want model.HostStatus) {
	t.Helper()
	got := storetest.Value[string](t, e.DB, "SELECT state FROM host_jobs WHERE host = (SELECT id FROM hosts WHERE name = 'web1')")
	if got != string(want) {
		t.Errorf("expected web1 to be %s, got %s", want, got)
	}
}

func TestRemediationRepeatsTheAppliedCommitUnderCurrentRules(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = remediated + "prompts: {version: {default: '1'}}, "
		e, _, now, push := inGit(t, keys+"tags: old")
		applied := e.Projects.Commit("infra")
		e.runs(t, model.Options{Answers: map[string]string{"version": "2"}}, "cc")
		push(keys + "tags: other")
		e.runs(t, checkOnly, "..") // it does not make that commit the host's
		e.runs(t, model.Options{}, "uu")
		newest := push(keys + `tags: new, approve: leads, windows: ["sat 03:00-05:00 UTC"]`)
		e.runs(t, checkOnly, "cP")

		q, _ := e.remediates(t, now)
		e.expect(t, q.ID, model.RequestAwaitingApproval, "")
		must(t, e.Requests.Approve(as(t, "ben"), q.ID, q.Digest()))
		steps(t, e)
		e.expect(t, q.ID, model.RequestQueued, "")
		if dir, args := commandOf(t, e, q.ID); !strings.HasSuffix(dir, applied) || !strings.Contains(args, "--limit web1 --tags old") || q.Options.Answers["version"] != "2" {
			t.Errorf("expected the first run again on web1, got %q in %s with %v", args, dir, q.Options.Answers)
		}
		*now = now.Add(time.Hour)
		steps(t, e)
		e.ends(t, e.expect(t, q.ID, model.RequestRunning, ""), "c.", "1")
		e.expectStatus(t, model.HostPending)

		if q, _ = e.remediates(t, now); q == nil || !q.Options.Check || q.Content.Commit != newest || q.Options.Answers["version"] != "2" {
			t.Fatalf("expected a check of the newest commit with the same answers, got %+v", q)
		}
		e.ends(t, q, ".P", "1")
		if q, s := e.remediates(t, now); q != nil || s.Host != "" {
			t.Errorf("expected nothing more to do, got %+v and %+v", q, s)
		}
		e.expectStatus(t, model.HostPending)
	})
}

func TestPlanTokenNeitherCausesNorAltersARemediation(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, now, _ := inGit(t, remediated+"watch: true, prompts: {version: {default: '1'}}, ")
		ci := auth.With(t.Context(), &model.User{Name: "ana", Role: model.Operator, Scope: model.ScopePlan})
		previews := func(outcomes, version string) {
			t.Helper()
			q, err := e.Requests.Submit(ci, "infra", "site", model.Options{Check: true, Answers: map[string]string{"version": version}}, "")
			must(t, err)
			if env, err := e.Executor.WatchEnviron(ci, q.RunSpec); env != nil || err != nil {
				t.Errorf("expected the check to leave watching as it is, got %v, %v", env, err)
			}
			e.ends(t, q, outcomes, "1")
		}
		e.runs(t, checkOnly, "..")
		previews("c.", "1")
		if q, _ := e.remediates(t, now); q != nil {
			t.Fatalf("expected no repair after the token's check, got %+v", q)
		}

		e.runs(t, checkOnly, "c.")
		previews("..", "2")
		e.expectStatus(t, model.HostDrifted)
		if q, s := e.remediates(t, now); q == nil || q.Options.Answers["version"] == "2" {
			t.Errorf("expected a repair without the token's answer, got %+v and %+v", q, s)
		}
	})
}

func TestRemediationRefusesWhatItCannotReproduce(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = remediated + "launch: [tags], prompts: {word: {type: secret}}, "
		e, ana, now, push := inGit(t, keys)
		expect := func(reason string) {
			t.Helper()
			q, s := e.remediates(t, now)
			if !strings.Contains(s.Reason, reason) || (q == nil) == (reason == "") {
				t.Fatalf("expected the reason %q, got %+v and the request %+v", reason, s, q)
			} else if q != nil {
				must(t, e.Queue.Cancel(ana, q.ID))
			}
		}
		e.runs(t, checkOnly, "..")
		e.runs(t, checkOnly, "c.")
		expect("") // a check that found it in sync counts
		for reason, o := range map[string]model.Options{"other tags": {Tags: []string{"a"}}, "secret answers": {Answers: map[string]string{"word": "wardrobe"}}, "failed": {}} {
			e.runs(t, model.Options{}, "..")
			e.runs(t, o, map[bool]string{true: "cf", false: "cc"}[reason == "failed"])
			e.runs(t, checkOnly, "c.")
			expect(reason)
		}
		e.runs(t, model.Options{}, "..")
		e.ends(t, ask(ana, t, e, checkOnly), "cP", "2")
		expect("dynamic inventory")
		push(keys)
		e.runs(t, checkOnly, ".N")
		e.runs(t, checkOnly, "cN")
		expect("match a commit")
		e.runs(t, model.Options{}, "..")
		push(keys + "limit: db")
		e.runs(t, checkOnly, "c.")
		expect("inventory or limit")
	})
}

func TestRemediationKeepsAManualFixAfterACommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, push := inGit(t, remediated)
		for _, c := range []struct{ committed, reason string }{{"N", "match a commit"}, {"P", "acknowledged"}, {"-", "acknowledged"}} {
			e.runs(t, model.Options{}, "..")
			e.runs(t, checkOnly, ".c")
			if c.committed != "N" {
				must(t, e.History.Mark(ana, &model.Mark{Key: model.FindingKey{State: model.HostDrifted, Job: "infra/site", Task: "sshd", Hosts: []string{"web1"}}}))
			}
			push(remediated)
			if c.committed != "N" {
				e.runs(t, checkOnly, "."+c.committed)
				e.remediates(t, now)
			}
			storetest.Exec(t, e.DB, "UPDATE marks SET at = (SELECT max(begun) FROM runs)") // the runs are in the past
			e.runs(t, checkOnly, "c"+c.committed)
			if q, s := e.remediates(t, now); q != nil || !strings.Contains(s.Reason, c.reason) {
				t.Fatalf("%s: expected the reason %q, got %+v and the request %+v", c.committed, c.reason, s, q)
			}
		}
		e.runs(t, model.Options{}, "..")
		push(remediated)
		e.runs(t, checkOnly, "cP")
		if q, s := e.remediates(t, now); q == nil {
			t.Errorf("expected a request after a complete run, got %+v", s)
		}
	})
}

func TestRemediationIsDecidedAgainAtItsStart(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for want, happen := range map[string]func(context.Context, *Services){
			"acknowledged by ana": func(ana context.Context, e *Services) {
				must(t, e.History.Mark(ana, &model.Mark{Key: model.FindingKey{State: model.HostDrifted, Job: "infra/site", Task: "motd", Hosts: []string{"web1"}}}))
			},
			"not drifted":           func(_ context.Context, e *Services) { e.runs(t, checkOnly, "..") },
			"directory has changed": func(_ context.Context, e *Services) { e.edit(t, "site.yml", "- hosts: web\n") },
			"held on this host":     func(ana context.Context, e *Services) { holdHosts(ana, t, e, e.stateOf(t, 1).Run, "web1") },
			"undo of the job is open": func(ana context.Context, e *Services) {
				_, err := e.Requests.Undo(ana, undoOf(e.stateOf(t, 1).Run), "")
				must(t, err)
			},
			"turned off": func(_ context.Context, e *Services) { e.edit(t, "volant.yml", "jobs:\n  site: {playbook: site.yml}\n") },
		} {
			e, ana, now := inDirectory(t, "jobs:\n  site: {"+remediated+"playbook: site.yml}\n")
			e.runs(t, model.Options{}, "cc")
			e.runs(t, checkOnly, "c.")
			q, _ := e.remediates(t, now)
			happen(ana, e)
			*now = now.Add(time.Minute)
			steps(t, e)
			e.expect(t, q.ID, model.RequestCanceled, want)
		}
	})
}

func TestFailedRemediationStopsUntilItIsResumed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := inDirectory(t, "jobs:\n  site: {"+remediated+"playbook: site.yml}\n")
		var notified []string
		e.RemediationStopped = func(_ context.Context, _ *store.Tx, _, _ string, hosts []string, _ string) error {
			notified = append(notified, hosts...)
			return nil
		}
		e.runs(t, model.Options{}, "cc")
		e.runs(t, checkOnly, "c.")
		q, _ := e.remediates(t, now)
		e.ends(t, q, "f.", "1")
		e.runs(t, checkOnly, "c.")
		if q, s := e.remediates(t, now); q != nil || !s.Stopped || !slices.Equal(notified, []string{"web1"}) {
			t.Fatalf("expected one stop of web1, got %+v, %+v and %q", q, s, notified)
		}
		if e.Reconciler.ResumeRemediation(t.Context(), "infra", "site", "web1", "") == nil || e.Reconciler.ResumeRemediation(ana, "infra", "site", "web2", "") == nil {
			t.Error("expected resuming to need a user and a stop")
		}
		must(t, e.Reconciler.ResumeRemediation(ana, "infra", "site", "web1", "fixed"))
		if q, s := e.remediates(t, now); q == nil {
			t.Errorf("expected another request, got %+v", s)
		}
		if n := storetest.Value[int](t, e.DB, "SELECT count(*) FROM audit WHERE action IN ('remediation stopped', 'remediation resumed')"); n != 2 {
			t.Errorf("expected both in the audit log, got %d entries", n)
		}
	})
}

func TestRemediationWaitsForPipelinesAndGroupsHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := inDirectory(t, "jobs:\n  site: {playbook: site.yml, slices: 2, remediate: {grace: 1m, hosts_at_a_time: 2}}\n")
		e.runs(t, model.Options{}, "CC")
		e.runs(t, checkOnly, "C.")
		open := ask(ana, t, e, model.Options{})
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'pipeline' WHERE id = $1", open.ID)
		if q, s := e.remediates(t, now); q.ID != open.ID || !strings.Contains(s.Reason, "pipeline of the job is open") {
			t.Errorf("expected a suspension, got %+v", s)
		}
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'withdrawn' WHERE id = $1", open.ID)
		if q, _ := e.remediates(t, now); q == nil || q.Options.Where() != "web1, web2" || q.PipelineKind() != "" {
			t.Errorf("expected one plain run on both hosts, got %+v", q)
		}
	})
}

func TestStaticInventory(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		for name, text := range map[string]string{"static/hosts": "web1\n", "cloud/aws.yml": "---\nplugin: aws_ec2\n", "script": "#!/bin/sh\n"} {
			e.edit(t, name, text)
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
	single, _, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, remediate: {grace: 0s}}\n")
	a, b := pair(t, single.Settings)
	a.runs(t, model.Options{}, "cc")
	a.runs(t, checkOnly, "c.")
	var passes sync.WaitGroup
	for _, e := range []*Services{a, b, a, b} {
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
