package change

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"filippo.io/age"

	"volant/wire"
	"volant/wire/frame"
)

func TestConcurrentFirstRunsShareOneIdentity(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	recipients := make([]string, 8)
	var wg sync.WaitGroup
	for i := range recipients {
		wg.Go(func() {
			k, err := DefaultKeys(dir)
			if err != nil {
				t.Error(err)
				return
			}
			recipients[i] = k.Recipients()[0]
		})
	}
	wg.Wait()
	for _, r := range recipients {
		if r != recipients[0] {
			t.Fatalf("recipients %v, want one", recipients)
		}
	}
	if st, err := os.Stat(filepath.Join(dir, IdentityFile)); err != nil || st.Mode() != 0o600 {
		t.Errorf("identity: %v, %v; want mode 0600", st, err)
	}
}

func TestDamagedIdentityIsKeptAndNotQuoted(t *testing.T) {
	dir := t.TempDir()
	const text = "AGE-SECRET-KEY-1DAMAGED\n"
	path := filepath.Join(dir, IdentityFile)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := DefaultKeys(dir); err == nil || strings.Contains(err.Error(), "DAMAGED") {
		t.Errorf("error %v, want one without the key", err)
	}
	if got, _ := os.ReadFile(path); string(got) != text {
		t.Errorf("the file is now %q, want it unchanged", got)
	}
}

func TestUnwrapChecksRunAndHost(t *testing.T) {
	keys, err := DefaultKeys(t.TempDir())
	other, otherErr := DefaultKeys(t.TempDir())
	if err := errors.Join(err, otherErr); err != nil {
		t.Fatal(err)
	}
	plain, err := frame.Marshal(&wire.UndoKey{Run: "r1", Host: "web1", Key: []byte("secret")})
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	w, err := age.Encrypt(&file, keys.identities[0].Recipient())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(plain); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	wrapped := file.Bytes()
	if key, err := keys.Unwrap(wrapped, "r1", "web1"); err != nil || string(key) != "secret" {
		t.Errorf("Unwrap = %q, %v; want the key", key, err)
	}
	for _, tc := range []struct {
		keys            *Keys
		wrapped         []byte
		run, host, want string
	}{
		{keys, wrapped, "r2", "web1", "another run or host"},
		{keys, wrapped, "r1", "web2", "another run or host"},
		{other, wrapped, "r1", "web1", "another identity"},
		{keys, wrapped[:len(wrapped)-1], "r1", "web1", "damaged"},
		{keys, nil, "r1", "web1", "damaged"},
		{keys, make([]byte, maxWrappedKey+1), "r1", "web1", "too large"},
	} {
		if key, err := tc.keys.Unwrap(tc.wrapped, tc.run, tc.host); key != nil || err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("Unwrap for %s, %s = %q, %v; want an error with %q", tc.run, tc.host, key, err, tc.want)
		}
	}
}
