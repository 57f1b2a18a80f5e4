package config

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/project/compat"
	"volant/internal/py/value"
)

const oldFile = `[defaults]
fact_path = /srv/facts
gather_subset = !all,network
gather_timeout = 30
collections_paths = old
allow_broken_conditionals = false
error_on_undefined_vars = false
`

func TestOldSettingsApplyToTheVersionsThatObeyThem(t *testing.T) {
	for _, c := range []struct {
		version                 string
		gather, plural, rejects bool
		unobeyed                int
	}{
		{"2.16", true, true, true, 0},
		{"2.17", true, true, false, 0},
		{"2.18", false, true, true, 3},
		{"2.19", false, false, true, 4},
		{"2.22", false, false, true, 4},
	} {
		for _, fromLock := range []bool{false, true} { // a lock selects the version after Load
			env := map[string]string{}
			if !fromLock {
				env["VOLANT_CORE_BEHAVIOR"] = c.version
			}
			cfg, dir, err := load(t, oldFile, env)
			if err != nil {
				t.Fatal(err)
			}
			cfg.SetBehavior(compat.Named(c.version))
			want := "[None, None, None]"
			if c.gather {
				want = "['/srv/facts', ['!all', 'network'], 30]"
			}
			gather := value.ListOf(cfg.Get("DEFAULT_FACT_PATH"), cfg.Get("DEFAULT_GATHER_SUBSET"), cfg.Get("DEFAULT_GATHER_TIMEOUT"))
			if got := value.Repr(gather); got != want {
				t.Errorf("%s: want %s for gathering, got %s", c.version, want, got)
			}
			if _, exists, _ := cfg.InTask("DEFAULT_FACT_PATH", nil); exists != c.gather {
				t.Errorf("%s: want the config lookup to know DEFAULT_FACT_PATH: %t", c.version, c.gather)
			}
			if got := cfg.Strings("COLLECTIONS_PATHS"); slices.Contains(got, filepath.Join(dir, "old")) != c.plural {
				t.Errorf("%s: want collections_paths to apply: %t, got %v", c.version, c.plural, got)
			}
			if got := cfg.Strings("INVENTORY_IGNORE_EXTS"); slices.Contains(got, ".ini") != c.plural {
				t.Errorf("%s: want .ini files to be ignored: %t, got %v", c.version, c.plural, got)
			}
			if cfg.RejectsBrokenConditionals() != c.rejects {
				t.Errorf("%s: want broken conditionals to be rejected: %t", c.version, c.rejects)
			}
			if got := strings.Join(cfg.Warnings(), "\n"); strings.Contains(got, "DEFAULT_UNDEFINED_VAR_BEHAVIOR") != c.plural {
				t.Errorf("%s: want a warning about error_on_undefined_vars: %t, got %q", c.version, c.plural, got)
			}
			if got := cfg.OldSettingWarnings(); len(got) != c.unobeyed {
				t.Errorf("%s: want %d warnings about old settings, got %q", c.version, c.unobeyed, got)
			}
		}
	}
}

func TestOldVersionsAllowBrokenConditionalsByDefault(t *testing.T) {
	for version, want := range map[string]bool{"2.16": false, "2.17": false, "2.18": false, "2.19": true} {
		cfg, _, err := load(t, "", map[string]string{"VOLANT_CORE_BEHAVIOR": version})
		if err != nil {
			t.Fatal(err)
		}
		if cfg.RejectsBrokenConditionals() != want {
			t.Errorf("%s: want broken conditionals to be rejected: %t", version, want)
		}
	}
}

func TestSingularCollectionsPathWinsWithoutWarning(t *testing.T) {
	for _, version := range []string{"2.16", "2.19"} {
		env := map[string]string{"VOLANT_CORE_BEHAVIOR": version, "ANSIBLE_COLLECTIONS_PATHS": "/old", "ANSIBLE_COLLECTIONS_PATH": "/new"}
		cfg, _, err := load(t, "", env)
		if err != nil {
			t.Fatal(err)
		}
		paths, warnings := cfg.Strings("COLLECTIONS_PATHS"), cfg.OldSettingWarnings()
		if !slices.Equal(paths, []string{"/new"}) || len(warnings) > 0 {
			t.Errorf("%s: want /new and no warning, got %v and %q", version, paths, warnings)
		}
	}
}

func TestInvalidOldSettingMattersOnlyToOldVersions(t *testing.T) {
	const file = "[defaults]\ngather_timeout = soon\n"
	if _, _, err := load(t, file, map[string]string{"VOLANT_CORE_BEHAVIOR": "2.16"}); err == nil {
		t.Error("want an error under 2.16")
	}
	cfg, _, err := load(t, file, nil)
	if err != nil {
		t.Fatalf("want no error under 2.19, got %v", err)
	}
	got := strings.Join(cfg.OldSettingWarnings(), "\n")
	for _, want := range []string{"The key gather_timeout", "`core_behavior = 2.19`", "obeys it is 2.17."} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in the warning, got %q", want, got)
		}
	}
	cfg.SetBehavior(compat.Named("2.16"))
	if got := strings.Join(cfg.Warnings(), "\n"); !strings.Contains(got, "DEFAULT_GATHER_TIMEOUT") {
		t.Errorf("want a warning if a lock selects 2.16, got %q", got)
	}
}
