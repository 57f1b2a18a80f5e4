package jobruns_test

import (
	"encoding/json"
	"html"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const launchHost = " ansible_connection=local\n"

var launchFiles = map[string]string{
	"staging":    "web1 stage=staging" + launchHost,
	"production": "web1 stage=production" + launchHost + "web2 stage=production" + launchHost,
	"tagged.yml": `
- hosts: all
  gather_facts: false
  tasks:
    - {name: Configure, debug: {msg: "configure on {{ stage }}"}, changed_when: ansible_check_mode, tags: config}
    - {name: Deploy, debug: {msg: "deploy on {{ stage }} at {{ ansible_verbosity }}"}, tags: app}
    - {name: Wipe, debug: {msg: wiped}, tags: [always, wipe]}
`,
	"asks.yml": `
- hosts: all
  gather_facts: false
  tasks:
    - copy: {dest: "{{ playbook_dir }}/got.json", content: "{{ [services, batch | default('undefined'), notes, reboot] | to_json }}"}
    - command: "echo {{ word }} {{ pin }}"
    - set_stats: {data: {release: "<b>7</b>", db_password: hunter22, leak: "is {{ word }}"}}
    - set_stats: {data: {ports: [80, 443]}, per_host: true}
    - {set_stats: {data: {quiet: unlisted}}, no_log: true}
`,
	"volant.yml": `
defaults: {inventory: staging, prompts: {zone: {default: eu}}}
jobs:
  tagged:
    playbook: tagged.yml
    skip_tags: wipe
    launch: [tags, skip_tags, verbosity, {inventory: [staging, production]}]
  guarded: {playbook: tagged.yml, approve: leads, launch: [tags, {inventory: production}]}
  asks:
    playbook: asks.yml
    launch: verbosity
    prompts:
      services: {type: multiselect, choices: [web, api, worker], default: [web]}
      batch: {type: number, min: 0, max: 50}
      notes: {type: textarea}
      reboot: {type: bool, default: no}
      word: {type: secret}
      pin: {type: secret}
`,
}

func expectNoTexts(t *testing.T, what, body string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(body, text) {
			t.Errorf("expected %s not to have %q:\n%s", what, text, body)
		}
	}
}

// launch submits the form of a job, and returns the path of its finished run.
func (f *fixture) launch(job string, form url.Values) string {
	f.t.Helper()
	at, body := f.post("ana", "/jobs/infra/"+job, form)
	if strings.HasPrefix(at, "/jobs/") {
		f.t.Fatalf("expected a request for %v:\n%s", form, body)
	}
	run := f.until(at, "<h2>Results of")
	f.await("/api/v2/runs", "the end of the run in the index", func(_, body string) bool {
		return strings.Contains(body, run) && !strings.Contains(body, `"running"`)
	})
	return "/runs/" + run
}

func TestLaunchOptions(t *testing.T) {
	f := newFixture(t)
	f.write(launchFiles)
	expectState := func(after, want string) {
		t.Helper()
		var host struct{ Status string }
		if _, body := f.get("ana", "/api/v2/hosts/web1"); json.Unmarshal([]byte(body), &host) != nil || host.Status != want {
			t.Errorf("after %s: expected web1 to be %s, got %s", after, want, body)
		}
	}
	f.says("/jobs/infra/tagged", `name="tags"`, `name="skip_tags"`, `name="verbosity"`, `<option value="production">`)
	f.launch("tagged", url.Values{"what": {"run"}, "tags": {""}, "inventory": {""}, "verbosity": {"0"}})
	f.launch("tagged", url.Values{"what": {"check"}, "tags": {"config"}})
	expectState("a check of some tags", "drifted")

	run := f.launch("tagged", url.Values{"what": {"run"}, "tags": {"app, wipe"}, "inventory": {"production"}, "verbosity": {"2"}})
	expectNoTexts(t, "the output", f.says(run+"/text", "deploy on production at 2", "web2"), "configure on", "wiped")
	f.says(run, "inventory production", "tags app,wipe", "verbosity 2")
	f.says(run+"/again/all", `name="tags" value="app,wipe"`, `<option value="production" selected>`, `<option value="2" selected>`)
	f.says("/access/log", "inventory production, tags app,wipe, verbosity 2")
	expectState("a run on another inventory", "drifted")

	remoteCommand := f.remoteCommand()
	out, err := remoteCommand("playbook", "infra/tagged", "--skip-tags", "config", "-i", "staging", "-v").CombinedOutput()
	if err != nil {
		t.Errorf("expected the run to succeed: %v", err)
	}
	expectTexts(t, "the output", string(out), "deploy on staging at 1")
	expectNoTexts(t, "the output", string(out), "configure on", "wiped")
	f.launch("tagged", url.Values{"what": {"run"}, "tags": {"app"}})
	expectState("runs without the drifted task", "drifted")
	f.launch("tagged", url.Values{"what": {"run"}})
	expectState("a whole run", "in_sync")

	_, body := f.post("ana", "/jobs/infra/guarded", url.Values{"what": {"run"}, "tags": {"app"}, "inventory": {"production"}})
	expectTexts(t, "the request", body, "Requested tags", "Requested inventory", "inventory production")
	_, body = f.post("ana", "/jobs/infra/guarded", url.Values{"what": {"run"}, "tags": {"app"}, "verbosity": {"3"}})
	expectTexts(t, "the refusal", body, "does not allow the launch option verbosity")
}

