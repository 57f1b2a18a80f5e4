package home

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestRootWorkersUseNamedHome(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	h := Home(filepath.Join(t.TempDir(), "agent"))
	dirs, err := NewWorkerDirs(h)
	if err != nil {
		t.Fatal(err)
	}
	defer dirs.Release()
	if dirs.Cache != h.Path("cache") || !slices.Contains(h.WorkerArgs(), string(h)) {
		t.Errorf("cache %s and arguments %q, want both to name %s", dirs.Cache, h.WorkerArgs(), h)
	}
}

func TestOnlySSHLoginDropsAgentSocket(t *testing.T) {
	t.Setenv("SSH_AUTH_SOCK", "/run/keys")
	const kv = "SSH_AUTH_SOCK=/run/keys"
	if local, ssh := slices.Contains(CurrentLogin().Environ, kv), slices.Contains(SSHLogin().Environ, kv); !local || ssh {
		t.Errorf("kept locally: %v, over SSH: %v; want true and false", local, ssh)
	}
}
