package requests_test

import (
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestSelectedHostsAreNarrowedToThePlays(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		selected := model.Options{Hosts: []string{"db1", "web1"}}
		for listed, want := range map[string][]string{"localhost web1": {"web1"}, "": nil} {
			e.Executor.System = worktest.Listing{System: e.Executor.System, Hosts: map[string]string{"site.yml": listed}, End: t.Context().Done()}
			got, err := requests.WithinPlays(ana, e.Requests, "infra", "site", selected, "")
			if !slices.Equal(got, want) || (err != nil) != (want == nil) {
				t.Errorf("plays on %q: got %v, %v; want %v", listed, got, err, want)
			}
		}
	})
}
