package multiserver

import (
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestCutOffStepIsNotRepeated: the step finishes while its server cannot reach the database.
func TestCutOffStepIsNotRepeated(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	for name, mid := range map[string]string{
		"one run": "{playbook: web.yml, inventory: volant.enrolled}",
		"slices":  "{playbook: web.yml, inventory: volant.enrolled, slice_size: 4}",
		"nested":  "{steps: [web]}",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := NewSite(t, 1, "  web: {playbook: web.yml, inventory: volant.enrolled}\n  mid: "+mid+"\n"+
				"  post: {playbook: post.yml, inventory: volant.enrolled}\n  release: {steps: [mid, post]}\n")
			s.write(s.project, "web.yml", "- hosts: all\n  gather_facts: false\n  tasks:\n  - ping: {data: '{{ inventory_hostname }}'}\n")
			s.write(s.project, "post.yml", "- hosts: all\n  gather_facts: false\n  tasks:\n  - debug: {msg: done}\n")
			j := &slicedJob{Site: s, lost: s.Add(), stays: s.Add()}
			j.held = j.lost.startAgents(j.lost.relay)
			testwait.Until(t, "the agents to be enrolled", func() bool {
				var page struct{ Items []struct{ Connected bool } }
				s.must(j.lost.call("/api/v2/enrolled-hosts", "", &page))
				connected := 0
				for _, h := range page.Items {
					if h.Connected {
						connected++
					}
				}
				return connected == slicedHosts
			})
			j.stays.Serve("drain")
			j.id = j.lost.Ask("release")
			var runs []Request
			testwait.Until(t, "the step to be held", func() bool {
				runs = s.requests("q.server = $1 AND q.run <> ''", j.lost.id)
				return len(runs) == 1 && len(j.held.hostsWith(1)) == slicedHosts
			})

			j.lost.cut.Store(true)
			if r := j.ends("failed"); !strings.Contains(r.Refusal, "Resume is available once") {
				t.Errorf("expected what Resume waits for, got %+v", r)
			}
			if err := j.resume(); err == nil || !strings.Contains(err.Error(), "may still be changing hosts") {
				t.Fatalf("expected the resume to be refused, got %v", err)
			}

			j.held.open()
			j.lost.recordEnds(runs[0].run)
			j.lost.cut.Store(false)
			testwait.Until(t, "the corrected outcome", func() bool { return strings.Contains(j.result().Message, "Resume continues with post.") })
			j.must(j.resume())
			j.ends("succeeded")
			if once := j.held.hostsWith(1); len(once) != slicedHosts {
				t.Errorf("expected the task once on each host, got that only on %q", once)
			}
			if posts := s.stageRequests(j.id, "1"); len(posts) != 1 {
				t.Errorf("expected one request of post, got %+v", posts)
			}
		})
	}
}
