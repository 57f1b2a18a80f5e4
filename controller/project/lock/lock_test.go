package lock

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

var (
	someHash   = "sha256:" + strings.Repeat("a", 64)
	someCommit = strings.Repeat("b", 40)
)

func writeFiles(t testing.TB, dir string, files map[string]string) string {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// lockedProject returns a project's directory and the text of its lock.
func lockedProject(t testing.TB) (dir, text string) {
	t.Helper()
	dir = writeFiles(t, t.TempDir(), map[string]string{"requirements.yml": "collections: [acme.web]\nroles:\n- src: git+https://bot:one@example.com/base.git\n"})
	hash, err := inputHash(filepath.Join(dir, "requirements.yml"))
	if err != nil {
		t.Fatal(err)
	}
	f := &File{
		Format: format, Core: "2.19.3", Python: []string{"3.11"}, Inputs: []Input{{File: "requirements.yml", Hash: hash}},
		Collections: []Entry{
			{Name: "acme.base", Version: "1.10", Hash: someHash},
			{Name: "acme.web", Version: "2.0.0", Hash: someHash, Dependencies: map[string]string{"acme.base": "*"}},
		},
		Roles:    []Entry{{Name: "base", Type: typeGit, Source: "https://example.com/base.git", Commit: someCommit, Hash: someHash}},
		Packages: []Entry{{Name: corePackage, Version: "2.19.3", Hashes: []string{someHash}}},
	}
	content, err := f.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	return writeFiles(t, dir, map[string]string{Name: string(content)}), string(content)
}

func TestReadNamesTheLineOfAnError(t *testing.T) {
	dir, text := lockedProject(t)
	for _, c := range []struct{ old, changed, want string }{
		{"    version: 2.0.0\n", "<<<<<<< HEAD\n    version: 2.0.0\n=======\n    version: 3.0.0\n>>>>>>> b\n", ":13: the file has a merge conflict"},
		{"    version: 2.0.0\n", "    version: 2.0.0\n    version: 3.0.0\n", ":14: collections.version is defined twice"},
		{"name: acme.web", "name: acme.base", `:12: the collection "acme.base" is already listed on line 9`},
		{"version: 2.0.0", "release: 2.0.0", ":13: Unknown key collections.release"},
		{"version: 2.0.0", "version: '>=2'", `:12: the collection "acme.web" has no exact version`},
		{"    hash: " + someHash + "\n    dep", "    dep", `:12: the collection "acme.web" has no valid hash`},
		{"name: base", "name: ../base", `:18: the role "../base" has an invalid name`},
		{someCommit, "main", `:18: the role "base" has no valid commit`},
		{"ansible_core: 2.19.3", "ansible_core: 2.19.4", ":3: ansible_core must be the version"},
		{"format: 1", "format: 2", ":2: a later release"},
		{"roles:", "roles: [", ":18: The file cannot be read"},
		{text, "", ":1: format must be 1"},
	} {
		writeFiles(t, dir, map[string]string{Name: strings.Replace(text, c.old, c.changed, 1)})
		if _, err := Read(filepath.Join(dir, Name)); err == nil || !strings.Contains(err.Error(), Name+c.want) {
			t.Errorf("with %q: want an error with %q, got %v", c.changed, c.want, err)
		}
	}
}

func TestLineEndingsAndByteOrderMarkKeepTheDigest(t *testing.T) {
	dir, text := lockedProject(t)
	writeFiles(t, dir, map[string]string{Name: "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")})
	f, err := Read(filepath.Join(dir, Name))
	if err != nil || f.Digest != sum([]byte(text)) || f.Collections[0].Version != "1.10" {
		t.Fatalf("want the digest and content of the plain file, got %+v and %v", f, err)
	}
}

func TestStaleReportsOnlyChangesThatMatter(t *testing.T) {
	for _, c := range []struct{ file, old, changed, want string }{
		{"requirements.yml", "roles:\n", "\n# a comment\nroles:  \r\n", ""},
		{"requirements.yml", "bot:one", "bot:two", ""},
		{"requirements.yml", "acme.web", "acme.web, acme.db", "requirements.yml has changed"},
		{"requirements.txt", "", "six", "requirements.txt is new"},
		{"volant.yml", "", "requirements: other.yml", "other.yml is new"},
		{Name, "version: 2.0.0", "version: 1.0.0", ":28: the hash of the file differs"},
		{Name, "roles:", "# a comment\n\nroles:", ""},
	} {
		dir, _ := lockedProject(t)
		text, _ := os.ReadFile(filepath.Join(dir, c.file)) // some are new
		writeFiles(t, dir, map[string]string{c.file: strings.Replace(string(text), c.old, c.changed, 1)})
		f, err := Read(filepath.Join(dir, Name))
		if err != nil {
			t.Fatal(err)
		}
		err = f.Stale()
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %q: want %q, got %v", c.file, c.changed, c.want, err)
		}
	}
}

