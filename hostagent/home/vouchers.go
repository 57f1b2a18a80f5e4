package home

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"volant/internal/atomicfile"
	"volant/wire/session"
)

// revokedFile lists the keys that no voucher admits. A login over SSH still does.
const revokedFile = "revoked.json"

// maxRevoked bounds that list. The oldest keys go first.
const maxRevoked = 1024

// Redeem enrolls a controller for which another one vouches, if that one may connect now. The
// new entry has the login and the expiry of the issuer's, so it ends with the same SSH access.
func (g *Gate) Redeem(key ed25519.PublicKey, vouchers []session.Voucher) bool {
	for _, v := range vouchers {
		if g.Allow(v.Issuer) != nil || !v.Valid(key, time.Now()) {
			continue
		}
		err := g.home.copyEnrolment(v, key)
		if g.log != nil {
			g.log.Info("Controller presented a voucher", "controller", v.Name, "issuer", session.Fingerprint(v.Issuer), "err", err)
		}
		return err == nil
	}
	return false
}

func (h Home) copyEnrolment(v session.Voucher, key ed25519.PublicKey) error {
	issuer, failed := ed25519.PublicKey(v.Issuer), ErrNotServed
	err := h.changeControllers(func(list []Controller) []Controller {
		revoked, err := h.revoked()
		i := indexOfKey(list, issuer)
		if err != nil || i < 0 || hasKey(revoked, key) {
			return list
		}
		entry := list[i]
		if list = makeRoom(list, time.Now()); len(list) >= maxControllers {
			return list
		}
		entry.Key, entry.Name = key, v.Name
		if failed = h.shareCalls(issuer, Called{Key: key, Name: v.Name}); failed != nil {
			return list
		}
		return append(slices.DeleteFunc(list, func(c Controller) bool { return c.Key.Equal(key) }), entry)
	})
	return errors.Join(err, failed)
}

// shareCalls lets the calls that renew the issuer's lease renew the holder's, too.
func (h Home) shareCalls(issuer ed25519.PublicKey, holder Called) error {
	calls, err := h.Calls()
	if err != nil || len(calls) == 0 {
		return err
	}
	for i, c := range calls {
		if c.renews(issuer) && !c.renews(holder.Key) {
			calls[i].Controllers = append(calls[i].Controllers, holder)
		}
	}
	return h.saveCalls(calls)
}

func (c *Call) renews(key ed25519.PublicKey) bool {
	return slices.ContainsFunc(c.Controllers, func(k Called) bool { return k.Key.Equal(key) })
}

// ShutOut revokes the keys of servers that were shut out, also those that never connected.
// It writes nothing when that was done before.
func (h Home) ShutOut(keys []ed25519.PublicKey) error {
	revoked, rerr := h.revoked()
	list, err := h.readControllers()
	if err := errors.Join(rerr, err); err != nil {
		return err
	}
	match := func(c Controller) bool { return hasKey(keys, c.Key) }
	if !slices.ContainsFunc(list, match) && !slices.ContainsFunc(keys, func(k ed25519.PublicKey) bool { return !hasKey(revoked, k) }) {
		return nil
	}
	return h.revoke(match, slices.Clone(keys))
}

func (h Home) revoked() (keys []ed25519.PublicKey, err error) {
	b, err := os.ReadFile(h.Path(revokedFile))
	if err == nil {
		err = json.Unmarshal(b, &keys)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading the revoked keys: %w", err)
	}
	return keys, nil
}

// addRevoked adds to the list. The caller holds the lock of the controllers' keys.
func (h Home) addRevoked(keys []ed25519.PublicKey) error {
	if len(keys) == 0 {
		return nil
	}
	list, _ := h.revoked() // a damaged list is replaced
	for _, k := range keys {
		if !hasKey(list, k) {
			list = append(list, k)
		}
	}
	b, err := json.Marshal(list[max(0, len(list)-maxRevoked):])
	if err == nil {
		err = atomicfile.Write(h.Path(revokedFile), b, atomicfile.Options{Mode: 0o600, Anew: true, Sync: true})
	}
	if err != nil {
		return fmt.Errorf("writing the revoked keys: %w", err)
	}
	return nil
}

func hasKey(list []ed25519.PublicKey, key ed25519.PublicKey) bool {
	return slices.ContainsFunc(list, func(k ed25519.PublicKey) bool { return k.Equal(key) })
}
