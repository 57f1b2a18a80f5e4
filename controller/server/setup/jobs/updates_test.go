package jobs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestUpdatesHaveAPositiveAge(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	parse := func(value string) (*File, []error) {
		return Parse(dir, []byte("jobs: {patch: {playbook: a.yml, updates: "+value+"}}"))
	}

	for value, want := range map[string]time.Duration{"true": DefaultUpdatesAge, "{}": DefaultUpdatesAge, "{max_age: 2h}": 2 * time.Hour} {
		f, mistakes := parse(value)
		if len(mistakes) > 0 || f.Jobs[0].Updates.Age() != want {
			t.Errorf("%s: expected the age %s, got %+v and %v", value, want, f.Jobs, mistakes)
		}
	}
	_, mistakes := parse("{max_age: 0s}")
	if err := errors.Join(mistakes...); err == nil || !strings.Contains(err.Error(), "max_age must be above zero") {
		t.Errorf("expected an age of zero to be refused, got %v", err)
	}
}
