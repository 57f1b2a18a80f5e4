package galaxytest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// run runs a program of the installed ansible-core's environment in home.
func run(t *testing.T, home string, env []string, program string, args ...string) (string, error) {
	t.Helper()
	core := os.Getenv("VOLANT_ANSIBLE_CORE")
	if core == "" {
		t.Skip("VOLANT_ANSIBLE_CORE is not set")
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(core, "bin", program), args...)
	cmd.Dir = home
	cmd.Env = append([]string{"HOME=" + home, "PATH=/usr/bin:/bin", "LC_ALL=C.UTF-8"}, env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestAnsibleGalaxyInstallsOnlyWithTheToken(t *testing.T) {
	t.Parallel()
	s := New(t)
	anonymous := s.Env()
	s.RequireToken("secret")
	s.PublishCollection("acme.base", "1.0.0", nil, Files{"docs/version": "first"})
	s.PublishCollection("acme.base", "1.0.0", nil, Files{"docs/version": "replaced"})
	s.PublishCollection("acme.base", "2.0.0", nil, Files{"docs/version": "too new"})
	s.PublishCollection("acme.web", "1.0.0", map[string]string{"acme.base": "<2"}, nil)
	s.PublishRole("acme.motd", "1.0.0", Files{"files/version": "old"})
	s.PublishRole("acme.motd", "1.1.0", Files{"files/version": "new"})
	home := t.TempDir()
	check(t, os.WriteFile(filepath.Join(home, "r.yml"), []byte("{collections: [acme.web], roles: [acme.motd]}"), 0o600))

	out, err := run(t, home, anonymous, "ansible-galaxy", "install", "-r", "r.yml")
	if err == nil || !strings.Contains(out, "401") {
		t.Fatalf("expected status 401 without the token, got %v:\n%s", err, out)
	}
	out, err = run(t, home, s.Env(), "ansible-galaxy", "install", "-r", "r.yml")
	if err != nil {
		t.Fatalf("expected an installation, got %v:\n%s", err, out)
	}
	files := ReadDir(t, filepath.Join(home, ".ansible"))
	for name, want := range map[string]string{
		"collections/ansible_collections/acme/base/docs/version": "replaced",
		"roles/acme.motd/files/version":                          "new",
	} {
		if files[name] != want {
			t.Errorf("expected %q in %s, got %q", want, name, files[name])
		}
	}
}

func TestPipInstallsOnlyWithThePassword(t *testing.T) {
	t.Parallel()
	x := NewIndex(t)
	private := x.RequirePassword("ana", "secret")
	x.Publish("acme-base", "1.0", nil)
	x.Publish("acme-base", "2.0", nil)
	x.Publish("acme-web", "1.0", nil, "acme-base<2")
	home := t.TempDir()
	install := func(url string) (string, error) {
		return run(t, home, nil, "python3", "-m", "pip", "install", "--no-input", "--disable-pip-version-check", "--target", "site", "--index-url", url, "acme-web")
	}
	if out, err := install(x.URL); err == nil {
		t.Fatalf("expected a failure without the password:\n%s", out)
	}
	if out, err := install(private); err != nil {
		t.Fatalf("expected an installation, got %v:\n%s", err, out)
	}
	if got := ReadDir(t, home)["site/acme_base.py"]; got != "VERSION = \"1.0\"\n" {
		t.Errorf("expected version 1.0 of the dependency, got %q", got)
	}
}

func TestPipFindsAnsibleCoreAndItsDependencies(t *testing.T) {
	t.Parallel()
	core := os.Getenv("VOLANT_ANSIBLE_CORE")
	if core == "" {
		t.Skip("VOLANT_ANSIBLE_CORE is not set")
	}
	x := NewIndex(t)
	x.PublishInstalled(core)
	out, err := run(t, t.TempDir(), nil, "python3", "-m", "pip", "download", "--disable-pip-version-check", "--index-url", x.URL, "ansible-core")
	if err != nil {
		t.Fatalf("expected a download, got %v:\n%s", err, out)
	}
}
