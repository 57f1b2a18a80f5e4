package undo

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"testing"
	"time"
)

func TestExpiredCertificateIsNotRestored(t *testing.T) {
	for left, want := range map[time.Duration]string{time.Hour: "site.crt restored", -time.Hour: alone + "site.crt credential stays"} {
		h := newHost(t)
		validFor := func(d time.Duration) string {
			key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
			template := &x509.Certificate{NotAfter: time.Now().Add(d)}
			der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
			h.check(err)
			return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
		}
		h.put("site.crt", validFor(left))
		h.write("site.crt", validFor(24*time.Hour))

		h.undo("run", want)

		h = newHost(t)
		h.put("1.pem", validFor(left))
		h.put("2.pem", validFor(24*time.Hour))
		h.check(os.Symlink("1.pem", h.path("site.crt")))
		h.link("site.crt", "2.pem")
		h.undo("run", want)
	}
}
