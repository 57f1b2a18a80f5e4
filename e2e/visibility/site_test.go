// Package visibility_test plants a marker in every field of hidden hosts, jobs and steps, and
// compares what each kind of user finds on all routes with what that user is entitled to.
package visibility_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/e2e/harness/inprocess"
	"volant/internal/freeport"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// A marker is "zq", the name of an object, "_" and the name of a field. The objects are:
//
//	web     the host of the job limited, whose plays name all hosts
//	app     the host of the job narrow, which has no limit
//	db      the hosts of the job zqjob_name, one of which is offline
//	idle    a host of the inventory that no job selects
//	job     the job zqjob_name
//	step    the job build, which is a step of a step of the pipeline release
//	ship    the job ship, which is a later step and gets the results of build
//	pass    the values of prompts with the name of a secret
var project = map[string]string{
	"hosts": `
[zqweb_group]
zqweb_name
[zqapp_group]
zqapp_name
[zqdb_group]
zqdb_name zqdb_variable=zqdb_value
zqdb_offline ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=CLOSED
[zqidle_group]
zqidle_name
[builders]
zqstep_host
[shippers]
zqship_host
[all:vars]
ansible_connection=local
`,
	"host_vars/zqidle_name.yml": "zqidle_variable: 1\n",

	"volant.yml": `
defaults: {inventory: hosts, diff: true}
jobs:
  limited:
    playbook: limited.yml
    limit: zqweb_name
    plan: true
    prompts: {db_password: {}, api_token: {default: zqpass_default}, note: {}}
  narrow: {playbook: narrow.yml, prompts: {version: {required: true}}}
  zqjob_name:
    playbook: hidden.yml
    description: zqjob_description
    vars: {color: zqjob_variable}
    prompts: {size: {text: zqjob_prompt}}
    schedules: [{name: zqjob_schedule, cron: "0 0 1 1 *", zone: UTC}]
  patch: {playbook: hidden.yml, updates: true}
  release: {steps: [prepare, ship, {approve: releasers}, verify]}
  prepare: {steps: [build]}
  build: {playbook: build.yml, plan: true}
  ship: {playbook: ship.yml}
  verify: {playbook: verify.yml}
`,
	"limited.yml": `
- hosts: all
  gather_facts: false
  tasks:
    - {name: zqweb_task, copy: {content: "zqweb_diff {{ note }}\n", dest: WORK/web, mode: "0644"}}
    - command: sh -c 'echo zqweb_$0 >&2; exit 1' error
      when: ["db_password is search('_typed')", "api_token is search('_default')"]
`,
	"narrow.yml": `
- hosts: zqapp_group
  gather_facts: false
  tasks: [debug: {msg: zqapp_result}]
`,
	"hidden.yml": `
- hosts: zqdb_group
  gather_facts: false
  tasks:
    - {setup: {gather_subset: ["!all", "!min", platform, user]}, environment: {LOGNAME: zqdb_fact}}
    - {name: zqjob_task, copy: {content: "zqdb_diff\n", dest: WORK/db, mode: "0644"}}
    - debug: {msg: "zqdb_result {{ zqdb_variable }}"}
    - fail: {msg: zqdb_error}
`,
	"build.yml": `
- hosts: builders
  gather_facts: false
  tasks:
    - copy: {content: "zqstep_plan\n", dest: WORK/build, mode: "0644"}
    - debug: {msg: zqstep_output}
    - set_stats: {data: {zqstep_key: zqstep_stats, ansible_zqstep_withheld: 1}}
`,
	"ship.yml": `
- hosts: shippers
  gather_facts: false
  tasks: [set_stats: {data: {shipped: zqship_stats}}]
`,
	"verify.yml": `
- hosts: builders
  gather_facts: false
  tasks: [fail: {msg: "zqstep_error {{ zqstep_key }}"}]
`,
}

const serverFile = `
listen: 127.0.0.1:0
groups: {owners: [ana, olga], web: [dora, dan], app: [paul], releasers: [pia], shippers: [sam]}
projects:
  infra:
    path: %s
    access:
      run: [owners]
      approve: [owners]
      jobs:
        limited: {run: [web]}
        narrow: {run: [app]}
        release: {run: [releasers], approve: [releasers]}
        prepare: {view: [releasers]}
        ship: {view: [releasers], run: [shippers]}
`

const hiddenJob = "/api/v2/jobs/infra/zqjob_name"

// site is a server with the project, after runs of all its jobs.
type site struct {
	t       *testing.T
	dir     string
	address string
	people  map[string]*harness.ServerClient
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSite(t *testing.T) *site {
	t.Helper()
	if os.Getenv("VOLANT_BIN") == "" {
		t.Skip("VOLANT_BIN names no directory with volant")
	}
	s := &site{t: t, dir: t.TempDir(), people: map[string]*harness.ServerClient{}}
	root := t.TempDir()
	places := strings.NewReplacer("WORK", t.TempDir(), "CLOSED", fmt.Sprint(freeport.Address(t).Port))
	for name, text := range project {
		path := filepath.Join(root, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(places.Replace(text)), 0o600))
	}
	must(t, os.WriteFile(filepath.Join(s.dir, settings.Name), fmt.Appendf(nil, serverFile, root), 0o600))
	set, err := settings.Read(s.dir)
	must(t, err)
	if storetest.OnPostgres() {
		set.Database = storetest.URL(t)
	}

	started := inprocess.Start(t, server.Options{
		Dir: s.dir, Log: slog.New(slog.DiscardHandler), Settings: set, Environ: harness.ServerEnviron(t.TempDir()),
	})
	t.Cleanup(started.Stop)
	s.address = started.URL
	s.people["ana"] = harness.ServerLogin(t, &http.Client{}, s.address+started.FirstLink, "ana")
	for name, role := range map[string]string{"olga": "member", "dora": "member", "dan": "member", "paul": "member", "pia": "member", "sam": "member", "otto": "operator"} {
		page := s.people["ana"].PostForm(s.address+"/access/invitations", url.Values{"name": {name}, "role": {role}})
		s.people[name] = harness.ServerLogin(t, &http.Client{}, s.address+harness.ServerInvitation(page.Body), name)
	}
	s.fill()
	return s
}

