package rules

import (
	"io/fs"
	"os"
	"regexp"
	"testing"
)

// installByName matches a command that fetches the Python package "volant" from an index.
var installByName = regexp.MustCompile(`(?m)(?:\b(?:pip3?|pipx|uv|uv tool) (?:install|download|add|run)|\buvx)(?: -\S+)* ["']?volant(?:[^\w/-]|$)`)

// TestNothingInstallsVolantFromPyPI protects users from an unrelated project of that name.
func TestNothingInstallsVolantFromPyPI(t *testing.T) {
	for command, want := range map[string]bool{
		"pip install volant":             true,
		"`pip install -U volant`":        true,
		`uv pip install "volant[core]"`:  true,
		"pipx install volant==1.0":       true,
		"uvx volant playbook":            true,
		"pip install ./volant-1.whl":     false,
		"pip install volant-*x86_64.whl": false,
		"pip uninstall volant":           false,
	} {
		if got := installByName.MatchString(command); got != want {
			t.Errorf("%s: want a match to be %v, got %v", command, want, got)
		}
	}
	for _, pattern := range append([]string{"CONTRIBUTING.md", "Containerfile", "docs/develop/*.md", "scripts/*.sh"}, userFiles...) {
		paths, err := fs.Glob(os.DirFS("."), pattern)
		if err != nil || len(paths) == 0 {
			t.Errorf("want files that match %s, got none and %v", pattern, err)
		}
		for _, path := range paths {
			if command := installByName.FindString(pageText(t, path)); command != "" {
				t.Errorf("%s: want the path of a wheel or a URL instead of %q", path, command)
			}
		}
	}
}
