package jobruns_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

// previewSite is a server with the projects "git" and "dir", which have the same files. Their jobs
// write all that they read to files for each host. ben requests runs, and ana approves them.
type previewSite struct {
	*fixture
	repository   *gittest.Remote
	outside, out string // the inventory and the secret; the files of the hosts
	state        previewState
}

// previewState is everything that decides what hosts get.
type previewState struct {
	release, tier, secret int
	choices               string
	hosts                 []string
}

const previewJobs = `
defaults:
  playbook: site.yml
  inventory: inventory.sh
  secrets: {db: db}
  prompts:
    env: {choices: [%s]}
    pin: {type: secret}
jobs:
  site: {}
  guarded: {approve: leads}
`

const previewPlaybook = `
- hosts: all
  gather_facts: false
  tasks:
    - {name: Configure, copy: {content: "release-%d {{ env }} tier-{{ tier }}\n", dest: "%[2]s/{{ inventory_hostname }}"}}
    - {name: Store the password, copy: {content: "{{ db }}{{ pin }}", dest: "%[2]s/{{ inventory_hostname }}.secret"}}
    - {name: Migrate, command: "true", changed_when: false}
`

func newPreviewSite(t *testing.T) *previewSite {
	t.Helper()
	s := &previewSite{fixture: bareFixture(t), repository: gittest.New(t), outside: t.TempDir(), out: t.TempDir()}
	s.state = previewState{choices: "production, staging", hosts: []string{"web1", "web2"}}
	s.writeProject("git")
	s.writeProject("dir")
	s.writeOutside()
	s.with = func(set *settings.Settings) {
		set.Projects = map[string]settings.Project{"git": {Git: s.repository.Dir, Branch: "main"}, "dir": {Path: s.project}}
		set.Secrets = map[string]settings.Secret{"db": {File: filepath.Join(s.outside, "db"), Projects: []string{"git", "dir"}}}
	}
	s.start()
	t.Cleanup(func() { s.stop() })
	_, page := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(page))
	s.must("ana", "POST /projects/git/sync", "")
	return s
}

// writeProject gives a project the files of the state.
func (s *previewSite) writeProject(project string) {
	s.t.Helper()
	dir := map[string]string{"git": s.repository.Dir, "dir": s.project}[project]
	writeTree(s.t, dir, map[string]string{
		"volant.yml":   fmt.Sprintf(previewJobs, s.state.choices),
		"site.yml":     fmt.Sprintf(previewPlaybook, s.state.release, s.out),
		"inventory.sh": "#!/bin/sh\ncat " + filepath.Join(s.outside, "inventory") + "\n",
	})
	if err := os.Chmod(filepath.Join(dir, "inventory.sh"), 0o700); err != nil { //nolint:gosec // it is a script
		s.t.Fatal(err)
	}
	if project != "git" {
		return
	}
	s.repository.Git("add", ".")
	s.repository.Git("commit", "-q", "--allow-empty", "-m", fmt.Sprint("Release ", s.state.release))
	if s.address != "" {
		s.must("ana", "POST /projects/git/sync", "")
	}
}

// writeOutside writes the inventory and the secret of the state, which are in no project.
func (s *previewSite) writeOutside() {
	s.t.Helper()
	hosts, _ := json.Marshal(s.state.hosts) // they are strings
	writeTree(s.t, s.outside, map[string]string{
		"db": fmt.Sprint("long-password-", s.state.secret),
		"inventory": fmt.Sprintf(`{"web": {"hosts": %s, "vars": {"ansible_connection": "local", "tier": %d}}, "_meta": {"hostvars": {}}}`,
			hosts, s.state.tier),
	})
}

// filesFor returns the files that a run in staging gives some hosts.
func (state previewState) filesFor(hosts []string) map[string]string {
	files := map[string]string{}
	for _, host := range hosts {
		files[host] = fmt.Sprintf("release-%d staging tier-%d\n", state.release, state.tier)
		files[host+".secret"] = fmt.Sprint("long-password-", state.secret)
	}
	return files
}

// takeFiles returns the files of the hosts, and removes them.
func (s *previewSite) takeFiles() map[string]string {
	s.t.Helper()
	paths, _ := filepath.Glob(s.out + "/*") // the pattern is valid
	files := map[string]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err = cmp.Or(err, os.Remove(path)); err != nil {
			s.t.Fatal(err)
		}
		files[filepath.Base(path)] = string(text)
	}
	return files
}

func (s *previewSite) expectFiles(when string, want map[string]string) {
	s.t.Helper()
	if got := s.takeFiles(); !maps.Equal(got, want) {
		s.t.Errorf("%s: expected the hosts to have %q, got %q", when, want, got)
	}
}

