package system

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// Account is a local user as it is now.
type Account struct {
	Name, Home, Shell string
	// HasPassword says that it can log in with a password.
	HasPassword bool
	Groups      []string // with the primary one
}

// Accounts are the local users and groups.
type Accounts struct {
	Users  []Account
	Groups map[string]uint32 // IDs by name
	// UserNames and GroupNames have the first name of each ID.
	UserNames, GroupNames map[uint32]string
}

// ReadAccounts returns the local users and groups, or none if they cannot be read.
func ReadAccounts() *Accounts {
	all := &Accounts{Groups: map[string]uint32{}, UserNames: map[uint32]string{}, GroupNames: map[uint32]string{}}
	now, _ := readAccounts()
	db := now.parse()
	memberOf, hashes := map[string][]string{}, map[string]string{}
	for _, line := range db[shadowFile].lines {
		if name := db[shadowFile].name(line); name != "" {
			hashes[name] = line[fieldHash]
		}
	}
	for _, line := range db[groupFile].lines {
		if name := db[groupFile].name(line); name != "" {
			gid := parseID(line[fieldID])
			all.Groups[name], all.GroupNames[gid] = gid, cmp.Or(all.GroupNames[gid], name)
			for _, member := range members(line[3]) {
				memberOf[member] = append(memberOf[member], name)
			}
		}
	}
	for _, line := range db[passwdFile].lines {
		if name := db[passwdFile].name(line); name != "" {
			uid := parseID(line[fieldID])
			all.UserNames[uid] = cmp.Or(all.UserNames[uid], name)
			groups := append(memberOf[name], all.GroupNames[parseID(line[fieldGID])])
			hash := hashes[name]
			all.Users = append(all.Users, Account{
				Name: name, Home: line[fieldHome], Shell: line[fieldShell], Groups: groups, HasPassword: hash != "" && hasPassword(hash) && hash[0] != '!',
			})
		}
	}
	return all
}

func parseID(text string) uint32 {
	id, _ := strconv.ParseUint(text, 10, 32)
	return uint32(id)
}

// User returns the user with a name, or nil.
func (a *Accounts) User(name string) *Account {
	if i := slices.IndexFunc(a.Users, func(u Account) bool { return u.Name == name }); i >= 0 {
		return &a.Users[i]
	}
	return nil
}

// KeyHolders returns the users that a list of authorized keys is for: those whose home directory has it in
// a directory such as .ssh, or else the user that the list or its directory is named for.
func (a *Accounts) KeyHolders(file string) (names []string) {
	dir := filepath.Dir(file)
	for _, u := range a.Users {
		if u.Home == filepath.Dir(dir) && u.Home != "/" || u.Name == filepath.Base(file) || u.Name == filepath.Base(dir) {
			names = append(names, u.Name)
		}
	}
	if names == nil && filepath.Base(dir) == ".ssh" { // the user is removed, or comes from a directory service
		return []string{filepath.Base(filepath.Dir(dir))}
	}
	return names
}

// Revocation compares the state of a password, user or group before a run with the present one. credential says
// that restoring it would bring back a password, unlock one or end an expiry. login says that the run ended the
// account's login.
func Revocation(kind wire.ChangeKind, before, now resource.State) (credential, login bool) {
	if !before.Exists() {
		return false, false
	}
	switch kind {
	case wire.ChangePassword:
		return passwordRevocation(before, now)
	case wire.ChangeUser:
		return userRevocation(before, now)
	case wire.ChangeGroup:
		was, _ := decode[groupState](before.Data)
		is, _ := decode[groupState](now.Data)
		return was.Gshadow != nil && was.Gshadow[fieldHash] != "" && revoked(hashOf(is.Gshadow), was.Gshadow[fieldHash]), false
	default:
		return false, false
	}
}

func passwordRevocation(before, now resource.State) (credential, ended bool) {
	was, _ := decode[login](before.Data)
	is := noLogin
	if now.Exists() {
		is, _ = decode[login](now.Data)
	}
	expired := now.Exists() && is.expired() && !was.expired()
	replaced := revoked(is.Hash, was.Hash)
	locked := !hasPassword(is.Hash) || strings.HasPrefix(is.Hash, "!")
	return expired || replaced, expired || replaced && locked
}

func userRevocation(before, now resource.State) (credential, ended bool) {
	was, _ := decode[userState](before.Data)
	is, _ := decode[userState](now.Data)
	extra, _ := decode[userExtra](before.Extra)
	if was.Passwd == nil {
		return false, false
	}
	credential = revoked(hashOf(is.Passwd), was.Passwd[fieldHash])
	lostShell := is.Passwd == nil || deniesLogin(is.Passwd[fieldShell])
	return credential, lostShell && !deniesLogin(was.Passwd[fieldShell]) && couldLogIn(was.Passwd, extra.Login)
}

func deniesLogin(shell string) bool {
	return slices.Contains([]string{"nologin", "false", "true", "null"}, filepath.Base(shell))
}

// Bounds of the user IDs of people.
const (
	firstRegularUID = 1000
	lastRegularUID  = 60000
)

// couldLogIn tells accounts with a password or keys from others, such as the system accounts whose shells hardening roles remove.
func couldLogIn(passwd []string, l login) bool {
	uid := parseID(passwd[fieldID])
	if hasPassword(l.Hash) || uid >= firstRegularUID && uid <= lastRegularUID && hasCentralKeys() {
		return true
	}
	keys := passwd[fieldHome] + "/.ssh"
	if localDir(keys) == nil {
		return false
	}
	info, err := os.Stat(keys + "/authorized_keys")
	return err == nil && info.Size() > 0
}

// hasCentralKeys reports whether sshd accepts keys or certificates that are not listed in a user's home directory.
func hasCentralKeys() bool {
	configs, _ := filepath.Glob("/etc/ssh/sshd_config.d/*.conf") // the pattern is valid
	for _, name := range append(configs, "/etc/ssh/sshd_config") {
		config, _ := readSmall(name)
		for _, line := range lines(strings.ToLower(string(config.Data))) {
			switch option, value, _ := strings.Cut(singleSpaced(line), " "); option {
			case "authorizedkeyscommand", "trustedusercakeys":
				if value != "none" {
					return true
				}
			case "authorizedkeysfile":
				if strings.Contains(" "+value, " /") {
					return true
				}
			}
		}
	}
	return false
}
