package agentmain

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/wire/outbound"
)

func TestProxyCredentialsLeaveTheEnvironment(t *testing.T) {
	const private = "http://ana:secret@p:1"
	t.Setenv("http_proxy", private)
	t.Setenv("ftp_proxy", "http://p:1")
	t.Setenv("no_proxy", "direct.test")
	t.Setenv("https_proxy", private)
	if got := takeProxy("direct.test:1"); got != "" || os.Getenv("https_proxy") != private {
		t.Errorf("expected no proxy and an unchanged environment for an excluded server, got %q", got)
	}
	t.Setenv(passedProxies, base64.StdEncoding.EncodeToString([]byte("https_proxy=ana:secret@q:2\n")))
	if got := takeProxy("relay.test:1"); got != "http://ana:secret@q:2" {
		t.Errorf("expected the proxy of the enrollment command, got %q", got)
	}
	if left := os.Getenv("http_proxy") + os.Getenv("https_proxy") + os.Getenv(passedProxies) + os.Getenv("ftp_proxy"); left != "http://p:1" {
		t.Errorf("expected only the variable without credentials to stay, got %q", left)
	}
}

func TestProofMustFitAHello(t *testing.T) {
	for text, want := range map[string]string{
		strings.Repeat("a", outbound.MaxProof):   "",
		strings.Repeat("a", outbound.MaxProof+1): "larger than 12 KiB",
		strings.Repeat("<", 3000):                "as a JSON string",
		"\xff":                                   "not UTF-8",
		"":                                       "is empty",
	} {
		c := joinCmd{Proof: filepath.Join(t.TempDir(), "proof")}
		if err := os.WriteFile(c.Proof, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := c.readProof()
		if want == "" && (err != nil || got != text) || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%.10q: expected the error %q, got %v", text, want, err)
		}
	}
}
