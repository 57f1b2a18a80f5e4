package jobs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

// TestVarsDecodeAsInAnsible: variables are decoded as in an Ansible variables file.
func TestVarsDecodeAsInAnsible(t *testing.T) {
	dir := t.TempDir()
	read := func(vars string) (string, []error) {
		t.Helper()
		for name, text := range map[string]string{Name: "defaults: {vars: {own: off}}\njobs:\n  site:\n    playbook: site.yml\n    vars: " + vars + "\n", "site.yml": "- hosts: all\n"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		f, mistakes, err := Read(dir)
		if err != nil || len(f.Jobs) != 1 {
			t.Fatal(f, err)
		}
		b, err := json.Marshal(f.Jobs[0].Vars)
		if err != nil && len(mistakes) == 0 {
			t.Error(err)
		}
		return string(b), mistakes
	}
	got, mistakes := read(`{a: yes, b: "yes", c: 2026-01-02, d: !vault "$ANSIBLE_VAULT", e: [!unsafe "{{ x }}", no], f: {yes: 0644}}`)
	const want = `{"a":true,"b":"yes","c":"2026-01-02","d":{"__ansible_vault":"$ANSIBLE_VAULT"},"e":[{"__ansible_unsafe":"{{ x }}"},false],"f":{"yes":420},"own":false}`
	if got != want || len(mistakes) > 0 {
		t.Errorf("%v\n%s\n%s", mistakes, got, want)
	}
	if _, mistakes := read("{a: .nan}"); len(mistakes) != 1 {
		t.Errorf("a variable that JSON has no form of: %v", mistakes)
	}
}
