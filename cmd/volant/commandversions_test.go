package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

const versionedProject = `
-- pw --
one
-- plain --
text
-- secret --
text
`

// The texts were recorded from ansible-core 2.19.15 and 2.22.0.
func TestCommandsFollowTheVersion(t *testing.T) {
	core := filepath.Dir(filepath.Dir(referencePython(t)))
	dir := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, f := range txtar.Parse([]byte(versionedProject)).Files {
		write(f.Name, string(f.Data))
	}
	if _, errs, code := runAt(t, dir, "vault", "encrypt", "--vault-password-file", "pw", "secret"); code != 0 {
		t.Fatal(errs)
	}
	for _, c := range []struct{ line, text, versions string }{
		{"config dump --only-changed", "CONNECTION:", "2.22"},
		{"config dump --only-changed -t base", "CONNECTION:", ""},
		{"config dump -t base", "api_version(", "2.19"},
		{"vault view --vault-password-file pw plain", "Failed to view 'plain': Input is not vault encrypted data.", "2.22"},
		{"vault edit --vault-password-file pw secret", "returned non-zero exit status 1.", "2.22"},
	} {
		for _, version := range []string{"2.19", "2.22"} {
			write("ansible.cfg", "[defaults]\nnocolor = yes\neditor = false\n[ssh_connection]\nretries = 2\n[galaxy]\nserver_list = one\n"+
				"[volant]\nansible_core = "+core+"\ncore_behavior = "+version+"\n")
			words := strings.Fields(c.line)
			out, errs, _ := runAt(t, dir, words[0], words[1:]...)
			if want := strings.Contains(c.versions, version); strings.Contains(out+errs, c.text) != want {
				t.Errorf("%s under %s: want %q in the output: %v, got\n%.2000s", c.line, version, c.text, want, out+errs)
			}
		}
	}
}
