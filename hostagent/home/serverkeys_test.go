package home

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"volant/wire/outbound"
	"volant/wire/session"
)

func TestReplaceKeysNeedsAValidSigner(t *testing.T) {
	private := func(name rune) ed25519.PrivateKey {
		return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{byte(name)}, ed25519.SeedSize))
	}
	public := func(name rune) ed25519.PublicKey { return private(name).Public().(ed25519.PublicKey) }
	// r is the relay, s and t are servers, a and b projects, and x is revoked.
	for name, c := range map[string]struct {
		signer, voucherBy rune
		nonce, want       string
		open, overSSH     bool
		fails             bool
	}{
		"signed by the server":          {signer: 's', nonce: "n", want: "sb"},
		"signed by a vouched server":    {signer: 't', voucherBy: 's', nonce: "n", want: "sb"},
		"signed by the relay":           {signer: 'r', voucherBy: 'r', nonce: "n", want: "sa", fails: true},
		"signed by a revoked server":    {signer: 'x', voucherBy: 's', nonce: "n", want: "sa", fails: true},
		"signed for another connection": {signer: 's', nonce: "m", want: "sa", fails: true},
		"server without access":         {signer: 's', nonce: "n", open: true, want: "sa"},
		"installed over SSH":            {signer: 's', nonce: "n", overSSH: true, want: ""},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			h := Home(filepath.Join(t.TempDir(), "home"))
			call := Call{Addresses: []string{"relay:1"}, Relay: public('r'), OverSSH: c.overSSH, Controllers: []Called{{public('s'), "s"}, {public('a'), "a"}}}
			must(h.Open())
			must(h.AddCall(call))
			must(h.Renew(call))
			must(h.ShutOut([]ed25519.PublicKey{public('x')}))
			next := outbound.KeyList{Restricted: !c.open}
			for _, name := range "sbx" {
				next.Controllers = append(next.Controllers, outbound.Controller{Key: public(name), Name: string(name)})
			}
			text, err := json.Marshal(next)
			must(err)
			signed := outbound.SignKeys(private(c.signer), c.nonce, text)
			if c.voucherBy != 0 {
				signed.Vouchers = []session.Voucher{session.Vouch(private(c.voucherBy), signed.Signer, "other", time.Now().Add(time.Hour))}
			}
			if err := h.ReplaceKeys(call.Relay, "n", &signed); (err != nil) != c.fails {
				t.Errorf("got the error %v, expected a failure: %v", err, c.fails)
			}
			must(h.Renew(call)) // with the keys from before
			list, err := h.Controllers()
			must(err)
			got := ""
			for _, k := range list {
				got += k.Name
			}
			if got != c.want {
				t.Errorf("the agent serves %q, expected %q", got, c.want)
			}
		})
	}
}
