package server_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/internal/testkit/testwait"
)

// certificate writes a certificate for this machine with a serial number.
func certificate(t *testing.T, dir string, serial int64) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	about := &x509.Certificate{
		SerialNumber: big.NewInt(serial), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	signed, err := x509.CreateCertificate(rand.Reader, about, about, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	put(t, filepath.Join(dir, "key.pem"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}))
	put(t, filepath.Join(dir, "cert.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))
}

func put(t *testing.T, path string, text []byte) {
	t.Helper()
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestTLS: a renewed certificate is used without a restart, a broken one is not, and HTTP requests are
// redirected to HTTPS.
func TestTLS(t *testing.T) {
	o := options(t)
	certificate(t, o.Dir, 1)
	o.Settings.TLS.Certificate, o.Settings.TLS.Key = filepath.Join(o.Dir, "cert.pem"), filepath.Join(o.Dir, "key.pem")
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	o.Log = slog.New(slog.NewTextHandler(log, nil))
	address := serving(t, o)
	if !strings.HasPrefix(address, "https://") {
		t.Fatalf("the address is %s", address)
	}
	host := strings.TrimPrefix(address, "https://")
	serial := func() int64 {
		t.Helper()
		c, err := tls.Dial("tcp", host, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // the test looks at the certificate itself
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close() //nolint:errcheck // nothing was sent
		return c.ConnectionState().PeerCertificates[0].SerialNumber.Int64()
	}
	if got := serial(); got != 1 {
		t.Errorf("serial number %d", got)
	}
	put(t, filepath.Join(o.Dir, "cert.pem"), []byte("half a certif"))
	testwait.Until(t, "the server to read the broken file", func() bool {
		serial() // a connection makes it check the files
		text, err := os.ReadFile(log.Name())
		return err == nil && strings.Contains(string(text), "The new certificate is invalid")
	})
	if got := serial(); got != 1 {
		t.Errorf("with a broken file the serial number is %d", got)
	}
	certificate(t, o.Dir, 2)
	testwait.Until(t, "the renewed certificate", func() bool { return serial() == 2 })
	if c, err := tls.Dial("tcp", host, &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS11}); err == nil { //nolint:gosec // it is refused
		_ = c.Close()
		t.Error("TLS 1.1 is spoken")
	}

	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	r, err := client.Get("http://" + host + "/runs?state=bad")
	if err != nil {
		t.Fatal(err)
	}
	_ = r.Body.Close()
	if got := r.Header.Get("Location"); got != address+"/runs?state=bad" {
		t.Errorf("http leads to %q, status %d", got, r.StatusCode)
	}
	c, err := net.Dial("tcp", host)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close() //nolint:errcheck // only read
	if _, err := io.WriteString(c, "SSH-2.0-client\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if text, _ := io.ReadAll(c); !strings.Contains(string(text), "This server requires HTTPS.") {
		t.Errorf("neither TLS nor HTTP gets %q", text)
	}
}
