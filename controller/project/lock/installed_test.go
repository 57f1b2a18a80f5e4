package lock

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/internal/testkit/gittest"
)

func TestScanTakesTheCopyThatAnsibleFindsFirst(t *testing.T) {
	dir := writeFiles(t, t.TempDir(), map[string]string{
		"first/motd/" + installInfo:                    "version: 1.10\n",
		"second/motd/" + installInfo:                   "version: 2.0\n",
		"second/copied/tasks/main.yml":                 "",
		"own/ansible_collections/a/b/galaxy.yml":       "version: 1.0.0\n",
		"site/ansible_collections/a/b/MANIFEST.json":   `{"collection_info": {"version": "2.0.0"}}`,
		"site/ansible_collections/a/c/MANIFEST.json":   `{"collection_info": {"version": "3.0.0"}}`,
		"site/ansible_collections/a/bad/MANIFEST.json": `{"collection_info": {"version": "1\u001b[2J"}}`,
		"site/Ruamel.YAML-0.18.dist-info/RECORD":       "",
		"site/six-1.16.0-py3.11.egg-info":              "",
	})
	in := Installation{Roles: []string{dir + "/first", dir + "/second"}, Collections: []string{dir + "/own/ansible_collections/"}, ScanSysPath: true}
	got := map[string]string{}
	for key, found := range in.scan([]string{dir + "/site"}) {
		got[key.name] = found.version
	}
	want := map[string]string{"motd": "1.10", "copied": "", "a.b": "1.0.0", "a.c": "3.0.0", "a.bad": "", "ruamel-yaml": "0.18", "six": "1.16.0"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("versions (-want +got):\n%s", diff)
	}
}

func TestEditedModuleOfAPackageIsFound(t *testing.T) {
	digest := sha256.Sum256([]byte("original"))
	record := "a/b.py,sha256=" + base64.RawURLEncoding.EncodeToString(digest[:]) + ",8\na-1.dist-info/RECORD,,\n"
	for text, want := range map[string]string{"original": "", "patched": "a/b.py"} {
		dir := writeFiles(t, t.TempDir(), map[string]string{"a-1.dist-info/RECORD": record, "a/b.py": text})
		if got := editedPackageFile(filepath.Join(dir, "a-1.dist-info")); got != want {
			t.Errorf("%s: want %q, got %q", text, want, got)
		}
	}
}

func TestInstalledCommitIsFoundFromItsFiles(t *testing.T) {
	remote := gittest.New(t)
	metadata := func(version string) string { return "{namespace: a, name: b, version: " + version + "}" }
	var commits []string
	for _, change := range []map[string]string{
		{"b/galaxy.yml": metadata("1.0.0"), "b/a file": "one", "b/ignored": ""},
		{"b/a file": "two"},
		{"b/galaxy.yml": metadata("2.0.0")},
		{"b/galaxy.yml": metadata("3.0.0")},
		{"b/added": "three"},
	} {
		writeFiles(t, remote.Dir, change)
		remote.Git("add", "--all")
		remote.Git("commit", "-q", "-m", "a change")
		commits = append(commits, remote.Git("rev-parse", "HEAD"))
	}
	remote.Git("tag", "v3")
	tools := &tools{project: &requirements{dir: remote.Dir}, temp: t.TempDir()}
	source := Entry{Type: typeGit, Source: remote.Dir, Commit: commits[4]}
	h, err := tools.cloneBranch(t.Context(), source)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ text, version, want string }{
		{"one", "1.0.0", commits[0]}, {"two", "2.0.0", commits[2]}, {"two", "3.0.0", commits[3]}, {"edited", "2.0.0", ""},
	} {
		dir := writeFiles(t, t.TempDir(), map[string]string{"a file": c.text, "MANIFEST.json": "", "__pycache__/x.pyc": ""})
		got, err := h.collectionCommit(t.Context(), map[string]installedCopy{"a.b": {dir: dir, version: c.version}})
		if got != c.want || err != nil {
			t.Errorf("%s %s: want commit %d, got %d and %v", c.text, c.version, slices.Index(commits, c.want), slices.Index(commits, got), err)
		}
	}
	source.Ref = "v3"
	if h, err := tools.cloneBranch(t.Context(), source); h != nil || err != nil {
		t.Errorf("want no other commit for a tag, got %v and %v", h, err)
	}
}

func TestSlowStepsReportTheirActivity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := &progress{out: &out}
		p.begin()
		for _, output := range []string{"", "Collecting six\nCollecting big@ https://example.com/token/big.whl\n", "other", ""} {
			err := p.during(func() error {
				fmt.Fprint(p, output)
				time.Sleep(7 * time.Second) // the step's duration is the input, in simulated time
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		if want := "  Still working after 10s: Collecting big\n  Still working after 20s\n"; out.String() != want {
			t.Errorf("want %q, got %q", want, out.String())
		}
	})
}
