package cloud

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// The only credential that the mocks accept.
const goodSecret = "not-a-secret"

// api is the mock of one cloud, on loopback.
type api struct {
	plain, secure *httptest.Server
	certificate   string       // the file with the certificate of secure
	sizeFile      string       // has the number of instances, so that a playbook can change it
	listings      atomic.Int64 // requests for the list of instances
	requests      atomic.Int64 // all requests
}

// startAPI serves routes with and without TLS. The server without TLS is also a proxy that leads
// only to the other one, because the plugins of Azure and GCP have no working option for their
// endpoints.
func startAPI(t *testing.T, dir string, routes func(*api, *http.ServeMux)) *api {
	t.Helper()
	a := &api{certificate: filepath.Join(dir, "api.pem"), sizeFile: filepath.Join(dir, "size")}
	mux := http.NewServeMux()
	routes(a, mux)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("the mock lacks %s %s", r.Method, r.URL)
		http.NotFound(w, r)
	})
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodConnect {
			a.tunnel(w)
			return
		}
		a.requests.Add(1)
		mux.ServeHTTP(w, r)
	})

	a.plain = httptest.NewServer(handler)
	a.secure = httptest.NewUnstartedServer(handler)
	a.secure.TLS = &tls.Config{Certificates: []tls.Certificate{selfSigned(t, a.certificate)}}
	a.secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	a.secure.StartTLS()
	t.Cleanup(a.stop)
	return a
}

func (a *api) stop() {
	a.plain.Close()
	a.secure.Close()
}

// tunnel connects a client of the proxy to the server with TLS, until either side closes.
func (a *api) tunnel(w http.ResponseWriter) {
	server, err := net.Dial("tcp", a.secure.Listener.Addr().String())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer server.Close() //nolint:errcheck // the plugin reports a broken tunnel
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer client.Close() //nolint:errcheck // the same

	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() { _, _ = io.Copy(client, server) }() // ends when this function closes both
	_, _ = io.Copy(server, client)
}

// size returns the number of instances.
func (a *api) size() int {
	data, _ := os.ReadFile(a.sizeFile)
	n, _ := strconv.Atoi(strings.TrimSpace(string(data)))
	return n
}

// selfSigned returns a certificate for the mocks, which it also writes to a file.
func selfSigned(t *testing.T, file string) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour),
		NotAfter:  time.Now().Add(24 * time.Hour),
		DNSNames:  []string{"www.googleapis.com", "login.microsoftonline.com", "management.azure.com"},
	}
	template.Subject.CommonName = "mock"
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644); err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}
