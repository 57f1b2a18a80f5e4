package dispatch

import (
	"strings"
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
	"volant/internal/testkit/storetest"
)

func TestVariableThatAnotherJobHasReleasedIsPendingWhereItWasRead(t *testing.T) {
	for file, want := range map[string]model.HostStatus{
		"group_vars/all.yml":            model.HostPending,
		"inventory/host_vars/web2/main": model.HostPending, // web1 reads it through hostvars
		"host_vars/db1.yml":             model.HostInSync,
	} {
		t.Run(file, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := newReleases(t)
				const otherJob = "}\n  web: {playbook: play.yml, inventory: inventory"
				run := func(job string) {
					_, err := r.Requests.Submit(r.ana, "infra", job, model.Options{}, "")
					must(t, err)
					reads := &record.Reads{}
					if job == "site" {
						reads = &record.Reads{Variables: map[string]string{"port": "0"}, Peers: map[string]string{"web2": "0"}}
					}
					r.record(r.running(), bothHosts, nil, reads)
					r.wait(time.Minute)
				}

				r.push(otherJob, "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n", file, "{port: 80, version: 1}")
				run("site")
				r.push(otherJob, file, "{port: 80, version: 2}")
				run("web")
				r.expectCanary("after the release of a variable that it does not read", model.HostInSync)

				r.push(otherJob, file, "{port: 81, version: 2}")
				r.expectCanary("after the commit alone", model.HostInSync)
				run("web")
				r.expectCanary("after the release of the other job", want)
				run("site")
				r.expectCanary("after a run", model.HostInSync)
			})
		})
	}
}

func TestVariableThatWasRolledBackIsNotRecommendedAgain(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		const otherJob = "}\n  web: {playbook: play.yml, inventory: inventory"
		finish := func(reads *record.Reads) {
			r.record(r.running(), bothHosts, nil, reads)
			r.wait(time.Minute)
		}
		readsPort := &record.Reads{Variables: map[string]string{"port": "0"}}
		for _, variables := range []string{"port: 80", "port: 81"} {
			r.push(otherJob, "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n", "group_vars/all.yml", variables)
			ask(r.ana, t, r.Services, model.Options{})
			finish(readsPort)
		}
		r.rollBack("")
		finish(readsPort)

		_, err := r.Requests.Submit(r.ana, "infra", "web", model.Options{}, "")
		must(t, err)
		finish(&record.Reads{})
		r.expectCanary("after the release of the other job", model.HostPending)
		causes, err := r.DB.StatusCauses(t.Context(), "web1")
		must(t, err)
		if cause := causes[store.JobHost{Job: "infra/site", Host: "web1"}]; !strings.Contains(cause, "revert or correct it") {
			t.Errorf("expected the advice to correct the value, got %q", cause)
		}
	})
}
