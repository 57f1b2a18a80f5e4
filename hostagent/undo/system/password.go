package system

import (
	"context"
	"io"
	"strconv"
	"strings"
	"time"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// passwordKind is the part of a user's shadow entry that decides whether it can log in. It is apart from
// userKind so that all else can be restored while a revoked password stays revoked.
type passwordKind struct {
	byCounterAction
	checked map[string]bool // users whose password check mode would have restored
}

type login struct{ Hash, Changed, Expires string }

// noLogin is the login of a user who does not exist. 0.3.0 also gave it to removed users that it restored without credentials.
var noLogin = login{Hash: "!", Expires: "1"}

func loginOf(shadow []string) login {
	if shadow == nil {
		return noLogin
	}
	return login{shadow[fieldHash], shadow[2], shadow[7]}
}

func (l login) into(shadow []string) {
	if shadow != nil {
		shadow[fieldHash], shadow[2], shadow[7] = l.Hash, l.Changed, l.Expires
	}
}

func hashOf(entry []string) string {
	if entry == nil {
		return "!"
	}
	return entry[fieldHash]
}

// hasPassword reports whether a field has a hash, locked or not, or is empty and so lets anybody in.
func hasPassword(field string) bool { return field == "" || len(strings.TrimLeft(field, "!*")) > 2 } // not x or NP

// revoked reports whether replacing a password field would bring back a password, or unlock one.
func revoked(now, earlier string) bool {
	unlocked := strings.TrimLeft(earlier, "!")
	return hasPassword(earlier) && now != earlier && now != unlocked
}

func (l login) expired() bool {
	day, err := strconv.ParseInt(l.Expires, 10, 64)
	return err == nil && day >= 0 && day <= time.Now().Unix()/(24*60*60)
}

func (db database) password(name string) resource.State {
	l := loginOf(db[shadowFile].entry(name))
	if l == noLogin {
		return resource.State{}
	}
	summary := "set"
	switch {
	case l.Hash == "":
		summary = "empty"
	case !hasPassword(l.Hash):
		summary = wire.SummaryNoPassword
	case l.Hash[0] == '!':
		summary = "locked"
	}
	if day, err := strconv.ParseInt(l.Expires, 10, 32); err == nil && day >= 0 {
		summary += wire.SummaryExpiry + time.Unix(day*24*60*60, 0).UTC().Format(time.DateOnly)
	}
	return resource.State{Data: encode(l), Summary: summary}
}

func (passwordKind) Read(_ context.Context, name string, content io.Writer) (resource.State, error) {
	return readAccount(content, func(db database) resource.State { return db.password(name) })
}

func (k passwordKind) Restore(ctx context.Context, r resource.Restoration) error {
	to, err := decode[login](r.To.Data)
	if err != nil {
		return err
	}
	if !r.To.Exists() {
		to = noLogin
	}
	return editAccounts(ctx, r, func(db database) error {
		shadow := db[shadowFile].entry(r.Name)
		switch {
		case r.Check: // the later changes of the run are still in place
			k.checked[r.Name] = true
		case !db.password(r.Name).Equal(r.From):
			return conflict("the password changed while it was being restored")
		case shadow == nil:
			return notReversed("the user does not exist")
		}
		to.into(shadow)
		return nil
	})
}
