package home

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"volant/wire/outbound"
	"volant/wire/session"
)

// ReplaceKeys makes a signed list the controllers of the server with a relay's key. Keys that
// were revoked here stay revoked, and those that rest on an SSH login stay served. A server
// that has never restricted its controllers changes nothing.
func (h Home) ReplaceKeys(relay ed25519.PublicKey, nonce string, signed *outbound.SignedKeys) error {
	var next outbound.KeyList
	if !signed.Valid(nonce) || json.Unmarshal(signed.List, &next) != nil || len(next.Controllers) > maxControllers {
		return errors.New("the list or its signature is invalid")
	}
	var failed error
	err := h.changeControllers(func(list []Controller) []Controller {
		calls, err := h.Calls()
		revoked, rerr := h.revoked()
		i := slices.IndexFunc(calls, func(c Call) bool { return c.Relay.Equal(relay) })
		if failed = errors.Join(err, rerr); failed != nil || i < 0 || calls[i].OverSSH || !calls[i].Restricted && !next.Restricted {
			return list
		}
		before, call := calls[i], &calls[i]
		vouched := func(v session.Voucher) bool { return before.renews(v.Issuer) && v.Valid(signed.Signer, time.Now()) }
		if hasKey(revoked, signed.Signer) || !before.renews(signed.Signer) && !slices.ContainsFunc(signed.Vouchers, vouched) {
			failed = errors.New("this agent does not trust the signer, " + session.Fingerprint(signed.Signer))
			return list
		}
		call.Controllers, call.Restricted = nil, next.Restricted
		for _, k := range next.Controllers {
			if !hasKey(revoked, k.Key) {
				call.Controllers = append(call.Controllers, Called{Key: k.Key, Name: k.Name})
			}
		}
		if failed = call.Check(); failed == nil {
			failed = h.saveCalls(calls)
		}
		if failed != nil {
			return list
		}
		return call.renew(slices.DeleteFunc(list, func(c Controller) bool {
			return c.Local && before.renews(c.Key) && !slices.ContainsFunc(calls, func(o Call) bool { return o.renews(c.Key) })
		}))
	})
	return errors.Join(err, failed)
}
