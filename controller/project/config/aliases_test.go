package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAliasesSetTheSameSetting(t *testing.T) {
	load := func(variable, text, keys string) (*Config, error) {
		dir := t.TempDir()
		file := filepath.Join(dir, "ansible.cfg")
		if err := os.WriteFile(file, []byte("[volant]\n"+keys), 0o600); err != nil {
			t.Fatal(err)
		}
		return Load(Source{Getenv: func(name string) (string, bool) { return text, name == variable }, Dir: dir, Home: dir, File: file})
	}
	for _, c := range []struct{ key, alias, value string }{
		{"route", "reach", "any"},
		{"keep_journals", "keep_runs", "3"},
		{"enrollment_ttl", "enrol_ttl", "7"},
	} {
		setting, both := "VOLANT_"+strings.ToUpper(c.key), ""
		for _, key := range []string{c.key, c.alias} {
			line := key + " = " + c.value + "\n"
			both += line
			for _, from := range [][2]string{{"VOLANT_" + strings.ToUpper(key), ""}, {"", line}} {
				config, err := load(from[0], c.value, from[1])
				if err != nil {
					t.Fatalf("%q: %v", from, err)
				}
				if got := fmt.Sprint(config.Get(setting)); got != c.value {
					t.Errorf("%q: want %s to be %s, got %s", from, setting, c.value, got)
				}
			}
		}
		if _, err := load("", "", both); err == nil || !strings.Contains(err.Error(), "both "+c.key+" and its alias "+c.alias) {
			t.Errorf("%q: want an error that names both keys, got %v", both, err)
		}
	}
}
