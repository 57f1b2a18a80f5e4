package importer

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/settings"
)

var update = flag.Bool("update", false, "write the texts that are expected")

var today = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

// convert declares all variables public, so that tests can read them.
func convert(t *testing.T, text string) *Result {
	t.Helper()
	r, err := Convert([]byte(text), today, "*")
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// read writes the files of a conversion into folders that have the playbooks, and reads them
// as the server does.
func read(t *testing.T, r *Result) map[string]*jobs.Job {
	t.Helper()
	out := map[string]*jobs.Job{}
	for _, p := range r.Projects {
		dir := t.TempDir()
		write := func(name string, text []byte) {
			path := filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, name := range []string{"site.yml", "patch.yml", "deploy.yml", "switches.yml", "inventory/switches", "inventory/hosts"} {
			write(name, nil)
		}
		for _, f := range p.Files {
			write(f.Path, f.Text)
		}
		f, mistakes, err := jobs.Read(dir)
		if err != nil || len(mistakes) > 0 {
			t.Fatalf("%s: %v, %v\n%s", p.Name, err, mistakes, p.Files[0].Text)
		}
		for _, j := range f.Jobs {
			out[j.Name] = j
		}
	}
	if len(r.Server) > 0 {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, settings.Name), r.Server, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := settings.Read(dir); err != nil {
			t.Fatalf("%v\n%s", err, r.Server)
		}
	}
	return out
}

// all returns all output of a conversion.
func all(r *Result) string {
	var b strings.Builder
	for _, p := range r.Projects {
		for _, f := range p.Files {
			b.WriteString(f.Path + "\n" + string(f.Text))
		}
	}
	b.Write(r.Server)
	for _, n := range r.Notes {
		b.WriteString(n.String() + "\n")
	}
	return b.String()
}

// TestConversionMatchesGoldenFiles converts a file of each program, and reads the result. testdata has the expected texts; -update writes them.
func TestConversionMatchesGoldenFiles(t *testing.T) {
	for _, name := range []string{"semaphore", "awx", "awx-teams"} {
		text, err := os.ReadFile("testdata/" + name + ".json")
		if err != nil {
			t.Fatal(err)
		}
		r := convert(t, string(text))
		read(t, r)
		got := all(r)
		if found := regexp.MustCompile(`LEAK\d+`).FindString(got); found != "" {
			t.Errorf("%s: a secret is in the output: %s", name, found)
		}
		golden := "testdata/" + name + ".txt"
		if *update {
			if err := os.WriteFile(golden, []byte(got), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(golden)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(want), got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// TestInvalidInputGivesOneError: invalid input gives one error, which says what is wrong.
func TestInvalidInputGivesOneError(t *testing.T) {
	for text, want := range map[string]string{
		" \n":                            "it is empty",
		"{":                              "not valid JSON",
		"{} {}":                          "data after the end",
		"[]":                             "neither a Semaphore project backup",
		`{"templates": []}`:              "neither a Semaphore project backup",
		`{"users": [], "teams":[]}`:      "neither a Semaphore project backup",
		`{"meta": {}, "templates": {}}`:  "templates is not a list",
		`{"meta": [], "templates": []}`:  "meta is not an object",
		`{"meta": {}, "templates": [7]}`: "templates[0] is not an object",
		`{"meta": {}, "templates": [{"name": ["x"], "playbook": "a.yml"}]}`:                              "templates[0].name is not a string",
		`{"meta": {}, "templates": [{"name": "x", "playbook": "a.yml", "survey_vars": "no"}]}`:           "templates[0].survey_vars is not a list",
		`{"job_templates": [{"name": "x", "forks": -1, "playbook": "a.yml", "project": {"name": "p"}}]}`: "job_templates[0].forks is not a number",
		`{"job_templates": [{}` + strings.Repeat(",{}", maxJobs) + "]}":                                  "more than 5000 jobs",
		`{"job_templates": ` + strings.Repeat("[", 500) + strings.Repeat("]", 500) + "}":                 "deep",
	} {
		r, err := Convert([]byte(text), today)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%.80s: %v, %v; want %q", text, r, err, want)
		}
	}
}

// TestOddNamesKeepSameJobs: the file has the same jobs whatever characters names and values contain.
func TestOddNamesKeepSameJobs(t *testing.T) {
	strange := "a: b\n  evil: {playbook: x}\n# - \"'\u2028\u0085\x00é %s"
	input := map[string]any{
		"meta": map[string]any{"name": strange},
		"keys": []any{map[string]any{"name": strange, "type": "ssh"}},
		"repositories": []any{
			map[string]any{"name": strange, "git_url": "git@git.example.com:a\nb", "git_branch": strange, "ssh_key": strange},
		},
		"inventories":  []any{map[string]any{"name": strange, "type": "static", "inventory": "web1\n", "ssh_key": strange}},
		"environments": []any{map[string]any{"name": strange, "json": `{"a: b\nc": "x\ny: z", "n": "007", "y": "yes"}`}},
		"templates": []any{
			map[string]any{
				"name": strange, "playbook": "site.yml", "repository": strange, "inventory": strange, "environment": strange, "description": strange, "arguments": `["-l", "a: b\n  c"]`,
				"survey_vars": []any{map[string]any{"name": "v", "title": strange, "type": "enum", "values": []any{map[string]any{"name": "x", "value": strange}}}}, strange: 1,
			},
			map[string]any{"name": strange, "playbook": "site.yml", "repository": strange},
			map[string]any{"name": "out", "playbook": "../../etc/passwd", "repository": strange},
		},
	}
	text, err := json.Marshal(input)
	if err != nil {
		t.Fatal(err)
	}
	r := convert(t, string(text))
	got := read(t, r)
	if len(got) != 2 {
		t.Fatalf("jobs: %v\n%s", got, r.Projects[0].Files[0].Text)
	}
	for name, j := range got {
		if strings.HasSuffix(name, "2") {
			continue
		}
		if diff := cmp.Diff(map[string]any{"a: b\nc": "x\ny: z", "n": "007", "y": "yes"}, j.Vars); diff != "" || j.Limit != "a: b\n  c" {
			t.Errorf("%s: limit %q, variables: %s", name, j.Limit, diff)
		}
		if c := j.Prompts["v"].Choices; len(c) != 1 || c[0] != strange {
			t.Errorf("choices: %q", c)
		}
	}
	for _, n := range r.Notes {
		if strings.ContainsAny(n.String(), "\n\u2028\u0085\x00") {
			t.Errorf("a note of several lines: %q", n)
		}
	}
}

// TestEndlessAnchorsAreLeftOut: variables whose aliases expand endlessly are left out with a note.
func TestEndlessAnchorsAreLeftOut(t *testing.T) {
	var b strings.Builder
	b.WriteString("a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n")
	for i := 1; i < 12; i++ {
		n, last := string(rune('a'+i)), string(rune('a'+i-1))
		if i == 1 {
			last = "a0"
		}
		b.WriteString(n + ": &" + n + " [" + strings.TrimSuffix(strings.Repeat("*"+last+", ", 10), ", ") + "]\n")
	}
	vars, err := json.Marshal(b.String())
	if err != nil {
		t.Fatal(err)
	}
	r := convert(t, `{"job_templates": [{"name": "x", "playbook": "site.yml", "project": {"name": "p"}, "extra_vars": `+string(vars)+`}]}`)
	if got := all(r); !strings.Contains(got, "Its variables were omitted") || len(got) > 10_000 {
		t.Errorf("%d bytes: %.500s", len(got), got)
	}
}

func TestSecretVariablesAreDetected(t *testing.T) {
	for text, want := range map[string]bool{
		"db_password=x": true, "DB_PASS=x": true, "apiToken=x": true, "aws_secret_access_key=x": true, "ansible_become_pass=x": true, "note=https://a:b@c/": true,
		"key=-----BEGIN RSA PRIVATE KEY-----": true, "x=$encrypted$": true, "args=-o ProxyCommand='sshpass -p x ssh'": true,
		"compass=x": false, "password_file=/etc/x": false, "ansible_ssh_private_key_file=~/.ssh/id": false, "db_password={{ vault_db_password }}": false,
		"db_password={{ 'abc' }}": true, "keyboard=de": false, "bypass=x": false, "db_password=": false,
	} {
		name, v, _ := strings.Cut(text, "=")
		if got := holdsSecret(name, v); got != want {
			t.Errorf("%s: %v", text, got)
		}
	}
	for text, want := range map[string]string{
		"git@git.example.com:ops/x.git": "git@git.example.com:ops/x.git", "https://u:p@h/x.git?token=1": "https://h/x.git", "https://token@h/x": "https://h/x",
		"ssh://git:p@h:22/x": "ssh://git@h:22/x", "https://u:p%zz@h": "", "u:p@h:x": "",
	} {
		if got, _ := gitURL(text); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

// TestSurveyInText: releases up to 2.12 write the survey of a template as a text.
func TestSurveyInText(t *testing.T) {
	r := convert(t, `{"meta": {"name": "x"}, "templates": [{"name": "site", "playbook": "site.yml", "repository": "r",
		"survey_vars": "[{\"name\": \"size\", \"title\": \"How many\", \"required\": true, \"type\": \"int\", \"description\": \"\"}]"}]}`)
	if p := read(t, r)["site"].Prompts["size"]; p.Type != jobs.Number || !p.Needed || p.Text != "How many" {
		t.Errorf("the prompt: %+v", p)
	}
}
