package multiserver

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestUndoWaitsForTheServerOfAWave: the wave changes its host and fails while its server cannot
// reach the database. An earlier undo would have missed that change.
func TestUndoWaitsForTheServerOfAWave(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := NewSite(t, 1, "  web: {playbook: web.yml, rollout: {waves: [100%], on_failure: undo}}\n")
	s.write(s.project, "web.yml", strings.ReplaceAll(`
- hosts: all
  gather_facts: false
  tasks:
    - copy: {content: new, dest: WORK/early}
    - wait_for: {path: WORK/hold, state: absent}
    - copy: {content: new, dest: WORK/late}
    - wait_for: {path: WORK/never, timeout: 1}
`, "WORK", s.work))
	s.write(s.work, "hold", "")
	j := &slicedJob{Site: s, lost: s.Add(), stays: s.Add()}
	j.stays.Serve("drain")
	j.id = j.lost.Ask("web")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the requests: %+v", s.requests("q.id > 0"))
		}
	})
	var waves []Request
	testwait.Until(t, "the wave to be held", func() bool {
		waves = s.requests("q.part_of = $1 AND q.state = 'running' AND q.run <> ''", j.id)
		return len(waves) == 1 && s.read(s.work, "early") == "new"
	})
	j.stays.Serve("undrain")

	j.lost.cut.Store(true)
	if r := j.ends("halted"); !strings.Contains(r.Refusal, "Resume and Undo are available once") || len(r.Stages) != 1 {
		t.Errorf("expected a wait for the server and no undo, got %+v", r)
	}
	err := j.stays.call(fmt.Sprintf("/api/v2/pipelines/%d/undo", j.id), "{}", nil)
	if err == nil || !strings.Contains(err.Error(), "may still be changing hosts") {
		t.Fatalf("expected the undo to be refused, got %v", err)
	}

	s.must(os.Remove(filepath.Join(s.work, "hold")))
	j.lost.recordEnds(waves[0].run)
	if got := s.read(s.work, "late"); got != "new" {
		t.Fatalf("expected the wave to go on without its server, got the content %q", got)
	}
	j.lost.cut.Store(false)
	testwait.Until(t, "the automatic undo", func() bool { return j.result().Status == "undone" })
	if left := s.read(s.work, "early") + s.read(s.work, "late"); left != "" {
		t.Errorf("expected both files to be gone, got the content %q", left)
	}
}
