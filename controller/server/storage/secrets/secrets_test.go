package secrets

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
)

func write(t *testing.T, path, text string, mode os.FileMode) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, mode); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestRead reads secrets of each kind, and refuses invalid ones.
func TestRead(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "own"), "from a file\r\n", 0o600)
	write(t, filepath.Join(dir, "open"), "x", 0o640)
	write(t, filepath.Join(dir, "program"), "#!/bin/sh\n", 0o700)
	write(t, filepath.Join(dir, "empty"), "\n", 0o600)
	write(t, filepath.Join(dir, "long"), strings.Repeat("x", Max+1), 0o600)
	infra := []string{"infra"}
	set := settings.Defaults()
	set.Secrets = map[string]settings.Secret{
		"file": {File: "own", Projects: infra}, "open": {File: "open", Projects: infra}, "program": {File: "program", Projects: infra},
		"empty": {File: "empty", Projects: infra}, "long": {File: "long", Projects: infra}, "gone": {File: "gone", Projects: infra}, "directory": {File: ".", Projects: infra},
		"command": {Command: []string{"sh", "-c", `echo "$OTHER$HIDDEN"; echo . >> count`}, Projects: infra},
		"fails":   {Command: []string{"sh", "-c", "echo a reason >&2; exit 3"}, Projects: infra},
		"endless": {Command: []string{"sh", "-c", "yes"}, Projects: infra},
		"hidden":  {Variable: "HIDDEN", Projects: infra}, "unset": {Variable: "UNSET", Projects: infra},
	}
	s := New(dir, set, []string{"PATH=" + os.Getenv("PATH"), "OTHER=from a command", "HIDDEN=from a variable"})
	for name, want := range map[string]string{"file": "from a file", "command": "from a command", "hidden": "from a variable"} {
		for range 2 {
			if got, err := s.Read(t.Context(), "infra", name); got != want || err != nil {
				t.Errorf("%s: %q, %v", name, got, err)
			}
		}
		if _, err := s.Read(t.Context(), "shop", name); !errors.Is(err, ErrUnknown) {
			t.Errorf("%s for another project: %v", name, err)
		}
	}
	if b, err := os.ReadFile(filepath.Join(dir, "count")); err != nil || string(b) != ".\n" {
		t.Errorf("within a minute the command ran %d times, %v", len(b)/2, err)
	}
	for name, want := range map[string]string{
		"open": "is readable by other users", "program": "configure it with command", "empty": "it is empty", "long": "too large", "gone": "no such file", "directory": "not a regular file",
		"fails": "sh: a reason (exit status 3)", "endless": "printed more than", "unset": "UNSET is not set",
	} {
		// A command that ran until its timeout would report that instead.
		if text, err := s.Read(t.Context(), "infra", name); err == nil || !strings.Contains(err.Error(), want) || text != "" {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
	if env := s.Environ(); slices.ContainsFunc(env, func(kv string) bool { return strings.Contains(kv, "from a variable") }) || len(env) != 2 {
		t.Errorf("children get %q", env)
	}
}

// TestSealedSecretsSurviveRekey seals secrets, changes their key, and reads them as a job does.
func TestSealedSecretsSurviveRekey(t *testing.T) {
	dir := t.TempDir()
	set := settings.Defaults()
	s := NewSealed(dir, set)
	if all, err := s.All(); err != nil || len(all) != 0 {
		t.Fatalf("at first: %v, %v", all, err)
	}
	if err := s.Rekey(); err == nil || !strings.Contains(err.Error(), "there is no encryption key") {
		t.Errorf("a new key for nothing: %v", err)
	}
	const text = "walnut-cabinet-17"
	add := func(all map[string]Entry) error {
		all["deploy"] = Entry{Projects: []string{"infra"}, Text: []byte(text + "\n")}
		return nil
	}
	if err := s.Change(add); err != nil {
		t.Fatal(err)
	}
	store := New(dir, set, nil)
	read := func() {
		t.Helper()
		if got, err := store.Read(t.Context(), "infra", "deploy"); err != nil || got != text {
			t.Errorf("%q, %v", got, err)
		}
	}
	read()
	if _, err := store.Read(t.Context(), "shop", "deploy"); !errors.Is(err, ErrUnknown) {
		t.Errorf("for another project: %v", err)
	}
	old, err := os.ReadFile(s.Key())
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Rekey(); err != nil {
		t.Fatal(err)
	}
	read()
	fresh, err := os.ReadFile(s.Key())
	if err != nil || bytes.Equal(old, fresh) {
		t.Errorf("the key is the old one, %v", err)
	}
	write(t, s.Key(), string(old), 0o600)
	if _, err := store.Read(t.Context(), "infra", "deploy"); err == nil || !strings.Contains(err.Error(), "cannot decrypt") {
		t.Errorf("with the old key: %v", err)
	}
	write(t, s.Key(), string(fresh), 0o644)
	if _, err := store.Read(t.Context(), "infra", "deploy"); err == nil || !strings.Contains(err.Error(), "is readable by other users") {
		t.Errorf("with a key that others can read: %v", err)
	}
	if err := os.Remove(s.Key()); err != nil {
		t.Fatal(err)
	}
	if err := s.Change(add); err == nil { // else the secrets would be lost
		t.Error("a new key was made although there are sealed secrets")
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 1 {
		t.Errorf("left: %v, %v", files, err)
	}
	for _, f := range files {
		if b, err := os.ReadFile(filepath.Join(dir, f.Name())); err != nil || bytes.Contains(b, []byte(text)) || bytes.Contains(b, []byte("deploy")) {
			t.Errorf("%s is not sealed, %v", f.Name(), err)
		}
	}
}
