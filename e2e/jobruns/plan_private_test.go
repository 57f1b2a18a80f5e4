package jobruns_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/internal/testkit/storetest"
)

const privatePlaybook = `- hosts: all
  gather_facts: false
  vars: {db_password: correct-horse-battery}
  tasks:
    - {name: Write the settings, template: {src: motd.j2, dest: "{{ root }}/{{ inventory_hostname }}", mode: "0640"}}
`

// TestPrivateDiffsAreOnlyForApprovers lets one server make the plans, and another show them.
func TestPrivateDiffsAreOnlyForApprovers(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	const (
		keys    = "plan: true, approve: leads, launch: [ref]"
		private = "pool_size=42" // in no file of the project
	)
	s := newUndoSite(t, storetest.URL(t), keys)
	s.serve(s.dirs[0], "drain")
	for name, role := range map[string]string{"ben": "operator", "cy": "viewer", "dee": "operator"} {
		_, body := s.post("ana", "/access/invitations", url.Values{"name": {name}, "role": {role}})
		s.join(name, harness.ServerInvitation(body))
	}
	s.commit(keys, map[string]string{"site.yml": privatePlaybook, "motd.j2": "pool_size={{ 6 * 7 }}\nlogin={{ db_password }}\n"})
	// planOf returns the check run of a request that awaits approval.
	planOf := func(at string) string {
		t.Helper()
		s.approvalForm(at)
		var q struct {
			Run string `json:"plan_run_id"`
		}
		err := s.people["ana"].Call(s.address+"/api/v2"+at, "", &q)
		if err != nil {
			t.Fatal(err)
		}
		return q.Run
	}
	expect := func(shown bool, who string, paths ...string) {
		t.Helper()
		for _, path := range paths {
			r := s.people[who].Get(s.address + path)
			if r.Err() != nil || strings.Contains(r.Body, private) != shown || strings.Contains(r.Body, "correct-horse") {
				t.Errorf("%s at %s: expected no password, and the private diff to be shown: %t; got %v\n%s", who, path, shown, r.Err(), r.Body)
			}
		}
	}

	s.git.Git("checkout", "-q", "-b", "mine")
	writeTree(t, s.git.Dir, map[string]string{"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts, plan_private_diffs: true, " + keys + "}\n"})
	s.git.Git("commit", "-q", "-a", "-m", "opt in")
	s.git.Git("checkout", "-q", "-")
	at := s.requestJob("site", `{"ref": "mine"}`)
	s.says(at, "Check run of the plan")
	s.post("ben", "/requests/2/approve", nil) // the plan of another ref
	planOf(at)
	expect(false, "ben", at, "/api/v2"+at+"/plan")
	s.says(at, "<code>plan_private_diffs: true</code>")

	s.commit(keys+", plan_private_diffs: true", map[string]string{})
	at = s.requestJob("site", "{}")
	run := planOf(at)
	views := []string{at, "/api/v2" + at + "/plan", "/runs/" + run + "/plan", "/api/v2/runs/" + run + "/plan"}
	expect(true, "ben", views...)
	for _, who := range []string{"ana", "cy", "dee"} { // the requester, a viewer, and an operator outside the team
		expect(false, who, views...)
	}
	expect(false, "ben", "/api/v2"+at, "/api/v2"+at+"/plan/markdown", "/api/v2/runs/"+run+"/plan/markdown", "/runs/"+run)
	if _, page := s.get("cy", at+"?text="+private[5:]); !strings.Contains(page, "Nothing matches the filter") {
		t.Errorf("expected the filter not to search private diffs for a viewer:\n%s", page)
	}
	out, err := s.remoteCommand()("plan", "infra/site", "--format", "json").CombinedOutput()
	if err != nil || bytes.Contains(out, []byte(private)) {
		t.Errorf("expected a plan without the private diff from --on, got %v:\n%s", err, out)
	}
	expectNotStored(t, private, s.dirs[1], run)

	s.post("ben", at+"/approve", s.approvalForm(at))
	applied := s.until(at, "2 hosts changed")
	expect(false, "ben", append(views, "/runs/"+applied+"/plan")...)
}

// expectNotStored searches the files of a data directory, and the plan in the record of a run.
func expectNotStored(t *testing.T, text, dir, run string) {
	t.Helper()
	path := record.Dir(filepath.Join(dir, "records")).Path(run)
	p, err := plan.FromRecord(path)
	if err != nil || len(p.Private) == 0 {
		t.Fatalf("expected a plan with encrypted diffs, got %v", err)
	}
	var stored bytes.Buffer
	r, err := record.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close() //nolint:errcheck // it was only read
	for line, _ := r.Raw(); line != nil; line, _ = r.Raw() {
		stored.Write(line)
	}
	stored.Write(p.Private)
	err = plan.JSON(&stored, &p.Report)
	if err != nil || strings.Contains(stored.String(), text) {
		t.Errorf("expected a record without %q, got %v:\n%s", text, err, &stored)
	}
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			content, _ := os.ReadFile(filepath.Join(dir, name)) // the server may have removed it
			if bytes.Contains(content, []byte(text)) {
				t.Errorf("expected %s not to contain %q", name, text)
			}
		}
		return nil
	})
}

// requestJob requests a job as ana, and returns the path of the request.
func (f *fixture) requestJob(job, body string) string {
	f.t.Helper()
	var q struct{ ID int64 }
	err := f.people["ana"].Call(f.address+"/api/v2/jobs/infra/"+job+"/launch", body, &q)
	if err != nil {
		f.t.Fatal(err)
	}
	return fmt.Sprint("/requests/", q.ID)
}

// approvalForm waits until a request has a plan and the texts, and returns ben's form.
func (f *fixture) approvalForm(at string, texts ...string) url.Values {
	f.t.Helper()
	f.says("/api/v2"+at, append(texts, `"plan_run_id"`)...)
	_, page := f.get("ben", at)
	form, offered := harness.ServerApprovalForm(page)
	if !offered {
		f.t.Fatalf("expected an approval form:\n%s", page)
	}
	return form
}
