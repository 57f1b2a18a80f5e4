package jobruns_test

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var previewSeed = flag.Uint64("preview-seed", 1, "the seed of TestHostsGetWhatWasPreviewedOrNothing")

const (
	inStaging      = `{"answers": {"env": "staging"}}`
	checkInStaging = `{"answers": {"env": "staging"}, "check": true, "reason": "Ticket 7"}`
)

// previewButton shows a preview of a project's job. It returns the hosts of the preview, and the
// click that follows it.
type previewButton struct {
	name string
	show func(s *previewSite, project string) (hosts []string, click func())
}

// clickOn returns the click on Run, after it has confirmed that the page shows the state.
func (s *previewSite) clickOn(f pageForm) func() {
	s.t.Helper()
	expectTexts(s.t, "the preview", f.page, "+"+strings.TrimSpace(s.state.filesFor([]string{"web1"})["web1"]), "Migrate")
	return func() { s.press(f, "run") }
}

// callWith returns the call of an operation with the token of its preview.
func (s *previewSite) callWith(route, body string) (hosts []string, click func()) {
	s.t.Helper()
	p := s.must("ben", route+"/preview", body)
	if p.Prediction == nil {
		s.t.Fatalf("expected a prediction for %s", route)
	}
	return p.Prediction.Hosts, func() { s.send("ben", route, fmt.Sprintf(`{"shown": %q, %s`, p.Shown, body[1:])) }
}

// earlierRun returns a real run, whose files are removed and then previewed again.
func (s *previewSite) earlierRun(project string) string {
	s.t.Helper()
	run := s.run(project+"/site", inStaging)
	s.takeFiles()
	s.run(project+"/site", checkInStaging)
	return run
}

var previewButtons = []previewButton{
	{"Apply", func(s *previewSite, project string) ([]string, func()) {
		return s.state.hosts, s.clickOn(s.launchForm("/runs/" + s.run(project+"/site", checkInStaging) + "/again/all"))
	}},
	{"Rerun", func(s *previewSite, project string) ([]string, func()) {
		return s.state.hosts, s.clickOn(s.launchForm("/runs/" + s.earlierRun(project) + "/again/all"))
	}},
	{"a selection", func(s *previewSite, project string) ([]string, func()) {
		s.run(project+"/site", checkInStaging)
		_, page := s.post("ben", "/jobs", url.Values{"job": {project + "/site"}, "host": {"web1"}})
		f := s.formOf(page, `name="what"`)
		f.fields.Set("prompt.env", "staging")
		f.fields.Set("what", "current")
		_, page = s.post("ben", f.action, f.fields)
		return []string{"web1"}, s.clickOn(s.formOf(page, `name="what"`))
	}},
	{"Remediate", func(s *previewSite, project string) ([]string, func()) {
		s.earlierRun(project)
		path := "/jobs/" + project + "/site/remediate?limit=web1,web2"
		s.says(path, "Based on")
		return s.state.hosts, s.clickOn(s.launchForm(path))
	}},
	{"Approve", func(s *previewSite, project string) ([]string, func()) {
		s.run(project+"/guarded", checkInStaging)
		id := s.must("ben", "POST /jobs/"+project+"/guarded/launch", inStaging).ID
		f := s.formOf(s.says(fmt.Sprint("/requests/", id), "Based on"), `/approve"`)
		return s.state.hosts, func() {
			s.post("ana", f.action, f.fields)
			if s.must("ana", fmt.Sprint("GET /requests/", id), "").Status == "awaiting_approval" { // it was refused
				s.send("ana", fmt.Sprint("POST /requests/", id, "/cancel"), "")
			}
		}
	}},
	{"apply-check", func(s *previewSite, project string) ([]string, func()) {
		check := s.run(project+"/site", checkInStaging)
		return s.state.hosts, func() { s.send("ben", "POST /runs/"+check+"/apply", "{}") }
	}},
	{"launch-job", func(s *previewSite, project string) ([]string, func()) {
		s.run(project+"/site", checkInStaging)
		return s.callWith("POST /jobs/"+project+"/site/launch", `{"limit": "web2", "answers": {"env": "staging"}}`)
	}},
	{"rerun", func(s *previewSite, project string) ([]string, func()) {
		return s.callWith("POST /runs/"+s.earlierRun(project)+"/rerun", `{"on": "all"}`)
	}},
}

