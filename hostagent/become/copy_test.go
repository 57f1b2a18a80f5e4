package become

import (
	"os"
	"testing"
)

func TestCopyWithoutHomeIsSharedAndRemoved(t *testing.T) {
	cfg, _ := setup(t)
	public := t.TempDir()
	cfg.Dir, cfg.Copy, cfg.public = "", new(string), []string{public}
	if err := os.Chmod(cfg.Binary, 0o700); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := reachable(cfg, Params{User: "other"}); err != nil {
			t.Fatal(err)
		}
	}
	if copies, _ := os.ReadDir(public); len(copies) != 1 {
		t.Errorf("%d copies for two workers, want 1", len(copies))
	}
	if err := RemoveCopy(cfg); err != nil {
		t.Fatal(err)
	}
	if copies, _ := os.ReadDir(public); len(copies) != 0 {
		t.Errorf("%d copies are left, want none", len(copies))
	}
}

func TestCopyIsRemovedAfterTheHome(t *testing.T) {
	cfg, _ := setup(t)
	public := t.TempDir()
	cfg.Dir, cfg.Copy, cfg.public = t.TempDir(), new(string), []string{public}
	if err := os.Chmod(cfg.Binary, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := reachable(cfg, Params{User: "other"}); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(cfg.Dir); err != nil {
		t.Fatal(err)
	}

	if err := RemoveCopy(cfg); err != nil {
		t.Fatal(err)
	}
	if copies, _ := os.ReadDir(public); len(copies) != 0 {
		t.Errorf("%d copies are left, want none", len(copies))
	}
}
