package jobruns_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"html"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"volant/controller/change/plan"
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

var plantedSeed = flag.Uint64("planted-seed", 1, "the seed of the projects with planted secrets")

// addStored adds the content of each file below dir to texts. Records are decompressed.
func addStored(t *testing.T, texts map[string]string, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil //nolint:nilerr // a server may remove a file meanwhile
		}
		data, _ := os.ReadFile(path)
		if strings.HasSuffix(path, ".zst") {
			r, err := zstd.NewReader(bytes.NewReader(data))
			if err != nil {
				return err
			}
			defer r.Close()
			if data, err = io.ReadAll(r); err != nil {
				return err
			}
		}
		texts[path] = string(data)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestPlantedSecretsStayOutOfRecordsAndPlans searches all that the command line stores or shows,
// except for the terminal of the run itself.
func TestPlantedSecretsStayOutOfRecordsAndPlans(t *testing.T) {
	t.Parallel()
	for fastPaths, cases := range map[string]int{"on": 72, "off": 9} { // without them, each task takes much longer
		t.Run("fast paths "+fastPaths, func(t *testing.T) {
			t.Parallel()
			p := newPlantedProject(t, *plantedSeed, cases)
			extra, err := json.Marshal(p.extra)
			if err != nil {
				t.Fatal(err)
			}
			p.files["extra.json"], p.files["vault-password"] = string(extra), plantedVaultPassword
			l := harness.ProjectWith(t, p.files)
			l.Env = append(l.Env, "VOLANT_FAST_PATHS="+fastPaths)
			texts := map[string]string{}
			volant := func(args string, code int) string {
				t.Helper()
				out, got := l.Run(5*time.Minute, "volant", strings.Fields(args)...)
				l.Want(out, got, code)
				return out
			}
			const project = " site.yml -e @extra.json --vault-password-file vault-password"

			if fastPaths == "on" {
				for _, format := range []string{"text", "markdown", "json"} {
					texts["the plan as "+format] = volant("plan --skip-tags end --out site.plan --format "+format+project, 0)
				}
				saved, err := plan.Read(filepath.Join(l.Home, "site.plan"))
				if err != nil {
					t.Fatal(err)
				}
				decoded, _ := json.Marshal(saved) // it was read from JSON
				texts["the saved plan"] = string(decoded)
				p.expectNoNeedlessHiding("the plan", texts["the plan as json"], "debug:", "fail:", "set_stats:")

				volant("playbook --check --diff -v"+project, 0)
			}
			terminal := volant("playbook --diff -vvv"+project, 2)
			if !strings.Contains(terminal, "rejected Z") {
				t.Errorf("expected the terminal to show the short password, as ansible-core does:\n%s", harness.Tail(terminal))
			}
			for _, args := range []string{"show last -v", "changes last -v", "events last --format jsonl", "events last --format junit", "events last --format runner"} {
				texts["runs "+args], _ = l.Run(time.Minute, "volant", strings.Fields("runs "+args)...)
			}
			p.expectNoNeedlessHiding("the record", texts["runs events last --format jsonl"])
			if shown := texts["runs show last -v"]; !strings.Contains(shown, "a secret that is too short to mask") {
				t.Errorf("expected the record to say why the failure is hidden:\n%s", harness.Tail(shown))
			}
			addStored(t, texts, filepath.Join(l.Home, "state"))
			p.expectNoLeak(texts)
		})
	}
}

var pageLink = regexp.MustCompile(`(?:href|src|data-[\w-]+)="(/[^"#]*)`)

// TestPlantedSecretsStayOffTheServer searches the data directory with its database, the pages and
// API of a check and a run, and the notification of the failure.
func TestPlantedSecretsStayOffTheServer(t *testing.T) {
	t.Parallel()
	notices := make(chan string, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test checks what came
		notices <- string(body)
	}))
	defer hook.Close()

	p := newPlantedProject(t, *plantedSeed+1, 36)
	p.extra["pin"] = "Zq7"
	p.forbid("Zq7", "the short answer to a secret prompt")
	p.files["site.yml"] = "- {hosts: h1, gather_facts: false, tasks: [debug: {msg: 'pin={{ pin }}'}]}\n" + p.files["site.yml"]
	form, prompts := url.Values{}, ""
	for name, answer := range p.extra {
		form.Set("prompt."+name, answer)
		prompts += name + ": {type: secret}, "
	}
	p.files["volant.yml"] = fmt.Sprintf("jobs: {site: {playbook: site.yml, inventory: hosts, diff: true, notify: ops, prompts: {%s}}}\n", prompts)
	p.files["ansible.cfg"] += "vault_password_file = vault-password\n"
	p.files["vault-password"] = plantedVaultPassword
	f := bareFixture(t)
	f.database = "" // the test searches the file of the database
	writeTree(t, f.project, p.files)
	f.with = func(s *settings.Settings) {
		s.Notify = map[string]settings.Notify{"ops": {Webhook: &settings.Webhook{URL: hook.URL}}}
	}
	f.start()
	defer func() { f.stop() }()

	texts := map[string]string{}
	queue := []string{"/", "/runs", "/jobs/infra/site", "/hosts/h1", "/api/v2/runs", "/api/v2/requests", "/api/v2/hosts"}
	var run string
	for _, what := range []string{"check", "run"} {
		form.Set("what", what)
		at, _ := f.post("ana", "/jobs/infra/site", form)
		run = f.until(at, "h1")
		queue = append(queue, "/runs/"+run)
		for _, part := range []string{"", "/changes", "/events", "/record", "/hosts", "/tasks", "/plan"} {
			queue = append(queue, "/api/v2/runs/"+run+part)
		}
	}
	select {
	case texts["the notification"] = <-notices:
	case <-time.After(testwait.Timeout):
		t.Fatal("expected a notification of the failure")
	}
	const maxPages = 150
	for ; len(queue) > 0 && len(texts) < maxPages; queue = queue[1:] {
		if _, seen := texts[queue[0]]; seen {
			continue
		}
		_, body := f.get("ana", queue[0])
		texts[queue[0]] = html.UnescapeString(body)
		for _, link := range pageLink.FindAllStringSubmatch(body, -1) {
			if strings.HasPrefix(link[1], "/runs/") || strings.HasPrefix(link[1], "/hosts/") {
				queue = append(queue, html.UnescapeString(link[1]))
			}
		}
	}
	_, log := f.get("ana", "/runs/"+run+"/text")
	texts["the log"] = log
	p.expectNoNeedlessHiding("the log of the run", log, "command:", "set_stats:")
	f.says("/runs/"+run, "a secret that is too short to mask")
	addStored(t, texts, f.dir)
	p.expectNoLeak(texts)
}
