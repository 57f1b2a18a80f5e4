package rollouts

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/e2e/browser"
	"volant/e2e/harness"
)

// TestCanaryThatIsLeftAlone has a verify playbook that edits the file of a bad release before it
// fails, so that the automatic undo finds it changed. The page's two buttons each return the host.
func TestCanaryThatIsLeftAlone(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	if !harness.InPrivateNetwork(t) { // the baseline of a process host would have the ports of other tests
		return
	}
	l := harness.NewLab(t, "process", "2")
	root := filepath.Dir(l.File("hosts/h1", "old"))
	l.File("hosts/h2", "old")
	s := plainSite(l, map[string]string{
		"volant.yml": `defaults: {verify: verify.yml, drain: drain.yml, undrain: undrain.yml}
jobs: {site: {playbook: site.yml, inventory: hosts, rollout: {waves: [canary, 100%], on_failure: undo}}}
`,
		"site.yml":    onEachHost(root, "template: {src: app.j2, dest: 'ROOT/HOST'}"),
		"drain.yml":   onEachHost(root, "file: {path: 'ROOT/HOST.drained', state: touch}"),
		"verify.yml":  onEachHost(root, "shell: grep -q good ROOT/HOST || { echo edited >ROOT/HOST; false; }"),
		"undrain.yml": onEachHost(root, "file: {path: 'ROOT/HOST.drained', state: absent}"),
	})
	expect := func(when, want string) {
		t.Helper()
		drained, err := filepath.Glob(filepath.Join(root, "*.drained"))
		got := strings.Fields(read(t, filepath.Join(root, "h1")) + " " + read(t, filepath.Join(root, "h2")))
		for _, path := range drained {
			got = append(got, filepath.Base(path))
		}
		if strings.Join(got, " ") != want || err != nil {
			t.Fatalf("%s: expected %q, got %q, %v", when, want, got, err)
		}
	}
	leaveAlone := func(release string) (path, page string) {
		t.Helper()
		path = s.rollOut(release)
		p, body := s.await(path, model.PipelinePartlyUndone)
		isNamed := slices.Equal(p.LeftAlone, []string{"h1"}) && slices.Equal(p.Drained, p.LeftAlone)
		if !isNamed || p.ShownStatus() != "not_undone" || !strings.Contains(p.Message, "changed since") || len(p.NextCommands) != 2 {
			t.Fatalf("expected h1 to be left alone and drained, with its cause and two commands, got %s", body)
		}
		expect("after "+release, "edited good h1.drained")
		s.shows("/api/v2/hosts/h1", `"status":"failed"`)
		s.shows("/api/v2/holds", `"hosts":["h1"]`)
		return path, fmt.Sprint("/pipelines/", p.ID)
	}
	s.await(s.rollOut("good"), model.PipelineSucceeded)
	pages := browser.Visit(t, s.url, "ana")

	path, page := leaveAlone("bad")
	pages.Expect(page, "override=yes", "Changed since", filepath.Join(root, "h1"), "With an override")
	pages.Follow("Override…", "The causes that this undo overrides")
	pages.Choose("mixed", "no")
	pages.Follow("Undo 1 host", "Undo without mixed hosts requested by ana.")
	s.await(path, model.PipelineUndone)
	expect("after the override", "good good")

	path, page = leaveAlone("worse")
	p, _ := s.await(path, model.PipelinePartlyUndone)
	pages.Open("/runs/" + p.Stages[0].Attempts[0].Run + "/undo")
	pages.Follow("Preview", "With an override")
	pages.Follow("Override…", "Override and undo")

	pages.Open(page)
	pages.Follow("Roll back…", "This is a rollback")
	pages.Follow("Roll back", "Requested by ana")
	s.shows("/api/v2/pipelines?limit=1", `"status":"succeeded"`)
	expect("after the rollback", "good good")
	s.shows("/api/v2/hosts/h1", `"status":"in_sync"`)
	if p, body := s.await(path, model.PipelinePartlyUndone); len(p.LeftAlone)+len(p.Drained)+len(p.NextCommands) > 0 {
		t.Errorf("expected the rollout to offer nothing after the rollback, got %s", body)
	}
}
