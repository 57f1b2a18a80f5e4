package secrets_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/secrets"
)

func TestSecretsSavedOnWindowsAreReadAsText(t *testing.T) {
	for _, c := range []struct {
		data string
		want []string // as text, and as ansible-vault reads it
	}{
		{"pw\r\n", []string{"pw"}},
		{"a\r\nb\r\n", []string{"a\r\nb"}},
		{"\ufeffpw\r\n", []string{"pw", "\ufeffpw"}},
		{"\xff\xfep\x00w\x00\r\x00\n\x00", []string{"pw", "\xff\xfep\x00w\x00\r\x00\n\x00"}},
		{"x\r\n-----END PRIVATE KEY-----\r\n", []string{"x\n-----END PRIVATE KEY-----", "x\r\n-----END PRIVATE KEY-----"}},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "secret"), []byte(c.data), 0o600); err != nil {
			t.Fatal(err)
		}
		set := &settings.Settings{Secrets: map[string]settings.Secret{"file": {File: "secret", Projects: []string{"p"}}}}
		err := secrets.NewSealed(dir, set).Change(func(all map[string]secrets.Entry) error {
			all["sealed"] = secrets.Entry{Projects: []string{"p"}, Text: []byte(c.data)}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		s := secrets.New(dir, set, nil)
		for _, name := range []string{"file", "sealed"} {
			if got, err := s.Read(t.Context(), "p", name); got != c.want[0] {
				t.Errorf("Read of %s %q = %q, %v; want %q", name, c.data, got, err, c.want[0])
			}
			if got, err := s.Own(t.Context(), name); got != c.want[0] {
				t.Errorf("Own of %s %q = %q, %v; want %q", name, c.data, got, err, c.want[0])
			}
			if got, err := s.VaultPasswords(t.Context(), "p", name); !slices.Equal(got, c.want) {
				t.Errorf("VaultPasswords of %s %q = %q, %v; want %q", name, c.data, got, err, c.want)
			}
		}
	}
}
