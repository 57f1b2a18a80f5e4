package undo

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// addRenewedCertificates finds a certificate that replaced one that has expired. A server loads
// either, so the check would not notice that its clients refuse the old one.
func addRenewedCertificates(p *plan) {
	if p.sim.h.isUndo() {
		return
	}

	for it, chain := range p.undecided(wire.ChangeFile) {
		if it.New || it.Dir || !rewrites(chain) {
			continue
		}
		present := readThroughLinks(it.Name)
		renewed := leafCertificate(present)
		if renewed == nil || time.Now().After(renewed.NotAfter) {
			continue
		}

		if old := leafCertificate(contentBeforeRun(p, chain)); old != nil && time.Now().After(old.NotAfter) {
			it.Add(decide.Finding{Cause: wire.CauseCredential, Reason: "the certificate that it replaced has expired"})
			addKeyOf(p, present)
		}
	}
}

func readThroughLinks(name string) []byte {
	target, _ := usage.Follow(name)
	return readStart(target)
}

// contentBeforeRun returns the old content of a file, or that of the old target of a link.
func contentBeforeRun(p *plan, chain []*entry) []byte {
	if target := chain[0].oldTarget(); target != "" {
		chain = p.sim.chains[subject{wire.ChangeFile, target}]
		if !rewrites(chain) {
			return readThroughLinks(target)
		}
	}
	content, _ := p.oldContent(chain)
	return content
}

// leafCertificate returns the first certificate of a file, or nil for a bundle of authorities.
func leafCertificate(content []byte) *x509.Certificate {
	header := []byte("-----BEGIN CERTIFICATE-----")
	start := bytes.Index(content, header)
	if start < 0 {
		return nil
	}
	block, rest := pem.Decode(content[start:])
	if block == nil {
		return nil
	}

	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil || (cert.IsCA && bytes.Contains(rest, header)) {
		return nil
	}
	return cert
}

// addKeyOf finds the private key that the run wrote for such a certificate.
func addKeyOf(p *plan, certificate []byte) {
	for it := range p.undecided(wire.ChangeFile) {
		if !it.Dir && isKeyPair(certificate, readThroughLinks(it.Name)) {
			it.Add(decide.Finding{Cause: wire.CauseCredential, Reason: "the certificate of its old key has expired"})
		}
	}
}

func isKeyPair(certificate, key []byte) bool {
	_, err := tls.X509KeyPair(certificate, key)
	return err == nil
}
