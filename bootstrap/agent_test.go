package bootstrap

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestOnlyNamedHomeIsUsed: a login with VOLANT_AGENT_HOME must not find, and then uninstall, the
// agent of another home.
func TestOnlyNamedHomeIsUsed(t *testing.T) {
	home := t.TempDir()
	installed := filepath.Join(home, ".local/share/volant-agent")
	if err := os.MkdirAll(filepath.Join(installed, "bin"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/bin/true", filepath.Join(installed, "bin/volant-agent")); err != nil {
		t.Fatal(err)
	}
	for named, want := range map[string]string{installed: "VOLANT-AGENT", t.TempDir(): "VOLANT-NO-AGENT"} {
		cmd := exec.Command("sh", "-c", AgentLine("status"))
		cmd.Env = append(os.Environ(), "HOME="+home, "VOLANT_AGENT_HOME="+named)
		if out, err := cmd.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("%s: %q, %v; want %s", named, out, err, want)
		}
	}
}