func TestRedactedSourcesGetTheirCredentialsBack(t *testing.T) {
	for original, want := range map[string]string{
		"https://user:p@ss@example.com/a.git":                 "https://example.com/a.git",
		"https://token@example.com/a.git#sub":                 "https://example.com/a.git#sub",
		"ssh://git:secret@example.com/a.git":                  "ssh://git@example.com/a.git",
		"git@example.com:a.git":                               "git@example.com:a.git",
		"https://example.com/a.tar.gz?ref=v1&private_token=x": "https://example.com/a.tar.gz?ref=v1&private_token=REDACTED",
	} {
		var c credentials
		c.collect([]byte("- https://other:login@example.com/a.git.old\n- {src: git+" + original + ",main}\n"))
		if got := Redact(original); got != want || c.restore(got) != original {
			t.Errorf("%s: want %s and back, got %s and %s", original, want, got, c.restore(got))
		}
	}
}

func TestReadProjectUnderstandsEveryForm(t *testing.T) {
	r, err := readProject(writeFiles(t, t.TempDir(), map[string]string{
		"requirements.yml": `roles:
- owner.plain
- owner.old,1.10,renamed
- {src: "https://github.com/o/r.git", version: 1.10}
- {name: x, src: "git@example.com:x.git", scm: git}
- src: https://example.com/y.tar.gz
- include: more.yml
collections:
- {name: a.b, version: ">=1", source: "https://u:p@hub.example.com/api/"}
- git+https://example.com/c.git#sub,dev
- {source: ./local, type: dir}
`,
		"more.yml":                  "- owner.included\n- include: requirements.yml\n",
		"requirements.txt":          "\ufeff-i https://example.com/simple\r\nsix==1.0 \\\r\n  --hash=sha256:00 # why\r\n-c pins/c.txt\r\n",
		"pins/c.txt":                "jinja2<4\n-r c.txt\n",
		"execution-environment.yml": "dependencies:\n  ansible_core: {package_pip: ansible-core==2.16.*}\n  python: [netaddr]\n  system: |\n    gcc  [compile]\n  galaxy:\n    collections: [d.e]\n",
	}), nil)
	if err != nil {
		t.Fatal(err)
	}
	want := []any{
		[]Entry{
			{Name: "owner.plain", Source: "owner.plain"},
			{Name: "renamed", Source: "owner.old", Version: "1.10"},
			{Name: "r", Type: typeGit, Source: "https://github.com/o/r.git", Ref: "1.10"},
			{Name: "x", Type: typeGit, Source: "git@example.com:x.git"},
			{Name: "y", Type: typeURL, Source: "https://example.com/y.tar.gz"},
			{Name: "owner.included", Source: "owner.included"},
		},
		[]Entry{
			{Name: "a.b", Version: ">=1", Source: "https://hub.example.com/api/"},
			{Type: typeGit, Source: "https://example.com/c.git#sub", Ref: "dev"},
			{Type: typePath, Source: "./local"},
			{Name: "d.e"},
		},
		pipRequirements{Lines: []string{"six==1.0", "ansible-core==2.16.*", "netaddr"}, Constraints: []string{"jinja2<4"}, Options: []string{"-i https://example.com/simple"}},
		[]string{"gcc [compile]"},
	}
	if diff := cmp.Diff(want, []any{r.roles, r.collections, r.python, r.system}, cmpopts.IgnoreUnexported(Entry{})); diff != "" {
		t.Errorf("requirements (-want +got):\n%s", diff)
	}
}

func TestFileCanBeConstraintsAndRequirements(t *testing.T) {
	r, err := readProject(writeFiles(t, t.TempDir(), map[string]string{
		"requirements.txt": "-c req/base.txt\n-r req/base.txt\n", "req/base.txt": "-f wheels\nsix\n", "req/wheels/x": "",
	}), nil)
	if err != nil || !slices.Equal(r.python.Lines, []string{"six"}) || r.python.Options[0] != `--find-links "req/wheels"` {
		t.Errorf("want six from req/wheels, got %+v and %v", r.python, err)
	}
}

func TestSourcesOfPackagesKeepVariablesAndSSHUsers(t *testing.T) {
	t.Setenv("TOKEN", "secret")
	p := pipRequirements{Lines: []string{"six", "a @ https://example.com/${TOKEN}/a.whl", "b @ git+ssh://deploy@example.com/b@main"}}
	for reported, want := range map[string]string{
		"https://example.com/secret/a.whl":   "https://example.com/${TOKEN}/a.whl",
		"ssh://example.com/b#subdirectory=x": "ssh://deploy@example.com/b#subdirectory=x",
	} {
		if got := p.asWritten(reported); got != want {
			t.Errorf("%s: want %s, got %s", reported, want, got)
		}
	}
}

func TestFindSearchesOnlyInsideACheckout(t *testing.T) {
	dir := writeFiles(t, t.TempDir(), map[string]string{Name: "", "plain/x": "", "git/.git": "", "git/" + Name: "", "git/sub/x": "", "git/module/.git": ""})
	for from, want := range map[string]string{".": Name, "plain": "", "git/sub": "git/" + Name, "git/module": ""} {
		got, err := Find(filepath.Join(dir, from))
		if err != nil || strings.TrimPrefix(got, dir+"/") != want {
			t.Errorf("from %s: want %q, got %q and %v", from, want, got, err)
		}
	}
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if _, err := Find(dir); err == nil {
		t.Error("want an error for a directory that everyone can write to")
	}
}