// call uses the API. It sends a POST request if there is a body.
func (s *site) call(who, path, body string, result any) {
	s.t.Helper()
	must(s.t, s.people[who].Call(s.address+path, body, result))
}

// await waits until the administrator finds a text at a path.
func (s *site) await(path, text string) {
	s.t.Helper()
	var body string
	if !testwait.Poll(testwait.Timeout, func() bool {
		body = s.people["ana"].Get(s.address + path).Body
		return strings.Contains(body, text)
	}) {
		s.t.Fatalf("expected %s at %s, got %s", text, path, body)
	}
}

// launch requests a job, and returns the number of the request.
func (s *site) launch(who, job, body string) int64 {
	s.t.Helper()
	var q struct{ ID int64 }
	s.call(who, "/api/v2/jobs/infra/"+job+"/launch", body, &q)
	return q.ID
}

// runOf waits until the run of a request has ended and is in the index, and returns its ID.
func (s *site) runOf(request int64) string {
	s.t.Helper()
	path := fmt.Sprint("/api/v2/requests/", request)
	s.await(path, `"run_status"`)
	var q struct {
		Run string `json:"run_id"`
	}
	s.call("ana", path, "", &q)
	return q.Run
}

// list returns a field of all items that the administrator gets from the API.
func (s *site) list(path, field string) (values []string) {
	s.t.Helper()
	var page struct{ Items []map[string]json.RawMessage }
	s.call("ana", path, "", &page)
	for _, item := range page.Items {
		values = append(values, strings.Trim(string(item[field]), `"`))
	}
	return values
}

func (s *site) newToken(who string) string {
	s.t.Helper()
	page := s.people[who].PostForm(s.address+"/account/tokens", url.Values{"name": {"CI"}, "scope": {"admin"}, "days": {"1"}})
	token := regexp.MustCompile(`volant_[A-Z2-7]{33}`).FindString(page.Body)
	if token == "" {
		s.t.Fatalf("expected a token for %s, got %s", who, page.Body)
	}
	return token
}

// pause keeps requests from starting.
func (s *site) pause() {
	s.t.Helper()
	must(s.t, s.people["ana"].PostForm(s.address+"/pause", url.Values{"hold": {"1"}, "reason": {"a test"}}).Err())
}

// fill runs the jobs, and leaves the server paused.
func (s *site) fill() {
	s.t.Helper()
	s.addPackages()
	release := s.launch("ana", "release", "{}")
	limited := s.launch("dan", "limited", `{"answers": {"db_password": "zqpass_typed", "note": "zqweb_answer"}}`)
	narrow := s.launch("paul", "narrow", `{"answers": {"version": "zqapp_answer"}}`)
	hidden := s.launch("olga", "zqjob_name", `{"answers": {"size": "zqjob_answer"}, "reason": "zqjob_reason"}`)

	// The last step fails with a result of the first. It has that only if the approval of a user
	// who may not view the result has kept it.
	pipeline := fmt.Sprint("/api/v2/pipelines/", release)
	s.await(pipeline, `"status":"awaiting_approval"`)
	s.call("pia", pipeline+"/approve", "{}", nil)
	s.await(pipeline, `"status":"failed"`)
	s.runOf(limited)
	s.runOf(narrow)
	run := s.runOf(hidden)

	s.await("/api/v2/findings?status=unreachable", "zqdb_offline")
	until := time.Now().Add(time.Hour).Format(time.RFC3339)
	offline := s.list("/api/v2/findings?status=unreachable", "id")[0]
	s.call("ana", "/api/v2/findings/"+offline+"/silence", `{"reason": "zqdb_silence", "expires_at": "`+until+`"}`, nil)
	s.call("olga", hiddenJob+"/schedules/zqjob_schedule/pause", `{"reason": "zqjob_pause"}`, nil)

	var undo struct{ ID int64 }
	s.call("olga", "/api/v2/runs/"+run+"/undo", `{"reason": "zqjob_hold"}`, &undo)
	s.runOf(undo.ID)
	s.await("/api/v2/holds", "zqdb_name")

	s.pause()
	s.launch("olga", "zqjob_name", `{"reason": "zqjob_queued", "check": true}`)
	s.await("/api/v2/hosts/zqdb_name/facts", "zqdb_fact")
	s.await("/api/v2/findings?status=failed", "zqstep_error zqstep_stats")
}

// addPackages adds a run of the job patch. A real one would need a package manager to
// report packages and updates with markers.
func (s *site) addPackages() {
	s.t.Helper()
	begun := time.Now().Add(-time.Hour)
	_, err := sample.Write(filepath.Join(s.dir, "records"), sample.Run{
		Begun: begun, Job: "infra/patch", Hosts: []string{"zqdb_name"}, Tasks: []sample.Task{{Name: "Gather"}},
		Packages: func(string) map[string]string { return map[string]string{"zqdb_package": "1"} },
		Lines: sample.Updates(begun, true, sample.HostUpdates{
			Host: "zqdb_name", Services: []string{"zqdb_service"}, Updates: []record.Update{{Package: "zqdb_update", Version: "2", Security: true}},
		}),
	})
	must(s.t, err)
	s.await("/api/v2/hosts/zqdb_name/packages", "zqdb_package")
	s.await("/api/v2/updates", "zqdb_update")
}
