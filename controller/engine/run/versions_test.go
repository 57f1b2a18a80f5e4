package run_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/tools/txtar"

	"volant/controller/engine/run"
	"volant/controller/project/config"
	"volant/controller/project/lang/vault"
	"volant/controller/report/events"
)

// Each archive is a project. Its sections "want VERSION..." have the main lines of the output of
// `ansible-playbook -f 1 -e extra=1 site.yml` and the exit code. Features that a version of
// ansible-core lacks are expected to work as in 2.22.
func TestPlaysMatchAnsibleCore(t *testing.T) {
	archives, err := filepath.Glob("testdata/versions/*.txtar")
	if err != nil || len(archives) == 0 {
		t.Fatalf("want archives, got %v, %v", archives, err)
	}
	for _, path := range archives {
		archive, err := txtar.ParseFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range archive.Files {
			versions, ok := strings.CutPrefix(f.Name, "want ")
			if !ok {
				continue
			}
			for version := range strings.FieldsSeq(versions) {
				t.Run(filepath.Base(path)+"/"+version, func(t *testing.T) {
					if diff := cmp.Diff(string(f.Data), runArchive(t, archive, version)); diff != "" {
						t.Errorf("output differs from ansible-core's (-want +got):\n%s", diff)
					}
				})
			}
		}
	}
}

// runArchive runs site.yml of an archive and returns the main lines of the output and the exit code.
func runArchive(t *testing.T, archive *txtar.Archive, version string) string {
	t.Helper()
	dir := t.TempDir()
	request := run.Request{Playbooks: []string{"site.yml"}, Inventory: []string{"h1,h2"}, ExtraVars: []string{"extra=1"}, Forks: 1}
	for _, f := range archive.Files {
		switch f.Name {
		case "hosts", "hosts.yml":
			request.Inventory = []string{filepath.Join(dir, f.Name)}
		case "start-at-task":
			request.StartAt = strings.TrimSpace(string(f.Data))
		}
		path := filepath.Join(dir, f.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, f.Data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	getenv := func(name string) (string, bool) {
		v, ok := map[string]string{"VOLANT_CORE_BEHAVIOR": version}[name]
		return v, ok
	}
	cfg, err := config.Load(config.Source{Getenv: getenv, Dir: dir, Home: dir})
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	display := events.NewDisplay(&out, &out, nil)
	display.Behavior, display.Deprecations = cfg.Behavior, true
	p := &run.Project{Surroundings: run.Surroundings{Dir: dir, Home: dir, Getenv: getenv, Release: "test"}, Config: cfg, Display: display}
	code, err := runProject(t, p, request)
	if err != nil {
		display.Error(err, true)
	}

	main := regexp.MustCompile(`^(TASK|ok:|changed:|fatal:|\[(WARN|DEPR|ERR)|    "msg")`)
	var got strings.Builder
	for line := range strings.SplitSeq(strings.ReplaceAll(out.String(), dir, "DIR"), "\n") {
		if main.MatchString(line) {
			got.WriteString(strings.TrimRight(line, " *") + "\n")
		}
	}
	return fmt.Sprintf("%sexit %d\n", &got, run.ExitCode(code, err))
}

func runProject(t *testing.T, p *run.Project, request run.Request) (code int, err error) {
	t.Helper()
	modules, err := p.Modules(nil)
	if err != nil {
		return 0, err
	}
	if err := p.Secrets(t.Context(), vault.Wanted{}, nil); err != nil {
		return 0, err
	}
	prepared, err := p.Prepare(t.Context(), modules, request, nil)
	if err != nil {
		return 0, err
	}
	defer prepared.Close()
	summary, err := prepared.Run(t.Context(), func(bus *events.Bus) error {
		bus.Add(events.NewDefault(p.Display, events.DefaultOptions{ShowOK: true, ShowSkipped: true}))
		return nil
	})
	if summary == nil {
		return 0, err
	}
	return summary.Code, err
}
