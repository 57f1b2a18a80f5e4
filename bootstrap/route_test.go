package bootstrap

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/crypto/ssh"
)

// TestCiphersFollowConfig: the order in ssh_config applies, and by default the fastest cipher comes first.
func TestCiphersFollowConfig(t *testing.T) {
	shared := new(Shared)
	for _, tc := range []struct{ host, args, want string }{
		{"a", "", ssh.CipherAES128GCM},
		{"b", "", ssh.CipherAES128GCM}, // answered as a was
		{"a", "-c " + ssh.CipherChaCha20Poly1305 + "," + ssh.CipherAES128GCM, ssh.CipherChaCha20Poly1305},
		{"a", "-o Ciphers=^" + ssh.CipherAES256CTR, ssh.CipherAES256CTR},
	} {
		r, err := findRoute(t.Context(), Options{Host: tc.host, HomeDir: accountHome(), LocalUser: "u", CommonArgs: "-F none -o IdentityFile=none " + tc.args, Shared: shared}, 0)
		if err != nil || r.s.offer.ciphers.offered[0] != tc.want {
			t.Errorf("%s %s: %v, %v", tc.host, tc.args, r.s.offer.ciphers.offered, err)
		}
	}
}

func TestAlgorithmsCoverBothClients(t *testing.T) {
	o := offerKey{}.choose()
	o.configured = offerKey{ciphers: "aes256-cbc", macs: "+hmac-md5"}
	got := (&Client{s: &settings{offer: o}}).Algorithms()
	if len(got) != 1 || !slices.Contains(got["ciphers"], "aes256-cbc") || !slices.Contains(got["ciphers"], ssh.CipherAES128GCM) {
		t.Errorf("expected only the ciphers of both clients, got %v", got)
	}
}

// BenchmarkRoutes measures finding the routes to 1,000 hosts with one query of ssh.
func BenchmarkRoutes(b *testing.B) {
	file := filepath.Join(b.TempDir(), "config")
	text := "Host web*\n  User deploy\n  StrictHostKeyChecking accept-new\nHost db*\n  Port 2222\nHost *\n  ServerAliveInterval 30\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		o := Options{HomeDir: accountHome(), LocalUser: "u", CommonArgs: "-o IdentityFile=none -F " + file, Shared: new(Shared)}
		for i := range 1000 {
			o.Host, o.Port = fmt.Sprintf("web%d.example", i), 1000+i
			if _, err := findRoute(b.Context(), o, 0); err != nil {
				b.Fatal(err)
			}
		}
	}
}
