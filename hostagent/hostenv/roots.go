package hostenv

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"volant/internal/fileid"
)

// opensslDirs are where distributions put OpenSSL's certificates and settings. A host uses
// the first that exists.
var opensslDirs = []string{"/usr/lib/ssl", "/etc/pki/tls", "/etc/ssl"}

// roots caches the certificate authorities of a file while the file is unchanged.
var roots struct {
	sync.Mutex // guards what follows
	file       string
	state      fileid.ID
	pool       *x509.CertPool
}

// Roots are the certificate authorities that this host trusts now: those of the
// bundle that OpenSSL reads. Where there is none, no server is trusted.
func Roots() *x509.CertPool {
	file, s := bundle()
	roots.Lock()
	defer roots.Unlock()
	if roots.pool != nil && roots.file == file && roots.state == s {
		return roots.pool
	}
	pool := x509.NewCertPool()
	if text, err := os.ReadFile(file); err == nil {
		pool.AppendCertsFromPEM(text)
	}
	roots.file, roots.state, roots.pool = file, s, pool
	return pool
}

func bundle() (string, fileid.ID) {
	for _, dir := range opensslDirs {
		if fileid.Stat(dir) != (fileid.ID{}) {
			file := filepath.Join(dir, "cert.pem")
			return file, fileid.Stat(file).Key()
		}
	}
	return "", fileid.ID{}
}

// OpenSSLFiles are the files that OpenSSL reads its settings from when a process
// first uses it.
func OpenSSLFiles() []string {
	list := []string{"/etc/crypto-policies/back-ends/opensslcnf.config", "/etc/crypto-policies/back-ends/openssl.config", "/etc/pki/tls/openssl.d/"}
	for _, dir := range opensslDirs {
		list = append(list, filepath.Join(dir, "openssl.cnf"))
	}
	return list
}

// PlainOpenSSL reports whether OpenSSL's settings require no more than the defaults of distributions, which
// any current TLS library enforces: at least TLS 1.2, and keys of 2048 bits.
func PlainOpenSSL() bool {
	for _, dir := range opensslDirs {
		if text, err := os.ReadFile(filepath.Join(dir, "openssl.cnf")); err == nil {
			return plainSettings(string(text))
		}
	}
	return true
}

// plainSettings reports whether a configuration has no connection settings beyond those defaults.
func plainSettings(text string) bool {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		if strings.HasPrefix(strings.TrimSpace(line), ".include") {
			return false
		}
		key, val, ok := strings.Cut(line, "=")
		if !ok {
			continue
		}
		key, val = strings.TrimSpace(key), strings.TrimSpace(val)
		if _, name, ok := strings.Cut(key, "."); ok { // of one section or protocol
			key = name
		}
		switch strings.ToLower(key) {
		case "minprotocol":
			if val != "TLSv1.2" && val != "DTLSv1.2" && val != "None" {
				return false
			}
		case "cipherstring":
			if val != "DEFAULT" && val != "DEFAULT@SECLEVEL=2" && val != "DEFAULT:@SECLEVEL=2" {
				return false
			}
		case "maxprotocol", "ciphersuites", "protocol", "options", "signaturealgorithms", "groups", "curves", "verifymode":
			return false
		}
	}
	return true
}
