package projects

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"volant/controller/server/setup/settings"
)

func TestDirectoryDigest(t *testing.T) {
	top := t.TempDir()
	p := &Project{Name: "infra", Path: filepath.Join(top, "infra")}
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{p.Name: {Path: p.Path}}
	m := New(Config{Dir: filepath.Join(p.Path, "data"), Settings: set})
	after := func(script string) (string, error) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", "umask 022; mkdir -p infra; cd infra; "+script)
		cmd.Dir = top
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %s, %v", script, out, err)
		}
		c, _, err := m.Content(p)
		return c.Directory, err
	}
	last := ""
	for _, c := range []struct {
		script  string
		changes bool
	}{
		{`echo one >site.yml; mkdir ../shared; echo a >../shared/main.yml; printf '[defaults]\nlog_path=logs/run.log\nfact_caching_connection=.facts\n' >ansible.cfg`, true},
		{"touch site.yml; cp -p site.yml new; mv new site.yml", false},
		{"cp -p site.yml ../old; echo two >site.yml; touch -r ../old site.yml", true},
		{"chmod +x site.yml", true},
		{"mv site.yml main.yml", true},
		{"mkdir host_vars", true},
		{"touch host_vars/.hidden", true},
		{"ln -s ../shared roles", true},
		{"ln -sfn ../shared/ roles", true},
		{"echo b >../shared/main.yml", true},
		{"ln -s . loop; ln -s missing dangling; ln -s self self; ln -s /dev/zero zero; mkfifo pipe", true},
		{"mkdir .git __pycache__ logs .facts data; touch .git/index __pycache__/m.pyc site.retry logs/run.log .facts/web1 data/volant.db", false},
		{"touch logs/tasks.yml", true},
		{"rm main.yml", true},
		{"rm -r ansible.cfg logs .facts", true},
		{`printf '[defaults]\nlog_path=./ansible.cfg\n' >ansible.cfg`, true},
	} {
		digest, err := after(c.script)
		if err != nil || (digest != last) != c.changes {
			t.Errorf("%s: expected a new digest: %t, got %q after %q, %v", c.script, c.changes, digest, last, err)
		}
		last = digest
	}
	large := filepath.Join(p.Path, "large")
	if err := errors.Join(os.WriteFile(large, nil, 0o600), os.Truncate(large, maxDigestBytes+1)); err != nil {
		t.Fatal(err)
	}
	if _, err := after(":"); !errors.Is(err, errTooLarge) {
		t.Errorf("expected the directory to be too large, got %v", err)
	}
}
