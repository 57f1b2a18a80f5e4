package dispatch

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

// newCanary releases a job, commits a change, and runs that on web1 alone.
func newCanary(t *testing.T, keys string, files ...string) (_ *releases, released string) {
	t.Helper()
	r := newReleases(t)
	released = r.push("", "play.yml", "- hosts: all", "motd", "good", "inventory/hosts", "web1\nweb2\n", "inventory/group_vars/all.yml", "a: 1")
	r.run()
	r.push(keys, files...)
	r.runOnCanary()
	r.expectCanary("after the limited run", model.HostInSync)
	return r, released
}

func (r *releases) runOnCanary() {
	r.t.Helper()
	o := model.Options{Hosts: []string{"web1"}}
	ask(r.ana, r.t, r.Services, o)
	r.record(r.running(), o.Hosts, nil, &record.Files{Files: map[string]string{"play.yml": "1", "motd": "1"}})
}

// expectCanary checks the status of web1, and that web2 is in sync.
func (r *releases) expectCanary(when string, want model.HostStatus) {
	r.t.Helper()
	r.reconciles(r.t)
	for name, want := range map[string]model.HostStatus{"web1": want, "web2": model.HostInSync} {
		host, err := r.History.Host(r.t.Context(), name)
		must(r.t, err)
		if host.State != want {
			r.t.Errorf("%s: expected %s to be %s, got %s", when, name, want, host.State)
		}
	}
	if open, err := r.DB.OpenRequests(r.t.Context()); len(open) > 0 || err != nil {
		r.t.Errorf("%s: expected no request, got %v\n%s", when, err, r.dump())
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
				r.push(c.keys, "README", "1")
				r.expectCanary("after an unrelated commit", model.HostInSync)

				r.push("", c.file, c.good)
				r.expectCanary("after the revert", model.HostPending)
				r.push("", "README", "2")
				r.expectCanary("after the revert and an unrelated commit", model.HostPending)

				r.runOnCanary()
				r.expectCanary("after another run", model.HostInSync)
			})
		})
	}
}

func TestHostWithACandidateIsPendingAfterAForcePush(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, released := newCanary(t, "", "motd", "bad")
		r.git.Git("reset", "--hard", released)
		must(t, r.Projects.Sync(r.ana, "infra"))
		r.expectCanary("after the force push", model.HostPending)
	})
}

func TestAnotherChangeKeepsTheStatusInAJobWithoutConverge(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := newCanary(t, "", "motd", "first")
		r.push("", "motd", "second")
		r.expectCanary("after another change", model.HostInSync)
		r.push("", "motd", "first")
		r.expectCanary("after its revert", model.HostInSync)
	})
}

// A playbook with the lookup varnames reads every variable.
func TestVariableThatAnotherJobReleasesChangesNoStatus(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		const otherJob = "}\n  web: {playbook: play.yml, inventory: inventory"
		run := func(job string) {
			_, err := r.Requests.Submit(r.ana, "infra", job, model.Options{}, "")
			must(t, err)
			r.record(r.running(), bothHosts, nil, &record.Reads{Variables: map[string]string{record.Everything: "0-1"}})
			r.wait(time.Minute)
		}

		r.push(otherJob, "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n", "group_vars/all.yml", "version: 1")
		run("site")
		r.push(otherJob, "group_vars/all.yml", "version: 2")
		run("web")
		r.expectCanary("after the release of the other job", model.HostInSync)
	})
}
