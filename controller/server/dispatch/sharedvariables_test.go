package dispatch

import (
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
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
