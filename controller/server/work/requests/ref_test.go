package requests_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
	"volant/internal/testkit/worktest"
)

func TestLaunchRef(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const volantYML = `defaults: {playbook: site.yml, launch: [ref]}
jobs:
  site: {approve: leads, prompts: {pin: {type: secret}}}
  free: {}
  fixed: {launch: []}
  audit: {check: true}
  weekend: {windows: ["sat,sun 01:00-05:00 UTC"]}
`
		g := gittest.New(t)
		base := g.Commit(volantYML)
		g.Git("checkout", "-q", "-b", "release/empty")
		g.Git("rm", "-q", "site.yml")
		g.Git("commit", "-q", "-m", "remove")
		g.Git("checkout", "-q", "-b", "release/a/1", "main")
		pinned := g.Commit("jobs: {site: {playbook: site.yml, vars: {own: true}}}")
		g.Git("branch", "v2")
		g.Git("tag", "v1")
		e, ana, _ := worktest.New(t, settings.Project{Git: g.Dir, Branch: "main", LaunchRefs: []settings.RefPattern{"release/*", "refs/tags/v*"}})
		must(t, e.Projects.Sync(t.Context(), "infra"))
		for _, c := range []struct{ job, ref, want string }{
			{"fixed", "v1", "does not allow the launch option ref"},
			{"audit", "v1", "requires approval"},
			{"weekend", "v1", "requires approval"},
			{"free", "other", "must match launch_refs"},
			{"free", "v2", "refs/heads/v2 is not allowed"},
			{"free", "release/none", "no branch or tag"},
			{"free", "release/empty", "site.yml does not exist"},
			{"free", "release/a/1~1", "not the name of a branch"},
			{"free", "--upload-pack=x", "not a valid ref"},
		} {
			if _, err := e.Requests.Submit(ana, "infra", c.job, model.Options{Ref: c.ref, Check: true}, ""); !strings.Contains(model.Refusal(err), c.want) {
				t.Errorf("%s at %s: expected the refusal %q, got %v", c.job, c.ref, c.want, err)
			}
		}
		if q := worktest.Ask(ana, t, e, model.Options{Ref: "main", Check: true}); q.State != model.RequestQueued || q.Options.Ref != "" {
			t.Errorf("expected the configured ref to be a plain run, got %+v", q)
		}

		q := worktest.Ask(ana, t, e, model.Options{Ref: "release/a/1", Check: true, Answers: map[string]string{"pin": "1234"}})
		if q.State != model.RequestAwaitingApproval || q.Content != (model.Content{Commit: pinned, Base: base}) || len(q.Definition.Vars) > 0 || e.Requests.Unseal(q)["pin"] != "1234" {
			t.Fatalf("expected the configured job at the pinned commit to await approval, got %+v", q)
		}
		if r, err := e.Reviews.Review(ana, q); err != nil || r.Author == "" || r.Subject != g.Git("log", "-1", "--format=%s", pinned) {
			t.Errorf("expected the approver to see the pinned commit, got %+v, %v", r, err)
		}
		g.Commit("moved")
		must(t, e.Requests.Approve(worktest.As(t, "ben"), q.ID, q.Digest(), nil))
		var wg sync.WaitGroup
		wg.Go(func() { _ = e.Projects.Run(t.Context()) }) // it returns nil
		t.Cleanup(wg.Wait)
		q = e.StateOf(t, q.ID)
		testwait.Until(t, "the checkout", func() bool {
			d, err := e.Requests.Decide(t.Context(), q, nil, nil)
			return d.Wait == "" && err == nil
		})
		if spec, p, err := e.Requests.Admit(t.Context(), q); err != nil || spec.Digest() != q.Digest() || p.Commit != pinned || p.Ref != "release/a/1" {
			t.Errorf("expected the approved commit to run, got %+v, %v", p, err)
		}

		next := settings.Defaults()
		next.Groups, next.Projects = e.Settings.Groups, map[string]settings.Project{"infra": {Git: g.Dir, Branch: "main"}}
		e.Settings.Replace(next)
		e.Projects.Reload()
		if _, _, err := e.Requests.Admit(t.Context(), q); !strings.Contains(model.Refusal(err), "allows no other ref") {
			t.Errorf("expected a refusal without launch_refs, got %v", err)
		}
	})
}

func TestApprovalOfARefCoversItsRequirements(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		role, g := gittest.New(t), gittest.New(t)
		g.Commit("jobs: {site: {playbook: site.yml, launch: [ref], approve: leads}}")
		g.Git("checkout", "-q", "-b", "next")
		must(t, os.WriteFile(filepath.Join(g.Dir, "requirements.yml"), []byte("- {src: 'git+file://"+role.Dir+"', version: main}"), 0o600))
		g.Git("add", ".")
		g.Commit("# ignored")
		e, ana, _ := worktest.New(t, settings.Project{Git: g.Dir, Branch: "main", LaunchRefs: []settings.RefPattern{"next"}})
		e.Projects.Program = "/bin/true"
		must(t, e.Projects.Sync(t.Context(), "infra"))
		var wg sync.WaitGroup
		wg.Go(func() { _ = e.Projects.Run(t.Context()) }) // it returns nil
		t.Cleanup(wg.Wait)
		commit := role.Commit("1")
		for _, moves := range []bool{true, false} {
			q := worktest.Ask(ana, t, e, model.Options{Ref: "next"})
			if !strings.HasSuffix(q.Content.Branches, " main "+commit) {
				t.Fatalf("expected the request to have the role at %s, got %+v", commit, q.Content)
			}
			if moves {
				commit = role.Commit("2")
			}
			must(t, e.Requests.Approve(worktest.As(t, "ben"), q.ID, q.Digest(), nil))
			q = e.StateOf(t, q.ID)
			testwait.Until(t, "the installation", func() bool {
				d, err := e.Requests.Decide(t.Context(), q, nil, nil)
				return d.Wait == "" && err == nil
			})
			spec, _, err := e.Requests.Admit(t.Context(), q)
			if (moves && !strings.Contains(model.Refusal(err), "has moved")) || (!moves && (err != nil || spec.Digest() != q.Digest())) {
				t.Errorf("the branch moves: %v; expected only the approved commit to run, got %+v, %v", moves, spec.Content, err)
			}
		}
	})
}

func TestUnapprovedRefIsNotListed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		q := worktest.Ask(ana, t, e, model.Options{})
		_, _, err := e.Requests.Listable(ana, q)
		must(t, err)
		q.Options.Ref = "feature"
		if _, _, err := e.Requests.Listable(ana, q); !errors.Is(err, requests.ErrUnapprovedRef) {
			t.Errorf("got %v, want %v", err, requests.ErrUnapprovedRef)
		}
	})
}
