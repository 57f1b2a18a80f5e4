package multiserver

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/storage/datadir"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestWatch edits the files of a dialed host and of an outbound agent, before and after the server that listens is killed.
func TestWatch(t *testing.T) {
	harness.ReleaseTier(t)
	s := NewSite(t, 1, "  dialed: {playbook: files.yml, watch: true, prompts: {text: {required: true}}}\n"+
		"  outbound: {playbook: files.yml, inventory: volant.enrolled, vars: {text: managed}, watch: true}\n")
	s.write(s.project, "files.yml", fmt.Sprintf("- hosts: all\n  gather_facts: false\n  tasks:\n  - copy: {content: '{{ text }}', dest: '%s/{{ awx_job_template_name }}'}\n", s.work))
	a := s.Add()
	first, err := a.tryAsk("dialed", `{"answers": {"text": "managed"}}`)
	s.must(err)
	s.Ends(first, "changed")
	b := s.Add()
	b.awaitSharing()
	b.enrolCaller()
	testwait.Until(t, "both servers to list the enrolled host", func() bool {
		return strings.Contains(s.read(a.dir, datadir.Enrolled), "ansible_") && strings.Contains(s.read(b.dir, datadir.Enrolled), "ansible_")
	})
	s.Ends(b.Ask("outbound"), "changed")
	count := func(query string) (n int) {
		s.must(s.db.QueryRow("SELECT count(*) FROM " + query).Scan(&n))
		return n
	}
	t.Cleanup(func() {
		if t.Failed() {
			var hosts string
			err := s.db.QueryRow("SELECT (SELECT string_agg(state, ' ') FROM host_jobs) || (SELECT string_agg(body, ' ') FROM watches)").Scan(&hosts)
			t.Logf("requests: %+v\nhosts: %s (%v)", s.requests("true"), hosts, err)
		}
	})
	testwait.Until(t, "both hosts to be watched", func() bool {
		return count(`watches WHERE body NOT LIKE '%"problem"%' AND body LIKE '%"watched":1,%'`) == 2
	})
	if n := len(a.listeners()); n != 2 || len(b.listeners()) > 0 {
		t.Fatalf("the first server has %d listeners, want both", n)
	}
	edit := func(text string, drifted int) {
		t.Helper()
		s.write(s.work, "dialed", text)
		s.write(s.work, "outbound", text)
		testwait.Within(t, harness.LatencyLimit(25*time.Second), fmt.Sprintf("%d drifted hosts after writing %q", drifted, text), func() bool {
			return count("host_jobs WHERE state = 'drifted'") == drifted && count("host_jobs WHERE state = 'ok'") == 2-drifted && len(s.requests("q.state <> 'over'")) == 0
		})
	}
	edit("by hand", 2)
	testwait.Until(t, "the other server to show the diff", func() bool { return strings.Contains(s.client.Get("http://"+b.address+"/").Body, "by hand") })
	edit("managed", 0)
	if n := count("requests WHERE who = 'watch'"); n != 4 {
		t.Errorf("got %d checks, want one for each edit", n)
	}

	listeners := a.listeners()
	a.Kill(false)
	edit("while no server listens", 2)
	edit("managed", 0)
	for _, dir := range listeners {
		if s.read(dir, "cmdline") != "" {
			t.Errorf("the listener %s has outlived its server", dir)
		}
	}
	if n := count("requests WHERE who = 'watch'"); n != 8 {
		t.Errorf("got %d checks after the takeover, want one for each edit", n)
	}
	b.Serve("drain")
	testwait.Until(t, "a drained server to end its listeners", func() bool { return len(b.listeners()) == 0 })
}

// listeners returns the directories in /proc of the server's listeners.
func (n *Node) listeners() (dirs []string) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", n.Server.Process.Pid))
	for _, thread := range threads {
		for child := range strings.FieldsSeq(n.read(thread, "children")) {
			if line, _ := os.ReadFile("/proc/" + child + "/environ"); strings.Contains(string(line), "=listen\x00") {
				dirs = append(dirs, "/proc/"+child)
			}
		}
	}
	return dirs
}
