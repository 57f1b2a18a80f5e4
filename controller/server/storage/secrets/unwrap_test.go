package secrets

import (
	"os"
	"testing"

	"filippo.io/age"

	"volant/controller/server/setup/settings"
)

func TestOpenedSecretsFollowTheirFiles(t *testing.T) {
	dir := t.TempDir()
	reader, writer := NewSealed(dir, settings.Defaults()), NewSealed(dir, settings.Defaults())
	for _, text := range []string{"first", "second"} {
		if err := writer.Change(func(all map[string]Entry) error { all["token"] = Entry{Text: []byte(text)}; return nil }); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if all, err := reader.All(); err != nil || string(all["token"].Text) != text {
				t.Fatalf("expected %q, got %v, %v", text, all, err)
			}
		}
	}

	other, err := age.GenerateX25519Identity()
	if err == nil {
		err = writer.writeKey(other)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := reader.All(); err == nil {
		t.Error("expected an error with another key")
	}
	if err := os.Remove(reader.Key()); err != nil {
		t.Fatal(err)
	}
	if _, err := reader.All(); err == nil {
		t.Error("expected an error without the key")
	}
}