// previewChanges are what can change after a preview, by name.
var previewChanges = map[string]func(s *previewSite, project string){
	"nothing":               func(*previewSite, string) {},
	"the playbook":          func(s *previewSite, project string) { s.state.release++; s.writeProject(project) },
	"a prompt's definition": func(s *previewSite, project string) { s.state.choices = "production, test"; s.writeProject(project) },
	"a host variable":       func(s *previewSite, _ string) { s.state.tier++; s.writeOutside() },
	"the list of hosts":     func(s *previewSite, _ string) { s.state.hosts = []string{"web1", "web2", "web3"}; s.writeOutside() },
	"a secret":              func(s *previewSite, _ string) { s.state.secret++; s.writeOutside() },
	"a right":               func(s *previewSite, _ string) { s.setRole("viewer") },
}

// TestHostsGetWhatWasPreviewedOrNothing makes each change before a click and while its request is
// queued, in git and in a directory. The seed decides their order and their buttons.
func TestHostsGetWhatWasPreviewedOrNothing(t *testing.T) {
	s, random := newPreviewSite(t), rand.New(rand.NewPCG(*previewSeed, 0)) //nolint:gosec // it must be repeatable
	var trials []previewTrial
	for _, change := range slices.Sorted(maps.Keys(previewChanges)) {
		for _, project := range []string{"git", "dir"} {
			trials = append(trials, previewTrial{project: project, change: change}, previewTrial{project: project, change: change, queued: true})
		}
	}
	random.Shuffle(len(trials), func(i, j int) { trials[i], trials[j] = trials[j], trials[i] })
	for i, trial := range trials {
		trial.button = previewButtons[i%len(previewButtons)]
		s.try(trial)
	}
	for _, button := range previewButtons { // only the queue can notice this change
		s.try(previewTrial{project: "git", change: "a secret", queued: true, button: button})
	}
}

type previewTrial struct {
	project, change string
	queued          bool // the change follows the click
	button          previewButton
}

func (s *previewSite) try(trial previewTrial) {
	s.state.choices, s.state.hosts = "production, staging", []string{"web1", "web2"}
	s.writeProject(trial.project)
	s.writeOutside()
	hosts, click := trial.button.show(s, trial.project)
	shown := s.state.filesFor(hosts)

	s.must("ana", "PUT /pause", `{"reason": "A change is under way"}`)
	if trial.queued {
		click()
	}
	previewChanges[trial.change](s, trial.project)
	if !trial.queued {
		click()
	}
	s.must("ana", "DELETE /pause", "")
	q := s.ended(s.lastRequest())
	s.setRole("operator")

	// A refusal must have a cause. A queued request keeps its commit unless it has an approval,
	// and a limit excludes a new host.
	keepsCommit := trial.queued && trial.project == "git" && trial.button.name != "Approve"
	changesProject := trial.change == "the playbook" || trial.change == "a prompt's definition"
	mustRun := trial.change == "nothing" || (changesProject && keepsCommit) || (trial.change == "the list of hosts" && len(hosts) == 1)
	mustNotRun := trial.change == "a right"
	if got := s.takeFiles(); ((mustRun || len(got) > 0) && !maps.Equal(got, shown)) || (mustNotRun && len(got) > 0) {
		s.t.Errorf("seed %d: %s in %s, with a change of %s (queued: %t): the preview showed %q, the hosts got %q, and the last request is %+v",
			*previewSeed, trial.button.name, trial.project, trial.change, trial.queued, shown, got, q)
	}
}

