package agentcmd

import (
	"bytes"
	"crypto/ed25519"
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
