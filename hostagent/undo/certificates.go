package undo

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"time"

	"volant/hostagent/undo/decide"
	"volant/wire"
)

// addRenewedCertificates keeps a certificate that replaced one that has expired. A server loads
// either, so the check would not notice that its clients refuse the old one.
func addRenewedCertificates(p *plan) {
	mayBeCause := p.host.Lockout && !p.sim.opt.Applications.haveOtherCause(p.host.Items)
	if mayBeCause || p.sim.h.isUndo() {
		return
	}

	for it, chain := range p.undecided(wire.ChangeFile) {
		if it.New || it.Dir || it.Link || !rewrites(chain) {
			continue
		}
		renewed := leafCertificate(readStart(it.Name))
		if renewed == nil || time.Now().After(renewed.NotAfter) {
			continue
		}

		content, _ := p.oldContent(chain)
		if old := leafCertificate(content); old != nil && time.Now().After(old.NotAfter) {
			it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: "the certificate that it replaced has expired"}
			keepKeyOf(p, readStart(it.Name))
		}
	}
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

// keepKeyOf keeps the private key that the run wrote for a certificate that stays.
func keepKeyOf(p *plan, certificate []byte) {
	for it := range p.undecided(wire.ChangeFile) {
		if !it.Dir && !it.Link && isKeyPair(certificate, readStart(it.Name)) {
			it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: "its certificate stays"}
		}
	}
}
