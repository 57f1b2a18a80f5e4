package harness

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// builtDir is the temporary directory of Binaries, if it made one.
var builtDir string

// Binaries builds the commands once and returns their directory.
var Binaries = sync.OnceValues(func() (string, error) {
	if dir := os.Getenv("VOLANT_BIN"); dir != "" {
		if _, err := os.Stat(filepath.Join(dir, "volant")); err == nil {
			return filepath.Abs(dir)
		}
	}
	dir, err := os.MkdirTemp("", "volant-e2e-bin-")
	if err != nil {
		return "", err
	}
	builtDir = dir
	for _, name := range []string{"volant", "volant-agent", "volant-lab"} {
		cmd := exec.Command("go", "build", "-o", filepath.Join(dir, name), "volant/cmd/"+name)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", errors.New(string(out))
		}
	}
	return dir, nil
})

// Main is a TestMain that removes the programs if the tests built them.
func Main(m *testing.M) {
	code := m.Run()
	RemoveBuilt()
	os.Exit(code)
}

// RemoveBuilt is the cleanup of Main, for another TestMain.
func RemoveBuilt() {
	if builtDir != "" {
		_ = os.RemoveAll(builtDir)
	}
}

// Reference is the virtual environment of ansible-core; tests that run Python
// modules are skipped without it.
func Reference(t *testing.T) string {
	t.Helper()
	dir := os.Getenv("VOLANT_ANSIBLE_CORE")
	if dir == "" {
		t.Skip("VOLANT_ANSIBLE_CORE names no ansible-core (make reference)")
	}
	if !Exists(filepath.Join(dir, "bin", "ansible-playbook")) {
		t.Fatalf("expected ansible-core in VOLANT_ANSIBLE_CORE=%s", dir)
	}
	return dir
}

// Exists reports whether there is a file at path.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Root is the top of the source tree, for a test two directories below it.
func Root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Must runs a command with this process's environment and more, and returns what it
// printed.
func Must(t *testing.T, env []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}
