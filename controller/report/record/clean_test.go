package record

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestRunsKeepWhatAStoppedServerKeeps(t *testing.T) {
	const day = 24 * time.Hour
	dir, now := Dir(t.TempDir()), time.Now()
	path := dir.Path("20260102-030405-6a7b")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := dir.KeepAtLeast(Keep{Results: 20 * day, Runs: 30 * day, Size: 1 << 30}); err != nil {
		t.Fatal(err)
	}
	stored, err := os.ReadFile(filepath.Join(string(dir), retentionName))
	if diff := cmp.Diff(`{"results_seconds":1728000,"runs_seconds":2592000,"bytes":1073741824}`, string(stored)); err != nil || diff != "" {
		t.Errorf("the stored format has changed: %v\n%s", err, diff)
	}
	for _, c := range []struct {
		after time.Duration
		kept  bool
	}{{10 * day, true}, {40 * day, false}} {
		dir.CleanDaily(Keep{Results: day, Runs: day, Size: 1}, now.Add(c.after))
		if _, err := os.Stat(path); (err == nil) != c.kept {
			t.Errorf("after %v, want the record to be kept: %t, got %v", c.after, c.kept, err)
		}
	}
}
