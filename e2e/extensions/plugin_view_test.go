package extensions

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestPluginView checks that Python plugins see the variables, tags and process state that they see in ansible-core.
func TestPluginView(t *testing.T) {
	core := harness.Reference(t)
	l := harness.NewLab(t, "process", "1")
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/pluginview")); err != nil {
		t.Fatal(err)
	}
	out, code := l.RunEnv(append(l.Env, "VOLANT_ANSIBLE_CORE="+core), 5*time.Minute, "volant", "playbook", "-i", filepath.Join(dir, "inventory.yml"),
		"-M", filepath.Join(dir, "modules"), "--vault-password-file", filepath.Join(dir, "password"), filepath.Join(dir, "site.yml"))
	l.Want(out, code, 0, "PLAY RECAP", "ignored=1")
}

// TestChangedArguments checks how far a plugin's change to a list or dict argument is visible.
func TestChangedArguments(t *testing.T) {
	core := harness.Reference(t)
	l := harness.NewLab(t, "process", "1")
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/changes")); err != nil {
		t.Fatal(err)
	}
	out, code := l.RunEnv(append(l.Env, "VOLANT_ANSIBLE_CORE="+core), 5*time.Minute, "volant", "playbook", "-i", "a,b", "-c", "local",
		"-e", "ansible_python_interpreter=/usr/bin/python3", filepath.Join(dir, "site.yml"))
	l.Want(out, code, 0, "PLAY RECAP", "ok=4")
}
