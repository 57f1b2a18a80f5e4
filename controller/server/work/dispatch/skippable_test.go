package dispatch

import (
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/internal/jobenv"
	"volant/internal/testkit/storetest"
)

func TestOnlyFullRunsGetTheSkippableTags(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.push("skip_tags: [debug], converge: {skip_tags: [debug, migrate]}", "play.yml", "- hosts: all", "inventory/hosts", "web1\n")
		ask(r.ana, t, r.Services, model.Options{})
		full := r.running()
		r.record(full, []string{"web1"}, nil)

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
