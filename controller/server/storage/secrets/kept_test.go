package secrets

import (
	"errors"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
)

func TestJobKeepsAValueUntilTheSecretIsRemoved(t *testing.T) {
	s := New(t.TempDir(), settings.Defaults(), nil)
	set := func(text, project string) error {
		return s.sealed.Change(func(all map[string]Entry) error {
			all["pw"] = Entry{Projects: []string{project}, Text: []byte(text)}
			return nil
		})
	}
	setErr := set("old\n", "shop")
	digest, err := s.Digest(t.Context(), "shop", "pw")
	keep := func() error { return s.Keep(t.Context(), "shop", "web", map[string]string{"pw": digest}) }
	if err := errors.Join(setErr, err, keep(), set("new", "shop"), keep(), s.sealed.Rekey()); err != nil {
		t.Fatal(err)
	}

	for job, want := range map[string]string{"web": "old", "lb": "new"} {
		if got, err := s.Read(WithKept(t.Context(), job), "shop", "pw"); got != want {
			t.Errorf("%s: expected %q, got %q and %v", job, want, got, err)
		}
	}
	if all, err := s.sealed.All(); len(all) != 1 {
		t.Errorf("expected the copy not to be listed, got %d secrets and %v", len(all), err)
	}

	setErr = set("new", "other")
	if _, err := s.Read(WithKept(t.Context(), "web"), "shop", "pw"); !errors.Is(err, ErrUnknown) {
		t.Errorf("expected no value without a grant, got %v and %v", err, setErr)
	}
	removeErr := s.sealed.Change(func(all map[string]Entry) error { clear(all); return nil })
	if kept, err := s.Kept("shop", "web"); len(kept) > 0 || err != nil {
		t.Errorf("expected no copy of a removed secret, got %v, %v and %v", kept, err, removeErr)
	}
}

func TestOnlyAnotherOutputCountsAsAChange(t *testing.T) {
	for script, changes := range map[string]bool{"echo same": false, "echo $$": true} {
		s := newCommandStore(t)
		var between time.Time
		for range 2 {
			between = time.Now()
			if _, err := s.command(t.Context(), "db", []string{"sh", "-c", script}); err != nil {
				t.Fatal(err)
			}
			s.cachedOutput["db"].at = time.Time{}
		}
		if got := s.OutputChanged("db").After(between); got != changes {
			t.Errorf("%s: expected a change to be %t, got %t", script, changes, got)
		}
	}
}