// send calls the API. route is a method and a path below /api/v2.
func (s *previewSite) send(who, route, body string) harness.ServerResponse {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	return s.people[who].Send(method, s.address+"/api/v2"+path, http.Header{"Content-Type": {"application/json"}}, body)
}

// previewReply has the fields of requests and previews that the tests read.
type previewReply struct {
	ID                           int64
	Status, Error, Reason, Shown string
	Digest                       string
	Run                          string `json:"run_id"`
	Prediction                   *struct{ Hosts []string }
}

func (s *previewSite) must(who, route, body string) (reply previewReply) {
	s.t.Helper()
	r := s.send(who, route, body)
	if err := r.Err(); err != nil {
		s.t.Fatal(err)
	}
	_ = json.Unmarshal([]byte(r.Body), &reply) // other resources have other fields
	return reply
}

// ended waits for the end of a request.
func (s *previewSite) ended(id int64) (q previewReply) {
	s.t.Helper()
	testwait.Until(s.t, fmt.Sprint("the end of request ", id), func() bool {
		q = s.must("ana", fmt.Sprint("GET /requests/", id), "")
		return !slices.Contains([]string{"queued", "running", "awaiting_approval"}, q.Status)
	})
	return q
}

// run requests a run of PROJECT/JOB as ben, and returns its ID once it has ended.
func (s *previewSite) run(job, body string) string {
	s.t.Helper()
	q := s.ended(s.must("ben", "POST /jobs/"+job+"/launch", body).ID)
	if q.Run == "" {
		s.t.Fatalf("expected a run of %s, got %+v", job, q)
	}
	return q.Run
}

// lastRequest returns the number of the newest request.
func (s *previewSite) lastRequest() int64 {
	s.t.Helper()
	var page struct{ Items []previewReply }
	if err := s.people["ana"].Call(s.address+"/api/v2/requests?limit=1", "", &page); err != nil || len(page.Items) == 0 {
		s.t.Fatalf("expected a request, got %v", err)
	}
	return page.Items[0].ID
}

// pageForm is a form of a page with the values that a browser would send.
type pageForm struct {
	page, action string
	fields       url.Values
}

// formOf reads the form of a page that has a text in its markup.
func (s *previewSite) formOf(page, text string) pageForm {
	s.t.Helper()
	attribute := func(tag, name string) string {
		if m := regexp.MustCompile(`\s` + name + `="([^"]*)"`).FindStringSubmatch(tag); m != nil {
			return html.UnescapeString(m[1])
		}
		return ""
	}
	forms := regexp.MustCompile(`(?s)<form .*?</form>`).FindAllString(page, -1)
	i := slices.IndexFunc(forms, func(form string) bool { return strings.Contains(form, text) })
	if i < 0 {
		s.t.Fatalf("expected a form with %s:\n%s", text, page)
	}

	f := pageForm{page: html.UnescapeString(page), action: attribute(forms[i], "action"), fields: url.Values{}}
	for _, tag := range regexp.MustCompile(`<input [^>]*>`).FindAllString(forms[i], -1) {
		if kind := attribute(tag, "type"); (kind != "checkbox" && kind != "radio") || strings.Contains(tag, " checked") {
			f.fields.Add(attribute(tag, "name"), attribute(tag, "value"))
		}
	}
	for _, list := range regexp.MustCompile(`(?s)<select .*?</select>`).FindAllString(forms[i], -1) {
		option := cmp.Or(regexp.MustCompile(`<option [^>]* selected>`).FindString(list), regexp.MustCompile(`<option [^>]*>`).FindString(list))
		f.fields.Set(attribute(list, "name"), attribute(option, "value"))
	}
	return f
}

// launchForm opens a page as ben, and reads the form that starts its job.
func (s *previewSite) launchForm(path string) pageForm {
	s.t.Helper()
	_, page := s.get("ben", path)
	return s.formOf(page, `name="what"`)
}

// press sends a form as ben with the button that has a value for "what", and returns the next page.
func (s *previewSite) press(f pageForm, what string) string {
	s.t.Helper()
	if !strings.Contains(f.page, `value="`+what+`"`) {
		s.t.Fatalf("expected the button %s:\n%s", what, f.page)
	}
	f.fields.Set("what", what)
	_, page := s.post("ben", f.action, f.fields)
	return page
}

func (s *previewSite) setRole(role string) {
	s.t.Helper()
	s.must("ana", "PATCH /users/ben", `{"role": "`+role+`"}`)
}