// emptyEnvironment creates an environment without content for a digest.
func emptyEnvironment(t testing.TB, root, digest string) string {
	t.Helper()
	dir := writeFiles(t, EnvironmentDir(root, digest), map[string]string{"bin/python3": "", "projects/.keep": "", "roles/base/x": ""})
	return writeFiles(t, dir, map[string]string{stateFile: "{}"})
}

func TestPruneKeepsWhatIsNeededOrInUse(t *testing.T) {
	project, text := lockedProject(t)
	root := t.TempDir()
	needed := Open(emptyEnvironment(t, root, sum([]byte(text))))
	needed.UsedBy(filepath.Join(project, Name))
	needed.Close()
	outdated := Open(emptyEnvironment(t, root, sum([]byte("outdated"))))
	outdated.UsedBy(filepath.Join(project, Name))
	outdated.Close()
	running := Open(emptyEnvironment(t, root, sum([]byte("running"))))
	defer running.Close()
	interrupted := writeFiles(t, EnvironmentDir(root, sum(nil)), map[string]string{"bin/python3": ""})
	writeFiles(t, root, map[string]string{"foreign/file": ""})
	for _, step := range []struct {
		keep time.Duration
		want string
	}{{KeepUnused, interrupted}, {0, outdated.Dir}} {
		if removed, err := Prune(root, step.keep); err != nil || !slices.Equal(removed, []string{step.want}) {
			t.Errorf("keeping %s: want only %s removed, got %v and %v", step.keep, step.want, removed, err)
		}
	}
}

func TestEnvironmentIsInvalidAfterAnInstallationInIt(t *testing.T) {
	dir := emptyEnvironment(t, t.TempDir(), sum(nil))
	if !Installed(dir) {
		t.Fatal("want a new environment to be installed")
	}
	later := time.Now().Add(time.Second)
	if err := os.Chtimes(filepath.Join(dir, "roles"), later, later); err != nil {
		t.Fatal(err)
	}
	if Installed(dir) {
		t.Error("want an environment with changed roles to be built again")
	}
}

func TestTreeHashCoversContentNamesModesAndLinks(t *testing.T) {
	seen := map[string]string{}
	for name, change := range map[string]func(file string) error{
		"nothing": func(string) error { return nil },
		"content": func(file string) error { return os.WriteFile(file, []byte("b"), 0o644) },
		"name":    func(file string) error { return os.Rename(file, file+"2") },
		"mode":    func(file string) error { return os.Chmod(file, 0o755) },
		"link":    func(file string) error { return os.Symlink("f", file+"2") },
	} {
		dir := writeFiles(t, t.TempDir(), map[string]string{"d/f": "a"})
		if err := change(filepath.Join(dir, "d/f")); err != nil {
			t.Fatal(err)
		}
		hash, err := treeHash(dir, func(string) bool { return false })
		if err != nil || seen[hash] != "" {
			t.Errorf("changing %s: want a new hash, got that of %q and %v", name, seen[hash], err)
		}
		seen[hash] = name
	}
}

func TestMergeKeepsThePinsThatDoNotConflict(t *testing.T) {
	dir, text := lockedProject(t)
	added := "  - name: acme.db\n    version: 1.0.0\n    hash: " + someHash + "\n"
	text = strings.Replace(text, "    version: 2.0.0\n", "<<<<<<< ours\n    version: 2.1.0\n||||||| base\n    version: 2.0.0\n=======\n    version: 3.0.0\n>>>>>>> theirs\n", 1)
	text = strings.Replace(text, "roles:\n", "<<<<<<< ours\n=======\n"+added+">>>>>>> theirs\nroles:\n", 1)
	f, dropped, err := ReadConflicted(filepath.Join(writeFiles(t, dir, map[string]string{Name: text}), Name))
	if err != nil {
		t.Fatal(err)
	}
	if len(f.Collections) != 2 || f.Collections[0].Name != "acme.base" || f.Collections[1].Name != "acme.db" || !slices.Equal(dropped, []string{"acme.web"}) {
		t.Errorf("want acme.base and acme.db kept and acme.web dropped, got %+v and %v", f.Collections, dropped)
	}
}

func TestPruneRemovesNothingWhereLocksDoNotShowUse(t *testing.T) {
	root := t.TempDir()
	unused := emptyEnvironment(t, root, sum([]byte("unused")))
	building := writeFiles(t, EnvironmentDir(root, sum(nil)), map[string]string{"bin/python3": ""})
	removed, err := prune(root, 0, false)
	for _, dir := range []string{unused, building} {
		if len(removed) > 0 || !exists(dir) || err == nil || !strings.Contains(err.Error(), dir) {
			t.Errorf("want %s kept and named in the error, got %v removed and %v", dir, removed, err)
		}
	}
}
