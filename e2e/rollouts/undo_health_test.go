package rollouts

import (
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/e2e/harness"
)

// TestAutomaticUndoReturnsDrainedHosts fails the second wave in verify, and then in drain, where
// it has changed nothing. Either way, h2 must be in service before h1 is drained.
func TestAutomaticUndoReturnsDrainedHosts(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	if !harness.InPrivateNetwork(t) { // the baseline of a process host would have the ports of other tests
		return
	}
	l := harness.NewLab(t, "process", "2")
	root := filepath.Dir(l.File("hosts/h1", "old"))
	l.File("hosts/h2", "old")
	step := func(name string) string {
		return onEachHost(root, "shell: cd "+root+"; step="+name+"-{{ inventory_hostname }}-$(cat ROOT/HOST); echo $step >>log; test ! -e $step")
	}
	s := plainSite(l, map[string]string{
		"volant.yml": `defaults: {verify: verify.yml, drain: drain.yml, undrain: undrain.yml}
jobs: {site: {playbook: site.yml, inventory: hosts, rollout: {waves: [1, 100%], on_failure: undo}}}
`,
		"site.yml":  onEachHost(root, "template: {src: app.j2, dest: 'ROOT/HOST'}"),
		"drain.yml": step("drain"), "verify.yml": step("verify"), "undrain.yml": step("undrain"),
	})

	for _, tc := range []struct{ release, fails, undoOfH2 string }{
		{"v1", "verify-h2-v1", "drain-h2-v1 verify-h2-v1 verify-h2-old undrain-h2-old"},
		{"v2", "drain-h2-old", "verify-h2-old verify-h2-old undrain-h2-old"},
	} {
		l.File("hosts/"+tc.fails, "")
		l.File("hosts/log", "")
		s.await(s.rollOut(tc.release), model.PipelineUndone)

		undoOfH1 := strings.ReplaceAll("drain-h1-NEW verify-h1-NEW verify-h1-old undrain-h1-old", "NEW", tc.release)
		want := tc.fails + " " + tc.undoOfH2 + " " + undoOfH1
		if got := strings.Join(strings.Fields(read(t, filepath.Join(root, "log"))), " "); !strings.HasSuffix(got, want) {
			t.Fatalf("expected the steps to end with %q, got %q", want, got)
		}
	}
}

// TestHaltedRolloutKeepsAHostInService resumes and skips a wave whose host keeps failing, and then
// undoes the rollout.
func TestHaltedRolloutKeepsAHostInService(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	if !harness.InPrivateNetwork(t) {
		return
	}
	l := harness.NewLab(t, "process", "2")
	root := filepath.Dir(l.File("hosts/h1", "old"))
	l.File("hosts/h2", "old")
	s := plainSite(l, map[string]string{
		"volant.yml": `defaults: {verify: verify.yml, drain: drain.yml, undrain: undrain.yml}
jobs: {site: {playbook: site.yml, inventory: hosts, rollout: {waves: [1, 100%]}}}
`,
		"site.yml":    onEachHost(root, "template: {src: app.j2, dest: 'ROOT/HOST'}"),
		"drain.yml":   onEachHost(root, "file: {path: 'ROOT/HOST.drained', state: touch}"),
		"verify.yml":  onEachHost(root, "command: grep -q old ROOT/HOST"),
		"undrain.yml": onEachHost(root, "file: {path: 'ROOT/HOST.drained', state: absent}"),
	})

	path := s.rollOut("bad")
	s.await(path, model.PipelineHalted)
	s.control(path, "resume")
	if p, body := s.await(path, model.PipelineHalted); len(p.Stages[0].Attempts) != 2 {
		t.Fatalf("expected a second attempt, got %s", body)
	}
	s.call(strings.TrimPrefix(path, "/api/v2/")+"/skip", `{"reason":"It will be fine."}`, nil)
	if p, body := s.await(path, model.PipelineHalted); !strings.Contains(p.Message, "would leave no host in service") {
		t.Fatalf("expected h2 not to be drained, got %s", body)
	}

	s.control(path, "undo")
	s.await(path, model.PipelineUndone)
	drained, err := filepath.Glob(filepath.Join(root, "*.drained"))
	if got := read(t, filepath.Join(root, "h1")); got != "old" || len(drained) > 0 || err != nil {
		t.Errorf("expected h1 to be restored and no host to be drained, got %q, %q and %v", got, drained, err)
	}
}
