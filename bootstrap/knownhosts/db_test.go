package knownhosts

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

func key(t *testing.T, n byte) ssh.PublicKey {
	t.Helper()
	k, err := ssh.NewPublicKey(ed25519.NewKeyFromSeed([]byte(strings.Repeat(string(rune(n)), ed25519.SeedSize))).Public())
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// TestAddedKeysAreFound: added keys are found at once with their location, as are keys that other programs write.
func TestAddedKeysAreFound(t *testing.T) {
	file := filepath.Join(t.TempDir(), "dir", "known_hosts")
	var d DB
	files := []string{file}
	for i := range 20 {
		if err := d.Add(file, Name(fmt.Sprintf("H%d", i), 22+i%2), key(t, byte(i+1)), i%3 == 0); err != nil {
			t.Fatal(err)
		}
		if status, e := d.Lookup(files, Name(fmt.Sprintf("h%d", i), 22+i%2)).Check(key(t, byte(i+1))); status != Known || e.Line != i+1 {
			t.Errorf("host %d: %v at %s", i, status, e.Describe())
		}
	}
	f, err := os.OpenFile(file, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = fmt.Fprintf(f, "late,h1* %s", ssh.MarshalAuthorizedKey(key(t, 99)))
	if cerr := f.Close(); err != nil || cerr != nil {
		t.Fatal(err, cerr)
	}
	if status, _ := d.Lookup(files, "late").Check(key(t, 99)); status != Known {
		t.Errorf("written by somebody else: %v", status)
	}
	if status, e := d.Lookup(files, "late").Check(key(t, 1)); status != Changed || e.Line != 21 {
		t.Errorf("another key: %v at %s", status, e.Describe())
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if status, _ := d.Lookup(files, "late").Check(key(t, 99)); status != Unknown {
		t.Errorf("removed: %v", status)
	}
	if err := d.Add("/dev/null/x", "h", key(t, 1), false); err == nil {
		t.Error("added to a file that cannot be")
	}
}
