package home

import (
	"os"
	"os/user"
	"strings"
	"time"

	"volant/hostagent/access"
)

// maxAuthInfo bounds the file of SSH_USER_AUTH, in bytes.
const maxAuthInfo = 64 << 10

// account is the account of the last login over SSH.
func (h Home) account() access.Account { return accountOf(h.loadLogin()) }

func accountOf(l Login) access.Account {
	a := access.Account{UID: os.Getuid(), Home: l.Home}
	for _, kv := range l.Environ {
		if name, value, _ := strings.Cut(kv, "="); name == "LOGNAME" || name == "USER" && a.Name == "" {
			a.Name = value
		}
	}
	if u, err := user.Current(); err == nil && a.Name == "" {
		a.Name = u.Username
	}
	return a
}

// loginKey returns the key of the SSH login that this process runs in. It is the one that the
// controller names, or that sshd names if ExposeAuthInfo is on.
func loginKey(said string) string {
	if path := os.Getenv("SSH_USER_AUTH"); path != "" {
		if st, err := os.Stat(path); err == nil && st.Mode().IsRegular() && st.Size() <= maxAuthInfo {
			if b, err := os.ReadFile(path); err == nil {
				return access.KeyOf(string(b))
			}
		}
	}
	return said
}

// LoginLeft returns enrol.Reply.LoginLeft for the SSH login that this process runs in. said and
// ends are the key and the end that the controller names.
func LoginLeft(said string, ends int64) time.Duration {
	end := access.KeyEnd(accountOf(SSHLogin()), loginKey(said), time.Now())
	if certificate := time.Unix(ends, 0); ends != 0 && (end.IsZero() || certificate.Before(end)) {
		end = certificate
	}
	if end.IsZero() {
		return 0
	}
	return max(time.Until(end), time.Nanosecond)
}

// currentAccess records what allowed the SSH login that this process runs in.
func (h Home) currentAccess(said string, ends int64) *access.Login {
	now := time.Now()
	l := access.NewWatch(h.account()).Host(now).Login(loginKey(said))
	// An earlier end would refuse the run that has just logged in, for example through a jump host
	// whose clock is behind.
	if ends > now.Unix() {
		l.Ends = ends
	}
	return &l
}