// TestUserChoosesThePreviewedRevision: only a job with approvals has a copy of its directory.
func TestUserChoosesThePreviewedRevision(t *testing.T) {
	s := newPreviewSite(t)
	for _, job := range []string{"git/site", "dir/guarded", "dir/site"} {
		project, _, _ := strings.Cut(job, "/")
		s.state.choices = "production, staging"
		s.writeProject(project)
		check, shown := s.run(job, checkInStaging), s.state.filesFor(s.state.hosts)
		f := s.launchForm("/runs/" + check + "/again/all")
		if job == "dir/site" { // a copy of the same files, in which its check has not run
			s.run("dir/guarded", checkInStaging)
		}
		previewChanges["the playbook"](s, project)
		previewChanges["a prompt's definition"](s, project)

		f = s.formOf(s.press(f, "run"), `name="what"`)
		expectTexts(t, job, f.page, "Nothing was run", "The project has changed")
		if n := strings.Count(f.page, "has changed"); n != 1 {
			t.Errorf("%s: expected the page to name the change once, got %d times", job, n)
		}
		expectNoTexts(t, job, f.page, `value="run"`)
		if r := s.send("ben", "POST /runs/"+check+"/apply", "{}"); r.Status != http.StatusConflict {
			t.Errorf("%s: expected a conflict, got %d: %s", job, r.Status, r.Body)
		}
		if job == "dir/site" {
			expectNoTexts(t, job, f.page, "previewed revision")
			expectTexts(t, job, s.send("ben", "POST /runs/"+check+"/apply", `{"previewed_revision": true}`).Body, "The previewed revision is not available")
			continue
		}

		s.press(s.formOf(s.press(f, "previewed"), `name="what"`), "run")
		id := s.lastRequest()
		if job == "dir/guarded" {
			s.must("ana", fmt.Sprint("POST /requests/", id, "/approve"), fmt.Sprintf(`{"digest": %q}`, s.must("ana", fmt.Sprint("GET /requests/", id), "").Digest))
		}
		if q := s.ended(id); q.Reason != "Ticket 7" || q.Error != "" {
			t.Errorf("%s: expected a run with the reason of its check, got %+v", job, q)
		}
		s.expectFiles(job, shown)
	}
}

func TestCheckOfANewerCommitDoesNotReplaceTheOneToApply(t *testing.T) {
	s := newPreviewSite(t)
	s.state.choices = "production, staging"
	s.writeProject("git")
	check, shown := s.run("git/site", checkInStaging), s.state.filesFor(s.state.hosts)
	previewChanges["the playbook"](s, "git")
	s.run("git/site", checkInStaging)

	f := s.launchForm("/runs/" + check + "/again/all")
	expectTexts(t, "the form", f.page, "The project has changed")
	expectNoTexts(t, "the form", f.page, `value="run"`)
	s.press(s.formOf(s.press(f, "previewed"), `name="what"`), "run")
	s.ended(s.lastRequest())
	s.expectFiles("git/site", shown)
	expectTexts(t, "the audit log", s.send("ana", "GET /audit-log", "").Body, ": commit ")
}

// TestPreviewedRunUsesTheDirectoryItself has the tasks that would have another effect in a copy.
func TestPreviewedRunUsesTheDirectoryItself(t *testing.T) {
	s := newPreviewSite(t)
	s.write(map[string]string{"stale": "", "motd.j2": "# {{ template_fullpath }}\n", "site.yml": fmt.Sprintf(`
- hosts: web1
  gather_facts: false
  tasks:
    - template: {src: motd.j2, dest: %s/motd}
    - file: {path: "{{ playbook_dir }}/stale", state: absent}
    - file: {path: "{{ playbook_dir }}/current", src: motd.j2, state: link}
`, s.out)})
	s.ended(s.must("ben", "POST /runs/"+s.run("dir/site", checkInStaging)+"/apply", "{}").ID)

	if _, err := os.Lstat(filepath.Join(s.project, "stale")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("expected the run to remove a file of the project, got %v", err)
	}
	if _, err := os.Readlink(filepath.Join(s.project, "current")); err != nil {
		t.Errorf("expected the run to add a link to the project: %v", err)
	}
	previewed := s.takeFiles()
	if len(previewed) != 1 {
		t.Fatalf("expected the file of the template, got %q", previewed)
	}
	s.run("dir/site", inStaging)
	s.expectFiles("without a preview", previewed)
}

