package jobruns_test

import (
	"archive/zip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
)

// needsCore skips a test without ansible-core.
func needsCore(t *testing.T) {
	t.Helper()
	if os.Getenv("VOLANT_ANSIBLE_CORE") == "" {
		t.Skip("VOLANT_ANSIBLE_CORE names no ansible-core (make reference)")
	}
}

// TestRequirementsInstallOnce: a role from git, a collection and a Python package are installed once, before a
// job runs. An unavailable requirement is reported.
func TestRequirementsInstallOnce(t *testing.T) {
	needsCore(t)
	f := newFixture(t)
	elsewhere := t.TempDir()
	for name, text := range map[string]string{
		"role/tasks/main.yml":           "- {name: Greet, debug: {msg: \"{{ 'ana' | tests.greetings.greet }}\"}}\n",
		"role/meta/main.yml":            "galaxy_info: {author: ana, description: greets, license: MIT, min_ansible_version: '2.19', platforms: []}\n",
		"greetings/galaxy.yml":          "namespace: tests\nname: greetings\nversion: 1.0.0\nreadme: README.md\nauthors: [ana]\n",
		"greetings/README.md":           "Greetings\n",
		"greetings/meta/runtime.yml":    "requires_ansible: '>=2.15'\n",
		"greetings/plugins/filter/g.py": "import kettles\nclass FilterModule:\n    def filters(self):\n        return {'greet': lambda name: kettles.WORD + ' ' + name}\n",
	} {
		path := filepath.Join(elsewhere, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"init", "-q"}, {"add", "."}, {"-c", "user.name=ana", "-c", "user.email=ana@example.com", "commit", "-qm", "a role"}} {
		cmd := exec.Command("git", args...)
		cmd.Dir = filepath.Join(elsewhere, "role")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	wheel(t, filepath.Join(elsewhere, "kettles-1.0-py3-none-any.whl"), "kettles", "WORD = 'Hello'\n")
	f.write(map[string]string{
		"requirements.yml": "roles:\n  - {src: 'git+file://" + elsewhere + "/role', name: greeter}\ncollections:\n  - {name: '" + elsewhere + "/greetings', type: dir}\n",
		"requirements.txt": elsewhere + "/kettles-1.0-py3-none-any.whl\n",
		"greet.yml":        "- hosts: localhost\n  gather_facts: false\n  roles: [greeter]\n",
		"volant.yml":       "jobs:\n  greet: {playbook: greet.yml, inventory: hosts}\n",
	})
	at, _ := f.post("ana", "/jobs/infra/greet", url.Values{"what": {"run"}})
	if _, body := f.get("ana", at); !strings.Contains(body, "are being installed") {
		t.Errorf("meanwhile the page says:\n%s", body)
	}
	run := f.until(at, "1 host ok")
	if _, text := f.get("ana", "/runs/"+run+"/text"); !strings.Contains(text, "Hello ana") {
		t.Errorf("the run says:\n%s", text)
	}
	begun := time.Now()
	at, _ = f.post("ana", "/jobs/infra/greet", url.Values{"what": {"run"}, "reason": {"second"}}) // without a reason it may count as a double click
	f.until(at, "1 host ok")
	t.Logf("the second run took %d ms", time.Since(begun).Milliseconds())

	f.write(map[string]string{"requirements.yml": "roles:\n  - {src: 'git+file://" + elsewhere + "/gone', name: greeter}\n"})
	at, _ = f.post("ana", "/jobs/infra/greet", url.Values{"what": {"run"}, "reason": {"third"}})
	f.says(at, ">Error<", "requirements are not installed. requirements.yml: ", "/gone")
	if _, body := f.get("ana", "/jobs"); !strings.Contains(body, "requirements.yml: ") {
		t.Errorf("the list of jobs does not say so:\n%s", body)
	}
}

// TestRequirementsOfCommit: a commit with an unavailable requirement is not used.
func TestRequirementsOfCommit(t *testing.T) {
	needsCore(t)
	repository := t.TempDir()
	commit := func(files map[string]string) {
		t.Helper()
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(repository, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, args := range [][]string{{"init", "-q", "-b", "main"}, {"add", "."}, {"-c", "user.name=ana", "-c", "user.email=ana@example.com", "commit", "-qm", "a commit"}} {
			if out, err := exec.Command("git", append([]string{"-C", repository}, args...)...).CombinedOutput(); err != nil {
				t.Fatalf("git %v: %v\n%s", args, err, out)
			}
		}
	}
	commit(map[string]string{
		"site.yml": "- hosts: localhost\n  gather_facts: false\n  tasks: [{debug: {msg: 'the first commit'}}]\n", "hosts": playbooks["hosts"],
		"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts}\n",
	})
	f := bareFixture(t)
	f.with = func(set *settings.Settings) { set.Projects = map[string]settings.Project{"infra": {Git: repository}} }
	f.start()
	t.Cleanup(func() { f.stop() })
	f.says("/jobs", "/jobs/infra/site")
	commit(map[string]string{
		"site.yml":         "- hosts: localhost\n  gather_facts: false\n  tasks: [{debug: {msg: 'the second commit'}}]\n",
		"requirements.yml": "roles: [{src: 'git+file:///gone', name: greeter}]\n",
	})
	f.post("ana", "/jobs/infra", nil)
	f.says("/jobs", "requirements.yml: greeter was NOT installed")
	at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	run := f.until(at, "1 host ok")
	if _, text := f.get("ana", "/runs/"+run+"/text"); !strings.Contains(text, "the first commit") {
		t.Errorf("the run says:\n%s", text)
	}
}

// wheel writes a Python package of one module.
func wheel(t *testing.T, path, name, text string) {
	t.Helper()
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	z := zip.NewWriter(file)
	info := name + "-1.0.dist-info/"
	for _, part := range [][2]string{
		{name + ".py", text},
		{info + "METADATA", "Metadata-Version: 2.1\nName: " + name + "\nVersion: 1.0\n"},
		{info + "WHEEL", "Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n"},
		{info + "RECORD", name + ".py,,\n" + info + "METADATA,,\n" + info + "WHEEL,,\n" + info + "RECORD,,\n"},
	} {
		w, err := z.Create(part[0])
		if err == nil {
			_, err = w.Write([]byte(part[1]))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
}
