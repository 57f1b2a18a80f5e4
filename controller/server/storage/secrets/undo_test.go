package secrets

import (
	"errors"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
)

func TestUndoIdentitySurvivesChangesAndIsNoSecretOfAProject(t *testing.T) {
	dir, set := t.TempDir(), settings.Defaults()
	s := New(dir, set, nil)
	infra, infraErr := s.UndoIdentity("infra")
	shop, err := s.UndoIdentity("shop")
	if err = errors.Join(infraErr, err); err != nil || infra == shop || !strings.HasPrefix(infra, "AGE-SECRET-KEY-1") {
		t.Fatalf("expected an age identity for each project, got the same or %v", err)
	}
	if _, err := s.Read(t.Context(), "infra", undoPrefix+"infra"); !errors.Is(err, ErrUnknown) {
		t.Errorf("expected that a job cannot name the identity, got %v", err)
	}
	sealed := NewSealed(dir, set)
	err = errors.Join(sealed.Change(func(all map[string]Entry) error { clear(all); return nil }), sealed.Rekey())
	if all, allErr := sealed.All(); err != nil || allErr != nil || len(all) > 0 {
		t.Errorf("expected no listed secret, got %d, %v, %v", len(all), err, allErr)
	}
	if again, err := New(dir, set, nil).UndoIdentity("infra"); again != infra {
		t.Errorf("expected the same identity after a new key, got another or %v", err)
	}
}