func TestEditedFormDoesNotRunUnderThePrediction(t *testing.T) {
	s := newPreviewSite(t)
	check := s.run("dir/site", `{"answers": {"env": "staging", "pin": "-first-pin"}, "check": true, "limit": "web1"}`)
	for _, c := range []struct{ env, pin, want string }{
		{"production", "-first-pin", "other prompt values"},
		{"staging", "-other-pin", "other values for the secret prompts"},
		{"staging", "", "pin is not stored"},
	} {
		f := s.launchForm("/runs/" + check + "/again/all")
		expectNoTexts(t, "the preview on web1", f.page, "web2")
		f.fields.Set("prompt.env", c.env)
		f.fields.Set("prompt.pin", c.pin)
		expectTexts(t, c.env+c.pin, s.press(f, "run"), c.want)
	}
	for _, answers := range []string{`{}`, `{"pin": ""}`} {
		expectTexts(t, answers, s.send("ben", "POST /runs/"+check+"/rerun", `{"answers": `+answers+`}`).Body, "pin is not stored")
	}
	if id := s.lastRequest(); id != 1 {
		t.Fatalf("expected no request after the check, got %d", id)
	}

	s.ended(s.must("ben", "POST /runs/"+check+"/apply", `{"answers": {"pin": "-first-pin"}}`).ID)
	want := s.state.filesFor([]string{"web1"})
	want["web1.secret"] += "-first-pin"
	s.expectFiles("with the values of the check", want)
}

func TestRerunNeverReplacesAValue(t *testing.T) {
	s := newPreviewSite(t)
	if env := s.launchForm("/jobs/dir/site").fields.Get("prompt.env"); env != "" {
		t.Errorf("expected no preselected choice, got %q", env)
	}
	setDefault := func(env string) {
		s.write(map[string]string{"volant.yml": strings.Replace(fmt.Sprintf(previewJobs, s.state.choices), "]}", "], default: "+env+"}", 1)})
	}
	setDefault("staging")
	run := s.run("dir/site", "{}")
	s.takeFiles()
	setDefault("production")
	s.ended(s.must("ben", "POST /runs/"+run+"/rerun", "{}").ID)
	s.expectFiles("after the default has changed", s.state.filesFor(s.state.hosts))

	previewChanges["a prompt's definition"](s, "dir")
	f := s.launchForm("/runs/" + run + "/again/all")
	expectTexts(t, "the form", f.page, `"staging" is no longer a choice`)
	expectTexts(t, "the form as it is", s.press(f, "run"), "is not one of")
	expectTexts(t, "the API", s.send("ben", "POST /runs/"+run+"/rerun", "{}").Body, "is not one of")
	s.expectFiles("after the choice was removed", map[string]string{})
}

// TestApplyWithAStaticInventory covers the runs that are not a plain playbook, and hosts with
// different diffs.
func TestApplyWithAStaticInventory(t *testing.T) {
	s := newPreviewSite(t)
	s.write(map[string]string{
		"hosts": "web1 tier=1\nweb2 tier=2\n[all:vars]\nansible_connection=local\n",
		"volant.yml": `
adhoc: {inventory: hosts, modules: [copy]}
defaults: {playbook: site.yml, inventory: hosts, vars: {env: staging, db: long-password-0, pin: ""}}
jobs: {site: {}, planned: {plan: true}, waves: {rollout: {waves: [1, 100%]}}}
`,
	})
	s.state.tier = 2
	for _, job := range []string{"dir/site", "dir/planned", "dir/waves"} {
		check := s.run(job, `{"check": true}`)
		_, page := s.post("ben", "/jobs", url.Values{"job": {job}, "host": {"web2"}})
		expectTexts(t, job, s.formOf(page, `name="what"`).page, "+release-0 staging tier-2")
		expectNoTexts(t, job, page, "tier-1")
		s.ended(s.must("ben", "POST /runs/"+check+"/apply", `{"hosts": ["web2"]}`).ID)
		s.expectFiles(job, s.state.filesFor([]string{"web2"}))
	}

	command := fmt.Sprintf(`{"pattern": "web1", "module": "copy", "args": "content=adhoc dest=%s/web1", "check": true}`, s.out)
	check := s.ended(s.must("ana", "POST /projects/dir/adhoc", command).ID).Run
	s.says("/runs/"+check+"/again/all", "the check of")
	s.ended(s.must("ana", "POST /runs/"+check+"/apply", "{}").ID)
	s.expectFiles("an ad hoc command", map[string]string{"web1": "adhoc"})
}

