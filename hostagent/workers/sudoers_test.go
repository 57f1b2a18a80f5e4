package workers

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestIncludeLinesAreParsed(t *testing.T) {
	for line, want := range map[string]string{
		"@includedir /etc/sudoers.d\n":  "/etc/sudoers.d/",
		"#includedir\t/opt/rules/ \r\n": "/opt/rules/",
		"  @include local # ours":       "/etc/local",
		`#include "/opt/a b"`:           "/opt/a b",
		`@include /opt/a\ b`:            "/opt/a b",
		"# include /opt/comment":        "",
		"@include ":                     "",
		"root ALL=(ALL) ALL":            "",
	} {
		if got := includedBy(line, "/etc"); got != want {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
	}
}

// TestIncludesAreFollowed: includes are followed through directories, also in a circle.
func TestIncludesAreFollowed(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(dir+"/rules", 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"sudoers": "@includedir rules\n", "rules/a": "@include ../absent\n@include ../sudoers"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := includedRules(dir+"/sudoers"), []string{dir + "/rules/", dir + "/absent", dir + "/sudoers"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
