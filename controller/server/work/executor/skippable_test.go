package executor_test

import (
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/internal/jobenv"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestOnlyFullRunsGetTheSkippableTags(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Push("skip_tags: [debug], converge: {skip_tags: [debug, migrate]}", "play.yml", "- hosts: all", "inventory/hosts", "web1\n")
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		full := r.Running()
		r.Record(full, []string{"web1"}, nil)

		release, err := r.Requests.ReleaseRequest(t.Context(), "infra", "site", full.ID)
		must(t, err)
		converging, err := r.Requests.NewRequest(requests.ConvergenceSpec(release), nil)
		must(t, err)

		for q, want := range map[*model.Request]bool{full: true, converging: false} {
			p, err := r.Requests.RequestedProject(q, r.Projects.Get("infra"))
			must(t, err)
			cmd, files, err := r.Executor.Command(t.Context(), q.RunSpec, p, nil)
			must(t, err, files.Close())
			if got := slices.Contains(cmd.Env, jobenv.SkippableTags+"=migrate"); got != want {
				t.Errorf("expected the tag migrate to be passed to %q: %t", cmd.Args, want)
			}
		}
	})
}
