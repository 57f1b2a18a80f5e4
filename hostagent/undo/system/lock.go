package system

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// adminGroups let their members become root with sudo or su.
var adminGroups = []string{"admin", "root", "sudo", "wheel"}

// Lock is what takes the access of a user away.
type Lock struct {
	User     string
	Password bool // it is locked
	Expire   bool // the account expires, which also ends logins with keys
	Groups   []string
}

// PlanLock returns what is left to do to lock a user, or nil. A user who runs services does not
// expire, since cron and su would refuse it, and leaves only the groups of administrators.
func PlanLock(name string, runsServices bool) *Lock {
	now, _ := readAccounts() // restoring the user reports the error
	db := now.parse()
	passwd := db[passwdFile].entry(name)
	if passwd == nil {
		return nil
	}

	current := loginOf(db[shadowFile].entry(name))
	onlyForServices := runsServices || deniesLogin(passwd[fieldShell])
	if onlyForServices && !couldLogIn(passwd, current) {
		return nil
	}

	l := &Lock{User: name, Password: hasPassword(current.Hash) && !current.locked(), Expire: !runsServices && !current.expired()}
	user, _ := decode[userState](db.user(name, false).Data) // it was just encoded
	for _, list := range user.Lists {
		leaves := !runsServices || slices.Contains(adminGroups, list.Group)
		if leaves && !slices.Contains(l.Groups, list.Group) {
			l.Groups = append(l.Groups, list.Group)
		}
	}

	if !l.Password && !l.Expire && len(l.Groups) == 0 {
		return nil
	}
	return l
}

func (l login) locked() bool { return strings.HasPrefix(l.Hash, "!") }

// String says what the lock takes away.
func (l *Lock) String() string {
	var lost []string
	if l.Expire {
		lost = append(lost, "its login")
	} else if l.Password {
		lost = append(lost, "its password")
	}
	if len(l.Groups) > 0 {
		lost = append(lost, "its membership in "+strings.Join(l.Groups, ", "))
	}
	text := "the account stays, and loses " + strings.Join(lost, " and ")
	if l.Expire {
		text += "; it expires, so a playbook that enables it again needs expires: -1"
	}
	return text
}

// Apply locks the user.
func (l *Lock) Apply(ctx context.Context) error {
	return editAccounts(ctx, resource.Restoration{}, func(db database) error {
		shadow := db[shadowFile].entry(l.User)
		current := loginOf(shadow)
		if !current.locked() {
			current.Hash = "!" + current.Hash
		}
		if l.Expire {
			current.Expires = noLogin.Expires
		}
		current.into(shadow)

		for _, group := range l.Groups {
			for _, list := range memberFields {
				if line := db[list.File].entry(group); line != nil {
					others := slices.DeleteFunc(members(line[list.Field]), func(member string) bool { return member == l.User })
					line[list.Field] = strings.Join(others, ",")
				}
			}
		}
		return nil
	})
}

// OnlyLocked reports whether a user or password differs from an earlier state only by a Lock.
func OnlyLocked(kind wire.ChangeKind, earlier, now resource.State) bool {
	if kind == wire.ChangePassword {
		was, _ := decode[login](earlier.Data)
		is, _ := decode[login](now.Data)
		return is.locked() && is.samePassword(was)
	}

	was, _ := decode[userState](earlier.Data)
	is, _ := decode[userState](now.Data)
	extra, _ := decode[userExtra](now.Extra)
	joined := slices.ContainsFunc(is.Lists, func(l memberList) bool { return !slices.Contains(was.Lists, l) })
	is.Lists = was.Lists
	return extra.Login.locked() && !joined && bytes.Equal(encode(is), encode(was))
}

// samePassword reports whether two logins have the same password, locked or not.
func (l login) samePassword(other login) bool {
	return strings.TrimLeft(l.Hash, "!") == strings.TrimLeft(other.Hash, "!")
}
