package agentcmd

import (
	"bytes"
	"crypto/ed25519"
	"os"
	"slices"
	"testing"

	"volant/wire/session"
)

func TestRetiredKeysIncludeEarlierRotations(t *testing.T) {
	dir := t.TempDir() + "/state"
	var want []string
	for seed := range byte(2) {
		key := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))
		want = append(want, session.Fingerprint(key.Public().(ed25519.PublicKey)))
		if got, err := retireKey(dir, key); err != nil || !slices.Equal(got, want) {
			t.Fatalf("expected %v, got %v, %v", want, got, err)
		}
	}
}

func TestFormat1OfRetiredKeysOpens(t *testing.T) {
	const stored = "SHA256:LXEWQrcmsEQBYnyp+6wy9chTD7GQPMTbAiWHF5IaSIE"
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/retired-keys", []byte(stored+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := retireKey(dir, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil || len(got) != 2 || got[0] != stored {
		t.Errorf("expected the stored fingerprint and a new one, got %v, %v", got, err)
	}
}
