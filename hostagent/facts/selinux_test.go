package facts

import (
	"os"
	"path/filepath"
	"testing"

	"volant/internal/py/value"
)

func TestSELinuxState(t *testing.T) {
	for _, c := range []struct{ enforce, config, mode, configured, policy string }{
		{"1", "# SELINUX=disabled\nSELINUX=enforcing\nSELINUXTYPE=mls\n", "enforcing", "enforcing", "mls"},
		{"0", "SELINUX=other\nSELINUX=Permissive # x\nSELINUX=enforcing\nSELINUXTYPE=a\n selinuxtype=b \r\n", "permissive", "permissive", "b"},
		{"1", " SELINUX=enforcing\n", "enforcing", "unknown", "targeted"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"enforce": c.enforce, "policyvers": "33", "config": c.config} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		want := value.Repr(value.DictOf("status", "enabled", "policyvers", int64(33), "config_mode", c.configured, "mode", c.mode, "type", c.policy))
		if got := value.Repr(selinuxState(dir, filepath.Join(dir, "config"))); got != want {
			t.Errorf("%q: got %s, want %s", c.config, got, want)
		}
	}
}
