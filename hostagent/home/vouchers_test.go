package home

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"os"
	"testing"
	"time"

	"volant/wire/session"
)

// TestOnlyValidVouchersAdmitAKey: only a controller that is served can vouch, only for the key that it names, and
// never for longer than its own lease.
func TestOnlyValidVouchersAdmitAKey(t *testing.T) {
	private := func(n byte) ed25519.PrivateKey {
		return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{n}, ed25519.SeedSize))
	}
	public := func(n byte) ed25519.PublicKey { return private(n).Public().(ed25519.PublicKey) }
	const revokedBefore, enrolled, holder, stranger, shutOut = 0, 1, 2, 3, 4
	h, g := openGate(t)
	if err := errors.Join(
		os.WriteFile(h.Path(revokedFile), []byte(`["O2onvM62pC1io6jQKm8Nc2UyFXcd4kOmOsBIoYtZ2ik="]`), 0o600), // the format since commit 52032bd
		h.Grant(Controller{Key: public(enrolled), Local: true}, time.Hour), h.ShutOut([]ed25519.PublicKey{public(shutOut)}),
	); err != nil {
		t.Fatal(err)
	}
	opens := func(issuer, named, shownBy byte, life time.Duration) bool {
		g.Redeem(public(shownBy), []session.Voucher{{}, session.Vouch(private(issuer), public(named), "b", time.Now().Add(life))})
		return g.Allow(public(shownBy)) == nil
	}
	for name, opened := range map[string]bool{
		"of a stranger":      opens(stranger, holder, holder, time.Hour),
		"for another key":    opens(enrolled, holder, stranger, time.Hour),
		"that has expired":   opens(enrolled, holder, holder, -time.Hour),
		"for a shut-out key": opens(enrolled, shutOut, shutOut, time.Hour),
		"for a revoked key":  opens(enrolled, revokedBefore, revokedBefore, time.Hour),
	} {
		if opened {
			t.Errorf("a voucher %s opens the host", name)
		}
	}
	if !opens(enrolled, holder, holder, DefaultLease) {
		t.Fatal("a good voucher is refused")
	}
	if list, err := h.Controllers(); err != nil || len(list) != 2 || !list[1].Expires.Equal(list[0].Expires) {
		t.Errorf("%+v, %v", list, err)
	}
	if err := h.Revoke(func(c Controller) bool { return c.Name == "b" }); err != nil || opens(enrolled, holder, holder, time.Hour) {
		t.Errorf("the voucher undoes a revocation: %v", err)
	}
}
