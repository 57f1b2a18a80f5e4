package install

import (
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestDistFromGitURL installs the commit HEAD with pip, and runs a playbook outside the checkout.
func TestDistFromGitURL(t *testing.T) {
	distDir(t) // it belongs to the check of the packages
	l := harness.NewLab(t, "process", "1")
	venv := filepath.Join(t.TempDir(), "venv")
	harness.Must(t, nil, filepath.Join(harness.Reference(t), "bin", "python3"), "-m", "venv", venv)
	harness.Must(t, nil, filepath.Join(venv, "bin", "pip"), "install", "git+file://"+harness.Root(t), "ansible-core==2.19.*")

	env := append(environment(l), "VOLANT_NATIVE_MODULES=false")
	out, code := l.RunEnv(env, time.Minute, filepath.Join(venv, "bin", "volant"), "playbook", "-i", l.Inventory(), l.File("site.yml", pythonModule))
	l.Want(out, code, 0, "ok=2")
}
