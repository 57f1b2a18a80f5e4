package keyfile

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// TestConcurrentLoadsGetOneKey: processes that need the key for the first time at the same moment get the
// same one.
func TestConcurrentLoadsGetOneKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state", "controller.key")
	keys := make([]ed25519.PrivateKey, 20)
	var all sync.WaitGroup
	for i := range keys {
		all.Go(func() {
			var err error
			if keys[i], err = Load(path); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	for _, k := range keys {
		if !k.Equal(keys[0]) {
			t.Fatal("there are several keys")
		}
	}
	if st, err := os.Stat(path); err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", st, err)
	}
	left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), ".key-*"))
	if len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestLoadRefusesFileWithoutKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "k")
	if err := os.WriteFile(path, []byte("no key"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(path); err == nil {
		t.Error("a file without a key was read")
	}
}
