package run

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/config"
)

func TestStateDirFallsBackOrFails(t *testing.T) {
	home, ansible := t.TempDir(), t.TempDir()
	const unusable = os.DevNull // not even root can create a directory below it
	project := func(home, ansibleHome string) *Project {
		s := Surroundings{Dir: t.TempDir(), Home: home, Getenv: func(name string) (string, bool) {
			if name == "ANSIBLE_HOME" && ansibleHome != "" {
				return ansibleHome, true
			}
			return "", false
		}}
		cfg, err := config.Load(config.Source{Getenv: s.Getenv, Dir: s.Dir, Home: home})
		if err != nil {
			t.Fatal(err)
		}
		return &Project{Surroundings: s, Config: cfg}
	}
	for home, want := range map[string]string{
		home:     filepath.Join(home, ".local/state/volant"),
		unusable: filepath.Join(ansible, "volant/state"),
		"":       filepath.Join(ansible, "volant/state"),
	} {
		if got := project(home, ansible).StateDir(); got != want {
			t.Errorf("home %q: got %s, want %s", home, got, want)
		}
	}
	if _, err := project("", "").Identity(); !errors.Is(err, ErrNoStateDir) {
		t.Errorf("without a home: got %v, want %v", err, ErrNoStateDir)
	}
	if _, err := project(unusable, "").Identity(); err == nil || !strings.Contains(err.Error(), "VOLANT_STATE_DIR") {
		t.Errorf("with a read-only home: got %v, want an error that names VOLANT_STATE_DIR", err)
	}
}
