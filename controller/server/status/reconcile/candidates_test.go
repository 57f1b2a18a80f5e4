package reconcile_test

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// newCanary releases a job, commits a change, and runs that on web1 alone.
func newCanary(t *testing.T, keys string, files ...string) (_ *worktest.Releases, released string) {
	t.Helper()
	r := worktest.NewReleases(t)
	released = r.Push("", "play.yml", "- hosts: all", "motd", "good", "inventory/hosts", "web1\nweb2\n", "inventory/group_vars/all.yml", "a: 1")
	r.RunJob()
	r.Push(keys, files...)
	runOnCanary(r)
	expectCanary(r, "after the limited run", model.HostInSync)
	return r, released
}

func runOnCanary(r *worktest.Releases) {
	r.T.Helper()
	o := model.Options{Hosts: []string{"web1"}}
	worktest.Ask(r.Ana, r.T, r.Server, o)
	r.Record(r.Running(), o.Hosts, nil, &record.Files{Files: map[string]string{"play.yml": "1", "motd": "1"}})
}

// expectCanary checks the status of web1, and that web2 is in sync.
func expectCanary(r *worktest.Releases, when string, want model.HostStatus) {
	r.T.Helper()
	r.Reconcile(r.T)
	for name, want := range map[string]model.HostStatus{"web1": want, "web2": model.HostInSync} {
		host, err := r.History.Host(r.T.Context(), name)
		must(r.T, err)
		if host.State != want {
			r.T.Errorf("%s: expected %s to be %s, got %s", when, name, want, host.State)
		}
	}
	if open, err := r.DB.OpenRequests(r.T.Context()); len(open) > 0 || err != nil {
		r.T.Errorf("%s: expected no request, got %v\n%s", when, err, r.Dump())
	}
}

func TestHostWithARevertedCandidateIsPendingUntilARun(t *testing.T) {
	for name, c := range map[string]struct{ keys, file, bad, good string }{
		"a file":         {"", "motd", "bad", "good"},
		"group_vars":     {"", "inventory/group_vars/all.yml", "a: 2", "a: 1"},
		"a job variable": {"vars: {a: 2}", "motd", "good", "good"},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r, _ := newCanary(t, c.keys, c.file, c.bad)
				r.Push(c.keys, "README", "1")
				expectCanary(r, "after an unrelated commit", model.HostInSync)

				r.Push("", c.file, c.good)
				expectCanary(r, "after the revert", model.HostPending)
				r.Push("", "README", "2")
				expectCanary(r, "after the revert and an unrelated commit", model.HostPending)

				runOnCanary(r)
				expectCanary(r, "after another run", model.HostInSync)
			})
		})
	}
}

func TestHostWithACandidateIsPendingAfterAForcePush(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, released := newCanary(t, "", "motd", "bad")
		r.Git.Git("reset", "--hard", released)
		must(t, r.Projects.Sync(r.Ana, "infra"))
		expectCanary(r, "after the force push", model.HostPending)
	})
}

func TestAnotherChangeKeepsTheStatusInAJobWithoutConverge(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := newCanary(t, "", "motd", "first")
		r.Push("", "motd", "second")
		expectCanary(r, "after another change", model.HostInSync)
		r.Push("", "motd", "first")
		expectCanary(r, "after its revert", model.HostInSync)
	})
}

// A playbook with the lookup varnames reads every variable.
func TestVariableThatAnotherJobReleasesChangesNoStatus(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		const otherJob = "}\n  web: {playbook: play.yml, inventory: inventory"
		run := func(job string) {
			_, err := r.Requests.Submit(r.Ana, "infra", job, model.Options{}, "")
			must(t, err)
			r.Record(r.Running(), worktest.BothHosts, nil, &record.Reads{Variables: map[string]string{record.Everything: "0-1"}})
			r.Wait(time.Minute)
		}

		r.Push(otherJob, "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n", "group_vars/all.yml", "version: 1")
		run("site")
		r.Push(otherJob, "group_vars/all.yml", "version: 2")
		run("web")
		expectCanary(r, "after the release of the other job", model.HostInSync)
	})
}
