package dispatch

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

func TestFailureOfOneRequestDoesNotHoldUpOthers(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "rollout: {waves: [100%]}")
		r.plan(nil)
		r.wave("web1 web2 web3 web4", "web1")
		r.is(id, model.PipelineHalted, "")
		storetest.Exec(t, r.DB, "UPDATE pipelines SET version = version + 1")
		storetest.Exec(t, r.DB, "UPDATE pipeline_stages SET body = 'damaged'")
		check := ask(ana, t, r.Services, checkOnly)
		if _, err := r.Rollouts.Pass(t.Context()); err == nil {
			t.Error("expected the pass to report the damaged pipeline")
		}
		must(t, r.Queue.settle(t.Context()))
		r.expect(t, check.ID, model.RequestRunning, "")
	})
}

func TestSlowSecretProgramDelaysOnlyItsRequest(t *testing.T) {
	e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, secrets: {password: slow}}\n  other: {playbook: site.yml}\n")
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	e.Settings.Secrets["slow"] = settings.Secret{Command: []string{"cat", pipe}, Projects: []string{"infra"}}
	slow := ask(ana, t, e, model.Options{})
	other, err := e.Requests.Submit(ana, "infra", "other", model.Options{}, "")
	must(t, err)
	testwait.Until(t, "the other request to start", func() bool {
		_, err := e.Queue.pass(t.Context())
		must(t, err)
		return e.stateOf(t, other.ID).State != model.RequestQueued
	})
	e.expect(t, slow.ID, model.RequestQueued, "")

	must(t, e.Queue.Cancel(ana, slow.ID), e.Queue.settle(t.Context())) // returns only if the program is stopped
	e.expect(t, slow.ID, model.RequestCanceled, "")
}

// listing is a System whose runs never end, and whose listings print the hosts of a playbook.
type listing struct {
	executor.System
	hosts map[string]string
	end   <-chan struct{}
}

func (l listing) Start(cmd *exec.Cmd, files *osuser.Files) (func() error, error) {
	cmd.Process = &os.Process{Pid: math.MaxInt32}
	if !slices.Contains(cmd.Args, "--list-hosts") {
		return func() error { <-l.end; return nil }, files.Close()
	}
	for playbook, hosts := range l.hosts {
		if strings.Contains(strings.Join(cmd.Args, " "), playbook) {
			fmt.Fprintf(cmd.Stdout, "    hosts (%d):\n      %s\n", len(strings.Fields(hosts)), strings.ReplaceAll(hosts, " ", "\n      "))
		}
	}
	return func() error { return nil }, files.Close()
}

func TestFirstRunDelaysOnlyJobsThatMayShareItsHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for hosts, want := range map[string]model.RequestState{"db1 db2": model.RequestRunning, "db1 web2": model.RequestQueued, "": model.RequestQueued} {
			e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n  other: {playbook: other.yml}\n")
			e.edit(t, "other.yml", "- hosts: all\n")
			e.Executor.System = listing{e.Executor.System, map[string]string{"site.yml": "web1 web2", "other.yml": hosts}, t.Context().Done()}
			first := ask(ana, t, e, model.Options{})
			steps(t, e)
			e.expect(t, first.ID, model.RequestRunning, "")
			other, err := e.Requests.Submit(ana, "infra", "other", model.Options{}, "")
			must(t, err)
			steps(t, e)
			if got := e.stateOf(t, other.ID).State; got != want {
				t.Errorf("with the hosts %q: expected the other job to be %s, got %s", hosts, want, got)
			}
		}
	})
}

func TestRunThatCannotBeListedDelaysOnlyItsProject(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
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
	e, ana, _ := inDirectory(t, "jobs:\n  a"+slow+"  b"+slow+"  site: {playbook: site.yml, parallel: true}\n")
	e.Settings.RunsAtOnce = 2
	e.Settings.Secrets["slow"] = settings.Secret{Command: []string{"sleep", "60"}, Projects: []string{"infra"}}
	for _, job := range []string{"a", "b"} {
		_, err := e.Requests.Submit(ana, "infra", job, model.Options{}, "")
		must(t, err)
	}
	q := ask(ana, t, e, model.Options{})
	testwait.Until(t, "the last request to start", func() bool {
		_, err := e.Queue.pass(t.Context())
		must(t, err)
		return e.stateOf(t, q.ID).State != model.RequestQueued
	})
	e.expect(t, 1, model.RequestQueued, "")
	e.expect(t, 2, model.RequestQueued, "")
	must(t, e.Queue.Cancel(ana, 1), e.Queue.Cancel(ana, 2), e.Queue.settle(t.Context()))
}

// unsent is a System whose first interrupt fails.
type unsent struct {
	listing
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
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		attempts := 0
		e.Executor.System = unsent{listing{e.Executor.System, nil, t.Context().Done()}, &attempts}
		q := ask(ana, t, e, model.Options{})
		steps(t, e)
		must(t, e.Queue.Cancel(ana, q.ID))
		steps(t, e)
		steps(t, e)
		if attempts != 2 {
			t.Errorf("expected one failed and one successful interrupt, got %d attempts", attempts)
		}
	})
}

func TestSelectedHostsAreNarrowedToThePlays(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		selected := model.Options{Hosts: []string{"db1", "web1"}}
		for listed, want := range map[string][]string{"localhost web1": {"web1"}, "": nil} {
			e.Executor.System = listing{e.Executor.System, map[string]string{"site.yml": listed}, t.Context().Done()}
			got, err := requests.WithinPlays(ana, e.Requests, "infra", "site", selected, "")
			if !slices.Equal(got, want) || (err != nil) != (want == nil) {
				t.Errorf("plays on %q: got %v, %v; want %v", listed, got, err, want)
			}
		}
	})
}
