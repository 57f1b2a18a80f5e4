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
func (h Home) account() access.Account {
	l := h.loadLogin()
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

// currentAccess records what allowed the SSH login that this process runs in. The key is
// the one that the controller names, or that sshd names if ExposeAuthInfo is on.
func (h Home) currentAccess(said string, ends int64) *access.Login {
	if path := os.Getenv("SSH_USER_AUTH"); path != "" {
		if st, err := os.Stat(path); err == nil && st.Mode().IsRegular() && st.Size() <= maxAuthInfo {
			if b, err := os.ReadFile(path); err == nil {
				said = access.KeyOf(string(b))
			}
		}
	}
	now := time.Now()
	l := access.NewWatch(h.account()).Host(now).Login(said)
	// An earlier end would refuse the run that has just logged in, for example through a jump host
	// whose clock is behind.
	if ends > now.Unix() {
		l.Ends = ends
	}
	return &l
}
