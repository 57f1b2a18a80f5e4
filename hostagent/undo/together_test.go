package undo

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"strings"
	"testing"
	"time"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

func TestEditedSettingsKeepTheRelease(t *testing.T) {
	h := deploy(t)
	h.put("conf", "edited")
	h.undo("run", "current conflict, conf conflict, v2/app conflict, v2 conflict")
}

func TestConflictKeepsTheOtherFilesOfItsService(t *testing.T) {
	h := newHost(t)
	script := h.path("start")
	h.put("start", "#!/bin/sh\n: "+h.path("main.conf"))
	h.check(os.Chmod(script, 0o755))
	h.put("main.conf", h.path("a")+" "+h.path("parts/*.rules"))
	for _, name := range []string{"a", "parts/b.rules", "unrelated"} {
		h.put(name, "old")
		h.write(name, "new")
	}
	h.task(resource.Named(wire.ChangeRestart, script), func() {})

	h.put("a", "edited")
	h.undo("run", "unrelated restored, parts/b.rules conflict, a conflict, start unchanged")
}

// newKeyPair returns a private key and its certificate.
func newKeyPair(h *host) (key, certificate string) {
	public, private, err := ed25519.GenerateKey(nil)
	h.check(err)

	text := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	template := new(x509.Certificate)
	key = text("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(private)))
	certificate = text("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, template, template, public, private)))
	return key, certificate
}

func TestKeyStaysOnlyWithARenewedCertificate(t *testing.T) {
	for renewed, want := range map[bool]string{false: "restored", true: "conflict"} {
		h := newHost(t)
		key, certificate := newKeyPair(h)
		h.put("private/a.key", key)
		h.put("certs/b.crt", certificate)

		key, certificate = newKeyPair(h)
		h.write("private/a.key", key)
		h.write("certs/b.crt", certificate)
		if renewed {
			time.Sleep(20 * time.Millisecond) // the times of files lag by a clock tick
			h.put("certs/b.crt", certificate+"\n")
		}
		h.undo("run", "certs/b.crt "+want+", private/a.key "+want)
	}
}

func TestLargeConfigurationKeepsWhatItNamesAtItsEnd(t *testing.T) {
	for _, size := range []int{maxMentionFile, maxConfigFile} {
		h := newHost(t)
		h.write("cert", "x")
		h.write("big.conf", "x")
		h.put("big.conf", strings.Repeat("#", size)+"\n"+h.path("cert"))
		h.undo("run", "big.conf conflict, cert conflict")
	}
}

func TestConflictKeepsTheWorkingCopyOfItsService(t *testing.T) {
	h, _ := updatedCheckout(t, "", "git checkout v2")
	script := h.path("start")
	h.put("start", "#!/bin/sh\n: "+h.path("app/a")+" "+h.path("main.conf"))
	h.check(os.Chmod(script, 0o755))
	h.put("main.conf", "old")
	h.write("main.conf", "new")
	h.task(resource.Named(wire.ChangeRestart, script), func() {})

	h.put("main.conf", "edited")
	h.undo("run", "main.conf conflict, app conflict, start unchanged")
}
