package jobruns_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"
)

// onlyFinding returns the ID of the one finding that the server has.
func (s *previewSite) onlyFinding() string {
	s.t.Helper()
	var list struct{ Items []struct{ ID string } }
	body := s.send("ben", "GET /findings", "").Body
	if err := json.Unmarshal([]byte(body), &list); err != nil || len(list.Items) != 1 {
		s.t.Fatalf("expected one finding, got %v: %s", err, body)
	}
	return list.Items[0].ID
}

// newDriftSite has applied a job to web1 and web2. Its first task is on every host.
func newDriftSite(t *testing.T, moreTasks string) *previewSite {
	t.Helper()
	s := newPreviewSite(t)
	s.write(map[string]string{
		"hosts":      "web1\nweb2\n[all:vars]\nansible_connection=local\n",
		"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts}}\n",
		"site.yml": fmt.Sprintf(`
- hosts: all
  gather_facts: false
  vars: {out: %q}
  tasks:
    - copy: {content: right, dest: "{{ out }}/{{ inventory_hostname }}"}
%s`, s.out, moreTasks),
	})
	s.run("dir/site", "{}")
	s.takeFiles()
	return s
}

func TestClientRemediatesWhatItHasShown(t *testing.T) {
	s := newDriftSite(t, "")
	volant := s.laptopOf("ben")
	s.run("dir/site", `{"check": true}`)
	id := s.onlyFinding()
	out, err := volant("findings", "show", id).CombinedOutput()
	token := regexp.MustCompile(`(?m)^Shown\S* +(\S+)$`).FindSubmatch(out)
	if err != nil || token == nil {
		t.Fatalf("expected a token, got %v: %s", err, out)
	}

	last, shown := s.lastRequest(), "--shown="+string(token[1])
	for _, args := range [][]string{{shown, "--host", "web1"}, {"--shown", ""}} {
		out, err := volant(append([]string{"findings", "remediate", id}, args...)...).CombinedOutput()
		if err == nil || s.lastRequest() != last {
			t.Fatalf("%q: expected a refusal, got %v: %s", args, err, out)
		}
	}
	if out, err := volant("findings", "remediate", id, shown).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s.ended(s.lastRequest())
	s.expectFiles("with the token", map[string]string{"web1": "right", "web2": "right"})
}

func TestRemediateDoesNotRepeatAMigration(t *testing.T) {
	s := newDriftSite(t, `    - {shell: "printf done > {{ out }}/migrated", run_once: true}`)
	s.run("dir/site", `{"check": true}`)
	q := s.ended(s.must("ben", "POST /findings/"+s.onlyFinding()+"/remediate", `{"hosts": ["web2"]}`).ID)
	expectTexts(t, "the run", s.send("ben", "GET /runs/"+q.Run, "").Body, "A task with run_once")
	s.expectFiles("after the repair", map[string]string{"web2": "right"})

	s.run("dir/site", `{"hosts": ["web2"]}`)
	s.expectFiles("after a run of the job", map[string]string{"web2": "right", "migrated": "done"})
}
