package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/cli"
	"volant/controller/cli/servecmd"
	"volant/controller/server/storage/datadir"
	"volant/internal/filelock"
	"volant/internal/testkit/sample"
)

// TestServeActions: backup, restore and reindex of a data directory, and what is refused.
func TestServeActions(t *testing.T) {
	home := t.TempDir()
	data, secret, file := filepath.Join(home, "data"), filepath.Join(home, "passphrase"), filepath.Join(home, "volant.age")
	if err := os.WriteFile(secret, []byte("correct horse\nnot this\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	id, err := sample.Write(filepath.Join(data, "records"), sample.Run{Begun: time.Now(), Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	if err != nil {
		t.Fatal(err)
	}
	do := func(want int, text string, args ...string) {
		t.Helper()
		out, errs, code := own(t, home, "serve", args...)
		if code != want || !strings.Contains(out+errs, text) {
			t.Errorf("%v: exit %d, want %d and %q:\n%s%s", args, code, want, text, out, errs)
		}
	}
	do(1, "contains no server data", "backup", file, "--dir", data, "--passphrase-file", secret)
	do(0, "1 of 1 runs", "reindex", "--dir", data)
	do(1, "contains no server data", "admin", "ana", "--dir", home)
	do(0, "password for ana, open\nhttp://127.0.0.1:8440/invite/", "admin", "ana", "--dir", data)
	do(1, "The name can contain only", "admin", "<ana>", "--dir", data)
	do(2, "is inside the data directory", "backup", filepath.Join(data, "x"), "--dir", data, "--passphrase-file", secret)
	do(2, "is not a backup", "backup", secret, "--dir", data, "--passphrase-file", secret)
	do(0, "Backup written to volant.age", "backup", "volant.age", "--dir", data, "--passphrase-file", secret)
	do(1, "is not empty", "restore", file, "--dir", data, "--passphrase-file", secret)
	do(0, "volant serve --dir "+filepath.Join(home, "new"), "restore", file, "--dir", "new", "--passphrase-file", secret)
	if _, err := os.Stat(filepath.Join(home, "new", "records", id+".jsonl.zst")); err != nil {
		t.Error(err)
	}
	do(1, "already exists", "import", filepath.Join(data, "records", id+".jsonl.zst"), "--dir", "new")
	do(0, "Imported run", "import", filepath.Join(data, "records", id+".jsonl.zst"), "--dir", "other")
	do(2, "missing argument FILE", "backup", "--dir", data)
	do(5, "TLS requires both", "--dir", data, "--certificate", "x")
	if err := os.WriteFile(filepath.Join(data, "server.yml"), []byte("listn: x\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	do(5, `did you mean "listen"?`, "--dir", data)
}

// TestServeSecret seals a secret, which is asked for by its name and projects.
func TestServeSecret(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "typed")
	for path, text := range map[string]string{file: "walnut-17\n", filepath.Join(dir, "server.yml"): "projects: {infra: {path: .}, shop: {path: .}}\nsecrets: {own: {file: typed}}\n"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	do := func(want int, text string, args ...string) {
		t.Helper()
		in, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close() //nolint:errcheck // only read
		var out bytes.Buffer
		p := &cli.Process{App: newApp(), Name: "volant serve", Command: "serve", Stdin: in, Stdout: &out, Stderr: &out, Dir: dir, Home: dir, Getenv: func(string) (string, bool) { return "", false }}
		code := p.Finish(t.Context(), servecmd.Command.Run(t.Context(), p, append([]string{"secret", "--dir", dir}, args...)))
		if code != want || !strings.Contains(out.String(), text) || strings.Contains(out.String(), "walnut") {
			t.Errorf("%v: exit %d, want %d and %q:\n%s", args, code, want, text, &out)
		}
	}
	do(2, "specify the projects that can use the secret", "set", "deploy")
	do(2, `the unknown project "gone"`, "set", "deploy", "--projects", "gone")
	do(2, "server.yml already defines the secret own", "set", "own", "--projects", "shop")
	do(2, "invalid secret name", "set", "a b", "--projects", "shop")
	do(2, "missing argument NAME", "set")
	do(2, `did you mean "list"?`, "lst")
	do(0, "Secret deploy encrypted and stored for infra, shop.", "set", "deploy", "--projects", "infra,shop")
	do(0, "Secret deploy encrypted and stored for infra, shop.", "set", "deploy")
	do(0, "deploy: infra, shop\n", "list")
	do(0, "encrypted with a new key", "rekey")
	do(0, "deploy: infra, shop\n", "list")
	do(1, `no stored secret is named deplo, did you mean "deploy"?`, "rm", "deplo")
	do(0, "Secret deploy removed", "rm", "deploy")
}

// TestServeCheck: what is wrong in a volant.yml is said with its place.
func TestServeCheck(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		text, want string
		code       int
	}{
		{"", "does not exist", 2},
		{"jobs:\n  site: {playbook: gone.yml}\n", "volant.yml:2:20: The playbook gone.yml of the job site does not exist.", 5},
		{"jobs:\n  site: {playbook: site.yml}\n", "1 job, no errors", 0},
		{"jobs:\n  site: {playbook: site.yml}\nadhoc: {groups: [ops]}\n", "1 job, no errors", 0},
	} {
		if c.text != "" {
			for name, text := range map[string]string{"volant.yml": c.text, "site.yml": "- hosts: all\n"} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
		out, errs, code := own(t, t.TempDir(), "serve", "check", dir)
		if code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%q: exit %d, %s%s", c.text, code, out, errs)
		}
	}
	settings := filepath.Join(dir, "server.yml")
	if err := os.WriteFile(settings, []byte("groups: {a: [b]}\nprojects: {shop: {path: ., access: {jobs: {gone: {run: a}}}}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, errs, code := own(t, t.TempDir(), "serve", "check", settings)
	if code != 0 || !strings.Contains(out, "warning: Access does not isolate the project shop") || !strings.Contains(out, `"gone", which does not exist`) {
		t.Errorf("expected two warnings about access, got exit %d, %s%s", code, out, errs)
	}
	if out, errs, code := own(t, t.TempDir(), "serve", "schema"); code != 0 || !strings.Contains(out, `"stop_above"`) {
		t.Errorf("schema: exit %d, %s%s", code, out, errs)
	}
}

// TestServeConvert: a backup of another server becomes files, which are never written over
// others.
func TestServeConvert(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"backup.json": `{"meta": {"name": "x"}, "repositories": [{"name": "Infra", "git_url": "git@git.example.com:infra.git"}],
			"templates": [{"name": "Site", "playbook": "site.yml", "repository": "Infra", "autorun": true}, {"name": "Cloud", "app": "tofu"}]}`,
		"other.json": `{"meta": {}, "templates": []}`, "text.json": "hello", "project/site.yml": "- hosts: all\n",
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		code      int
		out, errs string
		args      []string
	}{
		{0, "#   infra: {git: 'git@git.example.com:infra.git', poll: 60s}\n", "template Cloud: It runs tofu.", []string{"backup.json"}},
		{0, "jobs:\n  # It runs after another job.", "job Site: It runs after another job.", []string{"backup.json"}},
		{0, "project/volant.yml\n", "", []string{"backup.json", "project"}},
		{2, "", "the file already exists; nothing was written", []string{"backup.json", "project"}},
		{5, "", "no job that runs a playbook", []string{"other.json"}},
		{5, "", "it is not valid JSON", []string{"text.json"}},
		{1, "", "no such file", []string{"gone.json"}},
	} {
		out, errs, code := own(t, dir, "serve", append([]string{"convert"}, c.args...)...)
		if code != c.code || !strings.Contains(out, c.out) || !strings.Contains(errs, c.errs) {
			t.Errorf("%v: exit %d, want %d, %q and %q:\n%s%s", c.args, code, c.code, c.out, c.errs, out, errs)
		}
	}
	if out, errs, code := own(t, dir, "serve", "check", "project"); code != 0 {
		t.Errorf("check: exit %d, %s%s", code, out, errs)
	}
}

func TestServeHealthFailsUnlessTheServerIsHealthy(t *testing.T) {
	dir := t.TempDir()
	expect := func(want int, text string) {
		t.Helper()
		out, errs, code := own(t, dir, "serve", "health", "--dir", dir)
		if code != want || !strings.Contains(out+errs, text) {
			t.Errorf("expected exit code %d and %q, got %d:\n%s%s", want, text, code, out, errs)
		}
	}
	expect(1, "no server is running in "+dir)

	var down atomic.Bool
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() || r.URL.Path != "/healthz" {
			http.Error(w, "The database is unavailable.", http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	if err := os.WriteFile(filepath.Join(dir, datadir.Address), []byte(server.URL), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(1, "no server is running in "+dir) // the address of a killed server, which another one took
	address, err := os.Open(filepath.Join(dir, datadir.Address))
	if err != nil {
		t.Fatal(err)
	}
	defer address.Close() //nolint:errcheck // only locked
	if err := filelock.Hold(address); err != nil {
		t.Fatal(err)
	}
	expect(0, "ok\n")
	down.Store(true)
	expect(1, "the server is unhealthy (status 503): The database is unavailable.")
	server.Close()
	expect(1, "the server does not respond")
}
