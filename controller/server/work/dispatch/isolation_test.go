package dispatch_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
	"volant/internal/testkit/worktest"
)

func TestFailureOfOneRequestDoesNotHoldUpOthers(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [100%]}")
		r.Plan(nil)
		r.Wave("web1 web2 web3 web4", "web1")
		r.Is(id, model.PipelineHalted, "")
		storetest.Exec(t, r.DB, "UPDATE pipelines SET version = version + 1")
		storetest.Exec(t, r.DB, "UPDATE pipeline_stages SET body = 'damaged'")
		check := worktest.Ask(ana, t, r.Server, worktest.CheckOnly)
		if _, err := r.Rollouts.Pass(t.Context()); err == nil {
			t.Error("expected the pass to report the damaged pipeline")
		}
		must(t, r.SettleQueue(t.Context()))
		r.Expect(t, check.ID, model.RequestRunning, "")
	})
}

func TestSlowSecretProgramDelaysOnlyItsRequest(t *testing.T) {
	e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, secrets: {password: slow}}\n  other: {playbook: site.yml}\n")
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	e.Settings.Secrets["slow"] = settings.Secret{Command: []string{"cat", pipe}, Projects: []string{"infra"}}
	slow := worktest.Ask(ana, t, e, model.Options{})
	other, err := e.Requests.Submit(ana, "infra", "other", model.Options{}, "")
	must(t, err)
	testwait.Until(t, "the other request to start", func() bool {
		_, err := e.Queue.Pass(t.Context())
		must(t, err)
		return e.StateOf(t, other.ID).State != model.RequestQueued
	})
	e.Expect(t, slow.ID, model.RequestQueued, "")

	must(t, e.Queue.Cancel(ana, slow.ID), e.SettleQueue(t.Context())) // returns only if the program is stopped
	e.Expect(t, slow.ID, model.RequestCanceled, "")
}

func TestFirstRunDelaysOnlyJobsThatMayShareItsHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for hosts, want := range map[string]model.RequestState{"db1 db2": model.RequestRunning, "db1 web2": model.RequestQueued, "": model.RequestQueued} {
			e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n  other: {playbook: other.yml}\n")
			e.Edit(t, "other.yml", "- hosts: all\n")
			e.Executor.System = worktest.Listing{System: e.Executor.System, Hosts: map[string]string{"site.yml": "web1 web2", "other.yml": hosts}, End: t.Context().Done()}
			first := worktest.Ask(ana, t, e, model.Options{})
			worktest.Step(t, e)
			e.Expect(t, first.ID, model.RequestRunning, "")
			other, err := e.Requests.Submit(ana, "infra", "other", model.Options{}, "")
			must(t, err)
			worktest.Step(t, e)
			if got := e.StateOf(t, other.ID).State; got != want {
				t.Errorf("with the hosts %q: expected the other job to be %s, got %s", hosts, want, got)
			}
		}
	})
}

func TestRunThatCannotBeListedDelaysOnlyItsProject(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		unlisted := &model.Request{ID: 1, State: model.RequestRunning, RunSpec: model.RunSpec{Project: "infra", Job: "removed"}}
		must(t, e.Requests.Reaches().ListReach(ana, unlisted))
		for project, want := range map[string]bool{"infra": false, "shop": true} {
			q := &model.Request{ID: 2, RunSpec: model.RunSpec{Project: project, Job: "site", Options: model.Options{Hosts: []string{"web1"}}}}
			n, err := e.Requests.Reaches().Neighbor(ana, q, unlisted)
			if free := n.HostsKnown && !n.HostsShared; free != want || err != nil {
				t.Errorf("project %s: expected that it may start: %t, got %+v and %v", project, want, n, err)
			}
		}
	})
}

func TestSlowPreparationsKeepOneSlotOfTheirProject(t *testing.T) {
	const slow = ": {playbook: site.yml, parallel: true, secrets: {password: slow}}\n"
	e, ana, _ := worktest.InDirectory(t, "jobs:\n  a"+slow+"  b"+slow+"  site: {playbook: site.yml, parallel: true}\n")
	e.Settings.RunsAtOnce = 2
	e.Settings.Secrets["slow"] = settings.Secret{Command: []string{"sleep", "60"}, Projects: []string{"infra"}}
	for _, job := range []string{"a", "b"} {
		_, err := e.Requests.Submit(ana, "infra", job, model.Options{}, "")
		must(t, err)
	}
	q := worktest.Ask(ana, t, e, model.Options{})
	testwait.Until(t, "the last request to start", func() bool {
		_, err := e.Queue.Pass(t.Context())
		must(t, err)
		return e.StateOf(t, q.ID).State != model.RequestQueued
	})
	e.Expect(t, 1, model.RequestQueued, "")
	e.Expect(t, 2, model.RequestQueued, "")
	must(t, e.Queue.Cancel(ana, 1), e.Queue.Cancel(ana, 2), e.SettleQueue(t.Context()))
}

// unsent is a System whose first interrupt fails.
type unsent struct {
	worktest.Listing
	attempts *int
}

func (u unsent) Interrupt(*model.Request, *os.Process) error {
	*u.attempts++
	if *u.attempts == 1 {
		return errors.New("the process was not found")
	}
	return nil
}

func TestInterruptThatFailsIsSentAgain(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		attempts := 0
		e.Executor.System = unsent{worktest.Listing{System: e.Executor.System, End: t.Context().Done()}, &attempts}
		q := worktest.Ask(ana, t, e, model.Options{})
		worktest.Step(t, e)
		must(t, e.Queue.Cancel(ana, q.ID))
		worktest.Step(t, e)
		worktest.Step(t, e)
		if attempts != 2 {
			t.Errorf("expected one failed and one successful interrupt, got %d attempts", attempts)
		}
	})
}
