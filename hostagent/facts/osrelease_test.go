package facts

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestShellWordsMatchShlex: the values are those of Python's shlex.
func TestShellWordsMatchShlex(t *testing.T) {
	for in, want := range map[string][]string{
		"ID=debian\nVERSION_ID=\"12\"\n":  {"ID=debian", "VERSION_ID=12"},
		"VERSION_ID=\"1.0\" # the first":  {"VERSION_ID=1.0"},
		"# a\n\nA='b c' D=\"e\\\"f\\$g\"": {"A=b c", "D=e\"f\\$g"},
		"URL=https://x/#y\nB=":            {"URL=https://x/", "B="},
		`A=a\ b"c d"'e'`:                  {"A=a bc de"},
		"N=\"two\nlines\"":                {"N=two\nlines"},
	} {
		if got, ok := shellWords(in); !ok || !slices.Equal(got, want) {
			t.Errorf("%q: %q %v, not %q", in, got, ok, want)
		}
	}
	if _, ok := shellWords(`A="b`); ok {
		t.Error("an open quote was taken")
	}
}

// TestReleaseFileCodeName: the values are those of the distro library.
func TestReleaseFileCodeName(t *testing.T) {
	for text, want := range map[string]string{
		"openEuler release 22.03 (LTS-SP4)\n":           "LTS-SP4",
		"Rocky Linux release 9.3 (Blue Onyx)\nmore (x)": "Blue Onyx",
		"Amazon Linux release 2023":                     "",
		"words alone":                                   "",
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"a-release": text, "b-release": "B 1 (b)", "lsb-release": "L 1 (l)"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got := firstReleaseFile(dir).codeName; got != want {
			t.Errorf("%q: %q, not %q", text, got, want)
		}
	}
}
