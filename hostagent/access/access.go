// Package access checks whether a controller that once logged in over SSH could still log in. It reads the
// host's files that control logins to an account: sshd's settings, authorized keys, the account itself and
// PAM's rules.
//
//	Watch.Host  the current state of the files; they are read again only after a change
//	Host.Login  what allowed a login, stored with the controller's key
//	Host.Ended  whether that controller has to log in again, and why
package access

import (
	"cmp"
	"time"
)

// Again is how long an open link lasts without being checked like a new one.
const Again = 24 * time.Hour

// HiddenFor is how long a login allows new links if the files would show most ways in which access
// ends, but not all: for a password, or when the settings are not readable.
const HiddenFor = time.Hour

// UnobservedFor is how long a login allows new links if something other than files decides about
// it, such as a command or a directory service. It is ansible-core's default ControlPersist.
const UnobservedFor = time.Minute

// format is the current Login.Format.
const format = 2

// Account is the account that controllers log in to.
type Account struct {
	Name string
	UID  int
	Home string // where its .ssh is
	root string // where the host's files are, for tests; "" for /
}

// Login records what allowed an SSH login, as digests of the files at that time.
type Login struct {
	// Key is the fingerprint of the key that logged in, as ssh-keygen prints it.
	// It is empty where it is not known, or not in the account's files.
	Key string `json:"key,omitempty"`
	// Proof is the digest of the lines with that key, or without Key of everything that may
	// have allowed the login.
	Proof string `json:"proof"`
	Rules string `json:"rules"` // see Host
	// Daemon is Host.Daemon if Host.DaemonMayDiffer was set.
	Daemon string `json:"daemon,omitempty"`
	// Ends is when the first certificate of the login ends, in Unix seconds. It is zero if the
	// controller did not tell.
	Ends int64 `json:"ends,omitempty"`
	// Format changes with the inputs of Rules and Host.All. It is zero up to release 0.4.0.
	Format int `json:"format,omitempty"`
}

// Host is what the files of a host say about logins to an account.
type Host struct {
	Keys  map[string]string // digest of the lines with a key that may log in, by the key's fingerprint
	All   string            // digest of everything that may allow a login: keys, authorities, the password
	Rules string            // digest of the rules that apply to all of these
	// Hidden tells why an access may end without a change of these files; empty if it
	// cannot.
	Hidden string
	// Unobserved names what decides about all logins and cannot be observed. UnobservedProof does
	// so for logins without a key in the account's files. Both are empty if there is no such thing.
	Unobserved, UnobservedProof string
	// Daemon changes when sshd starts or reloads. It is empty if that cannot be told.
	Daemon string
	// DaemonMayDiffer says that a reload could change the rules although Rules stays the same:
	// sshd's settings are unreadable, or newer than those that it uses.
	DaemonMayDiffer bool

	certificates bool              // the account accepts certificates
	expired      map[string]string // like Keys, for the lines whose expiry-time has passed

	Changed time.Time // when one of the files last changed
	until   time.Time // when the answer may change without a change of the files
}

// Login records a login with the key of that fingerprint. A key that is not in the
// account's files counts as unknown.
func (h *Host) Login(key string) Login {
	l := Login{Proof: h.All, Rules: h.Rules, Format: format}
	if lines := h.Keys[key]; lines != "" {
		l.Key, l.Proof = key, lines
	}
	if h.DaemonMayDiffer {
		l.Daemon = h.Daemon
	}
	return l
}

// Ended returns why a controller has to log in again, or "" if it need not. login is the time of its last
// login and l is what allowed it (nil if an older agent did not record that). up is when the link was
// accepted; zero stands for a new link.
//
// As with ssh, changed rules apply to new connections only: a playbook may change the login settings of its
// own host. So does the end of a certificate or key. The removal of the key also ends an open link,
// and one that is older than Again is checked like a new one.
func (h *Host) Ended(l *Login, login, up, now time.Time) string {
	fresh := up.IsZero() || now.Sub(up) > Again // a link that stays up is checked like a new one each day
	age := now.Sub(login).Abs()                 // a login in the future was before the clock was set
	if l == nil {
		l = &Login{}
	}
	keyExpired := l.Key != "" && h.expired[l.Key] == l.Proof
	if fresh && (keyExpired || (l.Ends != 0 && now.Unix() >= l.Ends)) {
		return "the credential that it logged in with has expired"
	}
	if l.Key != "" && h.Keys[l.Key] == "" && !keyExpired {
		return "the key that it logged in with, " + l.Key + ", is no longer authorized"
	}
	if fresh {
		if why := cmp.Or(h.changedSince(l, login), h.unobserved(l, age)); why != "" {
			return why
		}
	}

	hidden := h.Hidden
	if l.Key == "" {
		hidden = "the authentication method is unknown"
	}
	switch {
	case hidden == "":
	case age > Again:
		return "its last login was more than a day ago, and " + hidden
	case fresh && age > HiddenFor:
		return "its last login was more than an hour ago, and " + hidden
	}
	return ""
}

// changedSince returns what has changed since a login, or "".
func (h *Host) changedSince(l *Login, login time.Time) string {
	sameFormat := l.Format == format
	switch {
	case l.Key != "" && l.Proof != h.Keys[l.Key]:
		return "the options of the key that it logged in with have changed"
	case !sameFormat && h.Changed.After(login):
		return "the host's login configuration has changed since its last login"
	case !sameFormat:
		return ""
	case l.Key == "" && l.Proof != h.All:
		return "the account's keys or password have changed, and the credential that it used is unknown"
	case l.Rules != h.Rules:
		return "the host's login rules have changed"
	case l.Daemon != "" && l.Daemon != h.Daemon:
		return "the SSH server has been reloaded or stopped, and its rules may have changed"
	}
	return ""
}

// unobserved returns why a login of that age does not show that another would succeed, or "".
func (h *Host) unobserved(l *Login, age time.Duration) string {
	why := h.Unobserved
	if l.Key == "" {
		why = cmp.Or(why, h.UnobservedProof)
	}
	if l.Key == "" && l.Ends == 0 && h.certificates {
		why = cmp.Or(why, "it may have used a certificate whose end is unknown")
	}
	if why == "" || age <= UnobservedFor {
		return ""
	}
	return "its last login was more than a minute ago, and " + why
}