func TestClientAppliesACheck(t *testing.T) {
	s := newPreviewSite(t)
	volant := s.laptopOf("ben")
	check, shown := s.run("git/site", checkInStaging), s.state.filesFor(s.state.hosts)
	previewChanges["the playbook"](s, "git")
	if out, err := volant("runs", "apply", check).CombinedOutput(); err == nil || !strings.Contains(string(out), "The project has changed") {
		t.Errorf("expected a refusal, got %v: %s", err, out)
	}
	if out, err := volant("runs", "apply", check, "--previewed-revision").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s.ended(s.lastRequest())
	s.expectFiles("with the previewed revision", shown)
}

// TestRollbackAppliesTheRevisionThatWasShown: the form of a rollback shows a revision, not a check.
func TestRollbackAppliesTheRevisionThatWasShown(t *testing.T) {
	s := newPreviewSite(t)
	release := func() {
		previewChanges["the playbook"](s, "git")
		s.run("git/site", inStaging)
		s.takeFiles()
	}
	open := func() pageForm {
		s.says("/jobs/git/site/rollback", `id="rollback"`)
		_, page := s.get("ben", "/jobs/git/site/rollback")
		return s.formOf(page, `id="rollback"`)
	}
	release()
	release()
	shown, f := s.state.filesFor(s.state.hosts), open()
	release()
	last := s.lastRequest()
	s.post("ben", f.action, f.fields)
	if s.lastRequest() != last {
		t.Error("expected no rollback from a form that is older than the last release")
	}

	s.says("/jobs/git/site/rollback", "Release 2")
	f = open()
	s.must("ana", "PUT /pause", `{"reason": "A change is under way"}`)
	s.post("ben", f.action, f.fields)
	id := s.lastRequest()
	previewChanges["the playbook"](s, "git")
	s.must("ana", "DELETE /pause", "")
	s.ended(id)
	s.expectFiles("after a commit while the rollback was queued", shown)
}

func TestRollbackInTheAPIIsBoundToItsPreview(t *testing.T) {
	const route = "POST /jobs/git/site/rollback"
	s := newPreviewSite(t)
	release := func() map[string]string {
		previewChanges["the playbook"](s, "git")
		s.run("git/site", inStaging)
		return s.takeFiles()
	}
	bound := func() string { return fmt.Sprintf(`{"shown": %q}`, s.must("ben", route+"/preview", "{}").Shown) }
	release()
	previous, outdated := release(), bound()
	release()

	last := s.lastRequest()
	expectTexts(t, "the preview", s.send("ben", route+"/preview", `{"no_drain": true}`).Body, `"release":2`, `"replaces":[`, `"no_drain":true`)
	if r := s.send("ben", route, outdated); r.Status != http.StatusConflict || s.lastRequest() != last {
		t.Errorf("expected a conflict and no request after another release, got %d: %s", r.Status, r.Body)
	}
	s.ended(s.must("ben", route, bound()).ID)
	s.expectFiles("with the present token", previous)
}

// TestRollbackFormFollowsTheDrainOfTheRelease: a rollback runs the playbooks of its release.
func TestRollbackFormFollowsTheDrainOfTheRelease(t *testing.T) {
	s := newPreviewSite(t)
	for i, drains := range []bool{true, false, true} {
		keys := ""
		if drains {
			keys = "drain: pool.yml, undrain: pool.yml"
		}
		writeTree(t, s.repository.Dir, map[string]string{
			"volant.yml": strings.Replace(fmt.Sprintf(previewJobs, s.state.choices), "site: {}", "site: {"+keys+"}", 1),
			"site.yml":   fmt.Sprintf(previewPlaybook, i, s.out),
			"pool.yml":   "- {hosts: all, gather_facts: false, tasks: [{debug: {msg: pool}}]}\n",
		})
		s.repository.Git("add", ".")
		s.repository.Git("commit", "-q", "-m", fmt.Sprint("Release ", i))
		s.must("ana", "POST /projects/git/sync", "")
		s.run("git/site", inStaging)
		if i == 0 {
			continue
		}

		page := s.says("/jobs/git/site/rollback", `id="rollback"`)
		if offered := strings.Contains(page, "Do not drain hosts"); offered == drains {
			t.Errorf("the job drains: %t, unlike its earlier release, but the form has the option: %t", drains, offered)
		}
	}
}
