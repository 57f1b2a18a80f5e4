package session

import (
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"time"
)

// Voucher lets one controller use the enrollment of another, which has signed it. Servers that
// share a fleet sign one for each other, so that only one of them has to log in over SSH.
type Voucher struct {
	Issuer    []byte `json:"issuer"`           // Ed25519 key
	Name      string `json:"name" asn1:"utf8"` // of the holder, for people
	Expires   int64  `json:"expires"`          // Unix seconds
	Signature []byte `json:"signature"`
}

// Bounds of the vouchers in a certificate.
const (
	MaxVouchers    = 32
	maxVoucherName = 256
)

// vouchersID names the certificate extension. Only agents read these certificates, so it is
// taken from the arc that needs no registration.
var vouchersID = asn1.ObjectIdentifier{2, 999, 8440, 1}

// Vouch signs a voucher for the holder of a key.
func Vouch(issuer ed25519.PrivateKey, holder ed25519.PublicKey, name string, expires time.Time) Voucher {
	v := Voucher{Issuer: issuer.Public().(ed25519.PublicKey), Name: name, Expires: expires.Unix()}
	v.Signature = ed25519.Sign(issuer, v.signed(holder))
	return v
}

func (v Voucher) signed(holder ed25519.PublicKey) []byte {
	return fmt.Appendf(nil, "volant voucher\x00%x\x00%d\x00%s", []byte(holder), v.Expires, v.Name)
}

// Valid reports whether the issuer signed the voucher for this holder, and it has not expired.
func (v Voucher) Valid(holder ed25519.PublicKey, now time.Time) bool {
	return len(v.Issuer) == ed25519.PublicKeySize && len(v.Name) <= maxVoucherName && now.Unix() < v.Expires &&
		ed25519.Verify(v.Issuer, v.signed(holder), v.Signature)
}

// AcceptVouchers has redeem called for a peer that is refused and shows vouchers. If it
// returns true, the peer's key is checked again. Call it before the identity is used.
func (id *Identity) AcceptVouchers(redeem func(ed25519.PublicKey, []Voucher) bool) {
	id.redeem = redeem
}

// admit checks the key of a peer, and then its vouchers.
func (id *Identity) admit(key ed25519.PublicKey, cert *x509.Certificate, allow func(ed25519.PublicKey) error) error {
	refused := allow(key)
	if refused == nil || id.redeem == nil {
		return refused
	}
	for _, e := range cert.Extensions {
		if !e.Id.Equal(vouchersID) {
			continue
		}
		var list []Voucher
		if _, err := asn1.Unmarshal(e.Value, &list); err == nil && len(list) <= MaxVouchers && id.redeem(key, list) {
			return allow(key)
		}
	}
	return refused
}

// addVouchers puts vouchers into the template of a certificate.
func addVouchers(t *x509.Certificate, list []Voucher) error {
	if len(list) == 0 {
		return nil
	}
	der, err := asn1.Marshal(list[:min(len(list), MaxVouchers)])
	t.ExtraExtensions = []pkix.Extension{{Id: vouchersID, Value: der}}
	return err
}