func TestPromptsAndStats(t *testing.T) {
	f := newFixture(t)
	f.write(launchFiles)
	expectVariables := func(want string) {
		t.Helper()
		if got, err := os.ReadFile(filepath.Join(f.project, "got.json")); string(got) != want {
			t.Errorf("expected the variables %s, got %s, %v", want, got, err)
		}
	}
	var order []string
	for _, m := range regexp.MustCompile(`name="prompt\.(\w+)"`).FindAllStringSubmatch(f.says("/jobs/infra/asks", `value="web" checked`), -1) {
		order = append(order, m[1])
	}
	if got, want := strings.Join(order, " "), "zone services services services services batch notes reboot word pin"; got != want {
		t.Errorf("expected the fields %s, got %s", want, got)
	}
	_, body := f.post("ana", "/jobs/infra/asks", url.Values{"what": {"run"}, "prompt.batch": {"51"}, "prompt.services": {"", "api"}, "prompt.word": {"opensesame"}})
	expectTexts(t, "the refusal", body, "batch: it must be at most 50.")
	expectNoTexts(t, "the refusal", body, "opensesame")

	run := f.launch("asks", url.Values{
		"what": {"run"}, "verbosity": {"4"}, "prompt.services": {"", "worker", "api"}, "prompt.batch": {""}, "prompt.notes": {"a\r\n{{ 1 + 1 }}"},
		"prompt.word": {"opensesame"}, "prompt.pin": {"q7x9z"},
	})
	expectVariables(`[["api", "worker"], "undefined", "a\n{{ 1 + 1 }}", false]`)
	page := f.says(run, "Custom stats", "&lt;b&gt;7&lt;/b&gt;", "[80,443]")
	report := f.says("/api/v2"+run, `"hosts":{"web1":{"ports":[80,443]}}`, `"services":["api","worker"]`)
	_, log := f.await("/access/log", "the stats in the audit log", func(_, body string) bool { return strings.Contains(body, "Run set stats: ") })
	expectTexts(t, "the audit log", html.UnescapeString(log), `release="<b>7</b>" web1:ports="[80,443]"`, `zone="eu" services=`)
	expectNoTexts(t, "the run", page+report+log+f.says("/api/v2"+run+"/results", `"items"`)+f.says(run+"/text", "echo"), "opensesame", "q7x9z", "hunter22", "unlisted")

	if out, err := f.remoteCommand()("playbook", "infra/asks", "-e", `{"services": [], "batch": 0}`).CombinedOutput(); err != nil {
		t.Errorf("expected the run to succeed: %v\n%s", err, out)
	}
	expectVariables(`[[], 0, "", false]`)
}

func TestOnlySecretVariablesAreMasked(t *testing.T) {
	f := newFixture(t)
	f.write(map[string]string{"staging": launchFiles["staging"], "show.yml": `
- hosts: all
  gather_facts: false
  tasks:
    - debug: {msg: "got {{ version }} {{ channel }} {{ word }} {{ db_password }} {{ db.token }} {{ api_token }} {{ pin }}."}
    - set_stats: {data: {deployed: "is {{ version }}"}}
`, "volant.yml": `
jobs:
  show:
    playbook: show.yml
    inventory: staging
    vars: {channel: long-term-support, db_password: copper-kettle, db: {token: silver-spoon}}
    prompts: {version: {}, word: {type: secret}, pin: {type: secret}, api_token: {}}
`})
	run := f.launch("show", url.Values{"what": {"run"}, "prompt.version": {"release-1.2.3"}, "prompt.word": {"opensesame"}, "prompt.pin": {"k7q2"}, "prompt.api_token": {"golden-ladle"}})
	f.says(run+"/text", "got release-1.2.3 long-term-support ******** ******** ******** ******** ********.")
	f.says(run, "is release-1.2.3")
}
