package strategy_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEncryptedSourceWithoutPasswordIsNamed(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "secret"), []byte("$ANSIBLE_VAULT;1.1;AES256\n3733\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const site = `
- hosts: all
  gather_facts: false
  tasks:
    - copy: {src: secret, dest: /x}
`
	_, out, err := runIn(t.Context(), t, dir, "a\n", site, &scripted{})
	const want = `"msg": "Task failed: A vault password or secret must be specified to decrypt DIR/secret"`
	if err != nil || !strings.Contains(out, want) {
		t.Errorf("got error %v and output\n%s\nwant no error and %s", err, out, want)
	}
}
